//! The workloads, their sizes and their known counts.

use self::Size::{Full, Long, Short};
use self::Subject::*;
use super::engines::Engine::{self, *};
use super::measure::Counts;
use super::protocols::cluster::History::{self, Canonical, Whole};

/// The system that a workload explores.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Subject {
    /// Two-phase commit.
    TwoPhase {
        /// The number of resource managers.
        resources: u8,
    },
    /// Single-decree Paxos on three servers.
    Paxos {
        /// The number of clients.
        clients: u8,
        /// How much history each state stores.
        history: History,
    },
    /// The register of Attiya, Bar-Noy and Dolev.
    Register {
        /// The number of clients.
        clients: u8,
        /// The number of servers.
        servers: u8,
        /// How much history each state stores.
        history: History,
    },
    /// A scenario of the catalog's Raft.
    Raft(&'static str),
    /// Raft's scenario `deep-crash`, on links that deliver each message at most once.
    RaftAtMostOnce {
        /// The number of crashes, if it differs from the scenario's.
        crashes: Option<u64>,
    },
    /// A scenario of the catalog's lock service.
    Lock(&'static str),
    /// The scenario `large` of a transition system in the gallery, given its name and its title.
    Gallery(&'static str, &'static str),
    /// Two elevators for two people, on this many floors.
    Elevator(i8),
    /// This many rounds of Slush on three hosts.
    Slush(u8),
    /// Paxos on four replicas, as one global state, with two ballots and three values.
    FlatPaxos,
    /// The same with three ballots and two values.
    LargeFlatPaxos,
    /// This many dining philosophers.
    Philosophers(usize),
}

impl Subject {
    /// Returns the name that all sizes of a workload share, such as `paxos`.
    pub fn kind(self) -> &'static str {
        match self {
            TwoPhase { .. } => "two-phase",
            Paxos { history: Whole, .. } => "paxos",
            Paxos { history: Canonical, .. } => "paxos-canonical",
            Register { history: Whole, .. } => "register-whole",
            Register { history: Canonical, .. } => "register",
            Raft(_) | RaftAtMostOnce { .. } => "raft",
            Lock(_) => "lock",
            Gallery(..) => "gallery",
            Elevator(_) | Slush(_) | FlatPaxos | LargeFlatPaxos | Philosophers(_) => "system",
        }
    }

    /// Returns a short description.
    pub fn about(self) -> String {
        let cluster = |clients, servers, history| {
            let extent = if history == Whole { "whole" } else { "canonical" };
            format!("{clients} clients and {servers} servers, the {extent} history in each state")
        };
        match self {
            TwoPhase { resources } => {
                format!("two-phase commit with {resources} resource managers, messages as a set")
            }
            Paxos { clients, history } => format!("Paxos with {}", cluster(clients, 3, history)),
            Register { clients, servers, history } => {
                format!("a register of {}", cluster(clients, servers, history))
            }
            Raft(scenario) => format!("the catalog's Raft, scenario `{scenario}`"),
            RaftAtMostOnce { crashes } => {
                let crashes = crashes.map(|n| format!(" with {n} crashes")).unwrap_or_default();
                format!("{}{crashes}, each message at most once", Raft("deep-crash").about())
            }
            Lock(scenario) => format!("the catalog's lock service, scenario `{scenario}`"),
            Gallery(_, title) => format!("the gallery's {title}, a transition system"),
            Elevator(floors) => {
                format!("2 elevators for 2 people on {floors} floors, a transition system")
            }
            Slush(1) => "one round of Slush on 3 hosts, a transition system".to_string(),
            Slush(rounds) => format!("{rounds} rounds of Slush on 3 hosts, a transition system"),
            FlatPaxos => "Paxos with 4 replicas and 2 ballots, a transition system".to_string(),
            LargeFlatPaxos => {
                "Paxos with 4 replicas and 3 ballots, a transition system".to_string()
            }
            Philosophers(seats) => format!("{seats} dining philosophers, a transition system"),
        }
    }
}

/// The flags that select a workload.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Size {
    /// Selected with `--short`.
    Short,
    /// Selected without `--short`.
    Full,
    /// Selected only with `--long`.
    Long,
}

/// A workload, and the engines that are measured on it.
#[derive(Clone, Debug)]
pub struct Workload {
    /// The name, such as `paxos-3`.
    pub name: &'static str,
    /// The system to explore.
    pub subject: Subject,
    /// The flags that select the workload.
    pub size: Size,
    /// The expected counts. If there are none, the engines are compared with each other.
    pub counts: Option<Counts>,
    /// The engines that always run.
    pub engines: &'static [Engine],
    /// The engines that run only with `--long`.
    pub slow_engines: &'static [Engine],
}

const THREADS: &[Engine] = &[Splitbrain, TwoThreads, TwoProcesses];
const OURS: &[Engine] = &[Splitbrain, Symmetry, TwoThreads, SymmetryTwoThreads, TwoProcesses];
const NATIVE: &[Engine] = &[Splitbrain, Plain, StaterightBfs, StaterightDfs];
const LARGE_AND_SPIN: &[Engine] = &[
    Splitbrain,
    TwoThreads,
    TwoProcesses,
    Plain,
    StaterightBfs,
    StaterightDfs,
    StaterightBfsTwoThreads,
    StaterightDfsTwoThreads,
    Spin,
];
const PAXOS: &[Engine] = &[Splitbrain, Plain, StaterightBfs, StaterightDfs, StaterightStyle];
const PAXOS_LARGE: &[Engine] = &[
    Splitbrain,
    TwoThreads,
    TwoProcesses,
    Plain,
    StaterightBfs,
    StaterightDfs,
    StaterightBfsTwoThreads,
    StaterightDfsTwoThreads,
    StaterightStyle,
];
const NATIVE_AND_SPIN: &[Engine] = &[Splitbrain, Plain, StaterightBfs, StaterightDfs, Spin];
const ADAPTED_LARGE: &[Engine] =
    &[Splitbrain, Symmetry, TwoThreads, TwoProcesses, Plain, AdapterBfs];
const ADAPTED: &[Engine] = &[Splitbrain, Plain, AdapterBfs];
const FASTEST: &[Engine] =
    &[Splitbrain, TwoThreads, TwoProcesses, StaterightDfs, StaterightDfsTwoThreads, Spin];
const SYSTEM: &[Engine] = &[
    Splitbrain,
    TwoThreads,
    Compact,
    CompactTwoThreads,
    FromStateright,
    StaterightBfs,
    StaterightBfsTwoThreads,
];
const LARGE_SYSTEM: &[Engine] = &[
    Splitbrain,
    TwoThreads,
    TwoProcesses,
    FromStateright,
    FromStaterightTwoThreads,
    StaterightBfsTwoThreads,
];

/// Every workload, in table order.
pub const WORKLOADS: &[Workload] = &[
    Workload::new("paxos-2", Short, Paxos { clients: 2, history: Whole })
        .counts(16_668, 32_970, Some(20))
        .on(PAXOS),
    Workload::new("paxos-3", Full, Paxos { clients: 3, history: Whole })
        .counts(1_194_428, 2_420_476, Some(27))
        .on(PAXOS_LARGE),
    Workload::new("paxos-4", Long, Paxos { clients: 4, history: Whole })
        .counts(2_372_188, 4_807_982, Some(27))
        .on(OURS)
        .slow_on(&[StaterightDfs]),
    Workload::new("paxos-7", Long, Paxos { clients: 7, history: Whole })
        .counts(14_003_481, 28_393_991, Some(27))
        .on(OURS)
        .slow_on(&[StaterightDfs]),
    Workload::new("paxos-canonical-2", Short, Paxos { clients: 2, history: Canonical }).counts(
        16_668,
        32_970,
        Some(20),
    ),
    Workload::new("paxos-canonical-3", Full, Paxos { clients: 3, history: Canonical }).counts(
        1_194_428,
        2_420_476,
        Some(27),
    ),
    Workload::new("two-phase-5", Short, TwoPhase { resources: 5 })
        .counts(8_832, 58_145, Some(16))
        .on(NATIVE_AND_SPIN),
    Workload::new("two-phase-7", Short, TwoPhase { resources: 7 })
        .counts(296_448, 2_744_705, Some(22))
        .on(NATIVE_AND_SPIN),
    Workload::new("two-phase-8", Full, TwoPhase { resources: 8 })
        .counts(1_745_408, 18_507_777, Some(25))
        .on(LARGE_AND_SPIN),
    Workload::new("two-phase-9", Full, TwoPhase { resources: 9 })
        .counts(10_340_352, 123_558_401, Some(28))
        .on(FASTEST),
    Workload::new("register-2x2", Short, Register { clients: 2, servers: 2, history: Canonical })
        .counts(465, 808, Some(24)),
    Workload::new("register-2x3", Full, Register { clients: 2, servers: 3, history: Canonical })
        .counts(28_677_944, 143_644_424, None)
        .on(OURS)
        .slow_on(&[AdapterDfs]),
    Workload::new("register-whole-2x2", Short, Register { clients: 2, servers: 2, history: Whole })
        .counts(544, 874, Some(24))
        .on(NATIVE),
    Workload::new("register-whole-2x3", Long, Register { clients: 2, servers: 3, history: Whole })
        .counts(41_138_199, 194_646_242, None)
        .on(OURS)
        .slow_on(&[StaterightDfs]),
    Workload::new("raft-election", Short, Raft("election")),
    Workload::new("raft-crash", Full, Raft("crash")),
    Workload::new("raft-deep", Full, Raft("deep")).on(ADAPTED_LARGE),
    Workload::new("raft-deep-crash", Full, Raft("deep-crash"))
        .counts(2_283_044, 36_962_796, Some(26))
        .on(OURS),
    Workload::new("raft-once", Full, RaftAtMostOnce { crashes: None })
        .counts(8_921_492, 49_283_538, Some(27))
        .on(OURS)
        .slow_on(&[AdapterBfs]),
    Workload::new("raft-large", Long, RaftAtMostOnce { crashes: Some(5) })
        .counts(173_128_596, 986_276_520, Some(35))
        .on(OURS),
    Workload::new("lock-crash", Short, Lock("crash")),
    Workload::new("lock-deep", Full, Lock("deep")).on(ADAPTED_LARGE),
    Workload::gallery("commit-point", "commit point of MongoDB"),
    Workload::gallery("paxos-commit", "Paxos Commit"),
    Workload::gallery("snapshot-store", "snapshot-isolated store"),
    // Stateright's depth-first search of the elevator needs gigabytes.
    Workload::new("elevator", Full, Elevator(4)).counts(281_976, 1_578_914, Some(40)).on(SYSTEM),
    Workload::new("slush", Full, Slush(1))
        .counts(274_678, 1_621_538, Some(42))
        .on(SYSTEM)
        .slow_on(&[StaterightDfs]),
    Workload::new("flat-paxos", Full, FlatPaxos)
        .counts(48_514, 385_572, Some(21))
        .on(SYSTEM)
        .slow_on(&[StaterightDfs]),
    Workload::new("philosophers", Full, Philosophers(15))
        .counts(65_539, 983_085, Some(88))
        .on(SYSTEM)
        .slow_on(&[StaterightDfs]),
    Workload::large_system("elevator-7", Elevator(7)).counts(7_563_137, 65_662_158, Some(46)),
    Workload::large_system("slush-4", Slush(4)).counts(6_489_160, 39_919_688, Some(123)),
    Workload::large_system("flat-paxos-3", LargeFlatPaxos).counts(3_348_523, 31_876_289, Some(31)),
    Workload::large_system("philosophers-20", Philosophers(20)).counts(
        2_097_155,
        41_943_100,
        Some(118),
    ),
];

/// Returns the workload with this name.
///
/// # Errors
/// If there is none. The message lists the valid names.
pub fn find(name: &str) -> Result<&'static Workload, String> {
    WORKLOADS.iter().find(|workload| workload.name == name).ok_or_else(|| unknown_workload(name))
}

/// Returns the workloads with the given names or kinds, in table order, or all workloads if `words`
/// is empty. The size flags apply except to a workload that is given by name.
///
/// # Errors
/// If a word is neither a name nor a kind. The message lists the valid ones.
pub fn select(words: &[String], short: bool, long: bool) -> Result<Vec<&'static Workload>, String> {
    if let Some(word) =
        words.iter().find(|word| !WORKLOADS.iter().any(|workload| workload.matches(word)))
    {
        return Err(unknown_workload(word));
    }
    let name_matches = |workload: &Workload| words.iter().any(|word| workload.name == *word);
    let size_matches = |workload: &Workload| match workload.size {
        Short => short,
        Full => !short,
        Long => long,
    };
    let kind_matches = |workload: &Workload| {
        words.is_empty() || words.iter().any(|word| workload.subject.kind() == *word)
    };
    let selected = WORKLOADS.iter().filter(|workload| {
        name_matches(workload) || size_matches(workload) && kind_matches(workload)
    });
    Ok(selected.collect())
}

impl Workload {
    /// Creates a workload for the engines that accept any scenario.
    const fn new(name: &'static str, size: Size, subject: Subject) -> Self {
        Workload { name, subject, size, counts: None, engines: ADAPTED, slow_engines: &[] }
    }

    const fn gallery(name: &'static str, title: &'static str) -> Self {
        Workload::new(name, Long, Gallery(name, title)).on(THREADS)
    }

    const fn large_system(name: &'static str, subject: Subject) -> Self {
        Workload::new(name, Long, subject).on(LARGE_SYSTEM).slow_on(&[
            Compact,
            CompactTwoThreads,
            StaterightBfs,
        ])
    }

    const fn counts(self, states: u64, transitions: u64, depth: Option<u32>) -> Self {
        Workload { counts: Some(Counts { states, transitions, depth }), ..self }
    }

    const fn on(self, engines: &'static [Engine]) -> Self {
        Workload { engines, ..self }
    }

    const fn slow_on(self, slow_engines: &'static [Engine]) -> Self {
        Workload { slow_engines, ..self }
    }

    /// Returns whether `word` is the workload's name or kind.
    fn matches(&self, word: &str) -> bool {
        self.name == word || self.subject.kind() == word
    }

    /// Returns the engines to run with these flags, in table order.
    pub fn engines(&self, long: bool, only_ours: bool) -> Vec<Engine> {
        let selected = |engine: &Engine| {
            (self.engines.contains(engine) || long && self.slow_engines.contains(engine))
                && (engine.is_ours() || !only_ours)
        };
        Engine::ALL.into_iter().filter(selected).collect()
    }
}

fn unknown_workload(word: &str) -> String {
    let mut kinds: Vec<&str> = WORKLOADS.iter().map(|workload| workload.subject.kind()).collect();
    kinds.dedup();
    let names: Vec<&str> = WORKLOADS.iter().map(|workload| workload.name).collect();
    format!(
        "there is no workload `{word}`; choose a kind ({}) or one of: {}",
        kinds.join(", "),
        names.join(", ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workloads_are_chosen_by_name_by_kind_and_by_size() {
        for (words, short, long, expected) in [
            ("paxos", false, false, "paxos-3"),
            ("paxos", true, false, "paxos-2"),
            ("paxos-3", true, false, "paxos-3"),
            ("two-phase paxos", true, false, "paxos-2 two-phase-5 two-phase-7"),
            ("register-whole", false, false, ""),
            ("register-whole", false, true, "register-whole-2x3"),
            ("register-whole-2x3", false, false, "register-whole-2x3"),
        ] {
            let requested: Vec<String> = words.split(' ').map(str::to_string).collect();
            let found = select(&requested, short, long).expect("known words");
            let names: Vec<&str> = found.iter().map(|workload| workload.name).collect();
            assert_eq!(names.join(" "), expected, "{words} {short} {long}");
        }
        assert!(select(&["paxo".to_string()], false, false).is_err());
    }

    #[test]
    fn names_are_unique_and_differ_from_kinds() {
        for Workload { name, engines, .. } in WORKLOADS {
            assert_eq!(WORKLOADS.iter().filter(|other| other.name == *name).count(), 1, "{name}");
            assert!(WORKLOADS.iter().all(|other| other.subject.kind() != *name), "{name}");
            assert!(engines.contains(&Splitbrain), "{name}");
        }
    }
}
