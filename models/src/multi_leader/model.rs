//! Multi-leader replication in the catalog: parameters, scenarios and known bugs by name.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};

use super::bugs::BUGS;
use super::{MultiLeader, scenarios};

/// Multi-leader replication in the catalog.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct MultiLeaderModel;

impl Listed for MultiLeaderModel {
    type Protocol = MultiLeader;

    const INFO: ModelInfo<MultiLeader> = ModelInfo {
        name: "multi_leader",
        about: "Multi-leader replication with anti-entropy. Version vectors detect conflicts, \
                which are kept, merged, or resolved by a rule or by the last writer.",
        source: "Parker et al., Detection of Mutual Inconsistency (1983); Demers et al., Epidemic \
                 Algorithms (1987); DeCandia et al., Dynamo (SOSP 2007); Preguiça et al., Dotted \
                 Version Vectors (2010)",
        prose: include_str!("mod.rs"),
        picture: Some(("siblings", "conflict-shown")),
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
    Parameter { name: "leaders", about: "Leaders.", default: 3, range: 2..=9 },
    Parameter { name: "keys", about: "Keys.", default: 1, range: 1..=9 },
    Parameter {
        name: "writers",
        about: "Leaders that have users, starting from n0.",
        default: 3,
        range: 1..=9,
    },
    Parameter { name: "editors", about: "Users per leader.", default: 1, range: 1..=9 },
    Parameter {
        name: "saves",
        about: "The number of times that each user opens and saves a key.",
        default: 1,
        range: 1..=100,
    },
    Parameter { name: "exchanges", about: "Anti-entropy exchanges.", default: 0, range: 0..=9 },
    Parameter { name: "crashes", about: "Leaders that crash.", default: 0, range: 0..=9 },
    Parameter { name: "restarts", about: "Leaders that restart.", default: 0, range: 0..=9 },
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "siblings",
        about: "Two of three leaders accept writes to one key; versions are kept until replaced.",
        engine: Engine::Explore,
        settings: &[("writers", 2), ("saves", 2)],
    },
    ScenarioInfo {
        name: "editors",
        about: "Two users of one leader open a key before either saves it.",
        engine: Engine::Explore,
        settings: &[("leaders", 2), ("writers", 2), ("editors", 2)],
    },
    ScenarioInfo {
        name: "last-writer",
        about: "Three leaders accept writes to one key, and the last writer wins.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "merge",
        about: "Three leaders accept writes to one key, whose values are sets.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "custom",
        about: "Three leaders accept writes to one key; the first leader's users have priority, \
                and the next user builds on their write.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "causes",
        about: "A write to one key depends on a write to another, and overtakes it.",
        engine: Engine::Explore,
        settings: &[("keys", 2), ("writers", 2)],
    },
    ScenarioInfo {
        name: "repair",
        about: "Two leaders lose messages, one crashes, and they run anti-entropy.",
        engine: Engine::Explore,
        settings: &[
            ("leaders", 2),
            ("writers", 2),
            ("exchanges", 2),
            ("crashes", 1),
            ("restarts", 1),
        ],
    },
    ScenarioInfo {
        name: "siblings-deep",
        about: "Three leaders whose users write one key, and one anti-entropy exchange.",
        engine: Engine::ExploreDeep,
        settings: &[("exchanges", 1)],
    },
    ScenarioInfo {
        name: "causes-deep",
        about: "Two keys, each written by two leaders' users in turn.",
        engine: Engine::ExploreDeep,
        settings: &[("keys", 2), ("writers", 2), ("saves", 2), ("exchanges", 1)],
    },
    ScenarioInfo {
        name: "last-writer-deep",
        about: "The users of two leaders write twice, with last-writer-wins and anti-entropy.",
        engine: Engine::ExploreDeep,
        settings: &[("writers", 2), ("saves", 2), ("exchanges", 1)],
    },
    ScenarioInfo {
        name: "storm-siblings",
        about: "Versions are kept side by side, under every kind of fault except disk loss.",
        engine: Engine::Simulate,
        settings: &[("keys", 2)],
    },
    ScenarioInfo {
        name: "storm-last-writer",
        about: "The last writer wins, under every kind of fault except disk loss.",
        engine: Engine::Simulate,
        settings: &[("keys", 2)],
    },
    ScenarioInfo {
        name: "storm-merge",
        about: "Values are merged, under every kind of fault except disk loss.",
        engine: Engine::Simulate,
        settings: &[("keys", 2)],
    },
    ScenarioInfo {
        name: "storm-custom",
        about: "An application rule picks the winner, under every kind of fault except disk loss.",
        engine: Engine::Simulate,
        settings: &[("keys", 2)],
    },
];
