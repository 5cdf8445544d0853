//! SWIM in the catalog: parameters, scenarios and known bugs by name.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};
use splitbrain::play::Highlights;

use super::bugs::BUGS;
use super::{Swim, scenarios};

/// SWIM in the catalog.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct SwimModel;

impl Listed for SwimModel {
    type Protocol = Swim;

    const INFO: ModelInfo<Swim> = ModelInfo {
        name: "swim",
        about: "SWIM: group membership by round-robin probing, indirect probes, refutable \
                suspicion, and piggybacked gossip.",
        source: "Das, Gupta & Motivala, SWIM: Scalable Weakly-consistent Infection-style Process \
                 Group Membership Protocol (DSN 2002); the buddy system of Dadgar, Phillips & \
                 Currey, Lifeguard (2018)",
        prose: include_str!("mod.rs"),
        picture: Some(("patient", "refutation-heard")),
        highlights: Highlights {
            epochs: &["incarnation"],
            roles: &["standing"],
            ..Highlights::USUAL
        },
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
        name: "turns",
        about: "The members whose probes time out, in order, one digit each: 1 is n0.",
        default: 1111,
        range: 0..=999_999_999_999,
    },
    Parameter {
        name: "suspicion",
        about: "The number of periods that a suspicion lasts.",
        default: 1,
        range: 0..=200,
    },
    Parameter {
        name: "tells",
        about: "The number of times that a member piggybacks each update.",
        default: 1,
        range: 1..=100,
    },
    Parameter {
        name: "outside",
        about: "Nodes that are initially outside the group.",
        default: 0,
        range: 0..=8,
    },
    Parameter {
        name: "inputs",
        about: "The number of times that the last node alternately leaves and joins.",
        default: 0,
        range: 0..=9,
    },
    Parameter { name: "crashes", about: "Crashes.", default: 0, range: 0..=9 },
    Parameter { name: "restarts", about: "Restarts.", default: 0, range: 0..=9 },
    Parameter {
        name: "mortal",
        about: "The nodes that may crash, one digit each: 2 is n1.",
        default: 2,
        range: 0..=999_999_999,
    },
    Parameter { name: "drops", about: "Lost messages.", default: 0, range: 0..=9 },
    Parameter {
        name: "cut",
        about: "1: the link between n0 and n1 is broken.",
        default: 0,
        range: 0..=1,
    },
    Parameter {
        name: "patience",
        about: "1: no probe times out while its messages are in flight.",
        default: 0,
        range: 0..=1,
    },
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "small",
        about: "n0 times out early and suspects a live member, which refutes it.",
        engine: Engine::Explore,
        settings: &[],
    },
    ScenarioInfo {
        name: "crash",
        about: "n1 may crash, and n0 and n2 detect it.",
        engine: Engine::Explore,
        settings: &[("crashes", 1), ("turns", 11131)],
    },
    ScenarioInfo {
        name: "rejoined",
        about: "n1 crashes and restarts, in its next incarnation.",
        engine: Engine::Explore,
        settings: &[("crashes", 1), ("restarts", 1), ("turns", 111)],
    },
    ScenarioInfo {
        name: "left",
        about: "n2 leaves and rejoins while n0 times out early.",
        engine: Engine::Explore,
        settings: &[("inputs", 2), ("turns", 11)],
    },
    ScenarioInfo {
        name: "joined",
        about: "n2 joins a group of two, one of whom suspects the other.",
        engine: Engine::Explore,
        settings: &[("outside", 1), ("inputs", 1), ("turns", 111)],
    },
    ScenarioInfo {
        name: "two-probers",
        about: "n0 and n2 time out early, and suspect each other and n1.",
        engine: Engine::Explore,
        settings: &[("turns", 13_131)],
    },
    ScenarioInfo {
        name: "patient",
        about: "Two messages are lost, no probe times out early, and nobody is declared dead.",
        engine: Engine::Explore,
        settings: &[("patience", 1), ("drops", 2), ("suspicion", 2), ("turns", 111_111)],
    },
    ScenarioInfo {
        name: "patient-all",
        about: "Like `patient`, but all three members probe and accuse each other.",
        engine: Engine::Explore,
        settings: &[("patience", 1), ("drops", 2), ("suspicion", 3), ("turns", 123_123_123_123)],
    },
    ScenarioInfo {
        name: "broken-link",
        about: "n0 and n1 cannot reach each other, and learn through n2 that both are alive.",
        engine: Engine::Explore,
        settings: &[("patience", 1), ("cut", 1), ("suspicion", 2), ("turns", 121_212_121_212)],
    },
    ScenarioInfo {
        name: "buried",
        about: "n1 is declared dead twice, though it refutes the first time.",
        engine: Engine::ExploreDeep,
        settings: &[("turns", 111_111_111), ("suspicion", 0)],
    },
    ScenarioInfo {
        name: "again",
        about: "n1 crashes and restarts among two members that time out early.",
        engine: Engine::ExploreDeep,
        settings: &[("crashes", 1), ("restarts", 1), ("turns", 131_131)],
    },
    ScenarioInfo {
        name: "storm",
        about: "Four nodes under loss, duplication, partitions, pauses and crashes; one \
                repeatedly leaves and rejoins.",
        engine: Engine::Simulate,
        settings: &[("nodes", 4), ("suspicion", 3), ("tells", 4), ("mortal", 234)],
    },
    ScenarioInfo {
        name: "storm-lossy",
        about: "Three members that never time out early lose up to two messages in five, and \
                nobody is declared dead.",
        engine: Engine::Simulate,
        settings: &[("patience", 1), ("suspicion", 40), ("tells", 4)],
    },
    ScenarioInfo {
        name: "storm-cut",
        about: "n0 and n1 cannot reach each other, and nobody is declared dead.",
        engine: Engine::Simulate,
        settings: &[("nodes", 4), ("patience", 1), ("cut", 1), ("tells", 4)],
    },
];
