//! The chain in the catalog: its parameters and scenarios by name.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};
use splitbrain::play::Highlights;

use super::bugs::BUGS;
use super::{Chain, scenarios};

/// Chain replication and CRAQ in the catalog.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ChainModel;

impl Listed for ChainModel {
    type Protocol = Chain;

    const INFO: ModelInfo<Chain> = ModelInfo {
        name: "chain",
        about: "Chain replication: updates from head to tail, failure of each role, joining as the \
                tail; and CRAQ, where every server answers queries.",
        source: "van Renesse & Schneider, Chain Replication for Supporting High Throughput and \
                 Availability (OSDI 2004); Terrace & Freedman, Object Storage on CRAQ (USENIX ATC \
                 2009)",
        prose: include_str!("mod.rs"),
        picture: Some(("crash", "middle-bridged")),
        highlights: Highlights { epochs: &["layout"], roles: &["standing"], ..Highlights::USUAL },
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
    Parameter { name: "members", about: "Servers in the initial chain.", default: 3, range: 1..=8 },
    Parameter { name: "spares", about: "Servers that ask to join.", default: 0, range: 0..=3 },
    Parameter {
        name: "apportioned",
        about: "Whether every member answers queries, as in CRAQ.",
        default: 0,
        range: 0..=1,
    },
    Parameter {
        name: "updates",
        about: "Updates, each from a separate client.",
        default: 2,
        range: 0..=8,
    },
    Parameter {
        name: "queries",
        about: "Sequential queries by one client.",
        default: 1,
        range: 0..=8,
    },
    Parameter { name: "crashes", about: "Servers that crash.", default: 0, range: 0..=8 },
    Parameter { name: "restarts", about: "Servers that restart.", default: 0, range: 0..=8 },
    Parameter { name: "duplicates", about: "Duplicated messages.", default: 0, range: 0..=5 },
    Parameter {
        name: "repeats",
        about: "Retransmissions of messages that may be lost.",
        default: 0,
        range: 0..=8,
    },
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "small",
        about: "Two updates and two queries, without failures.",
        engine: Engine::Explore,
        settings: &[("queries", 2)],
    },
    ScenarioInfo {
        name: "craq",
        about: "Two updates, and queries at any server.",
        engine: Engine::Explore,
        settings: &[("apportioned", 1), ("queries", 2)],
    },
    ScenarioInfo {
        name: "crash",
        about: "Any one server fails: the head, the middle or the tail.",
        engine: Engine::Explore,
        settings: &[("crashes", 1), ("queries", 2)],
    },
    ScenarioInfo {
        name: "join",
        about: "A spare server joins a chain of two during updates.",
        engine: Engine::Explore,
        settings: &[("members", 2), ("spares", 1)],
    },
    ScenarioInfo {
        name: "return",
        about: "One of two servers fails, restarts and rejoins.",
        engine: Engine::Explore,
        settings: &[("members", 2), ("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "last",
        about: "Both servers of a chain fail, and restart one by one.",
        engine: Engine::Explore,
        settings: &[
            ("members", 2),
            ("updates", 1),
            ("queries", 0),
            ("crashes", 2),
            ("restarts", 2),
        ],
    },
    ScenarioInfo {
        name: "copies",
        about: "A message arrives twice, while queries go to any server.",
        engine: Engine::Explore,
        settings: &[("apportioned", 1), ("duplicates", 1), ("updates", 1), ("queries", 2)],
    },
    ScenarioInfo {
        name: "joins",
        about: "Two spares join one server in turn, and a message arrives twice.",
        engine: Engine::Explore,
        settings: &[("members", 1), ("spares", 2), ("updates", 1), ("duplicates", 1)],
    },
    ScenarioInfo {
        name: "join-return",
        about: "A spare joins a chain of two; one of the three fails, and restarts.",
        engine: Engine::Explore,
        settings: &[("members", 2), ("spares", 1), ("updates", 1), ("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "craq-crash",
        about: "Any one server fails, and queries go to any running server.",
        engine: Engine::ExploreDeep,
        settings: &[("apportioned", 1), ("queries", 2), ("crashes", 1)],
    },
    ScenarioInfo {
        name: "four",
        about: "A chain of four, of which any two fail, one after the other or at once.",
        engine: Engine::Explore,
        settings: &[("members", 4), ("updates", 1), ("crashes", 2)],
    },
    ScenarioInfo {
        name: "four-deep",
        about: "Like `four`, with two updates.",
        engine: Engine::ExploreDeep,
        settings: &[("members", 4), ("crashes", 2)],
    },
    ScenarioInfo {
        name: "join-crash",
        about: "A spare joins a chain of two, one of the three fails, and all work completes.",
        engine: Engine::ExploreDeep,
        settings: &[("members", 2), ("spares", 1), ("updates", 1), ("crashes", 1)],
    },
    ScenarioInfo {
        name: "join-returns",
        about: "A spare joins a chain of two; two fail, and restart.",
        engine: Engine::ExploreDeep,
        settings: &[("members", 2), ("spares", 1), ("updates", 1), ("crashes", 2), ("restarts", 2)],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three servers lose messages, are partitioned, pause, crash and restart.",
        engine: Engine::Simulate,
        settings: &[("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "storm-craq",
        about: "Like `storm`, and every server answers queries.",
        engine: Engine::Simulate,
        settings: &[("crashes", 1), ("restarts", 1), ("apportioned", 1)],
    },
    ScenarioInfo {
        name: "storm-join",
        about: "Like `storm`, with a chain of two and two spares that ask to join.",
        engine: Engine::Simulate,
        settings: &[("crashes", 1), ("restarts", 1), ("members", 2), ("spares", 2)],
    },
    ScenarioInfo {
        name: "storm-fail-stop",
        about: "Servers crash and restart on reliable links, and all work completes.",
        engine: Engine::Simulate,
        settings: &[("crashes", 1), ("restarts", 1), ("apportioned", 1)],
    },
];
