//! Replicated types in the catalog: parameters, scenarios and known bugs by name.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};

use super::bugs::BUGS;
use super::{Replication, scenarios};

/// Replicated data types in the catalog.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct CrdtModel;

impl Listed for CrdtModel {
    type Protocol = Replication;

    const INFO: ModelInfo<Replication> = ModelInfo {
        name: "crdt",
        about: "Data types that converge by merging: counters, registers, a flag, a set, a map and \
                a sequence, sent as whole states or as deltas.",
        source: "Shapiro, Preguiça, Baquero, Zawirski, Conflict-free Replicated Data Types (2011); \
                 Almeida, Shoker, Baquero, Delta State Replicated Data Types (2018); Burckhardt, \
                 Gotsman, Yang, Zawirski, Replicated Data Types: Specification, Verification, \
                 Optimality (2014)",
        prose: include_str!("mod.rs"),
        picture: Some(("or-set", "add-wins")),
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
    Parameter { name: "replicas", about: "Replicas.", default: 2, range: 2..=5 },
    Parameter { name: "updates", about: "Updates at each replica.", default: 2, range: 1..=5 },
    Parameter {
        name: "gossips",
        about: "The total number of times that a replica gossips to a peer.",
        default: 5,
        range: 0..=20,
    },
    Parameter {
        name: "deltas",
        about: "1: replicas send deltas; 0: they send their full state.",
        default: 0,
        range: 0..=1,
    },
    Parameter {
        name: "disk",
        about: "1: copies survive a crash; 0: a replica restarts empty, under a new id.",
        default: 1,
        range: 0..=1,
    },
    Parameter {
        name: "crashes",
        about: "Crashes of n0 unless the scenario says otherwise, and as many restarts.",
        default: 0,
        range: 0..=3,
    },
];

const THREE: &[(&str, u64)] = &[("replicas", 3)];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "g-counter",
        about: "Two replicas increment a counter.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "pn-counter",
        about: "Two replicas decrement and increment a counter.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "lww-register",
        about: "Two replicas write a register concurrently, and the later write wins.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "mv-register",
        about: "Two replicas write a register at the same time, and it keeps both values.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "flag",
        about: "One replica disables a flag while the other enables it, and enabling wins.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "or-set",
        about: "One replica removes an element while the other adds it, and the addition wins.",
        engine: Engine::Explore,
        settings: &[("updates", 3)],
    },
    ScenarioInfo {
        name: "lww-map",
        about: "Two replicas put and delete the same key.",
        engine: Engine::Explore,
        settings: &[("updates", 3), ("gossips", 4)],
    },
    ScenarioInfo {
        name: "sequence",
        about: "One replica erases a character while the other inserts after it.",
        engine: Engine::Explore,
        settings: &[("updates", 4)],
    },
    ScenarioInfo {
        name: "interleaving",
        about: "Two replicas each insert a word at the same position, back to front, and the \
                characters interleave.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "three",
        about: "Three replicas of a set, which may learn of each other's updates through the \
                third.",
        engine: Engine::Explore,
        settings: &[("replicas", 3), ("updates", 1), ("gossips", 4)],
    },
    ScenarioInfo {
        name: "amnesia",
        about: "A replica of a counter crashes, restarts empty, and continues under a new id.",
        engine: Engine::Explore,
        settings: &[("disk", 0), ("crashes", 1), ("gossips", 4)],
    },
    ScenarioInfo {
        name: "deltas",
        about: "Two replicas of a set exchange unacknowledged deltas, and one crashes.",
        engine: Engine::Explore,
        settings: &[("deltas", 1), ("crashes", 1), ("gossips", 3)],
    },
    ScenarioInfo {
        name: "deltas-three",
        about: "Three replicas of a set relay deltas.",
        engine: Engine::ExploreDeep,
        settings: &[("deltas", 1), ("replicas", 3), ("updates", 1), ("gossips", 4)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Three replicas of a set, each of which adds and removes an element.",
        engine: Engine::ExploreDeep,
        settings: &[("replicas", 3), ("gossips", 4)],
    },
    ScenarioInfo {
        name: "any-amnesia",
        about: "Like `amnesia`, but any replica may crash.",
        engine: Engine::ExploreDeep,
        settings: &[("disk", 0), ("crashes", 1), ("gossips", 4)],
    },
    ScenarioInfo {
        name: "storm-g-counter",
        about: "Three replicas of a counter under every fault.",
        engine: Engine::Simulate,
        settings: THREE,
    },
    ScenarioInfo {
        name: "storm-pn-counter",
        about: "Three replicas of a counter that goes up and down.",
        engine: Engine::Simulate,
        settings: THREE,
    },
    ScenarioInfo {
        name: "storm-lww-register",
        about: "Three replicas of a last-writer-wins register.",
        engine: Engine::Simulate,
        settings: THREE,
    },
    ScenarioInfo {
        name: "storm-mv-register",
        about: "Three replicas of a register that keeps concurrent values.",
        engine: Engine::Simulate,
        settings: THREE,
    },
    ScenarioInfo {
        name: "storm-flag",
        about: "Three replicas of a flag.",
        engine: Engine::Simulate,
        settings: THREE,
    },
    ScenarioInfo {
        name: "storm-or-set",
        about: "Three replicas of a set.",
        engine: Engine::Simulate,
        settings: THREE,
    },
    ScenarioInfo {
        name: "storm-lww-map",
        about: "Three replicas of a map.",
        engine: Engine::Simulate,
        settings: THREE,
    },
    ScenarioInfo {
        name: "storm-sequence",
        about: "Three replicas of a sequence.",
        engine: Engine::Simulate,
        settings: THREE,
    },
    ScenarioInfo {
        name: "storm-amnesia",
        about: "Three replicas of a counter that restart empty from every crash.",
        engine: Engine::Simulate,
        settings: &[("replicas", 3), ("disk", 0)],
    },
    ScenarioInfo {
        name: "storm-deltas",
        about: "Three replicas of a set that send deltas.",
        engine: Engine::Simulate,
        settings: &[("replicas", 3), ("deltas", 1)],
    },
];
