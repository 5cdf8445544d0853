//! Decides which field identifies a client, and which processes are not clients.

use std::collections::BTreeMap;

use super::{Lane, PROCESS, Process, Record, Records, Type, is_transaction};
use crate::datum::Datum;
use crate::function::{Function, field};

impl Records {
    /// Returns the client of a record. As in Jepsen, an integer `process` or the nemesis comes
    /// first, because `client` may name the node that several processes share.
    pub(crate) fn client_of<'a>(&mut self, event: &'a Datum) -> Option<&'a Datum> {
        let (client, process) = (field(event, PROCESS), field(event, &["process"]));
        match process {
            Some(Datum::Int(0..)) if client != process && !self.dialect.prefers_client => {
                self.has_both_ids = true;
                process
            }
            Some(name) if name.word() == Some("nemesis") => process,
            _ => client,
        }
    }

    /// Returns whether a process begins an operation before its previous one has ended.
    pub(super) fn has_overlapping_process(&self) -> bool {
        let mut events: Vec<&Record> = self.records.iter().collect();
        if events.iter().any(|one| matches!(one.lane, Lane::Own(_))) {
            events.sort_by_key(|one| (one.time, one.kind == Type::Invoke));
        }
        let mut is_open = BTreeMap::new();
        events.into_iter().any(|one| {
            let begins = one.kind == Type::Invoke;
            is_open.insert(&one.process, begins) == Some(true) && begins
        })
    }

    /// Removes the processes that only report something, and the named processes without a known
    /// operation in a history whose clients are numbered.
    pub(super) fn skip_bystanders(&mut self) {
        let is_numbered = self.records.iter().any(|one| matches!(one.process, Process::Number(_)));
        let mut is_client: BTreeMap<&Process, bool> = BTreeMap::new();
        for one in &self.records {
            let has_accesses = one.value.as_ref().is_some_and(|value| {
                is_transaction(value) || value.pair().is_some_and(|(_, it)| is_transaction(it))
            });
            *is_client.entry(&one.process).or_default() |= match (one.kind, &one.process) {
                _ if self.whole && has_accesses => true,
                (Type::Info, _) => false,
                (_, Process::Name(_)) if is_numbered => one.function != Function::Other,
                _ => true,
            };
        }
        let others = is_client.into_iter().filter(|(_, is_client)| !is_client);
        self.bystanders = others.map(|(process, _)| process.clone()).collect();
        let is_skipped = |one: &Record| self.bystanders.contains(&one.process);
        let skipped: Vec<usize> =
            (0..self.records.len()).filter(|at| is_skipped(&self.records[*at])).collect();
        for fault in &mut self.faults {
            fault.behind -= skipped.partition_point(|at| *at < fault.behind);
        }
        self.skipped += skipped.len();
        self.records.retain(|one| !is_skipped(one));
    }
}
