//! Three-phase commit in the catalog: its parameters and scenarios by name.

use splitbrain::Scenario;
use splitbrain::catalog::{
    Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo, ScenarioRequest,
};
use splitbrain::play::Highlights;

use super::bugs::BUGS;
use super::{Bug, ThreePhaseCommit};
use crate::atomic_commit::scenarios::{CRASHES, PARTICIPANTS, RESTARTS, TAKEOVERS, scenario};

/// Three-phase commit in the catalog.
#[derive(Clone, Copy, Debug)]
pub struct ThreePhaseCommitModel;

impl Listed for ThreePhaseCommitModel {
    type Protocol = ThreePhaseCommit;

    const INFO: ModelInfo<ThreePhaseCommit> = ModelInfo {
        name: "three_phase_commit",
        about: "Commit with a phase between votes and decision, so that a majority ends the \
                transaction without its coordinator.",
        source: "Skeen, Nonblocking Commit Protocols (SIGMOD 1981) and A Quorum-Based Commit \
                 Protocol (1982); Keidar & Dolev, Increasing the Resilience of Distributed and \
                 Replicated Database Systems (JCSS 1998)",
        prose: include_str!("mod.rs"),
        picture: Some(("down", "committed-without-coordinator")),
        highlights: Highlights { epochs: &["ballot"], roles: &["phase"], ..Highlights::USUAL },
        parameters: &[PARTICIPANTS, NUMBERED, TAKEOVERS, CRASHES, RESTARTS],
        scenarios: SCENARIOS,
        bugs: BUGS,
        ..ModelInfo::new(build)
    };

    #[inline(never)]
    fn adapter() -> Adapter<Self::Protocol> {
        Adapter::new()
    }
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<ThreePhaseCommit>, String> {
    let (numbered, bug) = (request.get("numbered") == 1, request.bug.and_then(Bug::named));
    Ok(scenario(request, ThreePhaseCommit { numbered, bug }))
}

const NUMBERED: Parameter = Parameter {
    name: "numbered",
    about: "1: a new coordinator repeats the latest attempt; 0: it counts attempts, by Skeen's \
            rule of 1982.",
    default: 1,
    range: 0..=1,
};

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "votes",
        about: "Two participants vote yes or no, in time or too late, and nobody takes over.",
        engine: Engine::Explore,
        settings: &[("takeovers", 0)],
    },
    ScenarioInfo {
        name: "down",
        about: "Any one site stays down, even the coordinator, and the others decide.",
        engine: Engine::Explore,
        settings: &[("crashes", 1)],
    },
    ScenarioInfo {
        name: "crash",
        about: "A site crashes, and recovers from its log.",
        engine: Engine::Explore,
        settings: &[("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "partition",
        about: "Nobody crashes, but sites do not hear each other, and take over twice.",
        engine: Engine::Explore,
        settings: &[("takeovers", 2)],
    },
    ScenarioInfo {
        name: "cascade",
        about: "Sites take over twice, and one stays down.",
        engine: Engine::Explore,
        settings: &[("takeovers", 2), ("crashes", 1)],
    },
    ScenarioInfo {
        name: "four",
        about: "Three participants, and one takeover.",
        engine: Engine::Explore,
        settings: &[("participants", 3)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Three takeovers, a crash and a restart.",
        engine: Engine::ExploreDeep,
        settings: &[("takeovers", 3), ("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three sites lose messages, are partitioned, pause, crash and restart.",
        engine: Engine::Simulate,
        settings: &[("crashes", 1), ("restarts", 1)],
    },
];
