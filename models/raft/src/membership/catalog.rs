//! The catalog entry of membership changes: parameters, scenarios and known bugs.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};

use super::super::Raft;
use super::super::model;
use super::bugs::BUGS;
use super::scenarios;
use crate::parts::machine::Total;

/// Raft with membership changes, replicating a counter.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RaftMembershipModel;

impl Listed for RaftMembershipModel {
    type Protocol = Raft<Total>;

    const INFO: ModelInfo<Raft<Total>> = ModelInfo {
        name: "raft_membership",
        about: "Raft with membership changes: single-server changes, joint consensus, learners, \
                and a leader that removes itself.",
        source: "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm \
                 (Extended Version), 2014, §6; Ongaro, Consensus: Bridging Theory and Practice, \
                 2014, §4; Ongaro, Safety of Raft single-server membership changes \
                 (gist.github.com)",
        prose: include_str!("mod.rs"),
        picture: Some(("joint", "joint-left")),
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

/// The range of a parameter that names servers by digits.
const DIGITS: std::ops::RangeInclusive<u64> = 0..=999_999_999;

const PARAMETERS: &[Parameter] = &[
    model::NODES,
    Parameter {
        name: "members",
        about: "The number of servers, from n0, in the initial configuration. 0 is all.",
        default: 0,
        range: 0..=9,
    },
    model::ELECTIONS,
    model::TURNS,
    model::HEARTBEATS,
    model::COMMANDS,
    Parameter {
        name: "learn",
        about: "Servers to add as learners, one digit each: 3 is n2. Changes are requested in \
                sequence, these first.",
        default: 0,
        range: DIGITS,
    },
    Parameter {
        name: "add",
        about: "Servers to make voters, one digit each, after that.",
        default: 0,
        range: DIGITS,
    },
    Parameter {
        name: "remove",
        about: "Servers to remove, one digit each, after that.",
        default: 0,
        range: DIGITS,
    },
    Parameter {
        name: "joint",
        about: "The final voters, reached by joint consensus, one digit each. 0 is no change.",
        default: 0,
        range: DIGITS,
    },
    Parameter {
        name: "at",
        about: "The servers that receive the changes, one digit each: 12 is n0, n1. 0 is any \
                leader.",
        default: 0,
        range: DIGITS,
    },
    Parameter {
        name: "noop",
        about: "1: a new leader commits an empty entry, and may change members after it; 0: it \
                waits for a command.",
        default: 1,
        range: 0..=1,
    },
    Parameter {
        name: "loyal",
        about: "1: servers that have recently heard from a leader ignore vote requests; 0: they \
                do not.",
        default: 0,
        range: 0..=1,
    },
    model::CRASHES,
    model::SET_LINKS,
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "add",
        about: "n0 leads two servers and adds a third, which votes at once.",
        engine: Engine::Explore,
        settings: &[("members", 2), ("turns", 1), ("add", 3), ("commands", 1)],
    },
    ScenarioInfo {
        name: "remove",
        about: "n0 leads three servers and removes one; n1 may lead after it.",
        engine: Engine::Explore,
        settings: &[("turns", 12), ("remove", 3)],
    },
    ScenarioInfo {
        name: "one-by-one",
        about: "n0 leads three servers and removes the others, one after the other; n1 may lead \
                meanwhile.",
        engine: Engine::Explore,
        settings: &[("turns", 12), ("remove", 32)],
    },
    ScenarioInfo {
        name: "removed-server",
        about: "n2 is removed without learning of it, and starts an election.",
        engine: Engine::Explore,
        settings: &[("turns", 13), ("remove", 3)],
    },
    ScenarioInfo {
        name: "loyal",
        about: "Like `removed-server`, but servers that have recently heard from a leader ignore \
                n2.",
        engine: Engine::Explore,
        settings: &[("turns", 13), ("remove", 3), ("loyal", 1)],
    },
    ScenarioInfo {
        name: "leader-removed",
        about: "n0 leads, removes itself and retires; n1 leads the remaining servers.",
        engine: Engine::Explore,
        settings: &[("turns", 12), ("remove", 1)],
    },
    ScenarioInfo {
        name: "learner",
        about: "n2 joins as a learner, catches up, and becomes a voter.",
        engine: Engine::Explore,
        settings: &[("members", 2), ("turns", 12), ("learn", 3), ("add", 3)],
    },
    ScenarioInfo {
        name: "joint",
        about: "n0 leads alone and hands over to n1 and n2 by joint consensus.",
        engine: Engine::Explore,
        settings: &[("members", 1), ("turns", 12), ("joint", 23)],
    },
    ScenarioInfo {
        name: "joint-takeover",
        about: "n0 leads n0 and n1, and changes the voters to n0 and n2 by joint consensus; n1 may \
                lead meanwhile.",
        engine: Engine::Explore,
        settings: &[("members", 2), ("turns", 12), ("joint", 13)],
    },
    ScenarioInfo {
        name: "handover",
        about: "n0 leads n1, and hands over to n2 and n3 by joint consensus; n2 leads after it.",
        engine: Engine::Explore,
        settings: &[("nodes", 4), ("members", 2), ("turns", 13), ("joint", 34)],
    },
    ScenarioInfo {
        name: "needed-again",
        about: "n0 hands over to n1, but crashes before n1 learns that it is the only voter, so n0 \
                must be elected once more.",
        engine: Engine::Explore,
        settings: &[("nodes", 2), ("members", 1), ("turns", 121), ("joint", 2), ("crashes", 1)],
    },
    ScenarioInfo {
        name: "crash",
        about: "n0 leads two servers and adds a third; one crashes at any time and recovers the \
                configuration from its log.",
        engine: Engine::Explore,
        settings: &[("members", 2), ("turns", 12), ("add", 3), ("crashes", 1)],
    },
    ScenarioInfo {
        name: "rival-changes",
        about: "n0 removes n3 and n1 removes n2, each as the leader of four; then n0 may lead \
                again. The two resulting configurations have disjoint quorums.",
        engine: Engine::ExploreDeep,
        settings: &[("nodes", 4), ("turns", 121), ("remove", 43), ("at", 12)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Two elections at any of three servers, one of which is removed, and a command.",
        engine: Engine::ExploreDeep,
        settings: &[("elections", 2), ("remove", 3), ("commands", 1)],
    },
    ScenarioInfo {
        name: "storm",
        about: "An operator adds and removes five servers one at a time, under every kind of \
                fault.",
        engine: Engine::Simulate,
        settings: &[("nodes", 5), ("loyal", 1)],
    },
    ScenarioInfo {
        name: "storm-joint",
        about: "An operator changes several of five servers at once by joint consensus, under \
                every kind of fault.",
        engine: Engine::Simulate,
        settings: &[("nodes", 5), ("members", 3), ("loyal", 1)],
    },
];
