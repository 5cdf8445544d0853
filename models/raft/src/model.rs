//! Raft in the catalog: its parameters, scenarios and known bugs by name.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};

use super::bugs::BUGS;
use super::{Raft, scenarios};
use crate::parts::machine::Total;

/// Raft, replicating a counter.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RaftModel;

impl Listed for RaftModel {
    type Protocol = Raft<Total>;

    const INFO: ModelInfo<Raft<Total>> = ModelInfo {
        name: "raft",
        about: "A replicated log with one elected leader at a time: leader election, log \
                replication, commitment, crash recovery from disk, and client retries.",
        source: "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm \
                 (Extended Version), 2014; sessions: Ongaro, Consensus: Bridging Theory and \
                 Practice, 2014, §6.3",
        prose: include_str!("lib.rs"),
        picture: Some(("rivals", "suffix-replaced")),
        parameters: PARAMETERS,
        scenarios: SCENARIOS,
        bugs: BUGS,
        ..ModelInfo::new(scenarios::build)
    };

    #[inline(never)]
    fn adapter() -> Adapter<Self::Protocol> {
        Adapter::new()
    }
}

const PARAMETERS: &[Parameter] = &[
    NODES,
    ELECTIONS,
    TURNS,
    HEARTBEATS,
    COMMANDS,
    AT,
    RETRIES,
    CRASHES,
    DROPS,
    Parameter { name: "duplicates", about: "Duplicated messages.", default: 0, range: 0..=5 },
    SET_LINKS,
    CHECK_QUORUM,
];

// Parameters shared with the extensions and membership models.

pub(super) const NODES: Parameter =
    Parameter { name: "nodes", about: "Servers.", default: 3, range: 1..=9 };
pub(super) const ELECTIONS: Parameter = Parameter {
    name: "elections",
    about: "Election timeouts, in total over all servers. Ignored if `turns` is set.",
    default: 2,
    range: 0..=20,
};
pub(super) const TURNS: Parameter = Parameter {
    name: "turns",
    about: "The order in which servers time out and start elections, as digits, where 1 stands for \
            n0: 121 means n0, then n1, then n0. 0 allows any order.",
    default: 0,
    range: 0..=999_999_999,
};
pub(super) const HEARTBEATS: Parameter =
    Parameter { name: "heartbeats", about: "Heartbeat timeouts.", default: 0, range: 0..=20 };
pub(super) const COMMANDS: Parameter = Parameter {
    name: "commands",
    about: "Commands, each from a separate client.",
    default: 0,
    range: 0..=9,
};
pub(super) const AT: Parameter = Parameter {
    name: "at",
    about: "The server that receives each command, as digits, where 1 stands for n0: 12 sends the \
            first command to n0 and the second to n1. 0 sends them to any leader.",
    default: 0,
    range: 0..=999_999_999,
};
pub(super) const RETRIES: Parameter =
    Parameter { name: "retries", about: "Retries by the first client.", default: 0, range: 0..=5 };
pub(super) const CRASHES: Parameter = Parameter {
    name: "crashes",
    about: "Crashes, and as many restarts.",
    default: 0,
    range: 0..=5,
};
pub(super) const DROPS: Parameter =
    Parameter { name: "drops", about: "Lost messages.", default: 0, range: 0..=5 };
pub(super) const SET_LINKS: Parameter = Parameter {
    name: "set-links",
    about: "1: sent messages stay in the network, which models any loss and any duplication; 0: \
            each message arrives at most once.",
    default: 1,
    range: 0..=1,
};
pub(super) const CHECK_QUORUM: Parameter = Parameter {
    name: "check-quorum",
    about: "1: a leader steps down if no majority responds for an election timeout; 0: it leads \
            until it sees a later term.",
    default: 0,
    range: 0..=1,
};

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "election",
        about: "Two elections and a crash: split votes, competing candidates in one term, and a \
                superseded leader.",
        engine: Engine::Explore,
        settings: &[("elections", 2), ("crashes", 1)],
    },
    ScenarioInfo {
        name: "crash",
        about: "Two elections and a crash at any time: persistent state prevents a double vote. \
                Each message arrives at most once.",
        engine: Engine::Explore,
        settings: &[("elections", 2), ("crashes", 1), ("set-links", 0)],
    },
    ScenarioInfo {
        name: "replication",
        about: "n0 leads and replicates two commands; messages overtake each other.",
        engine: Engine::Explore,
        settings: &[("turns", 1), ("commands", 2)],
    },
    ScenarioInfo {
        name: "takeover",
        about: "n0 may lead, then n1; a command that n0 committed is not lost.",
        engine: Engine::Explore,
        settings: &[("turns", 12), ("commands", 1)],
    },
    ScenarioInfo {
        name: "rivals",
        about: "n0 leads term 1 and n1 term 2, each with its own entry; one is overwritten.",
        engine: Engine::Explore,
        settings: &[("turns", 12), ("commands", 2), ("at", 12)],
    },
    ScenarioInfo {
        name: "retry",
        about: "One client retries at n0 while another sends a command; no command is applied \
                twice. Two servers are enough.",
        engine: Engine::Explore,
        settings: &[("nodes", 2), ("turns", 1), ("commands", 2), ("retries", 1)],
    },
    ScenarioInfo {
        name: "figure-8",
        about: "Figure 8 on three servers, starting at (c): n0 leads again and replicates an entry \
                of an older term, which is never committed.",
        engine: Engine::ExploreDeep,
        settings: &[("turns", 1212), ("commands", 2), ("at", 12)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Two elections at any servers and a command.",
        engine: Engine::ExploreDeep,
        settings: &[("elections", 2), ("commands", 1)],
    },
    ScenarioInfo {
        name: "deep-crash",
        about: "Two elections at any servers, a command and a crash.",
        engine: Engine::ExploreDeep,
        settings: &[("elections", 2), ("commands", 1), ("crashes", 1)],
    },
    ScenarioInfo {
        name: "any-rivals",
        about: "Two elections at any servers and two commands at any leaders; an entry is \
                overwritten.",
        engine: Engine::ExploreDeep,
        settings: &[("elections", 2), ("commands", 2)],
    },
    ScenarioInfo {
        name: "any-retry",
        about: "Any of three servers leads. One client retries while another sends a command.",
        engine: Engine::ExploreDeep,
        settings: &[("elections", 1), ("commands", 2), ("retries", 1)],
    },
    ScenarioInfo {
        name: "five",
        about: "Five servers, as in the paper: any of them leads and accepts a command, and any \
                may crash.",
        engine: Engine::ExploreDeep,
        settings: &[("nodes", 5), ("elections", 1), ("commands", 1), ("crashes", 1)],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three servers and up to three clients under every kind of fault.",
        engine: Engine::Simulate,
        settings: &[],
    },
    ScenarioInfo {
        name: "storm-5",
        about: "Five servers and up to three clients under every kind of fault.",
        engine: Engine::Simulate,
        settings: &[("nodes", 5)],
    },
    ScenarioInfo {
        name: "storm-busy",
        about: "Three servers, at least two of them up, with varied clients: some do not wait for \
                answers, and some retry as a new client.",
        engine: Engine::Simulate,
        settings: &[],
    },
];
