//! The scenarios shared by both protocols.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::parameters;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Scenario, Units};

use super::{AtomicCommit, Timer, invariants};

parameters! {
    /// Sites that vote, besides the coordinator.
    participants = 2 in 1..=4,
    /// Number of times that a site times out and leads its own ballot.
    takeovers = 1 in 0..=10,
    /// Number of crashes.
    crashes = 0 in 0..=10,
    /// Number of restarts.
    restarts = 0 in 0..=10,
}

/// Builds the requested scenario for `protocol`.
pub(crate) fn scenario<P: AtomicCommit<Timer = Timer>>(
    request: &ScenarioRequest<'_>,
    protocol: P,
    is_simulation: bool,
) -> Scenario<P> {
    let sites = 1 + usize::from(request.count("participants"));
    let crashes = request.count("crashes");
    let takeovers = request.count("takeovers");
    let scenario = Scenario::new(request.scenario, protocol, sites);
    let participants = scenario.node_ids().skip(1).collect();
    // There is only one transaction, so short simulations work best.
    let kinds = FaultKinds { clocks: false, ..FaultKinds::ALL };
    // A simulation restarts every site before it ends.
    let outlives_coordinator = crashes > 0 && takeovers > 0 && !is_simulation;
    scenario
        .names(&["coordinator", "n1", "n2", "n3", "n4"][..sites])
        .faults(request.faults())
        .timer("takeovers", |timer| *timer == Timer::TakeOver, TimerBound::Times(takeovers))
        .simulation(
            SimulationConfig::default().lasts(600.ms(), 1.s()).fault_kinds(kinds).repeats(false),
        )
        .invariant(invariants::agreement())
        .invariant(invariants::all_said_yes(participants))
        .invariant(invariants::outcome_known())
        .assuming(
            request.crashed_nodes_restart() || !is_simulation && 2 * usize::from(crashes) < sites,
            &["outcome-known"],
            "a majority of the sites is eventually up",
        )
        .goal(invariants::committed())
        .goal(invariants::aborted())
        .with_goals(outlives_coordinator.then(invariants::committed_without_coordinator))
}
