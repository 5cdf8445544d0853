//! Elections in the catalog: parameters, scenarios and known bugs by name.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};
use splitbrain::play::Highlights;

use super::bugs::BUGS;
use super::{Election, scenarios};

/// Leader election in the catalog.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ElectionModel;

impl Listed for ElectionModel {
    type Protocol = Election;

    const INFO: ModelInfo<Election> = ModelInfo {
        name: "election",
        about: "Leader election with one interface: the bully algorithm, a ring with unique ids, \
                and an anonymous ring with random ids.",
        source: "Garcia-Molina, Elections in a Distributed Computing System (1982); Chang & \
                 Roberts, An Improved Algorithm for Decentralized Extrema-Finding (1979); Itai & \
                 Rodeh, Symmetry Breaking in Distributed Networks (1990), and Fokkink & Pang \
                 (2006)",
        prose: include_str!("mod.rs"),
        picture: Some(("bully", "leader-replaced")),
        highlights: Highlights { roles: &["stance"], ..Highlights::USUAL },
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
    Parameter { name: "nodes", about: "Nodes.", default: 3, range: 2..=9 },
    Parameter {
        name: "callers",
        about: "Nodes that call an election, starting from n0.",
        default: 0,
        range: 0..=9,
    },
    Parameter { name: "calls", about: "Elections per caller.", default: 1, range: 1..=10_000 },
    Parameter { name: "crashes", about: "Crashes.", default: 0, range: 0..=9 },
    Parameter { name: "restarts", about: "Restarts.", default: 0, range: 0..=9 },
    Parameter {
        name: "mortal",
        about: "Nodes that may crash, from the highest down.",
        default: 9,
        range: 0..=9,
    },
    Parameter {
        name: "reports",
        about: "Crash reports that a node can receive.",
        default: 1,
        range: 0..=1_000,
    },
    Parameter {
        name: "retries",
        about: "Timeouts while waiting for a coordinator (bully).",
        default: 0,
        range: 0..=9,
    },
    Parameter {
        name: "synchrony",
        about: "1: a timeout implies a crash, as the bully algorithm assumes; 0: the node may just \
                be slow.",
        default: 1,
        range: 0..=1,
    },
    Parameter {
        name: "order",
        about: "The order of the ring, one digit per node: 321 is n2, n1, n0. 0: ascending ids.",
        default: 0,
        range: 0..=987_654_321,
    },
    Parameter {
        name: "ids",
        about: "The number of random ids on the anonymous ring.",
        default: 2,
        range: 1..=9,
    },
    Parameter {
        name: "rounds",
        about: "The maximum number of rounds explored on the anonymous ring.",
        default: 2,
        range: 1..=100,
    },
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "bully",
        about: "The leader crashes, and the next lower node takes over.",
        engine: Engine::Explore,
        settings: &[("crashes", 1), ("mortal", 1)],
    },
    ScenarioInfo {
        name: "bully-calls",
        about: "Two nodes call elections although the leader is alive, and it stays leader.",
        engine: Engine::Explore,
        settings: &[("callers", 2)],
    },
    ScenarioInfo {
        name: "bully-return",
        about: "The leader crashes, restarts, and takes over from the current leader.",
        engine: Engine::Explore,
        settings: &[("crashes", 1), ("restarts", 1), ("mortal", 1)],
    },
    ScenarioInfo {
        name: "bully-crashes",
        about: "The leader crashes, and so does its successor.",
        engine: Engine::Explore,
        settings: &[("crashes", 2), ("retries", 1), ("mortal", 2)],
    },
    ScenarioInfo {
        name: "ring",
        about: "All nodes call an election at once, and one id completes the ring.",
        engine: Engine::Explore,
        settings: &[("callers", 3)],
    },
    ScenarioInfo {
        name: "ring-falling",
        about: "Ids descend along the ring: they are forwarded until they meet a higher one, and \
                are discarded.",
        engine: Engine::Explore,
        settings: &[("callers", 3), ("order", 321)],
    },
    ScenarioInfo {
        name: "ring-crash",
        about: "A node crashes during an election, perhaps the one that called it.",
        engine: Engine::Explore,
        settings: &[("callers", 3), ("crashes", 1)],
    },
    ScenarioInfo {
        name: "ring-return",
        about: "A node crashes and restarts, so the ring changes twice.",
        engine: Engine::Explore,
        settings: &[("callers", 1), ("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "randomized",
        about: "All nodes call an election and choose one of two random ids.",
        engine: Engine::Explore,
        settings: &[("callers", 3)],
    },
    ScenarioInfo {
        name: "randomized-twice",
        about: "Two nodes call two elections each, and choose one of three random ids.",
        engine: Engine::Explore,
        settings: &[("callers", 2), ("calls", 2), ("ids", 3)],
    },
    ScenarioInfo {
        name: "bully-deep",
        about: "Two crashes and two restarts of any nodes.",
        engine: Engine::ExploreDeep,
        settings: &[("crashes", 2), ("restarts", 2), ("retries", 1)],
    },
    ScenarioInfo {
        name: "ring-deep",
        about: "Four nodes, one of which crashes and restarts.",
        engine: Engine::ExploreDeep,
        settings: &[("nodes", 4), ("callers", 1), ("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "ring-crashes",
        about: "Two of three nodes crash.",
        engine: Engine::ExploreDeep,
        settings: &[("callers", 1), ("crashes", 2)],
    },
    ScenarioInfo {
        name: "ring-returns",
        about: "Two nodes crash, and one restarts, possibly with no other node up.",
        engine: Engine::ExploreDeep,
        settings: &[("callers", 1), ("crashes", 2), ("restarts", 1), ("mortal", 2)],
    },
    ScenarioInfo {
        name: "randomized-deep",
        about: "Four nodes all call an election and choose one of three random ids.",
        engine: Engine::ExploreDeep,
        settings: &[("nodes", 4), ("callers", 4), ("ids", 3), ("rounds", 3)],
    },
    ScenarioInfo {
        name: "storm-bully",
        about: "Four nodes crash, restart and pause; a timeout implies a crash, however long it \
                takes.",
        engine: Engine::Simulate,
        settings: &[("nodes", 4), ("callers", 4), ("calls", 6_000), ("reports", 100)],
    },
    ScenarioInfo {
        name: "storm-ring",
        about: "Four nodes crash, restart and pause, on a slow ring.",
        engine: Engine::Simulate,
        settings: &[("nodes", 4), ("callers", 4), ("calls", 6_000), ("reports", 100)],
    },
    ScenarioInfo {
        name: "storm-randomized",
        about: "Four anonymous nodes pause, on a slow ring.",
        engine: Engine::Simulate,
        settings: &[("nodes", 4), ("callers", 4), ("calls", 6_000), ("ids", 4)],
    },
];
