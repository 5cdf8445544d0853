//! The scenarios shared by both protocols.

use splitbrain::catalog::{Parameter, ScenarioRequest};
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Faults, Scenario, Units};

use super::{AtomicCommit, Timer, invariants};

pub(crate) const PARTICIPANTS: Parameter = Parameter {
    name: "participants",
    about: "Sites that vote, besides the coordinator.",
    default: 2,
    range: 1..=4,
};

pub(crate) const TAKEOVERS: Parameter = Parameter {
    name: "takeovers",
    about: "Number of times that a site times out and leads its own ballot.",
    default: 1,
    range: 0..=10,
};

pub(crate) const CRASHES: Parameter =
    Parameter { name: "crashes", about: "Number of crashes.", default: 0, range: 0..=10 };

pub(crate) const RESTARTS: Parameter =
    Parameter { name: "restarts", about: "Number of restarts.", default: 0, range: 0..=10 };

/// Builds the requested scenario for `protocol`.
pub(crate) fn scenario<P: AtomicCommit<Timer = Timer>>(
    request: &ScenarioRequest<'_>,
    protocol: P,
) -> Scenario<P> {
    let sites = 1 + usize::from(request.count("participants"));
    let (crashes, restarts) = (request.count("crashes"), request.count("restarts"));
    let takeovers = request.count("takeovers");
    let scenario = Scenario::new(request.scenario, protocol, sites);
    let participants = scenario.node_ids().skip(1).collect();
    // There is only one transaction, so short simulations work best.
    let kinds = FaultKinds { clocks: false, ..FaultKinds::ALL };
    let scenario = scenario
        .names(&["coordinator", "n1", "n2", "n3", "n4"][..sites])
        .faults(Faults { crashes, restarts, ..Faults::NONE })
        .timer("takeovers", |timer| *timer == Timer::TakeOver, TimerBound::Times(takeovers))
        .simulation(
            SimulationConfig::default().lasts(600.ms(), 1.s()).fault_kinds(kinds).repeats(false),
        )
        .invariant(invariants::agreement())
        .invariant(invariants::all_said_yes(participants))
        .invariant(invariants::outcome_known())
        .goal(invariants::committed())
        .goal(invariants::aborted());
    // A simulation restarts every site before it ends.
    match crashes > 0 && takeovers > 0 && request.scenario != "storm" {
        true => scenario.goal(invariants::committed_without_coordinator()),
        false => scenario,
    }
}
