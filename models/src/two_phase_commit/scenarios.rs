//! The scenarios for two-phase commit.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Goal, Scenario, Units};

use super::bugs::BUGS;
use super::{Bug, Timer, TwoPhaseCommit, invariants};

model! {
    /// Two-phase commit in the catalog.
    pub struct TwoPhaseCommitModel for TwoPhaseCommit;

    name: "two_phase_commit",
    about: "Several databases commit a transaction atomically, but may block if the coordinator \
            fails.",
    source: "Bernstein, Hadzilacos & Goodman, Concurrency Control and Recovery in Database \
             Systems, chapter 7 (1987); Gray & Lamport, Consensus on Transaction Commit, §3 (TODS \
             2006)",
    prose: include_str!("mod.rs"),
    picture: Some(("votes", "committed")),
}

parameters! {
    /// Nodes that vote, excluding the coordinator.
    participants = 2 in 1..=4,
    /// The number of times that nodes in doubt ask for the outcome.
    questions = 1 in 0..=10,
    /// Crashes.
    crashes = 0 in 0..=10,
    /// Restarts.
    restarts = 0 in 0..=10,
}

scenarios! {
    struct Setup {
        /// Whether to check recovery after faults stop.
        recovery: bool = true,
        /// Whether to check that participants learn the outcome from each other.
        cooperation: bool = false,
    }

    /// Two participants vote yes or no, in time or too late.
    explore "votes",
    /// A node crashes and recovers from its log; all nodes eventually learn the outcome.
    explore "crash" { crashes: 1, restarts: 1 },
    // A blocked participant never learns the outcome.
    /// A node stays down. If it is the coordinator, the others may have to wait forever.
    explore "blocking" { crashes: 1 } => { recovery: false },
    /// A node stays down, and the others finish unless they are all in doubt.
    explore "wide" { crashes: 1 } => { recovery: false, cooperation: true },
    /// Three participants, and two crashes.
    deep "deep" { participants: 3, crashes: 2, restarts: 2 },
    /// Three nodes lose messages, are partitioned, pause, crash and restart.
    simulate "storm" { crashes: 1, restarts: 1 },
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<TwoPhaseCommit>, String> {
    let nodes = 1 + usize::from(request.count("participants"));
    let protocol = TwoPhaseCommit { bug: request.bug.and_then(Bug::named) };
    let scenario = Scenario::new("two_phase_commit", protocol, nodes);
    let participants = scenario.node_ids().skip(1).collect();
    Ok(scenario
        .names(&["coordinator", "n1", "n2", "n3", "n4"][..nodes])
        .faults(request.faults())
        .timer("questions", |timer| *timer == Timer::Ask, request.times("questions"))
        .simulation(simulation())
        .invariant(invariants::agreement())
        .invariant(invariants::final_decision())
        .invariant(invariants::all_said_yes(participants))
        .invariant_if(Setup::new(request).recovery, invariants::outcome_known())
        .invariant_if(
            Setup::new(request).recovery && request.get("restarts") > 0,
            invariants::transaction_decided(),
        )
        .invariant_if(Setup::new(request).cooperation, invariants::blocked_only_together())
        .assuming(request.crashed_nodes_restart(), &["outcome-known"], "crashed nodes restart")
        .with_goals(goals(request)))
}

/// Returns the goals that are reachable with these parameters.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<TwoPhaseCommit>> {
    let crashes = request.get("crashes") > 0 && !is_simulation(request);
    applicable([
        (true, invariants::committed()),
        (true, invariants::aborted()),
        (crashes, invariants::ended_without_coordinator()),
        (crashes, invariants::blocked()),
    ])
}

/// The simulation settings. There is one transaction, so simulations are short, and there can be
/// many.
fn simulation() -> SimulationConfig<TwoPhaseCommit> {
    SimulationConfig::default()
        .lasts(300.ms(), 1.s())
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .repeats(false)
}
