//! Isolation of transactions, from read uncommitted to strict serializable.
//!
//! `level` defines the levels. `versions` finds the writer of each value that was read, and the
//! anomalies of single reads. `graph` builds the dependencies and finds their cycles. `search`
//! orders the writes whose order no read shows. `anomaly` describes what was found. Only this file
//! knows the types of keys and values.

mod anomaly;
mod graph;
mod level;
mod search;
#[cfg(test)]
mod tests;
mod versions;

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::{self, Debug, Display};

use crate::{InvariantResult, Value, violated};
pub use anomaly::{Anomaly, Dependency, Phenomenon};
use graph::Graph;
pub use level::Isolation;
use versions::Versions;

/// One operation of a transaction.
///
/// A key is either a register or a list, and is initially empty. No value may be written to a key
/// twice, so that each read identifies the write that it saw.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Access<K, V> {
    /// A read of a register. `None` means that the key was empty.
    Read(K, Option<V>),
    /// A write of a register.
    Write(K, V),
    /// A read of a whole list.
    ReadList(K, Vec<V>),
    /// An append to a list.
    Append(K, V),
}

/// The outcome of a transaction, as known to its client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[doc(alias = "Outcome")]
pub enum TransactionOutcome {
    /// The transaction took effect.
    Committed,
    /// The transaction had no effect. Its reads are ignored.
    Aborted,
    /// The outcome is unknown. The transaction counts as committed if a committed transaction read
    /// its writes. Its own reads are ignored.
    Unknown,
}

/// A transaction as its client saw it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Transaction<N, K, V> {
    /// The name used in error messages.
    pub name: N,
    /// The outcome.
    pub fate: TransactionOutcome,
    /// The operations, in program order.
    pub accesses: Vec<Access<K, V>>,
}

/// When a transaction ran. A field that is `None` orders nothing.
///
/// Only a transaction that is [`TransactionOutcome::Committed`] precedes others: one of unknown outcome may
/// commit at any later time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Timing {
    /// The session, and a number that increases with each transaction of that session.
    pub session: Option<(usize, usize)>,
    /// When the client began the transaction.
    pub begun: Option<usize>,
    /// When the client learned the outcome. The transaction precedes those that began strictly
    /// later.
    pub ended: Option<usize>,
}

/// The result of [`serialize`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Serialization {
    /// The history satisfies the isolation level.
    Holds {
        /// The indices of the committed transactions, in a commit order that explains every read.
        order: Vec<usize>,
    },
    /// The history violates the level under every order of the writes.
    Violated(Anomaly),
    /// The search was stopped. No single read is wrong, and the dependencies that the reads show
    /// form no forbidden cycle, but it is unknown whether the remaining writes can be ordered
    /// without one.
    Open {
        /// The number of keys with writes whose order the reads do not show.
        keys: usize,
    },
}

/// An error for a history that cannot be checked, usually because a read does not identify the
/// write that it saw.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct InvalidHistory {
    /// The indices of the two conflicting transactions. Both are the same if only one is involved.
    pub transactions: [usize; 2],
    /// A description of the problem.
    pub reason: String,
}

impl Display for InvalidHistory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)
    }
}

impl Error for InvalidHistory {}

/// Checks a complete history of transactions against an isolation level.
///
/// The check first derives dependencies from the reads, in roughly linear time (Adya, *Weak
/// Consistency*, 1999; Kingsbury and Alvaro, *Elle*, 2020), and reports any forbidden cycle among
/// them. If there is none, it searches for an order of the writes that the reads leave unordered.
/// That problem is NP-complete, but the search is fast if the history is roughly in commit order.
/// Levels up to read atomic need no search.
///
/// The search calls `should_continue` periodically with the number of steps taken, and stops if it
/// returns `false`.
///
/// ```
/// use splitbrain_invariants::Access::{Read, Write};
/// use splitbrain_invariants::{TransactionOutcome, Isolation, Serialization, Transaction, serialize};
///
/// // Each doctor sees that the other is on call, and leaves.
/// let leaves = |name, other| Transaction {
///     name,
///     fate: TransactionOutcome::Committed,
///     accesses: vec![Read(other, None), Write(name, "away")],
/// };
/// let history = [leaves('a', 'b'), leaves('b', 'a')];
/// let at = |level| serialize(&history, level, &mut |_steps| true);
/// assert!(matches!(at(Isolation::SnapshotIsolation)?, Serialization::Holds { .. }));
/// let Serialization::Violated(anomaly) = at(Isolation::Serializable)? else { panic!() };
/// assert_eq!((anomaly.phenomenon.name(), anomaly.cycle.len()), ("G2-item", 2));
/// # Ok::<(), splitbrain_invariants::InvalidHistory>(())
/// ```
///
/// # Errors
/// Fails if two writes that may have committed put the same value into one key, or if a key is used
/// as both a register and a list. Also fails if the level considers sessions or real time: use
/// [`IsolationChecker`] for those.
#[doc(alias = "check_isolation")]
pub fn serialize<N: Debug, K: Ord + Debug, V: Ord + Debug>(
    history: &[Transaction<N, K, V>],
    level: Isolation,
    should_continue: &mut dyn FnMut(u64) -> bool,
) -> Result<Serialization, InvalidHistory> {
    let mut should_continue = |steps: Option<u64>| steps.is_none_or(&mut *should_continue);
    let checker = IsolationChecker::new(history, &[], &mut should_continue);
    let result = checker.expect("only the search stops").check(level, &mut should_continue)?;
    Ok(result.expect("only the search stops"))
}

/// Checks one history against any number of levels, including those that consider sessions and real
/// time. See [`serialize`] for the method.
///
/// Both methods call `should_continue` often and stop when it returns `false`. Its argument is `None`
/// during the passes over the history, and the number of steps during the search for an order of
/// the writes.
///
/// ```
/// use splitbrain_invariants::Access::{Read, Write};
/// use splitbrain_invariants::{TransactionOutcome, Isolation, IsolationChecker, Serialization, Timing, Transaction};
///
/// // The read begins after the write has completed, and misses it.
/// let history = [
///     Transaction { name: 'a', fate: TransactionOutcome::Committed, accesses: vec![Write("x", 1)] },
///     Transaction { name: 'b', fate: TransactionOutcome::Committed, accesses: vec![Read("x", None)] },
/// ];
/// let timings = [0, 2].map(|at| Timing { session: None, begun: Some(at), ended: Some(at + 1) });
/// let checker = IsolationChecker::new(&history, &timings, &mut |_| true).expect("not stopped");
/// let at = |level| checker.check(level, &mut |_| true);
/// assert!(matches!(at(Isolation::Serializable)?, Some(Serialization::Holds { .. })));
/// let Some(Serialization::Violated(anomaly)) = at(Isolation::StrictSerializable)? else { panic!() };
/// assert_eq!(anomaly.phenomenon.name(), "G-single-realtime");
/// # Ok::<(), splitbrain_invariants::InvalidHistory>(())
/// ```
pub struct IsolationChecker<'a, N> {
    history: InternedHistory<'a, N>,
    timings: &'a [Timing],
}

impl<'a, N: Debug> IsolationChecker<'a, N> {
    /// Indexes a history. `timings` has an entry for each transaction, or is empty. Returns `None`
    /// if it was stopped.
    pub fn new<K: Ord + Debug, V: Ord + Debug>(
        history: &'a [Transaction<N, K, V>],
        timings: &'a [Timing],
        should_continue: &mut dyn FnMut(Option<u64>) -> bool,
    ) -> Option<Self> {
        Some(IsolationChecker { history: InternedHistory::new(history, should_continue)?, timings })
    }

    /// Checks the history against `level`. Returns `None` if it was stopped before the search, and
    /// [`Serialization::Open`] if it was stopped during the search.
    ///
    /// # Errors
    /// Two writes that may have committed put the same value into one key, a key is both a register
    /// and a list, or the level needs timings and there is not one for each transaction.
    pub fn check(
        &self,
        level: Isolation,
        should_continue: &mut dyn FnMut(Option<u64>) -> bool,
    ) -> Result<Option<Serialization>, InvalidHistory> {
        if level.orders_sessions() && self.timings.len() != self.history.transactions.len() {
            let reason = format!("{} needs the timing of each transaction", level.words());
            return Err(InvalidHistory { transactions: [0, 0], reason });
        }
        Ok(match self.order(Versions::new(&self.history)?, level, should_continue) {
            Ok(result) => Some(result),
            Err(Halt::Found(anomaly)) => Some(Serialization::Violated(anomaly)),
            Err(Halt::Stopped) => None,
        })
    }

    /// Looks for the most severe anomalies first.
    fn order(
        &self,
        mut versions: Versions<'_, N>,
        level: Isolation,
        should_continue: Poll<'_>,
    ) -> Result<Serialization, Halt> {
        match level {
            Isolation::ReadUncommitted => versions.read_uncommitted(should_continue)?,
            _ => versions.read(level.reads_own_writes(), should_continue)?,
        }
        if level.implies(Isolation::ReadAtomic) || level.has_anti_dependencies() {
            Graph::build(&versions, Isolation::ReadCommitted, &[], should_continue)?;
            versions.check_repeated_reads()?;
        }
        if !level.has_anti_dependencies() {
            let order = Graph::build(&versions, level, &[], should_continue)?.commits();
            return Ok(Serialization::Holds { order });
        }
        versions.order_updates()?;
        let graph = Graph::build(&versions, level, self.timings, should_continue)?;
        Ok(search::order_writes(graph, &mut |steps| should_continue(Some(steps)))?)
    }
}

/// The callback of an [`IsolationChecker`].
type Poll<'a> = &'a mut dyn FnMut(Option<u64>) -> bool;

/// Why a pass over the history ended early.
enum Halt {
    Found(Anomaly),
    Stopped,
}

impl From<Anomaly> for Halt {
    fn from(anomaly: Anomaly) -> Halt {
        Halt::Found(anomaly)
    }
}

fn poll(should_continue: Poll<'_>) -> Result<(), Halt> {
    if should_continue(None) { Ok(()) } else { Err(Halt::Stopped) }
}

/// A history whose keys and values are replaced by numbers. It stays generic over names so that the
/// checker is compiled in the calling crate, at that crate's optimisation level.
struct InternedHistory<'a, N> {
    transactions: Vec<Transaction<&'a N, usize, usize>>,
    keys: Vec<&'a dyn Debug>,
    /// Each value, with the number of its key.
    values: Vec<(usize, &'a dyn Debug)>,
}

impl<'a, N> InternedHistory<'a, N> {
    fn new<K: Ord + Debug, V: Ord + Debug>(
        history: &'a [Transaction<N, K, V>],
        should_continue: Poll<'_>,
    ) -> Option<Self> {
        let mut interned =
            InternedHistory { transactions: Vec::new(), keys: Vec::new(), values: Vec::new() };
        let mut keys: BTreeMap<&K, (usize, BTreeMap<&V, usize>)> = BTreeMap::new();
        for Transaction { name, fate, accesses } in history {
            poll(should_continue).ok()?;
            let mut numbered = Vec::with_capacity(accesses.len());
            for access in accesses {
                let (Access::Read(key, _)
                | Access::Write(key, _)
                | Access::ReadList(key, _)
                | Access::Append(key, _)) = access;
                let (key, values) = keys.entry(key).or_insert_with(|| {
                    interned.keys.push(key);
                    (interned.keys.len() - 1, BTreeMap::new())
                });
                let mut intern = |value: &'a V| {
                    *values.entry(value).or_insert_with(|| {
                        interned.values.push((*key, value));
                        interned.values.len() - 1
                    })
                };
                numbered.push(match access {
                    Access::Write(_, value) => Access::Write(*key, intern(value)),
                    Access::Append(_, value) => Access::Append(*key, intern(value)),
                    Access::Read(..) | Access::ReadList(..)
                        if *fate != TransactionOutcome::Committed =>
                    {
                        continue;
                    }
                    Access::Read(_, value) => Access::Read(*key, value.as_ref().map(intern)),
                    Access::ReadList(_, list) => {
                        Access::ReadList(*key, list.iter().map(intern).collect())
                    }
                });
            }
            interned.transactions.push(Transaction { name, fate: *fate, accesses: numbered });
        }
        Some(interned)
    }
}

/// Checks that the transactions reported by clients satisfy an [`Isolation`] level.
///
/// Report each transaction as [`TransactionOutcome::Unknown`] before its writes can be read, and again when its
/// client learns the outcome. A later read can close a cycle through any transaction, so the
/// monitor keeps them all and reruns [`serialize`] on each outcome. This suits exploration, and
/// simulations of a few dozen transactions. The monitor has no timings, so a level that considers
/// sessions or real time is reported as violated.
///
/// ```
/// use splitbrain_invariants::Access::{Read, Write};
/// use splitbrain_invariants::{TransactionOutcome, Isolated, Isolation, Transaction};
///
/// let adds = |name, sum| Transaction {
///     name,
///     fate: TransactionOutcome::Committed,
///     accesses: vec![Read(0, None), Write(0, sum)],
/// };
/// let mut bank = Isolated::new(Isolation::SnapshotIsolation);
/// bank.record(adds('a', 10))?;
/// assert_eq!(
///     bank.record(adds('b', 20)).unwrap_err().reason(),
///     "lost update: 'a' and 'b' both read key 0 as empty, and both wrote it",
/// );
/// # Ok::<(), splitbrain_invariants::InvariantError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Isolated<N, K, V> {
    level: Isolation,
    /// Sorted by name.
    transactions: Vec<Transaction<N, K, V>>,
}

impl<N: Value, K: Value, V: Value> Isolated<N, K, V> {
    /// Creates a monitor for `level` with an empty history.
    pub const fn new(level: Isolation) -> Self {
        Isolated { level, transactions: Vec::new() }
    }

    /// Records a transaction, replacing any earlier record with the same name, and checks the
    /// history.
    pub fn record(&mut self, mut transaction: Transaction<N, K, V>) -> InvariantResult {
        let fate = transaction.fate;
        if fate != TransactionOutcome::Committed {
            transaction
                .accesses
                .retain(|access| matches!(access, Access::Write(..) | Access::Append(..)));
        }
        match self.transactions.binary_search_by(|other| other.name.cmp(&transaction.name)) {
            Ok(index) => self.transactions[index] = transaction,
            Err(index) => self.transactions.insert(index, transaction),
        }
        // An unknown outcome cannot cause a violation yet.
        if fate == TransactionOutcome::Unknown {
            return Ok(());
        }
        match serialize(&self.transactions, self.level, &mut |_| true) {
            Ok(Serialization::Holds { .. }) => Ok(()),
            Ok(Serialization::Violated(anomaly)) => violated(anomaly.to_string()),
            Ok(Serialization::Open { .. }) => unreachable!("nothing ends the search"),
            Err(error) => violated(error.reason),
        }
    }
}
