//! Paxos Commit in the catalog: its parameters and scenarios by name.

use splitbrain::Scenario;
use splitbrain::catalog::{
    Adapter, Engine, Listed, ModelInfo, Parameter, ScenarioInfo, ScenarioRequest,
};
use splitbrain::play::Highlights;

use super::bugs::BUGS;
use super::{Bug, PaxosCommit};
use crate::atomic_commit::scenarios::{CRASHES, PARTICIPANTS, RESTARTS, TAKEOVERS, scenario};

/// Paxos Commit in the catalog.
#[derive(Clone, Copy, Debug)]
pub struct PaxosCommitModel;

impl Listed for PaxosCommitModel {
    type Protocol = PaxosCommit;

    const INFO: ModelInfo<PaxosCommit> = ModelInfo {
        name: "paxos_commit",
        about: "Commit in which Paxos chooses each vote, so that a majority of acceptors ends the \
                transaction without its coordinator.",
        source: "Gray & Lamport, Consensus on Transaction Commit, §4 (TODS 2006)",
        prose: include_str!("mod.rs"),
        picture: Some(("down", "committed-without-coordinator")),
        highlights: Highlights { epochs: &["ballot"], roles: &["phase"], ..Highlights::USUAL },
        parameters: &[PARTICIPANTS, ACCEPTORS, TAKEOVERS, CRASHES, RESTARTS],
        scenarios: SCENARIOS,
        bugs: BUGS,
        ..ModelInfo::new(build)
    };

    #[inline(never)]
    fn adapter() -> Adapter<Self::Protocol> {
        Adapter::new()
    }
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<PaxosCommit>, String> {
    let (acceptors, sites) =
        (request.get("acceptors") as u8, request.get("participants") as u8 + 1);
    if acceptors > sites {
        return Err(format!(
            "{acceptors} acceptors need as many sites, and there are {sites}: set `acceptors` \
             lower, or `participants` higher"
        ));
    }
    let mut scenario =
        scenario(request, PaxosCommit { acceptors, bug: request.bug.and_then(Bug::named) });
    // The only acceptor is the coordinator's, which decides as soon as it has all votes.
    scenario.goals.retain(|goal| acceptors > 1 || goal.name != "committed-without-coordinator");
    Ok(scenario)
}

const ACCEPTORS: Parameter = Parameter {
    name: "acceptors",
    about: "Sites that are acceptors, from the coordinator on.",
    default: 3,
    range: 1..=5,
};

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "votes",
        about: "Two participants vote yes or no, in time or too late, and nobody takes over.",
        engine: Engine::Explore,
        settings: &[("takeovers", 0)],
    },
    ScenarioInfo {
        name: "takeover",
        about: "A site takes over, though nobody has crashed.",
        engine: Engine::Explore,
        settings: &[],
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
        name: "rivals",
        about: "Two leaders take over from the coordinator, or from each other.",
        engine: Engine::Explore,
        settings: &[("takeovers", 2)],
    },
    ScenarioInfo {
        name: "deep",
        about: "Two takeovers, a crash and a restart.",
        engine: Engine::ExploreDeep,
        settings: &[("takeovers", 2), ("crashes", 1), ("restarts", 1)],
    },
    ScenarioInfo {
        name: "storm",
        about: "Three sites lose messages, are partitioned, pause, crash and restart.",
        engine: Engine::Simulate,
        settings: &[("crashes", 1), ("restarts", 1)],
    },
];
