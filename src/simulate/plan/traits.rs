//! Infers from a run's plan and number what its kind means for its execution.
//!
//! A saved run has only those two, and must execute as it did when it was sampled. So every run gets
//! its traits here, and the answer for an existing plan and number must never change.

use crate::protocol::Span;
use crate::protocol::profile::RuntimeProfile;
use crate::simulate::plan::idle::{SHORTEST_GAP, pause_all};
use crate::simulate::plan::strategy::shortest_fault_phase;
use crate::simulate::{Latency, Plan, RunId, TimedFault};
use crate::system::untyped::AnyScenario;

/// All that the execution of a run knows of its kind.
#[derive(Clone, Copy)]
pub(crate) struct RunTraits {
    /// Whether it is neither a paced run nor a tail run.
    pub(in crate::simulate) is_timed: bool,
    /// Whether its long delays end with the fault phase.
    pub(in crate::simulate) has_tail: bool,
    /// The time before which its deadline does not start, so that a protocol has as long to start as
    /// in a timed run.
    pub(in crate::simulate) warm_up: Option<Span>,
    /// Whether think times come only before new requests, and not before retries.
    pub(in crate::simulate) has_idle_gaps: bool,
    /// Whether its only faults are the same long pause of each node.
    pub(crate) has_long_pause: bool,
    /// Alternates between timed runs, and between the paced runs that follow one.
    pub(in crate::simulate) is_odd: bool,
    /// Whether servers stall between a commit and its reply, if their kernel has such stalls.
    pub(in crate::simulate) stalls_replies: bool,
}

impl RunTraits {
    pub(crate) fn of(scenario: &AnyScenario, run: RunId, plan: &Plan) -> RunTraits {
        let profile = scenario.profile();
        let has_tail = run.is_tail() && matches!(plan.latency, Latency::LogNormal { .. });
        let has_idle_gaps = profile.has_uneven_load && plan.workload.think >= SHORTEST_GAP;
        let pauses_all = |first: &TimedFault| {
            first.lasts >= SHORTEST_GAP && plan.faults == pause_all(scenario, first.at, first.lasts)
        };

        let start = shortest_fault_phase(scenario.simulation.max_fault_phase());
        let warm_up = match run {
            // It may stop its faults at once.
            RunId::Paced(..) => Some(start),
            // It may achieve nothing until its delays end.
            RunId::Tail(..) if has_tail => Some(plan.stormy + start),
            RunId::Tail(..) | RunId::Timed(_) => None,
        };

        RunTraits {
            is_timed: matches!(run, RunId::Timed(_)),
            has_tail,
            warm_up,
            has_idle_gaps,
            has_long_pause: has_idle_gaps && plan.faults.first().is_some_and(pauses_all),
            is_odd: is_odd(run, &profile),
            stalls_replies: profile.servers.is_some() && stalls_replies(scenario, run),
        }
    }
}

/// One in six paced runs has the stalls, because each adds a step.
fn stalls_replies(scenario: &AnyScenario, run: RunId) -> bool {
    let kinds = scenario.simulated_faults();
    matches!(run, RunId::Paced(_, index) if index % 6 == 1) && (kinds.crashes || kinds.power)
}

fn is_odd(run: RunId, profile: &RuntimeProfile) -> bool {
    let index = if let RunId::Paced(_, index) = run { index } else { 0 };
    if profile.alternates_failovers && profile.paced_runs == Some(index) {
        // Failover runs follow only even runs, and their first outages rotate. Unlike the last
        // bit, the parity of all bits has no period that could match either.
        run.timed().count_ones() % 2 == 1
    } else {
        (run.timed() ^ index) % 2 == 1
    }
}
