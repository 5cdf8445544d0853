//! Histories of transactions on lists and registers, in the form that Elle reads.
//!
//! ```
//! use splitbrain_histories::record::Records;
//! use splitbrain_histories::transactions::{Level, Transactions};
//! use splitbrain_invariants::Serialization;
//!
//! let records = Records::read_transactions(
//!     "{:process 0, :type :ok, :value [[:r :x []] [:append :y 1]]}
//!      {:process 1, :type :ok, :value [[:r :y []] [:append :x 1]]}",
//! )?;
//! let history = Transactions::of(records, None)?;
//! let found = history.check_level(Level::Serializable.into(), &mut |_steps| true)?;
//! assert!(matches!(found, Serialization::Violated(_)), "each comes before the other");
//! # Ok::<(), splitbrain_histories::ParseError>(())
//! ```

mod levels;
#[cfg(feature = "online")]
pub(crate) mod online;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use splitbrain_invariants::{
    Access, InvalidHistory, Isolation, IsolationChecker, Serialization, Timing, Transaction,
    TransactionOutcome,
};

use super::datum::Datum;
use super::function::Function;
use super::record::{Process, Record, Records, Slot, Type};
use super::{ParseError, Position};

pub use levels::{Finding, Findings};

/// The isolation levels that a history can be checked against.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[non_exhaustive]
pub enum Level {
    /// Transactions seem to run one after the other
    #[cfg_attr(feature = "clap", value(aliases = ["PL-3", "conflict-serializable"]))]
    Serializable,
    /// Each reads one snapshot; of two that overlap and write the same key, only one commits
    #[cfg_attr(feature = "clap", value(aliases = ["PL-SI"]))]
    SnapshotIsolation,
    /// Each read sees only what was committed
    #[cfg_attr(feature = "clap", value(aliases = ["PL-2"]))]
    ReadCommitted,
    /// Serializable, in an order that agrees with real time
    #[cfg_attr(feature = "clap", value(aliases = ["PL-SS", "strong-serializable"]))]
    StrictSerializable,
    /// Serializable, in an order that agrees with the order within each process
    StrongSessionSerializable,
    /// Each snapshot includes all transactions that completed earlier
    StrongSnapshotIsolation,
    /// Each snapshot includes the earlier transactions of its process
    StrongSessionSnapshotIsolation,
    /// The formal definition, which is stronger than that of most databases: nearly serializable
    #[cfg_attr(feature = "clap", value(aliases = ["PL-2.99"]))]
    RepeatableRead,
    /// Each sees all or none of the writes of another
    ReadAtomic,
    /// No dirty writes: transactions do not overwrite each other in a cycle
    #[cfg_attr(feature = "clap", value(aliases = ["PL-1"]))]
    ReadUncommitted,
}

impl From<Level> for Isolation {
    fn from(level: Level) -> Isolation {
        match level {
            Level::Serializable => Isolation::Serializable,
            Level::SnapshotIsolation => Isolation::SnapshotIsolation,
            Level::ReadCommitted => Isolation::ReadCommitted,
            Level::StrictSerializable => Isolation::StrictSerializable,
            Level::StrongSessionSerializable => Isolation::StrongSessionSerializable,
            Level::StrongSnapshotIsolation => Isolation::StrongSnapshotIsolation,
            Level::StrongSessionSnapshotIsolation => Isolation::StrongSessionSnapshotIsolation,
            Level::RepeatableRead => Isolation::RepeatableRead,
            Level::ReadAtomic => Isolation::ReadAtomic,
            Level::ReadUncommitted => Isolation::ReadUncommitted,
        }
    }
}

/// Reports show at most this many characters of a key or a value.
const MAX_CHARS: usize = 60;

/// A key or a value as reports show it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Truncated<T>(T);

impl<T: fmt::Display> fmt::Debug for Truncated<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.0.to_string();
        match text.char_indices().nth(MAX_CHARS) {
            Some((cut, _)) => write!(f, "{}…", &text[..cut]),
            None => f.write_str(&text),
        }
    }
}

type Operation = Access<Truncated<Datum>, Truncated<Datum>>;

/// A transaction and its position in the file.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Listing {
    /// The name in reports. `T1` is the first transaction to begin in the file.
    pub name: String,
    /// The process that ran it.
    pub process: Process,
    /// Its outcome.
    pub fate: TransactionOutcome,
    /// The position of its first event.
    pub begun: Position,
    /// The position of its second event, if any.
    pub ended: Option<Position>,
}

/// The transactions of a history, roughly in order of completion.
#[derive(Debug, Default)]
pub struct Transactions {
    listings: Vec<Listing>,
    transactions: Vec<Transaction<Truncated<String>, Truncated<Datum>, Truncated<Datum>>>,
    timings: Vec<Timing>,
    /// The field that gives real time, if the order of the file does not.
    clock: Option<&'static str>,
    /// Whether the order of the file is contradicted, and no field gives real time.
    is_unordered: bool,
    /// If a process has several clients, `timings` has a session for each of them. These are then
    /// the timings with a session for each process.
    by_process: Option<Vec<Timing>>,
    /// The completions whose operations differ from those of their invocations.
    changed: Vec<Position>,
    /// The number of nemesis events and log lines that were skipped.
    pub skipped: usize,
}

/// The events of a transaction: the last, and the invoke before it.
struct Events {
    number: usize,
    last: Record,
    invoke: Option<Record>,
    /// The positions of the first and the last event among all events.
    span: (usize, usize),
}

impl Transactions {
    /// Builds the transactions from the result of [`Records::read_transactions`]. A read of the
    /// value `initial` counts as a read of an unwritten register.
    pub fn of(records: Records, initial: Option<&Datum>) -> Result<Transactions, ParseError> {
        Transactions::assemble(records, initial, &mut || true)
    }

    /// Like [`of`](Transactions::of), but calls `should_continue` for each transaction and returns `None`
    /// as soon as that returns `false`.
    pub fn of_while(
        records: Records,
        initial: Option<&Datum>,
        should_continue: &mut dyn FnMut() -> bool,
    ) -> Result<Option<Transactions>, ParseError> {
        ParseError::or_stopped(Transactions::assemble(records, initial, should_continue))
    }

    fn assemble(
        records: Records,
        initial: Option<&Datum>,
        should_continue: &mut dyn FnMut() -> bool,
    ) -> Result<Transactions, ParseError> {
        let mut skipped = records.skipped;
        let ranks = records.ranks();
        let mut all = pair_events(records.records, &mut skipped, should_continue)?;
        if all.is_empty() {
            return Err(ParseError::in_file(match skipped {
                0 => "there is no transaction in it; expected events with a process, a type and a \
                      value, one a line"
                    .to_string(),
                _ => format!(
                    "there is no transaction in it, only {skipped} events of the nemesis or other \
                     lines; is it the history of the clients?"
                ),
            }));
        }
        // No verdict depends on the order. The search is quick where it is near that of the
        // commits.
        let times = all.iter().map(|events| events.as_ref()?.last.time);
        let mut order: Vec<(Option<i128>, usize)> = times.zip(0..).collect();
        if order.iter().all(|(time, _)| time.is_some()) {
            order.sort_unstable();
        }
        let mut history = Transactions {
            clock: ranks.as_ref().and_then(|(_, clock)| *clock),
            is_unordered: ranks.is_none(),
            by_process: (!records.other_clients.is_empty()).then(Vec::new),
            skipped,
            ..Transactions::default()
        };
        // Either the clock of such a process stepped back, or its events are out of order in the
        // file.
        let mut disordered = BTreeSet::new();
        if let Some((ranks, Some("time"))) = &ranks {
            let mut latest = BTreeMap::new();
            for Events { last, span, .. } in all.iter().flatten() {
                if latest.insert(&last.process, ranks[span.0]) > Some(ranks[span.0]) {
                    disordered.insert(last.process.clone());
                }
            }
        }
        let mut sessions = BTreeMap::new();
        let mut clients = BTreeMap::new();
        for mut events in order.into_iter().filter_map(|(_, index)| all[index].take()) {
            ParseError::stop_unless(should_continue())?;
            let partition = events.take_independent_key()?;
            let Events { last, span, .. } = &events;
            let next = sessions.len();
            // Jepsen checks the parts of an independent history separately, so no session spans
            // two.
            let session =
                *sessions.entry((last.process.clone(), partition.clone())).or_insert(next);
            let rank = |index: usize| ranks.as_ref().map(|(ranks, _)| ranks[index]);
            let has_invoke = events.invoke.is_some() || last.kind == Type::Invoke;
            let position = rank(span.0).filter(|_| history.clock == Some("index"));
            let is_session = last.is_session && !disordered.contains(&last.process);
            let timing = |session| Timing {
                session: is_session.then_some((session, position.unwrap_or(span.0))),
                begun: rank(span.0).filter(|_| has_invoke),
                ended: rank(span.1),
            };
            if let Some(by_process) = &mut history.by_process {
                by_process.push(timing(session));
                let first = events.invoke.as_ref().unwrap_or(last);
                let client = records.other_clients.get(&first.position);
                let next = clients.len();
                history.timings.push(timing(*clients.entry((session, client)).or_insert(next)));
            } else {
                history.timings.push(timing(session));
            }
            history.add(events, partition.as_ref(), initial)?;
        }
        Ok(history)
    }

    fn add(
        &mut self,
        events: Events,
        partition: Option<&Datum>,
        initial: Option<&Datum>,
    ) -> Result<(), ParseError> {
        let Events { number, mut last, invoke, .. } = events;
        let outcome = match last.kind {
            Type::Ok => TransactionOutcome::Committed,
            Type::Fail | Type::Negative => TransactionOutcome::Aborted,
            Type::Invoke | Type::Info => TransactionOutcome::Unknown,
        };
        let (begun, ended) = match &invoke {
            Some(invoke) => {
                (invoke.position, Some(last.position).filter(|end| *end != invoke.position))
            }
            None => (last.position, None),
        };
        let mut accesses = operations(&mut last, partition, initial)?;
        let invoked =
            invoke.map(|mut invoke| operations(&mut invoke, partition, initial)).transpose()?;
        let invoked = invoked.unwrap_or_default();
        let reads = invoked.iter().any(is_read);
        // A completion may omit the operations of its invocation.
        if accesses.len() < invoked.len() && outcome != TransactionOutcome::Committed
            || accesses.is_empty() && !reads
        {
            accesses = invoked;
        } else if accesses.is_empty() {
            return err_at!(
                last.position,
                "process {} ends with other operations than it began with in line {}; expected the \
                 same ones, with what the reads found",
                last.process,
                begun.line
            );
        } else if !invoked.is_empty() && !same_operations(&invoked, &accesses) {
            // As in Elle, the completion says what the transaction did.
            self.changed.push(last.position);
        }
        for access in &accesses {
            if let Access::Write(Truncated(key), Truncated(value)) = access
                && (*value == Datum::Nil || Some(value) == initial)
                && outcome != TransactionOutcome::Aborted
            {
                let message = format!("{value} is written to key {key}, but is its initial value");
                return err_at!(last.position, "{message}; {UNIQUE_VALUES_HINT}");
            }
        }
        let name = format!("T{number}");
        self.transactions.push(Transaction {
            name: Truncated(name.clone()),
            fate: outcome,
            accesses,
        });
        self.listings.push(Listing { name, process: last.process, fate: outcome, begun, ended });
        Ok(())
    }

    /// Checks one level; see [`serialize`](splitbrain_invariants::serialize). The result identifies
    /// transactions by their indices in [`listings`](Transactions::listings).
    ///
    /// # Errors
    /// The history does not show whose write a read saw, or it shows no anomaly but lacks the
    /// sessions or the times that the level considers.
    pub fn check_level(
        &self,
        level: Isolation,
        should_continue: &mut dyn FnMut(u64) -> bool,
    ) -> Result<Serialization, ParseError> {
        let mut should_continue = |steps: Option<u64>| steps.is_none_or(&mut *should_continue);
        let checker =
            IsolationChecker::new(&self.transactions, &self.timings, &mut should_continue);
        let result = checker.expect("only the search stops").check(level, &mut should_continue);
        let result = result.map_err(|error| self.to_error(&error))?.expect("only the search stops");
        let (result, missing) =
            self.confirm(level, result, &mut should_continue)?.expect("only the search stops");
        missing.map_or(Ok(result), |reason| Err(ParseError::in_file(reason)))
    }

    /// Returns the result at `level` and, if it is a pass that the history does not support, the
    /// reason. A pass must not depend on whether a process or each of its clients is a session.
    /// Returns `None` if the check was stopped.
    fn confirm(
        &self,
        level: Isolation,
        result: Serialization,
        should_continue: &mut dyn FnMut(Option<u64>) -> bool,
    ) -> Result<Option<(Serialization, Option<String>)>, ParseError> {
        if !matches!(result, Serialization::Holds { .. }) {
            return Ok(Some((result, None)));
        }
        let missing = self.missing_timing(level);
        let uses_sessions = level.orders_sessions() || level.orders_real_time();
        let Some(timings) = self.by_process.as_ref().filter(|_| uses_sessions && missing.is_none())
        else {
            return Ok(Some((result, missing)));
        };
        let Some(checker) = IsolationChecker::new(&self.transactions, timings, should_continue)
        else {
            return Ok(None);
        };
        let reason = "sessions are unknown: a process has several clients, and the level holds only \
                   if each of them is a session; keep only one of `process` and `client`";
        let other = checker.check(level, should_continue).map_err(|error| self.to_error(&error))?;
        Ok(other.map(|other| match other {
            Serialization::Violated(_) => (result, Some(reason.to_string())),
            other => (other, None),
        }))
    }

    fn to_error(&self, error: &InvalidHistory) -> ParseError {
        let [first, second] = error.transactions.map(|index| &self.listings[index]);
        let message = format!(
            "{error} ({} begins in line {}); {UNIQUE_VALUES_HINT}, and each key is a list or a register",
            first.name, first.begun.line
        );
        ParseError::at(second.begun, message)
    }

    /// Returns what the history lacks for a complete check of `level`.
    fn missing_timing(&self, level: Isolation) -> Option<String> {
        let missing = |message: &str, has: fn(&Timing) -> bool| {
            let all = self.listings.iter().zip(&self.timings);
            let missing =
                all.filter(|(txn, timing)| txn.fate != TransactionOutcome::Aborted && !has(timing));
            let lines: Vec<usize> = missing.map(|(txn, _)| txn.begun.line).collect();
            let first = lines.iter().min()?;
            let all = self.listings.len();
            Some(format!(
                "{message} in {} of {all} transactions, first in line {first}",
                lines.len()
            ))
        };
        if level.orders_real_time() && self.is_unordered {
            let reason = "real time is unknown: `index` or `time` contradicts the order of the file, and \
                       neither orders all events";
            Some(reason.to_string())
        } else if level.orders_real_time() {
            missing("real time is unknown: the invoke is missing", |timing| timing.begun.is_some())
        } else if level.orders_sessions() {
            let message = "sessions are unknown: the process is missing, runs several transactions at once, or has \
                 times that go back";
            missing(message, |timing| timing.session.is_some())
        } else {
            None
        }
    }

    /// Returns notes on what a check of `level` assumes or cannot see in this history.
    pub fn notes(&self, level: Isolation) -> Vec<String> {
        let clock = self.clock.filter(|_| level.orders_real_time()).map(|field| {
            format!("real time is taken from `{field}`, which contradicts the order of the file")
        });
        let mut accesses = self.transactions.iter().flat_map(|txn| &txn.accesses);
        let is_blind = level == Isolation::ReadUncommitted
            && accesses.any(|access| matches!(access, Access::Write(..)));
        let blind =
            "registers do not show the order of their writes, so G0 can be found only in lists";
        let changed = self.changed.iter().min().map(|first| {
            format!(
                "where a completion lists other operations than its invoke, the completion is \
                 used ({} here, first in line {})",
                self.changed.len(),
                first.line
            )
        });
        let is_read =
            |access: &Operation| matches!(access, Access::Read(..) | Access::ReadList(..));
        let all = self.listings.iter().zip(&self.transactions);
        let aborted = all.filter(|(txn, _)| txn.fate == TransactionOutcome::Aborted);
        let unchecked =
            aborted.flat_map(|(_, txn)| &txn.accesses).filter(|access| is_read(access)).count();
        let unchecked = (unchecked > 0).then(|| {
            format!("the reads of aborted transactions are not checked ({unchecked} here)")
        });
        clock
            .into_iter()
            .chain(changed)
            .chain(unchecked)
            .chain(is_blind.then(|| blind.to_string()))
            .collect()
    }

    /// Returns all transactions.
    pub fn listings(&self) -> &[Listing] {
        &self.listings
    }

    /// Formats each operation of the transaction at index `index`. Only the end of a long list is
    /// shown.
    pub fn operations(&self, index: usize) -> Vec<String> {
        const MAX_SHOWN: usize = 6;
        let is_answered = self.listings[index].fate == TransactionOutcome::Committed;
        let describe = |access: &Operation| match access {
            Access::Write(key, value) => format!("w {key:?} {value:?}"),
            Access::Append(key, value) => format!("append {key:?} {value:?}"),
            Access::Read(key, Some(value)) if is_answered => format!("r {key:?} → {value:?}"),
            Access::Read(key, None) if is_answered => format!("r {key:?} → nil"),
            Access::ReadList(key, list) if is_answered => {
                let (more, last) = list.split_at(list.len().saturating_sub(MAX_SHOWN));
                let last: Vec<String> = last.iter().map(|value| format!("{value:?}")).collect();
                let more = if more.is_empty() { "" } else { "… " };
                format!("r {key:?} → [{more}{}]", last.join(" "))
            }
            _ => format!("r {:?}", Truncated(key_of(access))),
        };
        self.transactions[index].accesses.iter().map(describe).collect()
    }

    /// Returns the number of distinct keys.
    pub fn keys(&self) -> usize {
        let mut keys = BTreeSet::new();
        for access in self.transactions.iter().flat_map(|txn| &txn.accesses) {
            keys.insert(key_of(access));
        }
        keys.len()
    }

    /// Returns the number of reads by committed transactions. Without any, the check is vacuous.
    pub fn reads(&self) -> usize {
        let committed =
            self.transactions.iter().filter(|txn| txn.fate == TransactionOutcome::Committed);
        committed.flat_map(|txn| &txn.accesses).filter(|access| is_read(access)).count()
    }
}

impl Events {
    /// Removes the key from values of the form `[key transaction]`, which `jepsen.independent`
    /// writes.
    fn take_independent_key(&mut self) -> Result<Option<Datum>, ParseError> {
        let take = |record: &mut Record| {
            let (key, value) = record.value.as_ref()?.pair()?;
            let is_list = |value: &Datum| matches!(value, Datum::List(_));
            let is_transaction = match value {
                Datum::List(operations) => operations.iter().all(is_list),
                _ => *value == Datum::Nil && record.function == Function::Transaction,
            };
            let (key, value) = is_transaction.then(|| (key.clone(), value.clone()))?;
            record.value = Some(value);
            Some(key)
        };
        match (self.invoke.as_mut().and_then(take), take(&mut self.last)) {
            (Some(one), Some(other)) if one != other => {
                let message =
                    format!("the transaction begins with key {one} and ends with key {other}");
                Err(ParseError::at(self.last.position, message))
            }
            (one, other) => Ok(one.or(other)),
        }
    }
}

const UNIQUE_VALUES_HINT: &str =
    "each write to a key must have a unique value, so that reads identify their writes";

/// Puts each invoke with its end, in the order of the ends. An end may stand alone.
fn pair_events(
    records: Vec<Record>,
    skipped: &mut usize,
    should_continue: &mut dyn FnMut() -> bool,
) -> Result<Vec<Option<Events>>, ParseError> {
    let mut all = Vec::new();
    let mut number = 0;
    let mut open: BTreeMap<(Process, Slot), Events> = BTreeMap::new();
    for (index, record) in records.into_iter().enumerate() {
        ParseError::stop_unless(should_continue())?;
        let slot = (record.process.clone(), record.slot);
        let is_list = matches!(record.value, Some(Datum::List(_)));
        match (open.remove(&slot), record.kind) {
            (Some(pending), Type::Invoke) => {
                return err_at!(
                    record.position,
                    "process {} begins a transaction while that of line {} has not ended; end that \
                     with ok, fail or info, or give each client a process of its own",
                    record.process,
                    pending.last.position.line
                );
            }
            (Some(Events { number, last, span, .. }), _) => {
                all.push(Some(Events {
                    number,
                    last: record,
                    invoke: Some(last),
                    span: (span.0, index),
                }));
            }
            // Jepsen logs process messages as info events.
            (None, Type::Info) if !is_list => *skipped += 1,
            (None, Type::Ok) if matches!((&record.key, &record.value), (None, None)) => {
                let message = "a transaction has committed, but no `value` says what it did, and no \
                            invoke came before";
                return Err(ParseError::at(record.position, message));
            }
            (None, kind) => {
                number += 1;
                let events = Events { number, last: record, invoke: None, span: (index, index) };
                match kind {
                    Type::Invoke => drop(open.insert(slot, events)),
                    _ => all.push(Some(events)),
                }
            }
        }
    }
    all.extend(open.into_values().map(Some));
    Ok(all)
}

/// Returns the operations that an event lists. In an independent history, each key is paired with
/// `partition`.
fn operations(
    record: &mut Record,
    partition: Option<&Datum>,
    initial: Option<&Datum>,
) -> Result<Vec<Operation>, ParseError> {
    let error = |found: &dyn fmt::Display| {
        let other = match record.function {
            Function::Transaction => "",
            _ => "; the command `linearize` checks single operations",
        };
        err_at!(
            record.position,
            "expected a transaction as the value: a list of [r key found], [w key value] and \
             [append key value]; found {found}{other}"
        )
    };
    let listed = match record.value.take() {
        _ if record.key.is_some() => return error(&"an event with a `key` of its own"),
        Some(Datum::List(listed)) => listed,
        None | Some(Datum::Nil) => Vec::new(),
        Some(other) => return error(&other),
    };
    let mut operations = Vec::with_capacity(listed.len());
    for operation in listed {
        let Datum::List(mut parts) = operation else { return error(&operation) };
        let function = parts.first().and_then(Datum::as_str).map(Function::from_name);
        let [reads, writes, appends] = [Function::Read, Function::Write, Function::Append]
            .map(|known| function == Some(known));
        // A read that has not completed may omit its value.
        if reads && parts.len() == 2 && record.kind != Type::Ok {
            parts.push(Datum::Nil);
        }
        let (key, value) = match <[Datum; 3]>::try_from(parts) {
            Ok([_, key, value]) if reads || writes || appends => match partition {
                Some(partition) => (Truncated(Datum::List(vec![partition.clone(), key])), value),
                None => (Truncated(key), value),
            },
            Ok(parts) => return error(&Datum::List(parts.into())),
            Err(parts) => return error(&Datum::List(parts)),
        };
        operations.push(match value {
            Datum::List(_) if writes => return error(&"a list that is written; append to lists"),
            value if writes => Access::Write(key, Truncated(value)),
            value if appends => Access::Append(key, Truncated(value)),
            Datum::List(list) => Access::ReadList(key, list.into_iter().map(Truncated).collect()),
            value if value == Datum::Nil || Some(&value) == initial => Access::Read(key, None),
            value => Access::Read(key, Some(Truncated(value))),
        });
    }
    Ok(operations)
}

fn is_read(access: &Operation) -> bool {
    matches!(access, Access::Read(..) | Access::ReadList(..))
}

fn key_of(access: &Operation) -> &Datum {
    match access {
        Access::Read(key, _)
        | Access::Write(key, _)
        | Access::ReadList(key, _)
        | Access::Append(key, _) => &key.0,
        _ => unreachable!("no others are read"),
    }
}

/// Returns whether the operations match, ignoring read results and values unknown at invocation.
fn same_operations(invoked: &[Operation], completed: &[Operation]) -> bool {
    let matches = |(one, other): (&Operation, &Operation)| match (one, other) {
        (Access::Write(key, Truncated(Datum::Nil)), Access::Write(same, _)) => key == same,
        _ => one == other || is_read(one) && is_read(other) && key_of(one) == key_of(other),
    };
    invoked.len() == completed.len() && invoked.iter().zip(completed).all(matches)
}
