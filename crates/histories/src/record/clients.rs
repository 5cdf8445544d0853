//! Decides which field identifies a client, and which processes are not clients.

use std::collections::BTreeMap;

use super::{PROCESS, Process, Record, Records, Slot, Type, is_transaction};
use crate::datum::Datum;
use crate::function::field;
use crate::{ParseError, Position};

impl Records {
    /// Returns the client of a record. As in Jepsen, an integer `process` or the nemesis comes
    /// first, because `client` may name the node that several processes share.
    pub(crate) fn client_of<'a>(
        &mut self,
        position: Position,
        event: &'a Datum,
    ) -> Option<&'a Datum> {
        let client = field(event, PROCESS);
        let process = field(event, &["process"]);
        match process {
            Some(Datum::Int(number @ 0..)) if client != process && !self.dialect.prefers_client => {
                self.has_both_ids = true;
                if let Some(client) = client.filter(|client| **client != Datum::Nil)
                    && self.first_clients.entry(*number).or_insert_with(|| client.clone()) != client
                {
                    self.other_clients.insert(position, client.clone());
                }
                process
            }
            Some(name) if name.as_str() == Some("nemesis") => process,
            _ => client,
        }
    }

    /// Refuses a history of a lock whose holder may be either a process or one of its clients.
    pub(crate) fn check_holders(&self) -> Result<(), ParseError> {
        let ambiguous = self.records.iter().find(|record| {
            record.kind == Type::Invoke
                && matches!(record.value, None | Some(Datum::Nil))
                && self.other_clients.contains_key(&record.position)
        });
        let Some(Record { position, process, .. }) = ambiguous else { return Ok(()) };
        err_at!(
            *position,
            "process {process} has several clients, so the holder of the lock is unknown; write \
             it as the `value`, or keep only one of `process` and `client`"
        )
    }

    /// Returns whether a process begins an operation before its previous one has ended.
    pub(super) fn has_overlapping_process(&self) -> bool {
        let mut events: Vec<&Record> = self.records.iter().collect();
        if events.iter().any(|record| matches!(record.slot, Slot::Exclusive(_))) {
            events.sort_by_key(|record| record.time);
            // At one time: the ends, then each operation that takes no time, then the starts.
            let mut ranks = vec![0; events.len()];
            let mut open = BTreeMap::new();
            for (index, record) in events.iter().enumerate() {
                if record.kind == Type::Invoke {
                    open.insert((&record.process, record.slot), index);
                    ranks[index] = usize::MAX;
                } else if let Some(start) = open.remove(&(&record.process, record.slot))
                    && events[start].time == record.time
                {
                    ranks[start] = index;
                    ranks[index] = index;
                }
            }
            let mut sorted: Vec<_> = events.into_iter().zip(ranks).collect();
            sorted.sort_by_key(|(record, rank)| (record.time, *rank));
            events = sorted.into_iter().map(|(record, _)| record).collect();
        }
        let mut is_open = BTreeMap::new();
        events.into_iter().any(|record| {
            let is_invoke = record.kind == Type::Invoke;
            is_open.insert(&record.process, is_invoke) == Some(true) && is_invoke
        })
    }

    /// Removes the processes that only report something. A process that invokes an operation is a
    /// client, even if the operation is unknown: it may have changed or observed the object.
    pub(super) fn skip_non_clients(&mut self) {
        let mut is_client: BTreeMap<&Process, bool> = BTreeMap::new();
        for record in &self.records {
            let has_accesses = record.value.as_ref().is_some_and(|value| {
                is_transaction(value)
                    || value.pair().is_some_and(|(_, inner)| is_transaction(inner))
            });
            *is_client.entry(&record.process).or_default() |=
                record.kind != Type::Info || self.is_transactional && has_accesses;
        }
        let others = is_client.into_iter().filter(|(_, is_client)| !is_client);
        self.non_clients = others.map(|(process, _)| process.clone()).collect();
        let is_skipped = |record: &Record| self.non_clients.contains(&record.process);
        let skipped: Vec<usize> =
            (0..self.records.len()).filter(|index| is_skipped(&self.records[*index])).collect();
        for fault in &mut self.faults {
            fault.offset -= skipped.partition_point(|index| *index < fault.offset);
        }
        self.skipped += skipped.len();
        self.records.retain(|record| !is_skipped(record));
    }
}
