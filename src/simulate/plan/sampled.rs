//! A run whose kind and scale are known, and the sampling of its plan.

use crate::protocol::Span;
use crate::scenario::NO_PANIC;
use crate::simulate::plan::fitted::ScaledStrategy;
use crate::simulate::plan::pace::Profile;
use crate::simulate::plan::row::{Kind, Sample};
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::outcome::RunResult;
use crate::simulate::run::routing::MAX_SLOWED_DELAY;
use crate::simulate::{Fault, Plan, PlanStrategy, RunKey};
use crate::util::random::Purpose;

/// A run with its rows of the [table](super::table).
#[derive(Clone, Copy)]
pub(in crate::simulate) struct SampledRun<'a> {
    pub(in crate::simulate) key: RunKey,
    pub(in crate::simulate) kind: &'static Kind,
    pub(in crate::simulate) scale: &'a ScaledStrategy,
    /// Whether a paced run of programs may end as soon as it has shown progress.
    pub(in crate::simulate) may_end_early: bool,
    pub(super) prepared: &'a PreparedScenario<'a>,
}

impl<'a> SampledRun<'a> {
    /// Returns the strategy at the scale of this run.
    pub(super) fn strategy(self) -> &'a PlanStrategy {
        &self.scale.strategy
    }

    /// Returns what pilot runs show at that scale.
    pub(super) fn profile(self) -> Profile {
        self.scale.profile(self.prepared.scenario)
    }

    /// Returns whether the run samples its faults while it executes.
    pub(in crate::simulate) fn is_paced(self) -> bool {
        matches!(self.kind.sample, Sample::Paced(_))
    }

    /// Returns the plan, in which no invariant has ended the faults of a paced run.
    pub(in crate::simulate) fn whole_plan(self) -> Plan {
        self.sample(self.is_paced().then_some(NO_PANIC)).0
    }

    /// Samples the plan. A paced run or one of full length is executed for that, with the invariant
    /// `only` or with all. Its result is returned unless it has to be repeated.
    pub(in crate::simulate) fn sample(self, only: Option<&str>) -> (Plan, Option<RunResult>) {
        let SampledRun { key, prepared, may_end_early, .. } = self;
        match self.kind.sample {
            Sample::Paced(sample) => {
                let (plan, result) =
                    prepared.paced(self.strategy(), sample(self), key, only, may_end_early);
                (plan, Some(result))
            }
            Sample::Planned(sample) => {
                let mut plan = sample(self, &mut key.stream(Purpose::Plan));
                let Some(steps) = self.scale.max_steps() else { return (plan, None) };

                let (end, result) = prepared.affordable_fault_phase(&plan, key, only, steps);
                if end < plan.stormy {
                    plan.drop_slow_links_near(end);
                    plan.stop_faults_at(end);
                }
                (plan, result)
            }
        }
    }
}

impl Plan {
    pub(in crate::simulate) fn stop_faults_at(&mut self, end: Span) {
        self.stormy = end;
        self.faults.retain(|timed| timed.at < end);
    }

    /// Removes the slow links, holds and stalls whose messages could still be in flight at `end`.
    pub(in crate::simulate) fn drop_slow_links_near(&mut self, end: Span) {
        self.faults.retain(|timed| {
            !matches!(
                timed.fault,
                Fault::SlowLink { .. } | Fault::Hold { .. } | Fault::Stall { .. }
            ) || timed.at + timed.lasts + MAX_SLOWED_DELAY <= end
        });
    }
}
