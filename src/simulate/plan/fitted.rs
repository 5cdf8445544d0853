//! Gives each run of a campaign its time scale, and samples its plan at that scale.

use std::sync::OnceLock;

use crate::protocol::Span;
use crate::simulate::plan::added_scales::{AddedScale, LONG_RUN_TICKS, Reason};
use crate::simulate::plan::pace::{Profile, Timeout};
use crate::simulate::plan::strategy::PlanStrategy;
use crate::simulate::plan::time_scale::{Fit, Scale, Scales};
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::outcome::RunResult;
use crate::simulate::run::routing::MAX_SLOWED_DELAY;
use crate::simulate::{Fault, Plan, RunId, RunKey};
use crate::system::untyped::AnyScenario;
use crate::util::random::Purpose;

/// The strategy of the runs that have one scale.
pub(in crate::simulate) struct ScaledStrategy {
    pub(in crate::simulate) strategy: PlanStrategy,
    /// Measured by the first run that needs it, so that a time limit can interrupt that.
    profile: OnceLock<Profile>,
    added: Option<AddedScale>,
}

impl ScaledStrategy {
    pub(in crate::simulate) fn profile(&self, scenario: &AnyScenario) -> Profile {
        *self.profile.get_or_init(|| Profile::of(scenario, &self.strategy))
    }

    /// Returns the length of the fault phase of every timed run, if it is not sampled.
    pub(in crate::simulate) fn full_length(&self) -> Option<Span> {
        self.strategy.has_full_length.then_some(self.strategy.fault_phase)
    }
}

/// The strategies of a campaign, one for each scale.
pub(in crate::simulate) struct FittedStrategies {
    /// Those for the delays of the timers, in increasing order.
    fitted: Vec<ScaledStrategy>,
    /// One run in this many has the last of them.
    period: u64,
    added: Vec<ScaledStrategy>,
    allows_splits: bool,
    recovery_phase: Option<Span>,
}

impl FittedStrategies {
    pub(in crate::simulate) fn new(strategy: &PlanStrategy, fit: &Fit) -> FittedStrategies {
        let scaled = |scales: Scales, added: Option<AddedScale>| {
            let mut strategy = strategy.at_scale(scales);
            strategy.has_full_length = added.is_some_and(|added| added.max_steps.is_some());
            strategy.counted_timeouts = if added.is_some_and(|it| it.reason == Reason::ManyTicks) {
                vec![Timeout { length: scales.time.of(Span::seconds(1)), ticks: LONG_RUN_TICKS }]
            } else {
                let fits = |timeout: &Timeout| timeout.length <= strategy.fault_phase / 2;
                fit.counted_timeouts.iter().copied().filter(fits).collect()
            };
            ScaledStrategy { strategy, profile: OnceLock::new(), added }
        };
        FittedStrategies {
            fitted: fit.scales.iter().map(|scales| scaled(*scales, None)).collect(),
            period: fit.period,
            added: fit.added.iter().map(|added| scaled(added.scales, Some(*added))).collect(),
            allows_splits: fit.allows_splits,
            recovery_phase: fit.recovery_phase,
        }
    }

    /// Makes the pilot runs of every scale now.
    pub(in crate::simulate) fn measure_profiles(&self, scenario: &AnyScenario) {
        self.fitted.iter().chain(&self.added).for_each(|scaled| _ = scaled.profile(scenario));
    }

    /// Returns the strategy of a run. Run 0 has the largest scale that the timers suggest.
    pub(in crate::simulate) fn of(&self, run: RunId) -> &ScaledStrategy {
        let applies = |scaled: &&ScaledStrategy| scaled.added.is_some_and(|it| it.applies_to(run));
        if let Some(added) = self.added.iter().find(applies) {
            return added;
        }
        let (longest, others) = self.fitted.split_last().expect("a scale");
        // Multiples of the golden ratio are spread evenly, also among the runs that tail runs follow.
        let point = run.timed().wrapping_mul(0x9e37_79b9_7f4a_7c15);
        if others.is_empty() || point < u64::MAX / self.period {
            return longest;
        }
        &others[(point >> 32) as usize % others.len()]
    }

    /// Returns whether this timed run is long in case the model counts ticks.
    pub(in crate::simulate) fn has_many_ticks(&self, run: u64) -> bool {
        self.of(RunId::Timed(run)).added.is_some_and(|added| added.reason == Reason::ManyTicks)
    }

    /// Returns the time that a run may need for progress, if its timers do not show that.
    pub(in crate::simulate) fn recovery_phase(&self, run: RunId) -> Option<Span> {
        let ScaledStrategy { strategy, added, .. } = self.of(run);
        let is_stretched = added.is_some() && strategy.scale > Scale::ONE;
        is_stretched.then_some(strategy.fault_phase).max(self.recovery_phase)
    }

    /// Returns whether the delays of the timers have changed the length of any run.
    pub(in crate::simulate) fn is_scaled(&self) -> bool {
        self.fitted.iter().any(|scaled| scaled.strategy.scale != Scale::ONE)
    }

    /// Samples the plan of a timed run or a tail run. A run of full length is executed for that, with
    /// the invariant `only` or with all. Its result is returned unless it has to be repeated.
    pub(in crate::simulate) fn sample_run(
        &self,
        prepared: &PreparedScenario<'_>,
        key: RunKey,
        only: Option<&str>,
    ) -> (Plan, Option<RunResult>) {
        let scaled @ ScaledStrategy { strategy, added, .. } = self.of(key.id);
        let stream = &mut key.stream(Purpose::Plan);
        let mut plan = if let Some(Reason::IdleGaps(longest)) = added.map(|added| added.reason) {
            strategy.sample_idle(stream, prepared, key, longest)
        } else if self.allows_splits && strategy.has_splits(key.id) {
            strategy.sample_splits(stream, scaled.profile(prepared.scenario))
        } else {
            strategy.sample(stream)
        };
        if key.id.is_tail() && strategy.has_tail_runs() {
            strategy.add_tail(stream, &mut plan);
        }

        let Some(steps) = added.and_then(|added| added.max_steps) else { return (plan, None) };
        let (end, result) = prepared.affordable_fault_phase(&plan, key, only, steps);
        if end < plan.stormy {
            plan.drop_slow_links_near(end);
            plan.stop_faults_at(end);
        }
        (plan, result)
    }
}

impl Plan {
    pub(in crate::simulate) fn stop_faults_at(&mut self, end: Span) {
        self.stormy = end;
        self.faults.retain(|timed| timed.at < end);
    }

    /// Removes the slow links whose messages could still be in flight at `end`.
    pub(in crate::simulate) fn drop_slow_links_near(&mut self, end: Span) {
        self.faults.retain(|timed| {
            !matches!(timed.fault, Fault::SlowLink { .. })
                || timed.at + timed.lasts + MAX_SLOWED_DELAY <= end
        });
    }
}
