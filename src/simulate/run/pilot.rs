//! Pilot runs: the start of a few timed runs, which show the timers and the pace of a scenario.
//!
//! Their result depends on neither the seed nor the invariants, and they count for nothing else. A run of
//! full length also has a pilot of its own, which shows when its faults must stop.

use splitbrain_invariants::interrupt;

use crate::protocol::Span;
use crate::scenario::NO_PANIC;
use crate::simulate::plan::added_scales::Ticks;
use crate::simulate::plan::pace::Profile;
use crate::simulate::plan::strategy::{PlanStrategy, whole_millis};
use crate::simulate::plan::time_scale::{Delays, Fit};
use crate::simulate::run::allowance::RunLimits;
use crate::simulate::run::event_queue::SimEvent;
use crate::simulate::run::outcome::RunResult;
use crate::simulate::run::{PreparedScenario, Run};
use crate::simulate::{Plan, RunId, RunKey};
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::RecordLevel;
use crate::util::random::Purpose;

const RUNS: u64 = 8;
/// The most steps in a pilot of paced runs.
const PACED_STEPS: u64 = 200;
/// The same for the time scale. The slowest timer may be set only after a failure has been detected.
const FIT_STEPS: u64 = 1_000;

impl Profile {
    pub(in crate::simulate) fn of(scenario: &AnyScenario, strategy: &PlanStrategy) -> Profile {
        measure(scenario, strategy, Delays::default(), PACED_STEPS)
    }
}

impl Fit {
    pub(in crate::simulate) fn of(scenario: &AnyScenario, strategy: &PlanStrategy) -> Fit {
        let measure = |scaled: &_, delays| measure(scenario, scaled, delays, FIT_STEPS);
        let fit = Fit::measure(scenario, strategy, &measure);
        if !strategy.can_vary(scenario) {
            return fit;
        }
        let ticks = if scenario.has_model_timers() {
            Ticks::of(scenario, strategy)
        } else {
            Ticks::default()
        };
        fit.varied(scenario, strategy, ticks, &measure)
    }
}

impl PreparedScenario<'_> {
    /// Returns the time at which a run has taken `steps`, or has ended.
    pub(in crate::simulate) fn time_after(&self, plan: &Plan, key: RunKey, steps: u64) -> Span {
        let only = Some(NO_PANIC);
        let mut cluster = self.clusters.create(key.streams(), only, RecordLevel::Nothing, None);
        let mut run = Run::new(self, &mut *cluster, plan, key, only);
        (run.limits, run.deadline.length) = (RunLimits::only_steps(steps), Span::ZERO);
        run.execute();
        whole_millis(run.now)
    }

    /// Returns the length of the plan's fault phase, or the time by which it has taken `max_steps`.
    /// If the whole run fits, also returns its result.
    pub(in crate::simulate) fn affordable_fault_phase(
        &self,
        plan: &Plan,
        key: RunKey,
        only: Option<&str>,
        max_steps: u64,
    ) -> (Span, Option<RunResult>) {
        let mut cluster = self.clusters.create(key.streams(), only, RecordLevel::Nothing, None);
        let mut run = Run::new(self, &mut *cluster, plan, key, only);
        run.limits.steps = max_steps;
        run.execute();

        let steps = run.outcome.tally.steps;
        if steps < max_steps.min(self.max_steps) && !run.output.outside_constraint {
            return (plan.stormy, Some(run.finish().0));
        }
        let end = if run.now >= plan.stormy.as_micros() {
            plan.stormy
        } else if run.output.outside_constraint && self.scenario.simulation.progress.is_some() {
            // Progress can be judged only within the state constraint.
            whole_millis(run.now / 2)
        } else if steps >= max_steps {
            whole_millis(run.now)
        } else {
            plan.stormy
        };
        (end.min(plan.stormy), None)
    }
}

impl Run<'_> {
    /// Advances to the next event and returns it, unless the run or its fault phase is over.
    pub(super) fn next_in_fault_phase(&mut self) -> Option<(u64, SimEvent)> {
        let end = self.faults.end.as_micros().checked_sub(1).filter(|_| !self.is_over())?;
        let (at, seq, event) = self.queue.pop(end)?;
        interrupt::poll();
        self.now = at;
        Some((seq, event))
    }
}

fn measure(
    scenario: &AnyScenario,
    strategy: &PlanStrategy,
    mut delays: Delays,
    max: u64,
) -> Profile {
    let prepared = PreparedScenario::new(scenario);
    let mut steps = 0_u64;
    for number in 0..RUNS {
        let key = RunKey { seed: 0, id: RunId::Timed(number) };
        let only = Some(NO_PANIC);
        let plan = strategy.sample(&mut key.stream(Purpose::Plan));
        let mut cluster = prepared.clusters.create(key.streams(), only, RecordLevel::Nothing, None);
        let mut run = Run::new(&prepared, &mut *cluster, &plan, key, only);
        (run.limits.steps, run.deadline.length, run.deadline.delays) = (max, Span::ZERO, delays);
        run.execute();
        delays = run.deadline.delays;
        steps = steps.saturating_add(match run.outcome.tally.steps {
            all if all < max => all,
            some => some.saturating_mul(plan.stormy.as_micros()) / run.now.max(1),
        });
    }
    Profile { delays, steps: steps / RUNS }
}
