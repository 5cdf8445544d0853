//! Decides which field identifies a client, and which processes are not clients.

use std::collections::BTreeMap;

use super::{Lane, PROCESS, Process, Record, Records, Type, is_transaction};
use crate::datum::Datum;
use crate::function::field;
use crate::{Misread, Place};

impl Records {
    /// Returns the client of a record. As in Jepsen, an integer `process` or the nemesis comes
    /// first, because `client` may name the node that several processes share.
    pub(crate) fn client_of<'a>(&mut self, place: Place, event: &'a Datum) -> Option<&'a Datum> {
        let (client, process) = (field(event, PROCESS), field(event, &["process"]));
        match process {
            Some(Datum::Int(number @ 0..)) if client != process && !self.dialect.prefers_client => {
                self.has_both_ids = true;
                if let Some(client) = client.filter(|it| **it != Datum::Nil)
                    && self.first_clients.entry(*number).or_insert_with(|| client.clone()) != client
                {
                    self.other_clients.insert(place, client.clone());
                }
                process
            }
            Some(name) if name.word() == Some("nemesis") => process,
            _ => client,
        }
    }

    /// Refuses a history of a lock whose holder may be either a process or one of its clients.
    pub(crate) fn check_holders(&self) -> Result<(), Misread> {
        let unclear = self.records.iter().find(|one| {
            one.kind == Type::Invoke
                && matches!(one.value, None | Some(Datum::Nil))
                && self.other_clients.contains_key(&one.place)
        });
        let Some(Record { place, process, .. }) = unclear else { return Ok(()) };
        let what = format!(
            "process {process} has several clients, so the holder of the lock is unknown; write \
             it as the `value`, or keep only one of `process` and `client`"
        );
        Err(Misread::at(*place, what))
    }

    /// Returns whether a process begins an operation before its previous one has ended.
    pub(super) fn has_overlapping_process(&self) -> bool {
        let mut events: Vec<&Record> = self.records.iter().collect();
        if events.iter().any(|one| matches!(one.lane, Lane::Own(_))) {
            events.sort_by_key(|one| one.time);
            // At one time: the ends, then each operation that takes no time, then the starts.
            let mut turns = vec![0; events.len()];
            let mut open = BTreeMap::new();
            for (at, one) in events.iter().enumerate() {
                if one.kind == Type::Invoke {
                    open.insert((&one.process, one.lane), at);
                    turns[at] = usize::MAX;
                } else if let Some(start) = open.remove(&(&one.process, one.lane))
                    && events[start].time == one.time
                {
                    (turns[start], turns[at]) = (at, at);
                }
            }
            let mut sorted: Vec<_> = events.into_iter().zip(turns).collect();
            sorted.sort_by_key(|(one, turn)| (one.time, *turn));
            events = sorted.into_iter().map(|(one, _)| one).collect();
        }
        let mut is_open = BTreeMap::new();
        events.into_iter().any(|one| {
            let begins = one.kind == Type::Invoke;
            is_open.insert(&one.process, begins) == Some(true) && begins
        })
    }

    /// Removes the processes that only report something. A process that invokes an operation is a
    /// client, even if the operation is unknown: it may have changed or observed the object.
    pub(super) fn skip_bystanders(&mut self) {
        let mut is_client: BTreeMap<&Process, bool> = BTreeMap::new();
        for one in &self.records {
            let has_accesses = one.value.as_ref().is_some_and(|value| {
                is_transaction(value) || value.pair().is_some_and(|(_, it)| is_transaction(it))
            });
            *is_client.entry(&one.process).or_default() |=
                one.kind != Type::Info || self.whole && has_accesses;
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
