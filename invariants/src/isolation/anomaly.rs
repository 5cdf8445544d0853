//! Descriptions of isolation anomalies.

use std::fmt::{self, Display};

/// A kind of anomaly. The G names are Adya's; the variants for sessions and real time are Elle's.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Phenomenon {
    /// A read returns a value that no transaction wrote.
    GarbageRead,
    /// A list contains a value twice.
    DuplicateAppend,
    /// A transaction's appends appear in a list only in part, not adjacent, or out of order.
    TornAppends,
    /// Neither of two reads of a list is a prefix of the other.
    IncompatibleOrder,
    /// A transaction misses its own write.
    Internal,
    /// A cycle of `ww` dependencies.
    G0,
    /// A read of a value that an aborted transaction wrote.
    G1a,
    /// A read of a value that its writer later overwrote in the same transaction.
    G1b,
    /// A cycle of `ww` and `wr` dependencies.
    G1c,
    /// A transaction reads two versions of a key that others wrote.
    NonRepeatableRead,
    /// Two transactions read the same version of a key, and both write the key.
    LostUpdate,
    /// A cycle with one `rw` dependency: read skew.
    GSingle,
    /// A cycle with several `rw` dependencies, no two in a row: a long fork.
    GNonadjacent,
    /// A cycle with two `rw` dependencies in a row: write skew, or the read-only anomaly.
    G2Item,
    /// The reads leave the order of some writes open, and each order leads to a forbidden cycle.
    NoOrder,
    /// A transaction reads a value that it writes only later.
    FutureRead,
    /// A transaction sees one write of another transaction and misses another.
    FracturedRead,
    /// A G0 cycle that includes session order.
    G0Process,
    /// A G1c cycle that includes session order.
    G1cProcess,
    /// A G-single cycle that includes session order.
    GSingleProcess,
    /// A G-nonadjacent cycle that includes session order.
    GNonadjacentProcess,
    /// A G2-item cycle that includes session order.
    G2ItemProcess,
    /// A G0 cycle that includes real-time order.
    G0Realtime,
    /// A G1c cycle that includes real-time order.
    G1cRealtime,
    /// A G-single cycle that includes real-time order.
    GSingleRealtime,
    /// A G-nonadjacent cycle that includes real-time order.
    GNonadjacentRealtime,
    /// A G2-item cycle that includes real-time order.
    G2ItemRealtime,
}

impl Phenomenon {
    /// Returns the short name, such as `G1a` or `lost-update`.
    pub fn name(self) -> &'static str {
        self.labels().0
    }

    /// Returns the name as it appears in a sentence, such as `aborted read (G1a)`.
    pub fn words(self) -> &'static str {
        self.labels().1
    }

    fn labels(self) -> (&'static str, &'static str) {
        match self {
            Phenomenon::GarbageRead => ("garbage-read", "garbage read"),
            Phenomenon::DuplicateAppend => ("duplicate-append", "duplicate append"),
            Phenomenon::TornAppends => ("torn-appends", "torn appends"),
            Phenomenon::IncompatibleOrder => ("incompatible-order", "incompatible orders"),
            Phenomenon::Internal => ("internal", "internal inconsistency"),
            Phenomenon::G0 => ("G0", "write cycle (G0)"),
            Phenomenon::G1a => ("G1a", "aborted read (G1a)"),
            Phenomenon::G1b => ("G1b", "intermediate read (G1b)"),
            Phenomenon::G1c => ("G1c", "circular information flow (G1c)"),
            Phenomenon::NonRepeatableRead => ("non-repeatable-read", "non-repeatable read"),
            Phenomenon::LostUpdate => ("lost-update", "lost update"),
            Phenomenon::GSingle => ("G-single", "cycle with one anti-dependency (G-single)"),
            Phenomenon::GNonadjacent => {
                ("G-nonadjacent", "cycle with anti-dependencies apart (G-nonadjacent)")
            }
            Phenomenon::G2Item => ("G2-item", "cycle with anti-dependencies in a row (G2-item)"),
            Phenomenon::NoOrder => ("no-order", "a cycle in every order of the writes"),
            Phenomenon::FutureRead => ("future-read", "future read"),
            Phenomenon::FracturedRead => ("fractured-read", "fractured read"),
            Phenomenon::G0Process => ("G0-process", "write cycle (G0-process)"),
            Phenomenon::G1cProcess => ("G1c-process", "circular information flow (G1c-process)"),
            Phenomenon::GSingleProcess => {
                ("G-single-process", "cycle with one anti-dependency (G-single-process)")
            }
            Phenomenon::GNonadjacentProcess => (
                "G-nonadjacent-process",
                "cycle with anti-dependencies apart (G-nonadjacent-process)",
            ),
            Phenomenon::G2ItemProcess => {
                ("G2-item-process", "cycle with anti-dependencies in a row (G2-item-process)")
            }
            Phenomenon::G0Realtime => ("G0-realtime", "write cycle (G0-realtime)"),
            Phenomenon::G1cRealtime => ("G1c-realtime", "circular information flow (G1c-realtime)"),
            Phenomenon::GSingleRealtime => {
                ("G-single-realtime", "cycle with one anti-dependency (G-single-realtime)")
            }
            Phenomenon::GNonadjacentRealtime => (
                "G-nonadjacent-realtime",
                "cycle with anti-dependencies apart (G-nonadjacent-realtime)",
            ),
            Phenomenon::G2ItemRealtime => {
                ("G2-item-realtime", "cycle with anti-dependencies in a row (G2-item-realtime)")
            }
        }
    }
}

/// A dependency that orders one transaction before another.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Dependency {
    /// The index of the earlier transaction in the history.
    pub from: usize,
    /// The index of the later transaction.
    pub to: usize,
    /// The kind of dependency:
    ///
    /// - `ww`: `to` wrote a later version than `from`.
    /// - `wr`: `to` read what `from` wrote.
    /// - `rw` (anti-dependency): `from` read a version, and `to` wrote a later one.
    /// - `process`: `to` came later in the same session.
    /// - `realtime`: `to` began after `from` had completed.
    pub kind: &'static str,
    /// Whether the order of the versions was inferred: no read shows it, and the opposite order
    /// also leads to a cycle.
    pub inferred: bool,
    /// A description of the dependency, with the key and the values.
    pub reason: String,
}

/// Evidence that a history violates an isolation level.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Anomaly {
    /// The kind of anomaly.
    pub phenomenon: Phenomenon,
    /// The indices in the history of the transactions involved.
    pub transactions: Vec<usize>,
    /// What the transactions did or, for a cycle, their names in cycle order.
    pub reason: String,
    /// The dependencies of the cycle. Empty if the anomaly is not a cycle.
    pub cycle: Vec<Dependency>,
}

impl Anomaly {
    /// Creates an anomaly that is not a cycle.
    pub(super) fn new(phenomenon: Phenomenon, involved: &[usize], reason: String) -> Anomaly {
        let mut transactions = involved.to_vec();
        transactions.dedup();
        Anomaly { phenomenon, transactions, reason, cycle: Vec::new() }
    }

    /// Classifies a cycle. `name` gives the name of a transaction.
    pub(super) fn from_cycle(cycle: Vec<Dependency>, name: &dyn Fn(usize) -> String) -> Anomaly {
        let count = |kind| cycle.iter().filter(|edge| edge.kind == kind).count();
        let is_anti = |index: usize| cycle[index % cycle.len()].kind == "rw";
        use Phenomenon as P;
        let [plain, process, realtime] = match count("rw") {
            _ if cycle.iter().any(|edge| edge.inferred) => [P::NoOrder; 3],
            0 if count("wr") == 0 => [P::G0, P::G0Process, P::G0Realtime],
            0 => [P::G1c, P::G1cProcess, P::G1cRealtime],
            1 => [P::GSingle, P::GSingleProcess, P::GSingleRealtime],
            _ if (0..cycle.len()).any(|index| is_anti(index) && is_anti(index + 1)) => {
                [P::G2Item, P::G2ItemProcess, P::G2ItemRealtime]
            }
            _ => [P::GNonadjacent, P::GNonadjacentProcess, P::GNonadjacentRealtime],
        };
        let phenomenon = match (count("realtime"), count("process")) {
            (0, 0) => plain,
            (0, _) => process,
            _ => realtime,
        };
        let mut reason = name(cycle[0].from);
        let mut transactions = Vec::new();
        for dependency in &cycle {
            reason += &format!(" → {}", name(dependency.to));
            transactions.push(dependency.from);
        }
        Anomaly { phenomenon, transactions, reason, cycle }
    }
}

/// Formats the whole anomaly as one sentence.
impl Display for Anomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.phenomenon.words(), self.reason)?;
        for (index, dependency) in self.cycle.iter().enumerate() {
            write!(f, "{} {}", if index == 0 { ":" } else { ";" }, dependency.reason)?;
        }
        Ok(())
    }
}
