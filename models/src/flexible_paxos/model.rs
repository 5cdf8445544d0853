//! Flexible Paxos in the catalog: its parameters, scenarios and known bugs by name.

use splitbrain::catalog::{Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};
use splitbrain::play::Highlights;

use super::bugs::BUGS;
use super::scenarios;
use crate::multi_paxos::MultiPaxos;
use crate::multi_paxos::model as multi;
use crate::parts::machine::Total;

/// Multi-Paxos with quorums that intersect only where they must, replicating a counter.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct FlexiblePaxosModel;

impl Listed for FlexiblePaxosModel {
    type Protocol = MultiPaxos<Total>;

    const INFO: ModelInfo<MultiPaxos<Total>> = ModelInfo {
        name: "flexible_paxos",
        about: "Multi-Paxos in which only phase 1 and phase 2 quorums must intersect: counts, \
                grids and weights.",
        source: "Howard, Malkhi and Spiegelman, Flexible Paxos: Quorum Intersection Revisited, \
                 2016",
        prose: include_str!("mod.rs"),
        picture: Some(("alone", "chosen-by-few")),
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
    Parameter {
        name: "system",
        about: "The quorum system: 0 by count, 1 rows and columns of a grid, 2 by weight.",
        default: 0,
        range: 0..=2,
    },
    Parameter {
        name: "prepare",
        about: "The phase 1 quorum: a count or a weight; in a grid, 1 is a row and 2 a column.",
        default: 3,
        range: 1..=99,
    },
    Parameter {
        name: "accept",
        about: "The phase 2 quorum: a count or a weight; in a grid, 1 is a row and 2 a column.",
        default: 2,
        range: 1..=99,
    },
    Parameter { name: "nodes", about: "Replicas, for quorums by count.", default: 4, range: 1..=9 },
    Parameter { name: "rows", about: "Rows of the grid.", default: 2, range: 1..=3 },
    Parameter { name: "columns", about: "Columns of the grid.", default: 2, range: 1..=3 },
    Parameter {
        name: "weights",
        about: "The replicas' weights, one digit each.",
        default: 2111,
        range: 1..=999_999_999,
    },
    multi::ELECTIONS,
    multi::TURNS,
    multi::HEARTBEATS,
    multi::COMMANDS,
    multi::AT,
    multi::RETRIES,
    multi::CRASHES,
    multi::DROPS,
    multi::DUPLICATES,
    multi::SET_LINKS,
];

const GRID: u64 = 1;
const WEIGHTS: u64 = 2;

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "alone",
        about: "All three replicas must promise and one accepts, so n0's proposals are chosen at \
                once. n0 may lead, then n1.",
        engine: Engine::Explore,
        settings: ALONE,
    },
    ScenarioInfo {
        name: "counts",
        about: "Three of four replicas promise and two accept. n2 lacks one promise, and must \
                learn what n0 and n1 have accepted.",
        engine: Engine::Explore,
        settings: &[("turns", 13), ("commands", 1), ("at", 1)],
    },
    ScenarioInfo {
        name: "grid",
        about: "A column of a 2x2 grid promises and a row accepts. n3 learns what n0's row has \
                accepted, whichever column promises.",
        engine: Engine::Explore,
        settings: &[
            ("system", GRID),
            ("prepare", 2),
            ("accept", 1),
            ("turns", 14),
            ("commands", 1),
            ("at", 1),
        ],
    },
    ScenarioInfo {
        name: "weights",
        about: "n0 has two votes of five, three others one each, and three votes decide: n2 and n3 \
                need one more.",
        engine: Engine::Explore,
        settings: &[
            ("system", WEIGHTS),
            ("prepare", 3),
            ("accept", 3),
            ("turns", 13),
            ("commands", 1),
            ("at", 1),
        ],
    },
    ScenarioInfo {
        name: "half-heard",
        about: "A column of a 2x2 grid promises and a row accepts. n0 leads and proposes a \
                command, even to replicas that have not promised.",
        engine: Engine::Explore,
        settings: &[
            ("system", GRID),
            ("prepare", 2),
            ("accept", 1),
            ("turns", 1),
            ("commands", 1),
            ("at", 1),
        ],
    },
    ScenarioInfo {
        name: "deep-counts",
        about: "Three of four promise, two accept: n0 leads, then n2, each with a command.",
        engine: Engine::ExploreDeep,
        settings: &[("turns", 13), ("commands", 2), ("at", 13)],
    },
    ScenarioInfo {
        name: "deep-grid",
        about: "A column of a 2x2 grid promises, a row accepts: n0 leads, then n2, each with a \
                command.",
        engine: Engine::ExploreDeep,
        settings: &[
            ("system", GRID),
            ("prepare", 2),
            ("accept", 1),
            ("turns", 13),
            ("commands", 2),
            ("at", 13),
        ],
    },
    ScenarioInfo {
        name: "deep-weights",
        about: "n0 has two votes of five, and three decide: n0 leads, then n2, each with a \
                command.",
        engine: Engine::ExploreDeep,
        settings: &[
            ("system", WEIGHTS),
            ("prepare", 3),
            ("accept", 3),
            ("turns", 13),
            ("commands", 2),
            ("at", 13),
        ],
    },
    ScenarioInfo {
        name: "storm",
        about: "Four of five replicas promise and two accept, under every kind of fault.",
        engine: Engine::Simulate,
        settings: &[("nodes", 5), ("prepare", 4), ("accept", 2)],
    },
    ScenarioInfo {
        name: "storm-grid",
        about: "A column of a 2x2 grid promises and a row accepts, under every kind of fault.",
        engine: Engine::Simulate,
        settings: &[("system", GRID), ("prepare", 2), ("accept", 1)],
    },
    ScenarioInfo {
        name: "storm-weights",
        about: "Three votes of five decide, and n0 has two, under every kind of fault.",
        engine: Engine::Simulate,
        settings: &[("system", WEIGHTS), ("prepare", 3), ("accept", 3)],
    },
];

const ALONE: &[(&str, u64)] =
    &[("nodes", 3), ("prepare", 3), ("accept", 1), ("turns", 12), ("commands", 1), ("at", 1)];
