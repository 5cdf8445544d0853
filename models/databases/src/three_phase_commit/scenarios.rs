//! Three-phase commit in the catalog: its parameters and scenarios by name.

use splitbrain::Scenario;
use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{model, parameters, scenarios};
use splitbrain::play::Highlights;

use super::bugs::BUGS;
use super::{Bug, ThreePhaseCommit};
use crate::atomic_commit::scenarios::{PARAMETERS as ATOMIC_COMMIT, scenario};

model! {
    /// Three-phase commit in the catalog.
    pub struct ThreePhaseCommitModel for ThreePhaseCommit;

    name: "three_phase_commit",
    about: "Commit with a phase between votes and decision, so that a majority ends the \
            transaction without its coordinator.",
    source: "Skeen, Nonblocking Commit Protocols (SIGMOD 1981) and A Quorum-Based Commit Protocol \
             (1982); Keidar & Dolev, Increasing the Resilience of Distributed and Replicated \
             Database Systems (JCSS 1998)",
    prose: include_str!("mod.rs"),
    picture: Some(("down", "committed-without-coordinator")),
    highlights: Highlights { epochs: &["ballot"], roles: &["phase"], ..Highlights::USUAL },
}

parameters! {
    participants from ATOMIC_COMMIT,
    /// 1: a new coordinator repeats the latest attempt; 0: it counts attempts, by Skeen's rule of
    /// 1982.
    numbered = 1 in 0..=1,
    takeovers from ATOMIC_COMMIT,
    crashes from ATOMIC_COMMIT,
    restarts from ATOMIC_COMMIT,
}

scenarios! {
    /// Two participants vote yes or no, in time or too late, and nobody takes over.
    explore "votes" { takeovers: 0 },
    /// Any one site stays down, even the coordinator, and the others decide.
    explore "down" { crashes: 1 },
    /// A site crashes, and recovers from its log.
    explore "crash" { crashes: 1, restarts: 1 },
    /// Nobody crashes, but sites do not hear each other, and take over twice.
    explore "partition" { takeovers: 2 },
    /// Sites take over twice, and one stays down.
    explore "cascade" { takeovers: 2, crashes: 1 },
    /// Three participants, and one takeover.
    explore "four" { participants: 3 },
    /// Three takeovers, a crash and a restart.
    deep "deep" { takeovers: 3, crashes: 1, restarts: 1 },
    /// Three sites lose messages, are partitioned, pause, crash and restart.
    simulate "storm" { crashes: 1, restarts: 1 },
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<ThreePhaseCommit>, String> {
    let numbered = request.get("numbered") == 1;
    let bug = request.bug.and_then(Bug::named);
    Ok(scenario(request, ThreePhaseCommit { numbered, bug }, is_simulation(request)))
}
