//! Logical clocks in the catalog: parameters, scenarios and known bugs by name.

use splitbrain::catalog::{
    Adapter, Engine, Equivalent, Listed, ModelInfo, Parameter, ScenarioInfo,
};

use super::bugs::BUGS;
use super::{Clocks, scenarios};

/// Logical clocks in the catalog.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ClocksModel;

impl Listed for ClocksModel {
    type Protocol = Clocks;

    const INFO: ModelInfo<Clocks> = ModelInfo {
        name: "clocks",
        about: "Logical clocks with one interface: Lamport, vector and hybrid logical clocks, and \
                causal broadcast.",
        source: "Lamport, Time, Clocks, and the Ordering of Events in a Distributed System (1978); \
                 Fidge, Timestamps in Message-Passing Systems (1988); Mattern, Virtual Time and \
                 Global States (1989); Kulkarni et al., Logical Physical Clocks (2014); Birman, \
                 Schiper & Stephenson, Lightweight Causal and Atomic Group Multicast (1991)",
        prose: include_str!("mod.rs"),
        picture: Some(("broadcast", "waits-for-its-cause")),
        parameters: PARAMETERS,
        scenarios: SCENARIOS,
        bugs: BUGS,
        equivalents: EQUIVALENTS,
        ..ModelInfo::new(scenarios::build)
    };

    #[inline(never)]
    fn adapter() -> Adapter<Self::Protocol> {
        Adapter::new()
    }
}

const PARAMETERS: &[Parameter] = &[
    Parameter { name: "nodes", about: "Processes.", default: 3, range: 2..=9 },
    Parameter {
        name: "sends",
        about: "Messages or broadcasts per sender.",
        default: 1,
        range: 0..=1_000,
    },
    Parameter {
        name: "senders",
        about: "Processes that send, starting from n0.",
        default: 9,
        range: 1..=9,
    },
    Parameter { name: "works", about: "Local events per process.", default: 0, range: 0..=1_000 },
    Parameter {
        name: "increment",
        about: "The increment of a Lamport or vector clock per event.",
        default: 1,
        range: 1..=9,
    },
    Parameter {
        name: "ticks",
        about: "The number of ticks that physical clocks advance in exploration.",
        default: 0,
        range: 0..=100,
    },
    Parameter {
        name: "apart",
        about: "The maximum difference between physical clocks, in ticks.",
        default: 1,
        range: 1..=1_000,
    },
    Parameter {
        name: "ahead",
        about: "The maximum lead of a hybrid clock over its physical clock, in ticks.",
        default: 1,
        range: 0..=1_000,
    },
    Parameter { name: "crashes", about: "Processes that crash.", default: 0, range: 0..=9 },
    Parameter { name: "restarts", about: "Processes that restart.", default: 0, range: 0..=9 },
    Parameter {
        name: "duplicates",
        about: "Messages that are duplicated.",
        default: 0,
        range: 0..=9,
    },
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "lamport",
        about: "Lamport clocks at three processes that send, receive and work.",
        engine: Engine::Explore,
        settings: &[("works", 1)],
    },
    ScenarioInfo {
        name: "lamport-restart",
        about: "Lamport clocks at two processes, one of which crashes and restarts.",
        engine: Engine::Explore,
        settings: &[("nodes", 2), ("sends", 2), ("works", 1), ("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "vector",
        about: "Vector clocks at three processes, two of which send and work.",
        engine: Engine::Explore,
        settings: &[("sends", 2), ("works", 1), ("senders", 2)],
    },
    ScenarioInfo {
        name: "hybrid",
        about: "Hybrid clocks without a guard, over physical clocks that are at most one tick \
                apart.",
        engine: Engine::Explore,
        settings: &[("nodes", 2), ("sends", 2), ("ticks", 2)],
    },
    ScenarioInfo {
        name: "hybrid-jump",
        about: "Hybrid clocks with a guard, over a physical clock that may jump two ticks ahead.",
        engine: Engine::Explore,
        settings: &[("nodes", 2), ("sends", 2), ("ticks", 3), ("apart", 2)],
    },
    ScenarioInfo {
        name: "broadcast",
        about: "Three members, two of which broadcast twice.",
        engine: Engine::Explore,
        settings: &[("senders", 2), ("sends", 2)],
    },
    ScenarioInfo {
        name: "broadcast-copies",
        about: "Three members, and a broadcast that arrives twice.",
        engine: Engine::Explore,
        settings: &[("senders", 2), ("duplicates", 1)],
    },
    ScenarioInfo {
        name: "vector-deep",
        about: "Vector clocks at three processes that send twice each, and work.",
        engine: Engine::ExploreDeep,
        settings: &[("sends", 2), ("works", 1)],
    },
    ScenarioInfo {
        name: "hybrid-deep",
        about: "Hybrid clocks with a guard at three processes whose clocks may be two ticks apart.",
        engine: Engine::ExploreDeep,
        settings: &[("sends", 2), ("ticks", 2), ("apart", 2)],
    },
    ScenarioInfo {
        name: "broadcast-deep",
        about: "Three members that broadcast twice each.",
        engine: Engine::ExploreDeep,
        settings: &[("sends", 2)],
    },
    ScenarioInfo {
        name: "storm-lamport",
        about: "Lamport clocks under loss, duplication, partitions, pauses and crashes.",
        engine: Engine::Simulate,
        settings: &[],
    },
    ScenarioInfo {
        name: "storm-vector",
        about: "Vector clocks under loss, duplication, partitions, pauses and crashes.",
        engine: Engine::Simulate,
        settings: &[],
    },
    ScenarioInfo {
        name: "storm-hybrid",
        about: "Hybrid clocks with a guard, over clocks whose skew, drift and jumps exceed it.",
        engine: Engine::Simulate,
        settings: &[("apart", 6), ("ahead", 2)],
    },
    ScenarioInfo {
        name: "storm-broadcast",
        about: "Causal broadcast under duplication and pauses, with messages that overtake each \
                other.",
        engine: Engine::Simulate,
        settings: &[],
    },
];

const EQUIVALENTS: &[Equivalent] = &[
    Equivalent {
        name: "vc-double-increment",
        about: "A vector clock counts each of its events twice.",
        source: "hetu-project/Setu#22",
        why: "Vectors are compared entry by entry, so the size of the increment does not matter.",
        scenario: "vector",
        settings: &[("increment", 2)],
    },
    Equivalent {
        name: "lamport-double-increment",
        about: "A Lamport clock counts each event twice.",
        source: "Lamport 1978, whose rule IR1 allows any increment",
        why: "Every timestamp is doubled, and their order is unchanged.",
        scenario: "lamport",
        settings: &[("increment", 2)],
    },
];
