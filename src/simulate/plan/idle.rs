//! Samples the runs of a service in which clients are idle for minutes or hours.
//!
//! A service can compare instants without setting a timer, so no pilot run shows when its tokens
//! expire. Faults keep their usual lengths: a longer one could separate a request from its retry.

use rand::rand_core::Rng;

use crate::protocol::{Protocol, Span};
use crate::scenario::Scenario;
use crate::scenario::simulation::DEFAULT_PHASE;
use crate::simulate::Plan;
use crate::simulate::plan::strategy::PlanStrategy;

/// One timed run in this many has idle gaps.
pub(super) const PERIOD: u64 = 10;
/// The most steps in its fault phase. With a tick in each second, it ends after about an hour.
pub(super) const MAX_STEPS: u64 = 4_000;
/// The mean gaps, which these runs take in turn.
const GAPS: [Span; 3] = [Span::seconds(3 * 3_600), Span::seconds(120), Span::seconds(1_200)];
/// The number of gaps in a run, and in one that `SimulationConfig::lasts` shortens.
const GAPS_PER_RUN: u64 = 10;
const FEWEST_GAPS: u64 = 3;
/// A mean think time of at least this length counts as a gap.
pub(in crate::simulate) const SHORTEST_GAP: Span = Span::seconds(10);

/// Returns the longest fault phase of a run with idle gaps, if the scenario has such runs.
pub(super) fn longest_phase<P: Protocol>(scenario: &Scenario<P>) -> Option<Span> {
    let config = &scenario.storm;
    let has_defaults = (config.stormy, config.healed) == (DEFAULT_PHASE, DEFAULT_PHASE);
    let longest = if has_defaults { GAPS[0] * GAPS_PER_RUN } else { config.stormy };

    // After hours, a finite workload would have nothing left to show progress with.
    let is_endless =
        config.generates_requests() || scenario.repeats() && !scenario.lanes.is_empty();
    let applies = scenario.profile().has_uneven_load && (is_endless || config.progress.is_none());
    (applies && longest >= SHORTEST_GAP * FEWEST_GAPS).then_some(longest)
}

impl PlanStrategy {
    /// Samples the plan of the timed run `run`. Its faults all begin within a default fault phase.
    pub(super) fn sample_idle(&self, stream: &mut impl Rng, run: u64, longest: Span) -> Plan {
        let gap = GAPS[(run / PERIOD % GAPS.len() as u64) as usize].min(longest / FEWEST_GAPS);
        let (mut plan, kinds) = self.sample_conditions(stream, None);
        plan.workload.think = gap;
        plan.stormy = longest.min(gap * GAPS_PER_RUN);
        plan.faults = self.sample_faults(stream, kinds, DEFAULT_PHASE);
        self.sample_workload(stream, &mut plan);
        self.with_admitted_faults(plan)
    }
}
