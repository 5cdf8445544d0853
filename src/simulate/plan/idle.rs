//! Samples the runs of a service in which clients are idle for minutes or hours.
//!
//! A service can compare instants without setting a timer, so no pilot run shows when its tokens
//! expire. A long fault could separate a request from its retry, so faults keep their usual lengths.
//! The exception is one pause of all nodes, at a time when no retry can be due.

use rand::rand_core::Rng;

use crate::protocol::{Protocol, Span};
use crate::scenario::Scenario;
use crate::scenario::simulation::DEFAULT_PHASE;
use crate::simulate::plan::strategy::{PlanStrategy, whole_millis};
use crate::simulate::run::PreparedScenario;
use crate::simulate::{Fault, Plan, RunKey, TimedFault};
use crate::system::untyped::AnyScenario;
use crate::util::random::chance;

/// One timed run in this many has idle gaps.
pub(super) const PERIOD: u64 = 10;
/// The most steps in its fault phase. With a tick in each second, it still lasts over an hour.
pub(super) const MAX_STEPS: u64 = 5_000;
/// The kinds that these runs take in turn.
const KINDS: [Kind; 4] = [
    Kind { mean_gap: LONGEST_GAP, has_long_pause: false },
    Kind { mean_gap: Span::seconds(120), has_long_pause: false },
    Kind { mean_gap: Span::seconds(1_200), has_long_pause: false },
    Kind { mean_gap: Span::seconds(360), has_long_pause: true },
];
const LONGEST_GAP: Span = Span::seconds(3 * 3_600);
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

struct Kind {
    mean_gap: Span,
    has_long_pause: bool,
}

/// Returns the longest fault phase of a run with idle gaps, if the scenario has such runs.
pub(super) fn longest_phase<P: Protocol>(scenario: &Scenario<P>) -> Option<Span> {
    let config = &scenario.storm;
    let has_defaults = (config.stormy, config.healed) == (DEFAULT_PHASE, DEFAULT_PHASE);
    let longest = if has_defaults { LONGEST_GAP * GAPS_PER_RUN } else { config.stormy };

    // After hours, a finite workload would have nothing left to show progress with.
    let is_endless =
        config.generates_requests() || scenario.repeats() && !scenario.lanes.is_empty();
    let applies = scenario.profile().has_uneven_load && (is_endless || config.progress.is_none());
    (applies && longest >= SHORTEST_GAP * FEWEST_GAPS).then_some(longest)
}

/// Returns the long pause of a sampled plan, which is the same for all nodes.
pub(crate) fn long_pause<'a>(scenario: &AnyScenario, plan: &'a Plan) -> Option<&'a TimedFault> {
    let first = plan.faults.first().filter(|first| first.lasts >= SHORTEST_GAP)?;
    let is_long_pause = scenario.profile().has_uneven_load
        && plan.workload.think >= SHORTEST_GAP
        && plan.faults == pause_all(scenario, first.at, first.lasts);
    is_long_pause.then_some(first)
}

fn pause_all(scenario: &AnyScenario, at: Span, lasts: Span) -> Vec<TimedFault> {
    scenario.node_ids().map(|node| TimedFault { at, lasts, fault: Fault::Pause(node) }).collect()
}

impl PlanStrategy {
    /// Samples the plan of a timed run. Its ordinary faults all begin within a default fault phase.
    pub(super) fn sample_idle(
        &self,
        stream: &mut impl Rng,
        prepared: &PreparedScenario<'_>,
        key: RunKey,
        longest: Span,
    ) -> Plan {
        let kind = &KINDS[(key.id.timed() / PERIOD % KINDS.len() as u64) as usize];
        let gap = kind.mean_gap.min(longest / FEWEST_GAPS);
        let (mut plan, kinds) = self.sample_conditions(stream, None);
        plan.workload.think = gap;
        plan.stormy = longest.min(gap * GAPS_PER_RUN);
        let faults = self.sample_faults(stream, kinds, DEFAULT_PHASE);
        self.sample_workload(stream, &mut plan);

        if kind.has_long_pause
            && self.kinds.pauses
            && let Some(paused) = self.with_long_pause(stream, prepared, key, &plan, longest)
        {
            return paused;
        }
        self.with_admitted_faults(Plan { faults, ..plan })
    }

    /// Adds a pause of all nodes to a plan without faults. Returns `None` if the service is too busy
    /// for a long one, or the scenario keeps some nodes available.
    fn with_long_pause(
        &self,
        stream: &mut impl Rng,
        prepared: &PreparedScenario<'_>,
        key: RunKey,
        plan: &Plan,
        longest: Span,
    ) -> Option<Plan> {
        let scenario = prepared.scenario;
        let end = prepared.time_after(plan, key, PAUSED_STEPS);
        let end = end.min(longest / (1 + CATCH_UP));

        // At the start, no node has received a request that a peer or a client could retry.
        let may_retry = self.nodes > 1 || scenario.storm.answered.is_some();
        let is_late = !may_retry && chance(stream, 500_000);
        let at = if is_late { whole_millis(end.as_micros() / 2) } else { Span::ZERO };
        let lasts = end.saturating_sub(at);

        let faults = pause_all(scenario, at, lasts);
        let plan = Plan { faults, stormy: end + lasts * CATCH_UP, ..plan.clone() };
        Some(self.with_admitted_faults(plan))
            .filter(|plan| lasts >= SHORTEST_GAP && plan.faults.len() == scenario.nodes)
    }
}
