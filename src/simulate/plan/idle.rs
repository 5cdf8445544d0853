//! Samples the runs of a service in which clients are idle for minutes or hours.
//!
//! A service can compare instants without setting a timer, so no pilot run shows when its tokens
//! expire. A long fault could separate a request from its retry, so faults keep their usual lengths.
//! The exception is one pause of all nodes, at a time when no retry can be due.

use rand_chacha::ChaCha8Rng;

use crate::protocol::Span;
use crate::scenario::simulation::DEFAULT_PHASE;
use crate::simulate::plan::sampled::SampledRun;
use crate::simulate::plan::strategy::{PlanStrategy, whole_millis};
use crate::simulate::{Fault, Plan, TimedFault};
use crate::system::untyped::AnyScenario;
use crate::util::random::chance;

/// The most steps in a fault phase. With a tick in each second, it still lasts over an hour.
pub(super) const MAX_STEPS: u64 = 5_000;
/// The mean gaps. The last is that of a run with a long pause.
pub(super) const SHORT_GAP: Span = Span::seconds(120);
pub(super) const MEDIUM_GAP: Span = Span::seconds(1_200);
pub(super) const LONG_GAP: Span = Span::seconds(3 * 3_600);
const PAUSED_GAP: Span = Span::seconds(360);
/// A long pause skips at most this many steps, because an `interval` makes up for all missed ticks.
const PAUSED_STEPS: u64 = 256;
/// The fault phase continues for this multiple of the pause. In that time, a service that is busy for
/// nine tenths of each period works off the missed ticks.
const CATCH_UP: u64 = 9;
/// The number of gaps in a run, and in one that `SimulationConfig::lasts` shortens.
const GAPS_PER_RUN: u64 = 10;
const FEWEST_GAPS: u64 = 3;
/// A mean think time of at least this length counts as a gap.
pub(in crate::simulate) const SHORTEST_GAP: Span = Span::seconds(10);

pub(super) fn applies(scenario: &AnyScenario, strategy: &PlanStrategy) -> bool {
    // After hours, a finite workload would have nothing left to show progress with.
    let config = &scenario.simulation;
    let is_endless =
        config.generates_requests() || scenario.repeats() && !scenario.scripts.is_empty();

    scenario.profile().has_uneven_load
        && strategy.can_vary(scenario)
        && !scenario.fits_runs()
        && (is_endless || config.progress.is_none())
        && longest_phase(scenario) >= SHORTEST_GAP * FEWEST_GAPS
}

/// Returns the longest fault phase of a run with idle gaps.
fn longest_phase(scenario: &AnyScenario) -> Span {
    let config = &scenario.simulation;
    if config.has_given_length() { config.max_fault_phase() } else { LONG_GAP * GAPS_PER_RUN }
}

pub(super) fn pause_all(scenario: &AnyScenario, at: Span, lasts: Span) -> Vec<TimedFault> {
    scenario.node_ids().map(|node| TimedFault { at, lasts, fault: Fault::Pause(node) }).collect()
}

/// Samples a plan whose faults all begin within a default fault phase.
pub(super) fn sample(run: SampledRun<'_>, stream: &mut ChaCha8Rng, mean_gap: Span) -> Plan {
    let (strategy, longest) = (run.strategy(), longest_phase(run.prepared.scenario));
    let gap = mean_gap.min(longest / FEWEST_GAPS);
    let (mut plan, kinds) = strategy.sample_conditions(stream, None);
    plan.workload.think = gap;
    plan.stormy = longest.min(gap * GAPS_PER_RUN);
    plan.faults = strategy.sample_faults(stream, kinds, DEFAULT_PHASE);
    strategy.sample_workload(stream, &mut plan);
    strategy.with_admitted_faults(plan)
}

/// Samples a plan whose only fault is a pause of all nodes. It has ordinary faults instead if the
/// service is too busy for a long pause, or the scenario forbids one.
pub(super) fn sample_with_pause(run: SampledRun<'_>, stream: &mut ChaCha8Rng) -> Plan {
    let (strategy, scenario) = (run.strategy(), run.prepared.scenario);
    let ordinary = sample(run, stream, PAUSED_GAP);
    if !strategy.kinds.pauses {
        return ordinary;
    }

    let plan = Plan { faults: Vec::new(), ..ordinary.clone() };
    let end = run.prepared.time_after(&plan, run.key, PAUSED_STEPS);
    let end = end.min(longest_phase(scenario) / (1 + CATCH_UP));

    // At the start, no node has received a request that a peer or a client could retry.
    let may_retry = scenario.nodes > 1 || scenario.awaits_answers();
    let is_late = !may_retry && chance(stream, 500_000);
    let at = if is_late { whole_millis(end.as_micros() / 2) } else { Span::ZERO };
    let lasts = end.saturating_sub(at);

    let faults = pause_all(scenario, at, lasts);
    let paused =
        strategy.with_admitted_faults(Plan { faults, stormy: end + lasts * CATCH_UP, ..plan });
    if lasts >= SHORTEST_GAP && paused.faults.len() == scenario.nodes { paused } else { ordinary }
}
