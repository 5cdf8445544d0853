//! Multi-Paxos in the catalog: its parameters, scenarios and known bugs by name.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};
use splitbrain::play::Highlights;

use super::bugs::BUGS;
use super::{MultiPaxos, scenarios};
use crate::parts::machine::Total;

/// Multi-Paxos with majorities, replicating a counter.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct MultiPaxosModel;

impl Listed for MultiPaxosModel {
    type Protocol = MultiPaxos<Total>;

    const INFO: ModelInfo<MultiPaxos<Total>> = ModelInfo {
        name: "multi_paxos",
        about: "A replicated state machine in which Paxos decides every command, with a leader \
                that runs phase 1 once for all slots: takeovers, gaps, catch-up and forwarding.",
        source: "Lamport, Paxos Made Simple, 2001, §3; van Renesse and Altinbuken, Paxos Made \
                 Moderately Complex, 2015; Chandra, Griesemer and Redstone, Paxos Made Live, 2007",
        prose: include_str!("mod.rs"),
        picture: Some(("takeover", "taken-over")),
        highlights: Highlights { epochs: &["promised", "ballot"], ..Highlights::USUAL },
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
    NODES, ELECTIONS, TURNS, HEARTBEATS, COMMANDS, AT, RETRIES, CRASHES, DROPS, DUPLICATES,
    SET_LINKS,
];

pub(crate) const NODES: Parameter =
    Parameter { name: "nodes", about: "Replicas.", default: 3, range: 1..=9 };
pub(crate) const ELECTIONS: Parameter = Parameter {
    name: "elections",
    about: "Election timeouts, in total over all replicas. Ignored if `turns` is set.",
    default: 2,
    range: 0..=20,
};
pub(crate) const TURNS: Parameter = Parameter {
    name: "turns",
    about: "The replicas whose election timers fire, one digit each: 121 is n0, n1, n0. 0 is any \
            replica.",
    default: 0,
    range: 0..=999_999_999,
};
pub(crate) const HEARTBEATS: Parameter =
    Parameter { name: "heartbeats", about: "Heartbeat timeouts.", default: 0, range: 0..=20 };
pub(crate) const COMMANDS: Parameter = Parameter {
    name: "commands",
    about: "Commands, each from a separate client.",
    default: 0,
    range: 0..=9,
};
pub(crate) const AT: Parameter = Parameter {
    name: "at",
    about: "The replicas that receive the commands, one digit each: 12 is n0, n1. 0 is any \
            replica that knows a leader.",
    default: 0,
    range: 0..=999_999_999,
};
pub(crate) const RETRIES: Parameter =
    Parameter { name: "retries", about: "Retries by the first client.", default: 0, range: 0..=5 };
pub(crate) const CRASHES: Parameter = Parameter {
    name: "crashes",
    about: "Crashes, and as many restarts.",
    default: 0,
    range: 0..=5,
};
pub(crate) const DROPS: Parameter =
    Parameter { name: "drops", about: "Lost messages.", default: 0, range: 0..=5 };
pub(crate) const DUPLICATES: Parameter =
    Parameter { name: "duplicates", about: "Duplicated messages.", default: 0, range: 0..=5 };
pub(crate) const SET_LINKS: Parameter = Parameter {
    name: "set-links",
    about: "1: sent messages stay in the network, which models any loss and any duplication; 0: \
            each message arrives at most once.",
    default: 1,
    range: 0..=1,
};

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "election",
        about: "Two candidates at any replicas, without commands: one preempts the other.",
        engine: Engine::Explore,
        settings: &[("elections", 2)],
    },
    ScenarioInfo {
        name: "slots",
        about: "n0 leads and has two slots chosen, in any order; they are executed in order.",
        engine: Engine::Explore,
        settings: &[("turns", 1), ("commands", 2), ("at", 11)],
    },
    ScenarioInfo {
        name: "takeover",
        about: "n0 may lead, then n1, which takes over any value that n0 got chosen.",
        engine: Engine::Explore,
        settings: &[("turns", 12), ("commands", 1), ("at", 1)],
    },
    ScenarioInfo {
        name: "rivals",
        about: "n0 leads, then n1, which has not seen n0's command; both propose a command for \
                slot 1.",
        engine: Engine::Explore,
        settings: &[("turns", 12), ("commands", 2), ("at", 12)],
    },
    ScenarioInfo {
        name: "gap",
        about: "n1 leads and has seen only n0's second command, so it fills the gap before it.",
        engine: Engine::Explore,
        settings: &[("turns", 12), ("commands", 2), ("at", 11)],
    },
    ScenarioInfo {
        name: "forward",
        about: "n0 leads, and n1 forwards a command to it.",
        engine: Engine::Explore,
        settings: &[("turns", 1), ("commands", 1), ("at", 2)],
    },
    ScenarioInfo {
        name: "catch-up",
        about: "n0 leads, and a replica that missed a chosen value catches up after a heartbeat.",
        engine: Engine::Explore,
        settings: &[("turns", 1), ("commands", 1), ("at", 1), ("heartbeats", 1)],
    },
    ScenarioInfo {
        name: "crash",
        about: "A replica crashes and restarts with its promises and accepted values while n0 \
                leads, then n1. Each message arrives at most once.",
        engine: Engine::Explore,
        settings: &[("turns", 12), ("commands", 1), ("at", 1), ("crashes", 1), ("set-links", 0)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Two candidates at any replicas and two commands.",
        engine: Engine::ExploreDeep,
        settings: &[("elections", 2), ("commands", 2)],
    },
    ScenarioInfo {
        name: "deep-crash",
        about: "n0 leads and then n1, each with a command, and a replica crashes and restarts.",
        engine: Engine::ExploreDeep,
        settings: &[("turns", 12), ("commands", 2), ("at", 12), ("crashes", 1)],
    },
    ScenarioInfo {
        name: "three-ballots",
        about: "n0 leads, then n1, then n0 again, which learns of two values for a slot. The one \
                with the higher ballot may be chosen.",
        engine: Engine::ExploreDeep,
        settings: &[("turns", 121), ("commands", 2), ("at", 12)],
    },
    ScenarioInfo {
        name: "retry",
        about: "n0 proposes a command in slot 2, and n1 proposes its retry in slot 1. Whatever n0 \
                does when it leads again, the command is applied once.",
        engine: Engine::ExploreDeep,
        settings: &[("turns", 121), ("commands", 3), ("at", 111), ("retries", 1)],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three replicas and up to three clients under every kind of fault.",
        engine: Engine::Simulate,
        settings: &[],
    },
    ScenarioInfo {
        name: "storm-5",
        about: "Five replicas and up to three clients under every kind of fault.",
        engine: Engine::Simulate,
        settings: &[("nodes", 5)],
    },
];
