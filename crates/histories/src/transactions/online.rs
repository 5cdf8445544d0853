//! The incremental check of isolation, whose witness is a commit order.
//!
//! A suffix of that order is checked as a history of its own, in which the state after the prefix
//! counts as empty. If it satisfies the level, it can follow the prefix.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_invariants::TransactionOutcome::{Aborted, Committed};
use splitbrain_invariants::{
    Access, Isolation, IsolationChecker, Serialization, Timing, Transaction, TransactionOutcome,
};

use super::{Events, Operation, Transactions, Truncated, is_read, key_of};
use crate::online::{MAX_RECHECKED, MAX_STEPS, Rejection, is_within};
use crate::record::{Process, Record, Records, Type};
use crate::{Datum, ParseError};

/// A read or a write, with its key and values as numbers.
struct Step {
    key: usize,
    values: Vec<usize>,
    is_write: bool,
}

struct Parsed {
    outcome: TransactionOutcome,
    /// Without the reads, unless it has committed.
    steps: Vec<Step>,
    timing: Timing,
    is_placed: bool,
}

#[derive(Default)]
struct Key {
    /// The number of each value.
    numbers: BTreeMap<Datum, usize>,
    /// By value, the writer that has not aborted.
    writers: BTreeMap<usize, usize>,
    /// The values that the transactions of the order write, in that order.
    written: Vec<usize>,
    is_list: Option<bool>,
}

/// A history of transactions. Each is identified by the index of its invocation among the events.
pub(crate) struct Commits {
    level: Isolation,
    initial: Option<Datum>,
    /// The number of events that have been checked.
    events: usize,
    open: BTreeMap<Process, usize>,
    sessions: BTreeMap<(Process, Option<Datum>), usize>,
    key_numbers: BTreeMap<Datum, usize>,
    keys: Vec<Key>,
    transactions: BTreeMap<usize, Parsed>,
    order: Vec<usize>,
    /// The committed transactions that are missing from the order.
    unplaced: Vec<usize>,
    /// What the history has that a witness cannot represent. It is then checked whole each time.
    obstacle: Option<&'static str>,
}

/// Returns the number of `value`, which is the next one if it is new.
fn intern<T: Ord + Clone>(numbers: &mut BTreeMap<T, usize>, value: &T) -> usize {
    let next = numbers.len();
    numbers.get(value).copied().unwrap_or_else(|| *numbers.entry(value.clone()).or_insert(next))
}

impl Commits {
    pub(crate) fn new(level: Isolation, initial: Option<Datum>) -> Commits {
        let (open, sessions, key_numbers, keys, transactions, order, unplaced) = Default::default();
        Commits {
            level,
            initial,
            events: 0,
            open,
            sessions,
            key_numbers,
            keys,
            transactions,
            order,
            unplaced,
            obstacle: None,
        }
    }

    /// Checks the events that were added to `records` since the last call.
    pub(crate) fn check(&mut self, records: &Records) -> Result<(), Rejection> {
        if self.obstacle.is_none() {
            self.read(&records.records)?;
        }
        let mut count = 2;
        while self.obstacle.is_none() && !self.unplaced.is_empty() && !self.complete() {
            if self.order.is_empty() {
                self.obstacle = Some("dirty reads, or writes that are hard to order");
            }
            (0..count).for_each(|_| self.pop());
            count *= 3;
        }
        self.obstacle.map_or(Ok(()), |obstacle| self.check_whole(records, obstacle))
    }

    fn check_whole(&self, records: &Records, obstacle: &str) -> Result<(), Rejection> {
        let history = Transactions::of(records.clone(), self.initial.as_ref())?;
        let length = history.listings.len();
        match history.check_level(self.level, &mut |steps| is_within(steps, MAX_STEPS))? {
            Serialization::Holds { .. } if length <= MAX_RECHECKED => Ok(()),
            Serialization::Holds { .. } => Err(Rejection::Undecided(format!(
                "it is slow to check because it has {obstacle}; run at most {MAX_RECHECKED} \
                 transactions"
            ))),
            Serialization::Open { keys } => Err(Rejection::Undecided(format!(
                "the writes of {length} transactions to {keys} keys have too many possible orders; \
                 append to lists, or read each key before writing it"
            ))),
            Serialization::Violated(anomaly) => {
                Err(Rejection::NotIsolated(Box::new(history), Box::new(anomaly)))
            }
        }
    }

    fn read(&mut self, records: &[Record]) -> Result<(), ParseError> {
        // The last event of each transaction that has changed.
        let mut changed = BTreeMap::new();
        for (index, record) in records.iter().enumerate().skip(self.events) {
            match (self.open.remove(&record.process), record.kind == Type::Invoke) {
                (None, true) if record.is_session => {
                    self.open.insert(record.process.clone(), index);
                    changed.insert(index, index);
                }
                (Some(id), false) => changed.extend([(id, index)]),
                _ => self.obstacle = Some("events without a process or an invocation"),
            }
        }
        self.events = records.len();
        changed.into_iter().try_for_each(|(id, last)| self.update(records, id, last))
    }

    /// Adds or replaces transaction `id`, whose latest event has the index `last`.
    fn update(&mut self, records: &[Record], id: usize, last: usize) -> Result<(), ParseError> {
        let invoke = (id != last).then(|| records[id].clone());
        let mut events =
            Events { number: id, last: records[last].clone(), invoke, span: (id, last) };
        let partition = events.take_independent_key()?;
        let mut single = Transactions::default();
        single.add(events, partition.as_ref(), self.initial.as_ref())?;
        let Transaction { fate: outcome, accesses, .. } = single.transactions.remove(0);

        while self.transactions.get(&id).is_some_and(|old| old.is_placed) {
            self.pop();
        }
        let old_steps = self.transactions.remove(&id).map(|old| old.steps).unwrap_or_default();
        for write in old_steps {
            self.keys[write.key].writers.remove(&write.values[0]);
        }
        let known = accesses.iter().filter(|access| outcome == Committed || !is_read(access));
        let steps = Vec::from_iter(known.map(|access| self.step(access)));
        for write in steps.iter().filter(|step| step.is_write && outcome != Aborted) {
            if self.keys[write.key].writers.insert(write.values[0], id).is_some() {
                self.obstacle = Some("a value that is written twice");
            }
        }
        let session = intern(&mut self.sessions, &(records[id].process.clone(), partition));
        let timing = Timing { session: Some((session, id)), begun: Some(id), ended: Some(last) };
        self.transactions.insert(id, Parsed { outcome, steps, timing, is_placed: false });
        self.unplaced.extend((outcome == Committed).then_some(id));
        Ok(())
    }

    fn step(&mut self, access: &Operation) -> Step {
        let (values, is_list) = match access {
            Access::Read(_, value) => (value.as_slice(), false),
            Access::Write(_, value) => (std::slice::from_ref(value), false),
            Access::ReadList(_, values) => (values.as_slice(), true),
            Access::Append(_, value) => (std::slice::from_ref(value), true),
            _ => unreachable!("no others are read"),
        };
        let number = intern(&mut self.key_numbers, key_of(access));
        self.keys.resize_with(self.key_numbers.len(), Key::default);
        let key = &mut self.keys[number];
        if !values.is_empty() && *key.is_list.get_or_insert(is_list) != is_list {
            self.obstacle = Some("a key that is both a list and a register");
        }
        let values = values.iter().map(|Truncated(value)| intern(&mut key.numbers, value));
        Step { key: number, values: values.collect(), is_write: !is_read(access) }
    }

    fn push(&mut self, id: usize) {
        let transaction = self.transactions.get_mut(&id).expect("it was added");
        transaction.is_placed = true;
        for write in transaction.steps.iter().filter(|step| step.is_write) {
            self.keys[write.key].written.push(write.values[0]);
        }
        self.order.push(id);
    }

    fn pop(&mut self) {
        let Some(id) = self.order.pop() else { return };
        let transaction = self.transactions.get_mut(&id).expect("it was added");
        transaction.is_placed = false;
        for write in transaction.steps.iter().filter(|step| step.is_write) {
            self.keys[write.key].written.pop();
        }
        self.unplaced.extend((transaction.outcome == Committed).then_some(id));
    }

    /// Returns the level of the witness. A dirty read has no place in a commit order.
    fn witness_level(&self) -> Isolation {
        self.level.max(Isolation::ReadCommitted)
    }

    fn is_placed(&self, key: &Key, value: usize) -> bool {
        key.writers.get(&value).is_some_and(|writer| self.transactions[writer].is_placed)
    }

    /// Returns how many writes of its key can stay in an order that `read` follows, if not all.
    fn compatible_writes(&self, read: &Step) -> Option<usize> {
        let key = &self.keys[read.key];
        let (seen, is_earlier_state) = match read.values[..] {
            [value] if key.is_list == Some(false) => {
                let written = Some(&key.written).filter(|_| self.is_placed(key, value))?;
                (written.iter().rposition(|other| *other == value)? + 1, true)
            }
            _ => {
                let common =
                    key.written.iter().zip(&read.values).take_while(|(a, b)| a == b).count();
                (common, common == read.values.len())
            }
        };
        let next_writer = key.writers.get(key.written.get(seen)?);
        let is_intermediate = seen > 0 && key.writers.get(&key.written[seen - 1]) == next_writer;
        let may_be_stale = self.witness_level() == Isolation::ReadCommitted;
        if may_be_stale && is_earlier_state && !is_intermediate { None } else { Some(seen) }
    }

    /// Returns the values of `step` that no transaction of the order writes.
    fn new_values<'a>(&self, step: &'a Step) -> &'a [usize] {
        let key = &self.keys[step.key];
        match step.values[..] {
            _ if step.is_write => &step.values,
            _ if key.is_list == Some(true) => step.values.get(key.written.len()..).unwrap_or(&[]),
            [value] if self.is_placed(key, value) => &[],
            _ => &step.values,
        }
    }

    /// Returns transaction `id` as it would be if the state after the order were empty.
    fn rebased(&self, id: usize) -> Transaction<usize, usize, usize> {
        let Parsed { outcome, steps, .. } = &self.transactions[&id];
        let accesses = steps.iter().map(|step| {
            let values = self.new_values(step);
            match (step.is_write, self.keys[step.key].is_list == Some(true)) {
                (true, true) => Access::Append(step.key, values[0]),
                (true, false) => Access::Write(step.key, values[0]),
                (false, true) => Access::ReadList(step.key, values.to_vec()),
                (false, false) => Access::Read(step.key, values.first().copied()),
            }
        });
        Transaction { name: id, fate: *outcome, accesses: accesses.collect() }
    }

    /// Removes the writes that the unplaced transactions did not see from the order, and then
    /// tries to complete it. Returns whether that succeeded.
    fn complete(&mut self) -> bool {
        let mut next = 0;
        while let Some(id) = self.unplaced.get(next) {
            let reads = self.transactions[id].steps.iter().filter(|step| !step.is_write);
            let limits = reads.filter_map(|read| Some((read.key, self.compatible_writes(read)?)));
            for (key, limit) in Vec::from_iter(limits) {
                while self.keys[key].written.len() > limit {
                    self.pop();
                }
            }
            next += 1;
        }
        // A transaction of unknown outcome matters only if another has read its writes.
        let mut suffix = BTreeSet::from_iter(self.unplaced.iter().copied());
        for step in self.unplaced.iter().flat_map(|id| &self.transactions[id].steps) {
            let writers = &self.keys[step.key].writers;
            let writers = self.new_values(step).iter().filter_map(|value| writers.get(value));
            suffix.extend(writers.filter(|writer| !self.transactions[*writer].is_placed));
        }
        let mut suffix = Vec::from_iter(suffix);
        suffix.sort_by_key(|id| self.transactions[id].timing.ended);
        let history = Vec::from_iter(suffix.iter().map(|id| self.rebased(*id)));
        let timings = Vec::from_iter(suffix.iter().map(|id| self.transactions[id].timing));
        let limit = if self.order.is_empty() { MAX_STEPS } else { MAX_STEPS / 10 };
        let mut should_continue = |steps: Option<u64>| is_within(steps.unwrap_or(0), limit);
        let checker = IsolationChecker::new(&history, &timings, &mut should_continue);
        let result =
            checker.map(|checker| checker.check(self.witness_level(), &mut should_continue));
        let Some(Ok(Some(Serialization::Holds { order }))) = result else { return false };
        order.into_iter().for_each(|index| self.push(suffix[index]));
        self.unplaced.clear();
        true
    }
}
