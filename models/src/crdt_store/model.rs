//! The store in the catalog: parameters, scenarios and known bugs by name.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};

use super::bugs::BUGS;
use super::{Replica, scenarios};

/// A gossiping store of replicated types in the catalog.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct CrdtStoreModel;

impl Listed for CrdtStoreModel {
    type Protocol = Replica;

    const INFO: ModelInfo<Replica> = ModelInfo {
        name: "crdt_store",
        about: "A keyed store of values that converge by merging, spread by direct mail and by \
                anti-entropy: push, pull and push-pull with digests.",
        source: "Demers et al., Epidemic Algorithms for Replicated Database Maintenance (1987); \
                 DeCandia et al., Dynamo (2007), §4.7; Almeida, Shoker, Baquero, Delta State \
                 Replicated Data Types (2018)",
        prose: include_str!("mod.rs"),
        picture: Some(("push-pull", "in-step")),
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
    Parameter {
        name: "keys",
        about: "Keys, each of a different type, in this order: G-counter, set, LWW register, \
                multi-value register, PN-counter, flag, map, sequence.",
        default: 2,
        range: 1..=8,
    },
    Parameter {
        name: "first",
        about: "The type of the first key, as an index into that list.",
        default: 0,
        range: 0..=7,
    },
    Parameter {
        name: "updates",
        about: "Updates at each replica, cycling through the keys.",
        default: 2,
        range: 1..=8,
    },
    Parameter {
        name: "gossips",
        about: "The total number of anti-entropy exchanges.",
        default: 3,
        range: 0..=20,
    },
    Parameter {
        name: "mail",
        about: "1: an update is sent to all others at once (direct mail); 0: it is not.",
        default: 0,
        range: 0..=1,
    },
    Parameter {
        name: "disk",
        about: "1: stores survive a crash; 0: a replica restarts empty, under a new id.",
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

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "push",
        about: "Two replicas of a counter and a set send each other their whole stores.",
        engine: Engine::Explore,
        settings: &[("gossips", 4)],
    },
    ScenarioInfo {
        name: "pull",
        about: "Two replicas exchange digests and receive the missing updates.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "push-pull",
        about: "Two replicas synchronize in both directions by push-pull.",
        engine: Engine::Explore,
        settings: &[("gossips", 2)],
    },
    ScenarioInfo {
        name: "mail",
        about: "Updates are sent by direct mail, and a replica pulls those that were lost.",
        engine: Engine::Explore,
        settings: &[("mail", 1), ("gossips", 2)],
    },
    ScenarioInfo {
        name: "three",
        about: "Three replicas of a counter, which may learn of each other's updates through the \
                third.",
        engine: Engine::Explore,
        settings: &[("replicas", 3), ("keys", 1), ("updates", 1), ("gossips", 4)],
    },
    ScenarioInfo {
        name: "removes",
        about: "Two replicas of a set add an element and remove it, while the other may do either.",
        engine: Engine::Explore,
        settings: &[("keys", 1), ("first", 1)],
    },
    ScenarioInfo {
        name: "amnesia",
        about: "A replica crashes, restarts empty under a new id, and pulls all updates again.",
        engine: Engine::Explore,
        settings: &[("disk", 0), ("crashes", 1), ("keys", 1), ("gossips", 2)],
    },
    ScenarioInfo {
        name: "three-push-pull",
        about: "Three replicas of a counter synchronize by push-pull.",
        engine: Engine::ExploreDeep,
        settings: &[("replicas", 3), ("keys", 1), ("updates", 1)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Two replicas of two keys send updates by lossy direct mail, and run push-pull.",
        engine: Engine::ExploreDeep,
        settings: &[("mail", 1), ("gossips", 2)],
    },
    ScenarioInfo {
        name: "any-amnesia",
        about: "Like `amnesia`, but any replica may crash.",
        engine: Engine::ExploreDeep,
        settings: &[("disk", 0), ("crashes", 1), ("keys", 1), ("gossips", 2)],
    },
    ScenarioInfo {
        name: "storm-push",
        about: "Three replicas of four keys under every fault, by push.",
        engine: Engine::Simulate,
        settings: &[("replicas", 3), ("keys", 4)],
    },
    ScenarioInfo {
        name: "storm-pull",
        about: "Three replicas of four keys under every fault, by direct mail and pull.",
        engine: Engine::Simulate,
        settings: &[("replicas", 3), ("keys", 4), ("mail", 1)],
    },
    ScenarioInfo {
        name: "storm-push-pull",
        about: "Five replicas of four keys under every fault, by direct mail and push-pull.",
        engine: Engine::Simulate,
        settings: &[("replicas", 5), ("keys", 4), ("mail", 1)],
    },
    ScenarioInfo {
        name: "storm-all",
        about: "Three replicas of eight keys, one of each type, under every fault, by push-pull.",
        engine: Engine::Simulate,
        settings: &[("replicas", 3), ("keys", 8)],
    },
    ScenarioInfo {
        name: "storm-busy",
        about: "Three replicas of three keys under every fault, by push-pull; some keys are \
                updated more often than others.",
        engine: Engine::Simulate,
        settings: &[("replicas", 3), ("keys", 3)],
    },
    ScenarioInfo {
        name: "storm-amnesia",
        about: "Three replicas that restart empty from every crash.",
        engine: Engine::Simulate,
        settings: &[("replicas", 3), ("disk", 0)],
    },
];
