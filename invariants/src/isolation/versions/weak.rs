//! What read uncommitted and read atomic infer from the reads.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use super::Versions;
use crate::isolation::{Access, Anomaly, Halt, Phenomenon, Poll, poll};

/// An order of two versions of a key that read atomic requires: `reader` read `witness`, so it saw
/// `older`, which the same transaction wrote. It also read `newer`.
#[derive(Clone, Copy)]
pub(in crate::isolation) struct VisibilityOrder {
    pub(in crate::isolation) reader: usize,
    pub(in crate::isolation) witness: usize,
    pub(in crate::isolation) older: usize,
    pub(in crate::isolation) newer: usize,
}

/// The longest list that is a prefix of some read of a key and contradicts no other read.
#[derive(Clone, Default)]
struct CommonPrefix {
    reader: usize,
    list: Vec<usize>,
    /// Whether two reads continue the list differently.
    diverges: bool,
}

impl CommonPrefix {
    fn add(&mut self, reader: usize, list: Vec<usize>) {
        if let Some(index) = self.list.iter().zip(&list).position(|(one, other)| one != other) {
            self.list.truncate(index);
            self.diverges = true;
        } else if !self.diverges && list.len() > self.list.len() {
            self.reader = reader;
            self.list = list;
        }
    }
}

impl<N: Debug> Versions<'_, N> {
    /// Orders the committed appends as far as all reads agree on their order. A read may be dirty,
    /// so it creates no dependency and does not prove that a writer committed.
    pub(in crate::isolation) fn read_uncommitted(
        &mut self,
        should_continue: Poll<'_>,
    ) -> Result<(), Halt> {
        let history = self.history;
        let mut prefixes = vec![CommonPrefix::default(); history.keys.len()];
        for (reader, transaction) in history.transactions.iter().enumerate() {
            poll(should_continue)?;
            for access in &transaction.accesses {
                let (key, seen) = match access {
                    Access::Write(..) | Access::Append(..) => continue,
                    Access::Read(key, value) => (*key, value.as_slice()),
                    Access::ReadList(key, list) => (*key, list.as_slice()),
                };
                let mut distinct = BTreeSet::new();
                let mut committed = Vec::new();
                for &value in seen {
                    let writer = self.write_seen(reader, value)?.transaction;
                    if !distinct.insert(value) {
                        return Err(self.duplicate(reader, value).into());
                    }
                    committed.extend(self.committed[writer].then_some(value));
                }
                if self.is_list[key] {
                    prefixes[key].add(reader, committed);
                }
            }
        }
        let mut listed = vec![false; history.values.len()];
        for (key, CommonPrefix { reader, list, .. }) in prefixes.into_iter().enumerate() {
            self.order_by_list(key, reader, &list, &mut listed)?;
        }
        Ok(())
    }

    /// Returns the orders of versions that atomic visibility requires. Each transaction must have
    /// read at most one version of each key.
    pub(in crate::isolation) fn visible(
        &self,
        should_continue: Poll<'_>,
    ) -> Result<Vec<VisibilityOrder>, Halt> {
        // By transaction and key: the version that it read, and the version that it wrote.
        let mut read = vec![BTreeMap::new(); self.committed.len()];
        let mut wrote = read.clone();
        for (version, readers) in self.readers.iter().enumerate() {
            poll(should_continue)?;
            for &reader in readers {
                read[reader].insert(self.key_of(version), version);
            }
            if let Some(write) = self.writes.get(version).copied().flatten() {
                wrote[write.transaction].insert(self.key_of(version), write.version);
            }
        }
        let mut orders = Vec::new();
        for (reader, read) in read.iter().enumerate() {
            poll(should_continue)?;
            let sources = read.values().filter_map(|seen| Some((self.writer(*seen)?, *seen)));
            for (writer, witness) in sources.collect::<BTreeMap<usize, usize>>() {
                let wrote = &wrote[writer];
                let keys = if wrote.len() < read.len() { wrote.keys() } else { read.keys() };
                for (&older, &newer) in keys.filter_map(|key| wrote.get(key).zip(read.get(key))) {
                    let order = VisibilityOrder { reader, witness, older, newer };
                    match self.writer(newer) {
                        Some(other) if other == writer => {}
                        Some(_) => orders.push(order),
                        None => {
                            let reason = self.describe(order);
                            let phenomenon = Phenomenon::FracturedRead;
                            return Err(Anomaly::new(phenomenon, &[reader, writer], reason).into());
                        }
                    }
                }
            }
        }
        Ok(orders)
    }

    /// Describes the reads that require an order.
    pub(in crate::isolation) fn describe(&self, order: VisibilityOrder) -> String {
        let VisibilityOrder { reader, witness, older, newer } = order;
        format!(
            "{} to {} and {} to {}; {} read the first key {} and the second {}",
            self.describe_write(witness),
            self.key(witness),
            self.value(older),
            self.key(older),
            self.name(reader),
            self.describe_state(witness),
            self.describe_state(newer)
        )
    }
}
