//! Fits the [table of runs](super::table) to a scenario, and gives each run its kind and its scale.

use std::sync::OnceLock;

use crate::protocol::Span;
use crate::protocol::profile::RuntimeProfile;
use crate::simulate::plan::added_scales::AddedScale;
use crate::simulate::plan::pace::{Profile, Timeout};
use crate::simulate::plan::row::{Kind, ScaleRow, Turns};
use crate::simulate::plan::sampled::SampledRun;
use crate::simulate::plan::strategy::PlanStrategy;
use crate::simulate::plan::table::{KINDS, TIMER_SCALE};
use crate::simulate::plan::time_scale::{Fit, Scale, Scales};
use crate::simulate::run::PreparedScenario;
use crate::simulate::{RunId, RunKey};
use crate::system::untyped::AnyScenario;

/// The strategy of the runs that have one scale.
pub(in crate::simulate) struct ScaledStrategy {
    pub(in crate::simulate) strategy: PlanStrategy,
    /// Measured by the first run that needs it, so that a time limit can interrupt that.
    profile: OnceLock<Profile>,
    added: Option<(&'static ScaleRow, AddedScale)>,
}

impl ScaledStrategy {
    pub(in crate::simulate) fn name(&self) -> &'static str {
        self.added.map_or(TIMER_SCALE, |(row, _)| row.name)
    }

    /// Returns the number of steps that ends a fault phase of full length.
    pub(super) fn max_steps(&self) -> Option<u64> {
        self.added.and_then(|(_, added)| added.max_steps)
    }

    pub(in crate::simulate) fn profile(&self, scenario: &AnyScenario) -> Profile {
        *self.profile.get_or_init(|| Profile::of(scenario, &self.strategy))
    }

    /// Returns the length of the fault phase of every timed run, if it is not sampled.
    pub(in crate::simulate) fn full_length(&self) -> Option<Span> {
        self.strategy.has_full_length.then_some(self.strategy.fault_phase)
    }
}

/// The kinds of run of a campaign, and a strategy for each of its scales.
pub(in crate::simulate) struct FittedStrategies {
    kinds: Vec<&'static Kind>,
    runtime: RuntimeProfile,
    /// The strategies for the delays of the timers, in increasing order.
    fitted: Vec<ScaledStrategy>,
    /// One run in this many has the last of them.
    period: u64,
    added: Vec<ScaledStrategy>,
}

impl FittedStrategies {
    pub(in crate::simulate) fn new(
        scenario: &AnyScenario,
        strategy: &PlanStrategy,
        fit: &Fit,
    ) -> FittedStrategies {
        let applies = |kind: &&Kind| (kind.applies)(scenario, strategy);
        let scaled = |scales: Scales, added: Option<(&'static ScaleRow, AddedScale)>| {
            let mut strategy = strategy.at_scale(scales);
            strategy.has_full_length = added.is_some_and(|(_, added)| added.max_steps.is_some());
            let assumed = added.and_then(|(_, added)| added.assumed_timeout);
            strategy.counted_timeouts = if let Some(timeout) = assumed {
                vec![timeout]
            } else {
                let fits = |timeout: &Timeout| timeout.length <= strategy.fault_phase / 2;
                fit.counted_timeouts.iter().copied().filter(fits).collect()
            };
            ScaledStrategy { strategy, profile: OnceLock::new(), added }
        };
        FittedStrategies {
            kinds: KINDS.iter().filter(applies).collect(),
            runtime: scenario.profile(),
            fitted: fit.scales.iter().map(|scales| scaled(*scales, None)).collect(),
            period: fit.period,
            added: fit
                .added
                .iter()
                .map(|&(row, added)| scaled(added.scales, Some((row, added))))
                .collect(),
        }
    }

    /// Makes the pilot runs of every scale now.
    pub(in crate::simulate) fn measure_profiles(&self, scenario: &AnyScenario) {
        self.fitted.iter().chain(&self.added).for_each(|scaled| _ = scaled.profile(scenario));
    }

    /// Looks up a run in the table.
    pub(in crate::simulate) fn run<'a>(
        &'a self,
        prepared: &'a PreparedScenario<'a>,
        key: RunKey,
    ) -> SampledRun<'a> {
        let kind = self.kinds.iter().find(|kind| kind.turns.include(key.id, &self.runtime));
        let kind = kind.expect("the last row takes every run");
        SampledRun { key, kind, scale: self.of(key.id), may_end_early: false, prepared }
    }

    /// Returns the number of paced runs after a timed run, unless its steps decide that.
    pub(in crate::simulate) fn paced_runs(&self, timed: SampledRun<'_>) -> Option<u64> {
        let Some(runs) = self.runtime.paced_runs else {
            // The paced runs would not have its length, so it is no reason to make more of them.
            return timed.scale.full_length().map(|_| 1);
        };
        let number = timed.key.id.timed();
        let is_extra =
            |kind: &&Kind| matches!(kind.turns, Turns::ExtraPaced(turns) if turns.includes(number));
        Some(runs + u64::from(self.kinds.iter().any(is_extra)))
    }

    /// Returns the strategy of a run. Run 0 has the largest scale that the timers suggest.
    pub(in crate::simulate) fn of(&self, run: RunId) -> &ScaledStrategy {
        let applies =
            |scaled: &&ScaledStrategy| scaled.added.is_some_and(|(_, added)| added.applies_to(run));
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

    /// Returns whether a default check makes this timed run with its `nth` seed.
    pub(in crate::simulate) fn is_in_check(&self, run: u64, nth: u64) -> bool {
        self.of(RunId::Timed(run)).added.is_none_or(|(row, _)| row.seeds.includes(nth))
    }

    /// Returns whether the delays of the timers have changed the length of any run.
    pub(in crate::simulate) fn is_scaled(&self) -> bool {
        self.fitted.iter().any(|scaled| scaled.strategy.scale != Scale::ONE)
    }
}
