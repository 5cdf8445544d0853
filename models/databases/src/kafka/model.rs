//! Kafka in the catalog: its parameters and scenarios by name.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};
use splitbrain::play::Highlights;

use super::bugs::BUGS;
use super::{Kafka, scenarios};

/// Kafka's replication in the catalog.
#[derive(Clone, Copy, Debug)]
pub struct KafkaModel;

impl Listed for KafkaModel {
    type Protocol = Kafka;

    const INFO: ModelInfo<Kafka> = ModelInfo {
        name: "kafka",
        about: "Kafka's replication of a partition: leader epochs, in-sync replicas, the high \
                watermark, and log truncation.",
        source: "Gustafson, hachikuji/kafka-specification (2018), on KIP-101, KIP-279 and KIP-320",
        prose: include_str!("mod.rs"),
        picture: Some(("flip", "truncated")),
        highlights: Highlights { epochs: &["epoch", "partition"], ..Highlights::USUAL },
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
    Parameter { name: "brokers", about: "Replicas of the partition.", default: 3, range: 2..=5 },
    Parameter {
        name: "records",
        about: "Records, each given to any broker that thinks it leads.",
        default: 1,
        range: 1..=8,
    },
    Parameter {
        name: "leaders",
        about: "Leaders elected after n1, one digit each: 21 is n2, then n1. 0 is none.",
        default: 0,
        range: 0..=999_999,
    },
    Parameter {
        name: "lags",
        about: "Number of times that a leader times out on a follower.",
        default: 0,
        range: 0..=8,
    },
    Parameter { name: "repeats", about: "Number of retransmissions.", default: 0, range: 0..=8 },
    Parameter { name: "crashes", about: "Number of broker crashes.", default: 0, range: 0..=8 },
    Parameter { name: "restarts", about: "Number of restarts.", default: 0, range: 0..=8 },
    Parameter {
        name: "recovery",
        about: "1 checks from every state that all brokers get in sync after faults stop.",
        default: 1,
        range: 0..=1,
    },
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "failover",
        about: "Two brokers and a record. The leader is elected once more, and then its follower.",
        engine: Engine::Explore,
        settings: &[("brokers", 2), ("leaders", 12)],
    },
    ScenarioInfo {
        name: "flip",
        about: "Two brokers and three records. The lead goes to the follower, and back.",
        engine: Engine::Explore,
        settings: &[("brokers", 2), ("records", 3), ("leaders", 21)],
    },
    ScenarioInfo {
        name: "three",
        about: "Three brokers and a record, and one election.",
        engine: Engine::Explore,
        settings: &[("leaders", 2)],
    },
    ScenarioInfo {
        name: "stale",
        about: "Three brokers and a record. The lead goes to a follower and back, and each broker \
                hears of that in its own time.",
        engine: Engine::Explore,
        settings: &[("leaders", 21), ("recovery", 0)],
    },
    ScenarioInfo {
        name: "lag",
        about: "Followers lag, leave the ISR and join it again, while the leader changes.",
        engine: Engine::Explore,
        settings: &[("leaders", 2), ("lags", 1), ("recovery", 0)],
    },
    ScenarioInfo {
        name: "rejoin",
        about: "The follower of two brokers leaves the ISR and joins it again, and a request is \
                repeated.",
        engine: Engine::Explore,
        settings: &[("brokers", 2), ("records", 2), ("lags", 1), ("repeats", 1)],
    },
    ScenarioInfo {
        name: "crash",
        about: "One of two brokers crashes, and comes back with its log, while the leader changes.",
        engine: Engine::Explore,
        settings: &[
            ("brokers", 2),
            ("records", 2),
            ("leaders", 2),
            ("crashes", 1),
            ("restarts", 1),
        ],
    },
    ScenarioInfo {
        name: "down",
        about: "One of two brokers stays down, and the other goes on alone.",
        engine: Engine::Explore,
        settings: &[("brokers", 2), ("lags", 1), ("crashes", 1)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Three brokers, two records, three elections, and a follower that lags.",
        engine: Engine::ExploreDeep,
        settings: &[("records", 2), ("leaders", 231), ("lags", 1), ("recovery", 0)],
    },
    ScenarioInfo {
        name: "deep-crash",
        about: "Three brokers and an election. A follower lags, and any broker crashes and comes \
                back.",
        engine: Engine::ExploreDeep,
        settings: &[("leaders", 2), ("lags", 1), ("crashes", 1), ("restarts", 1), ("recovery", 0)],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three brokers lose messages, are partitioned, pause, crash and restart, while \
                leaders change.",
        engine: Engine::Simulate,
        settings: &[("crashes", 1), ("restarts", 1)],
    },
];
