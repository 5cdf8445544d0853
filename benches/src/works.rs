//! The workloads, their sizes and their known counts.

use super::engines::Engine;
use super::measure::Counts;
use super::work::served::History;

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
    /// A scenario of the catalog's Raft, with some parameters overridden.
    RaftWith {
        /// The scenario.
        scenario: &'static str,
        /// The parameters that differ from the scenario's.
        settings: &'static [(&'static str, u64)],
    },
    /// A scenario of the catalog's lock service.
    Lock(&'static str),
    /// The scenario `large` of this transition system in the gallery.
    Gallery(&'static str),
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
    /// The name that all sizes of this workload share, such as `paxos`.
    pub kind: &'static str,
    /// A short description.
    pub about: &'static str,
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

/// Returns known counts.
const fn known(states: u64, transitions: u64, depth: u32) -> Option<Counts> {
    Some(Counts { states, transitions, depth: Some(depth) })
}

const THREADS: &[Engine] = &[Engine::Splitbrain, Engine::TwoThreads, Engine::TwoProcesses];
const OURS: &[Engine] = &[
    Engine::Splitbrain,
    Engine::Symmetry,
    Engine::TwoThreads,
    Engine::SymmetryTwoThreads,
    Engine::TwoProcesses,
];
const NATIVE: &[Engine] =
    &[Engine::Splitbrain, Engine::Plain, Engine::StaterightBfs, Engine::StaterightDfs];
const LARGE_AND_SPIN: &[Engine] = &[
    Engine::Splitbrain,
    Engine::TwoThreads,
    Engine::TwoProcesses,
    Engine::Plain,
    Engine::StaterightBfs,
    Engine::StaterightDfs,
    Engine::StaterightBfsTwoThreads,
    Engine::StaterightDfsTwoThreads,
    Engine::Spin,
];
const PAXOS: &[Engine] = &[
    Engine::Splitbrain,
    Engine::Plain,
    Engine::StaterightBfs,
    Engine::StaterightDfs,
    Engine::StaterightStyle,
];
const PAXOS_LARGE: &[Engine] = &[
    Engine::Splitbrain,
    Engine::TwoThreads,
    Engine::TwoProcesses,
    Engine::Plain,
    Engine::StaterightBfs,
    Engine::StaterightDfs,
    Engine::StaterightBfsTwoThreads,
    Engine::StaterightDfsTwoThreads,
    Engine::StaterightStyle,
];
const NATIVE_AND_SPIN: &[Engine] = &[
    Engine::Splitbrain,
    Engine::Plain,
    Engine::StaterightBfs,
    Engine::StaterightDfs,
    Engine::Spin,
];
const ADAPTED_LARGE: &[Engine] = &[
    Engine::Splitbrain,
    Engine::Symmetry,
    Engine::TwoThreads,
    Engine::TwoProcesses,
    Engine::Plain,
    Engine::AdapterBfs,
];
const ADAPTED: &[Engine] = &[Engine::Splitbrain, Engine::Plain, Engine::AdapterBfs];
const DEPTH_FIRST: &[Engine] = &[Engine::StaterightDfs];

/// Every workload, in table order.
pub const WORKLOADS: &[Workload] = &[
    Workload {
        name: "paxos-2",
        kind: "paxos",
        about: "Paxos with 2 clients and 3 servers, the whole history in each state",
        subject: Subject::Paxos { clients: 2, history: History::Whole },
        size: Size::Short,
        counts: known(16_668, 32_970, 20),
        engines: PAXOS,
        slow_engines: &[],
    },
    Workload {
        name: "paxos-3",
        kind: "paxos",
        about: "Paxos with 3 clients and 3 servers, the whole history in each state",
        subject: Subject::Paxos { clients: 3, history: History::Whole },
        size: Size::Full,
        counts: known(1_194_428, 2_420_476, 27),
        engines: PAXOS_LARGE,
        slow_engines: &[],
    },
    Workload {
        name: "paxos-4",
        kind: "paxos",
        about: "Paxos with 4 clients and 3 servers, the whole history in each state",
        subject: Subject::Paxos { clients: 4, history: History::Whole },
        size: Size::Long,
        counts: known(2_372_188, 4_807_982, 27),
        engines: OURS,
        slow_engines: DEPTH_FIRST,
    },
    Workload {
        name: "paxos-7",
        kind: "paxos",
        about: "Paxos with 7 clients and 3 servers, the whole history in each state",
        subject: Subject::Paxos { clients: 7, history: History::Whole },
        size: Size::Long,
        counts: known(14_003_481, 28_393_991, 27),
        engines: OURS,
        slow_engines: DEPTH_FIRST,
    },
    Workload {
        name: "paxos-canonical-2",
        kind: "paxos-canonical",
        about: "Paxos with 2 clients and 3 servers, the canonical history in each state",
        subject: Subject::Paxos { clients: 2, history: History::Canonical },
        size: Size::Short,
        counts: known(16_668, 32_970, 20),
        engines: ADAPTED,
        slow_engines: &[],
    },
    Workload {
        name: "paxos-canonical-3",
        kind: "paxos-canonical",
        about: "Paxos with 3 clients and 3 servers, the canonical history in each state",
        subject: Subject::Paxos { clients: 3, history: History::Canonical },
        size: Size::Full,
        counts: known(1_194_428, 2_420_476, 27),
        engines: ADAPTED,
        slow_engines: &[],
    },
    Workload {
        name: "two-phase-5",
        kind: "two-phase",
        about: "two-phase commit with 5 resource managers, messages as a set",
        subject: Subject::TwoPhase { resources: 5 },
        size: Size::Short,
        counts: known(8_832, 58_145, 16),
        engines: NATIVE_AND_SPIN,
        slow_engines: &[],
    },
    Workload {
        name: "two-phase-7",
        kind: "two-phase",
        about: "two-phase commit with 7 resource managers, messages as a set",
        subject: Subject::TwoPhase { resources: 7 },
        size: Size::Short,
        counts: known(296_448, 2_744_705, 22),
        engines: NATIVE_AND_SPIN,
        slow_engines: &[],
    },
    Workload {
        name: "two-phase-8",
        kind: "two-phase",
        about: "two-phase commit with 8 resource managers, messages as a set",
        subject: Subject::TwoPhase { resources: 8 },
        size: Size::Full,
        counts: known(1_745_408, 18_507_777, 25),
        engines: LARGE_AND_SPIN,
        slow_engines: &[],
    },
    Workload {
        name: "two-phase-9",
        kind: "two-phase",
        about: "two-phase commit with 9 resource managers, messages as a set",
        subject: Subject::TwoPhase { resources: 9 },
        size: Size::Full,
        counts: known(10_340_352, 123_558_401, 28),
        engines: &[
            Engine::Splitbrain,
            Engine::TwoThreads,
            Engine::TwoProcesses,
            Engine::StaterightDfs,
            Engine::StaterightDfsTwoThreads,
            Engine::Spin,
        ],
        slow_engines: &[],
    },
    Workload {
        name: "register-2x2",
        kind: "register",
        about: "a register of 2 clients and 2 servers, the canonical history in each state",
        subject: Subject::Register { clients: 2, servers: 2, history: History::Canonical },
        size: Size::Short,
        counts: known(465, 808, 24),
        engines: ADAPTED,
        slow_engines: &[],
    },
    Workload {
        name: "register-2x3",
        kind: "register",
        about: "a register of 2 clients and 3 servers, the canonical history in each state",
        subject: Subject::Register { clients: 2, servers: 3, history: History::Canonical },
        size: Size::Full,
        counts: Some(Counts { states: 28_677_944, transitions: 143_644_424, depth: None }),
        engines: OURS,
        slow_engines: &[Engine::AdapterDfs],
    },
    Workload {
        name: "register-whole-2x2",
        kind: "register-whole",
        about: "a register of 2 clients and 2 servers, the whole history in each state",
        subject: Subject::Register { clients: 2, servers: 2, history: History::Whole },
        size: Size::Short,
        counts: known(544, 874, 24),
        engines: NATIVE,
        slow_engines: &[],
    },
    Workload {
        name: "register-whole-2x3",
        kind: "register-whole",
        about: "a register of 2 clients and 3 servers, the whole history in each state",
        subject: Subject::Register { clients: 2, servers: 3, history: History::Whole },
        size: Size::Long,
        counts: Some(Counts { states: 41_138_199, transitions: 194_646_242, depth: None }),
        engines: OURS,
        slow_engines: DEPTH_FIRST,
    },
    Workload {
        name: "raft-election",
        kind: "raft",
        about: "the catalog's Raft, scenario `election`",
        subject: Subject::Raft("election"),
        size: Size::Short,
        counts: None,
        engines: ADAPTED,
        slow_engines: &[],
    },
    Workload {
        name: "raft-crash",
        kind: "raft",
        about: "the catalog's Raft, scenario `crash`",
        subject: Subject::Raft("crash"),
        size: Size::Full,
        counts: None,
        engines: ADAPTED,
        slow_engines: &[],
    },
    Workload {
        name: "raft-deep",
        kind: "raft",
        about: "the catalog's Raft, scenario `deep`",
        subject: Subject::Raft("deep"),
        size: Size::Full,
        counts: None,
        engines: ADAPTED_LARGE,
        slow_engines: &[],
    },
    Workload {
        name: "raft-deep-crash",
        kind: "raft",
        about: "the catalog's Raft, scenario `deep-crash`",
        subject: Subject::Raft("deep-crash"),
        size: Size::Full,
        counts: known(2_283_044, 36_962_796, 26),
        engines: OURS,
        slow_engines: &[],
    },
    Workload {
        name: "raft-once",
        kind: "raft",
        about: "the catalog's Raft, scenario `deep-crash`, each message at most once",
        subject: Subject::RaftWith { scenario: "deep-crash", settings: &[("set-links", 0)] },
        size: Size::Full,
        counts: known(8_921_492, 49_283_538, 27),
        engines: OURS,
        slow_engines: &[Engine::AdapterBfs],
    },
    Workload {
        name: "raft-large",
        kind: "raft",
        about: "the catalog's Raft, scenario `deep-crash` with 5 crashes, each message at most once",
        subject: Subject::RaftWith {
            scenario: "deep-crash",
            settings: &[("set-links", 0), ("crashes", 5)],
        },
        size: Size::Long,
        counts: known(173_128_596, 986_276_520, 35),
        engines: OURS,
        slow_engines: &[],
    },
    Workload {
        name: "lock-crash",
        kind: "lock",
        about: "the catalog's lock service, scenario `crash`",
        subject: Subject::Lock("crash"),
        size: Size::Short,
        counts: None,
        engines: ADAPTED,
        slow_engines: &[],
    },
    Workload {
        name: "lock-deep",
        kind: "lock",
        about: "the catalog's lock service, scenario `deep`",
        subject: Subject::Lock("deep"),
        size: Size::Full,
        counts: None,
        engines: ADAPTED_LARGE,
        slow_engines: &[],
    },
    Workload {
        name: "commit-point",
        kind: "gallery",
        about: "the gallery's commit point of MongoDB, a transition system",
        subject: Subject::Gallery("commit-point"),
        size: Size::Long,
        counts: None,
        engines: THREADS,
        slow_engines: &[],
    },
    Workload {
        name: "paxos-commit",
        kind: "gallery",
        about: "the gallery's Paxos Commit, a transition system",
        subject: Subject::Gallery("paxos-commit"),
        size: Size::Long,
        counts: None,
        engines: THREADS,
        slow_engines: &[],
    },
    Workload {
        name: "snapshot-store",
        kind: "gallery",
        about: "the gallery's snapshot-isolated store, a transition system",
        subject: Subject::Gallery("snapshot-store"),
        size: Size::Long,
        counts: None,
        engines: THREADS,
        slow_engines: &[],
    },
];

/// Returns the workload with this name.
///
/// # Errors
/// If there is none. The message lists the valid names.
pub fn work(name: &str) -> Result<&'static Workload, String> {
    WORKLOADS.iter().find(|work| work.name == name).ok_or_else(|| unknown_workload(name))
}

/// Returns the workloads with the given names or kinds, in table order, or all workloads if `words`
/// is empty. The size flags apply except to a workload that is given by name.
///
/// # Errors
/// If a word is neither a name nor a kind. The message lists the valid ones.
pub fn select(words: &[String], short: bool, long: bool) -> Result<Vec<&'static Workload>, String> {
    if let Some(word) = words.iter().find(|word| !WORKLOADS.iter().any(|work| work.matches(word))) {
        return Err(unknown_workload(word));
    }
    let name_matches = |work: &Workload| words.iter().any(|word| work.name == *word);
    let size_matches = |work: &Workload| match work.size {
        Size::Short => short,
        Size::Full => !short,
        Size::Long => long,
    };
    let kind_matches =
        |work: &Workload| words.is_empty() || words.iter().any(|word| work.kind == *word);
    let selected = WORKLOADS
        .iter()
        .filter(|work| name_matches(work) || size_matches(work) && kind_matches(work));
    Ok(selected.collect())
}

impl Workload {
    /// Returns whether `word` is the workload's name or kind.
    fn matches(&self, word: &str) -> bool {
        self.name == word || self.kind == word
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
    let mut kinds: Vec<&str> = WORKLOADS.iter().map(|work| work.kind).collect();
    kinds.dedup();
    let names: Vec<&str> = WORKLOADS.iter().map(|work| work.name).collect();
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
            let names: Vec<&str> = found.iter().map(|work| work.name).collect();
            assert_eq!(names.join(" "), expected, "{words} {short} {long}");
        }
        assert!(select(&["paxo".to_string()], false, false).is_err());
    }

    #[test]
    fn names_are_unique_and_differ_from_kinds() {
        for (index, work) in WORKLOADS.iter().enumerate() {
            assert!(
                WORKLOADS[..index].iter().all(|other| other.name != work.name),
                "{}",
                work.name
            );
            assert!(WORKLOADS.iter().all(|other| other.kind != work.name), "{}", work.name);
            assert!(work.engines.contains(&Engine::Splitbrain), "{}", work.name);
        }
    }
}
