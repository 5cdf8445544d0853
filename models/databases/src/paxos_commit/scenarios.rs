//! Paxos Commit in the catalog: its parameters and scenarios by name.

use splitbrain::Scenario;
use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{model, parameters, scenarios};
use splitbrain::play::Highlights;

use super::bugs::BUGS;
use super::{Bug, PaxosCommit};
use crate::atomic_commit::scenarios::{PARAMETERS as ATOMIC_COMMIT, scenario};

model! {
    /// Paxos Commit in the catalog.
    pub struct PaxosCommitModel for PaxosCommit;

    name: "paxos_commit",
    about: "Commit in which Paxos chooses each vote, so that a majority of acceptors ends the \
            transaction without its coordinator.",
    source: "Gray & Lamport, Consensus on Transaction Commit, §4 (TODS 2006)",
    prose: include_str!("mod.rs"),
    picture: Some(("down", "committed-without-coordinator")),
    highlights: Highlights { epochs: &["ballot"], roles: &["phase"], ..Highlights::USUAL },
}

parameters! {
    participants from ATOMIC_COMMIT,
    /// Sites that are acceptors, from the coordinator on.
    acceptors = 3 in 1..=5,
    takeovers from ATOMIC_COMMIT,
    crashes from ATOMIC_COMMIT,
    restarts from ATOMIC_COMMIT,
}

scenarios! {
    /// Two participants vote yes or no, in time or too late, and nobody takes over.
    explore "votes" { takeovers: 0 },
    /// A site takes over, though nobody has crashed.
    explore "takeover",
    /// Any one site stays down, even the coordinator, and the others decide.
    explore "down" { crashes: 1 },
    /// A site crashes, and recovers from its log.
    explore "crash" { crashes: 1, restarts: 1 },
    /// Two leaders take over from the coordinator, or from each other.
    explore "rivals" { takeovers: 2 },
    /// Two takeovers, a crash and a restart.
    deep "deep" { takeovers: 2, crashes: 1, restarts: 1 },
    /// Three sites lose messages, are partitioned, pause, crash and restart.
    simulate "storm" { crashes: 1, restarts: 1 },
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<PaxosCommit>, String> {
    let acceptors = request.get("acceptors") as u8;
    let sites = request.get("participants") as u8 + 1;
    if acceptors > sites {
        return Err(format!(
            "{acceptors} acceptors need as many sites, and there are {sites}: set `acceptors` \
             lower, or `participants` higher"
        ));
    }
    let protocol = PaxosCommit { acceptors, bug: request.bug.and_then(Bug::named) };
    let mut scenario = scenario(request, protocol, is_simulation(request));
    // The only acceptor is the coordinator's, which decides as soon as it has all votes.
    scenario.goals.retain(|goal| acceptors > 1 || goal.name != "committed-without-coordinator");
    Ok(scenario)
}
