//! The versions of each key: their writers, their readers and their known order.
//!
//! A transaction creates one version of each key that it writes, numbered like the last value that
//! it wrote there. The initial empty versions are numbered after the values.

mod weak;

use std::collections::BTreeMap;
use std::fmt::Debug;

use super::{
    Access, Anomaly, Halt, InternedHistory, InvalidHistory, Phenomenon, Poll, TransactionOutcome,
    poll,
};

pub(super) use weak::VisibilityOrder;

/// Where a value was written.
#[derive(Clone, Copy)]
struct Write {
    transaction: usize,
    /// The transaction's previous write to the key.
    previous: Option<usize>,
    /// The transaction's last write to the key.
    version: usize,
}

pub(super) struct Versions<'a, N> {
    history: &'a InternedHistory<'a, N>,
    /// By key.
    is_list: Vec<bool>,
    /// By value.
    writes: Vec<Option<Write>>,
    /// By transaction: whether it reported a commit, or one that did has read its writes.
    pub(super) committed: Vec<bool>,
    /// By version: who has read it.
    pub(super) readers: Vec<Vec<usize>>,
    /// By version: its direct successor, and whether it has a direct predecessor.
    pub(super) next: Vec<Option<usize>>,
    has_predecessor: Vec<bool>,
    /// By version: whether only its writer's read, and no list, puts it right after another.
    pub(super) is_update: Vec<bool>,
    /// Each read-modify-write: the transaction, the version read and the version written.
    updates: Vec<(usize, usize, usize)>,
    /// The first transaction that read two versions of a key, with both versions.
    non_repeatable: Option<(usize, usize, usize)>,
}

impl<'a, N: Debug> Versions<'a, N> {
    /// Finds who wrote each value.
    pub(super) fn new(history: &'a InternedHistory<'a, N>) -> Result<Self, InvalidHistory> {
        let versions = history.values.len() + history.keys.len();
        let mut this = Versions {
            history,
            is_list: list_keys(history)?,
            writes: vec![None; history.values.len()],
            committed: history
                .transactions
                .iter()
                .map(|transaction| transaction.fate == TransactionOutcome::Committed)
                .collect(),
            readers: vec![Vec::new(); versions],
            next: vec![None; versions],
            has_predecessor: vec![false; versions],
            is_update: vec![false; versions],
            updates: Vec::new(),
            non_repeatable: None,
        };
        for (transaction, txn) in history.transactions.iter().enumerate() {
            let mut own: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
            for access in &txn.accesses {
                if let Access::Write(key, value) | Access::Append(key, value) = access {
                    own.entry(*key).or_default().push(*value);
                }
            }
            for values in own.values() {
                let mut previous = None;
                let version = values[values.len() - 1];
                for &value in values {
                    this.record_write(value, Write { transaction, previous, version })?;
                    previous = Some(value);
                }
            }
        }
        Ok(this)
    }

    /// Records a write. A client may retry an aborted transaction with the same values.
    fn record_write(&mut self, value: usize, write: Write) -> Result<(), InvalidHistory> {
        match self.writes[value].map(|other| other.transaction) {
            Some(_) if self.has_aborted(write.transaction) => {}
            Some(other) if !self.has_aborted(other) => {
                let (first, second) = (self.name(other), self.name(write.transaction));
                let (key, value) = (self.key(value), self.value(value));
                let reason = format!("{first} writes {value} to {key}, and {second} does so again");
                return Err(InvalidHistory { transactions: [other, write.transaction], reason });
            }
            Some(_) | None => self.writes[value] = Some(write),
        }
        Ok(())
    }

    pub(super) fn fate(&self, transaction: usize) -> TransactionOutcome {
        self.history.transactions[transaction].fate
    }

    fn has_aborted(&self, transaction: usize) -> bool {
        self.fate(transaction) == TransactionOutcome::Aborted
    }

    /// Finds the version that each read saw, and the order of versions that lists show. Read
    /// committed forbids every anomaly found here, except that a transaction may miss its own
    /// writes unless `reads_own_writes` is set.
    pub(super) fn read(
        &mut self,
        reads_own_writes: bool,
        should_continue: Poll<'_>,
    ) -> Result<(), Halt> {
        let history = self.history;
        let mut longest: Vec<(usize, &[usize])> = vec![(0, &[]); history.keys.len()];
        for (reader, transaction) in history.transactions.iter().enumerate() {
            poll(should_continue)?;
            let mut own: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
            let mut first_read: BTreeMap<usize, usize> = BTreeMap::new();
            for access in &transaction.accesses {
                let (key, seen) = match access {
                    Access::Write(key, value) | Access::Append(key, value) => {
                        own.entry(*key).or_default().push(*value);
                        continue;
                    }
                    Access::Read(key, value) => (*key, value.as_slice()),
                    Access::ReadList(key, list) => (*key, list.as_slice()),
                };
                let own = own.get(&key).map_or(&[][..], Vec::as_slice);
                if reads_own_writes {
                    self.check_own_writes(reader, key, seen, own)?;
                }
                let Some(version) = self.version_seen(reader, key, seen, own)? else { continue };
                if self.is_list[key] {
                    longest[key] = self.longer(longest[key], (reader, seen))?;
                }
                if self.readers[version].last() != Some(&reader) {
                    self.readers[version].push(reader);
                }
                let first = *first_read.entry(key).or_insert(version);
                if first != version {
                    self.non_repeatable.get_or_insert((reader, first, version));
                }
            }
            for (key, values) in &own {
                if let Some(&read) = first_read.get(key) {
                    self.updates.push((reader, read, values[values.len() - 1]));
                }
            }
        }
        let mut listed = vec![false; history.values.len()];
        for (key, (reader, list)) in longest.into_iter().enumerate() {
            self.order_by_list(key, reader, list, &mut listed)?;
        }
        Ok(())
    }

    /// Checks that a read shows `own`, the earlier writes of its transaction to the key.
    fn check_own_writes(
        &self,
        reader: usize,
        key: usize,
        seen: &[usize],
        own: &[usize],
    ) -> Result<(), Anomaly> {
        let visible = if self.is_list[key] { own } else { &own[own.len().saturating_sub(1)..] };
        if seen.ends_with(visible) {
            return Ok(());
        }
        let name = self.name(reader);
        let key = self.history.keys[key];
        let wrote = self.list(own);
        let reason =
            format!("{name} wrote {wrote} to key {key:?}, and then read {} there", self.list(seen));
        Err(Anomaly::new(Phenomenon::Internal, &[reader], reason))
    }

    /// Returns the write of a value that `reader` saw.
    fn write_seen(&self, reader: usize, value: usize) -> Result<Write, Anomaly> {
        self.writes[value].ok_or_else(|| {
            let reason = format!("{}, which nobody wrote", self.describe_read(reader, value));
            Anomaly::new(Phenomenon::GarbageRead, &[reader], reason)
        })
    }

    fn duplicate(&self, reader: usize, value: usize) -> Anomaly {
        let reason = format!("{} twice", self.describe_read(reader, value));
        Anomaly::new(Phenomenon::DuplicateAppend, &[reader], reason)
    }

    fn describe_read(&self, reader: usize, value: usize) -> String {
        format!("{} read {} in {}", self.name(reader), self.value(value), self.key(value))
    }

    /// Returns the version by another transaction that a read shows, if it shows one. `own` holds
    /// the reader's earlier writes to the key, of which the read may show the first few.
    fn version_seen(
        &mut self,
        reader: usize,
        key: usize,
        seen: &[usize],
        own: &[usize],
    ) -> Result<Option<usize>, Anomaly> {
        let shown = own.iter().position(|value| Some(value) == seen.last());
        let others = match shown {
            Some(_) if !self.is_list[key] => return Ok(None),
            Some(last) => seen.strip_suffix(&own[..=last]).unwrap_or(seen),
            None => seen,
        };
        for (index, &value) in others.iter().enumerate() {
            let anomaly = |phenomenon, involved: &[usize], detail: String| {
                Err(Anomaly::new(phenomenon, involved, self.describe_read(reader, value) + &detail))
            };
            let Write { transaction: writer, version, .. } = self.write_seen(reader, value)?;
            if writer == reader && seen[index + 1..].contains(&value) {
                return Err(self.duplicate(reader, value));
            } else if writer == reader && own.contains(&value) {
                let detail = format!(", out of place among its own appends: {}", self.list(seen));
                return anomaly(Phenomenon::TornAppends, &[reader], detail);
            } else if writer == reader {
                return anomaly(Phenomenon::FutureRead, &[reader], ", before it wrote that".into());
            } else if self.has_aborted(writer) {
                let detail = format!(", which {} wrote, and that aborted", self.name(writer));
                return anomaly(Phenomenon::G1a, &[reader, writer], detail);
            } else if index + 1 == others.len() && version != value {
                let name = self.name(writer);
                let last = self.value(version);
                let detail = format!(", which {name} wrote before it went on to write {last}");
                return anomaly(Phenomenon::G1b, &[reader, writer], detail);
            }
            self.committed[writer] = true;
        }
        Ok(Some(others.last().copied().unwrap_or(self.empty(key))))
    }

    /// The longer of two lists that were read, each with its reader.
    fn longer<'l>(
        &self,
        one: (usize, &'l [usize]),
        other: (usize, &'l [usize]),
    ) -> Result<(usize, &'l [usize]), Anomaly> {
        let Some(index) = one.1.iter().zip(other.1).position(|(one, other)| one != other) else {
            return Ok(if other.1.len() > one.1.len() { other } else { one });
        };
        let describe = |(reader, list): (usize, &[usize])| {
            format!("{} read {}", self.name(reader), self.value(list[index]))
        };
        let key = self.key(one.1[index]);
        let position = index + 1;
        let reason =
            format!("in place {position} of {key}, {} and {}", describe(one), describe(other));
        Err(Anomaly::new(Phenomenon::IncompatibleOrder, &[one.0, other.0], reason))
    }

    /// Takes the order of the versions of a key from the longest list that was read of it.
    fn order_by_list(
        &mut self,
        key: usize,
        reader: usize,
        list: &[usize],
        listed: &mut [bool],
    ) -> Result<(), Anomaly> {
        let mut last: Option<(usize, Write)> = None;
        for &value in list {
            let write = self.writes[value].expect("garbage was found before");
            if std::mem::replace(&mut listed[value], true) {
                return Err(self.duplicate(reader, value));
            }
            let unfinished = last.filter(|(value, write)| write.version != *value);
            if write.previous != unfinished.map(|(value, _)| value) {
                let torn = unfinished.map_or(write, |(_, write)| write).transaction;
                let reason = format!(
                    "{} read {} in {}, which does not have the appends of {} whole and in order",
                    self.name(reader),
                    self.list(list),
                    self.key(value),
                    self.name(torn)
                );
                return Err(Anomaly::new(Phenomenon::TornAppends, &[reader, torn], reason));
            }
            if write.previous.is_none() {
                self.link(last.map_or(self.empty(key), |(value, _)| value), write.version);
            }
            last = Some((value, write));
        }
        Ok(())
    }

    /// Checks that each transaction saw one version of each key.
    pub(super) fn check_repeated_reads(&self) -> Result<(), Anomaly> {
        if let Some((reader, first, second)) = self.non_repeatable {
            let name = self.name(reader);
            let key = self.key(first);
            let first = self.describe_state(first);
            let second = self.describe_state(second);
            let reason = format!("{name} read {key} {first}, and then {second}");
            return Err(Anomaly::new(Phenomenon::NonRepeatableRead, &[reader], reason));
        }
        Ok(())
    }

    /// Adds what snapshot isolation and repeatable read imply: if a transaction reads and writes a
    /// key, its own version is the next.
    pub(super) fn order_updates(&mut self) -> Result<(), Anomaly> {
        let mut updated = vec![None; self.next.len()];
        for (updater, read, written) in std::mem::take(&mut self.updates) {
            if let Some(other) = updated[read].replace(updater) {
                let (one, two) = (self.name(other), self.name(updater));
                let key = self.key(read);
                let state = self.describe_state(read);
                let reason = format!("{one} and {two} both read {key} {state}, and both wrote it");
                return Err(Anomaly::new(Phenomenon::LostUpdate, &[other, updater], reason));
            }
            // Where a list has shown another order, the dependencies form a cycle.
            if self.next[read].is_none() && !self.has_predecessor[written] {
                self.link(read, written);
                self.is_update[written] = true;
            }
        }
        Ok(())
    }

    fn link(&mut self, version: usize, next: usize) {
        self.next[version] = Some(next);
        self.has_predecessor[next] = true;
    }

    /// Returns, by key, the committed versions with no known direct predecessor, the empty one
    /// first.
    pub(super) fn heads(&self) -> Vec<Vec<usize>> {
        let keys = 0..self.history.keys.len();
        let mut heads: Vec<Vec<usize>> = keys.map(|key| vec![self.empty(key)]).collect();
        for (value, write) in self.writes.iter().enumerate() {
            let is_version =
                |write: Write| write.version == value && self.committed[write.transaction];
            if write.is_some_and(is_version) && !self.has_predecessor[value] {
                heads[self.key_of(value)].push(value);
            }
        }
        heads
    }

    /// Returns the writer of a version, or `None` for an empty one.
    pub(super) fn writer(&self, version: usize) -> Option<usize> {
        self.writes.get(version).copied().flatten().map(|write| write.transaction)
    }

    fn empty(&self, key: usize) -> usize {
        self.history.values.len() + key
    }

    fn key_of(&self, version: usize) -> usize {
        let values = &self.history.values;
        values.get(version).map_or_else(|| version - values.len(), |(key, _)| *key)
    }

    pub(super) fn name(&self, transaction: usize) -> String {
        format!("{:?}", self.history.transactions[transaction].name)
    }

    /// Formats the key of a version.
    pub(super) fn key(&self, version: usize) -> String {
        format!("key {:?}", self.history.keys[self.key_of(version)])
    }

    fn value(&self, value: usize) -> String {
        format!("{:?}", self.history.values[value].1)
    }

    /// Formats the last few of `values`.
    fn list(&self, values: &[usize]) -> String {
        const MAX_SHOWN: usize = 12;
        let (omitted, last) = values.split_at(values.len().saturating_sub(MAX_SHOWN));
        let items: Vec<String> = last.iter().map(|value| self.value(*value)).collect();
        match items.as_slice() {
            [] => "nothing".to_string(),
            [one] => one.clone(),
            _ => format!("[{}{}]", if omitted.is_empty() { "" } else { "… " }, items.join(" ")),
        }
    }

    /// Describes a read of `version`, such as `as 5`.
    pub(super) fn describe_state(&self, version: usize) -> String {
        match self.writer(version) {
            None => "as empty".to_string(),
            Some(_) if self.is_list[self.key_of(version)] => {
                format!("up to {}", self.value(version))
            }
            Some(_) => format!("as {}", self.value(version)),
        }
    }

    /// Describes the write of `version`, such as `T1 appended 5`.
    pub(super) fn describe_write(&self, version: usize) -> String {
        let writer = self.name(self.writer(version).expect("it is not the empty one"));
        let verb = if self.is_list[self.key_of(version)] { "appended" } else { "wrote" };
        format!("{writer} {verb} {}", self.value(version))
    }
}

/// By key: whether it is a list.
fn list_keys<N: Debug>(history: &InternedHistory<'_, N>) -> Result<Vec<bool>, InvalidHistory> {
    let mut used: Vec<Option<(bool, usize)>> = vec![None; history.keys.len()];
    for (index, transaction) in history.transactions.iter().enumerate() {
        for access in &transaction.accesses {
            let (key, is_list) = match access {
                Access::Write(key, _) | Access::Read(key, Some(_)) => (*key, false),
                Access::Append(key, _) => (*key, true),
                Access::ReadList(key, list) if !list.is_empty() => (*key, true),
                Access::Read(..) | Access::ReadList(..) => continue,
            };
            let (was_list, first) = *used[key].get_or_insert((is_list, index));
            if was_list != is_list {
                let (list, register) = if is_list { (index, first) } else { (first, index) };
                let name = |index: usize| history.transactions[index].name;
                let reason = format!(
                    "key {:?} is a list to {:?}, and a register to {:?}",
                    history.keys[key],
                    name(list),
                    name(register)
                );
                return Err(InvalidHistory { transactions: [first, index], reason });
            }
        }
    }
    Ok(used.iter().map(|used| matches!(used, Some((true, _)))).collect())
}
