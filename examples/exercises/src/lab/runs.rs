//! Simulates the runs of a stage.

use std::time::Duration;

use rayon::ThreadPoolBuilder;
use rayon::prelude::*;
use splitbrain::counterexample::Counterexample;
use splitbrain::engine::{Interrupt, Saved};
use splitbrain::internal::{LimitReached, LimitWatcher, memory};
use splitbrain::simulate::{self, Plan};
use splitbrain::testing::{Checked, SimulationOptions};
use splitbrain::{Evidence, Omission, Scenario, Verdict};

use crate::grader::result::Sampled;
use crate::lab::plans::{churn_plan, majorities_plan, splits_plan};
use crate::lab::stages::{Schedule, Stage};

/// The number of attempts to shrink a failure. More would keep the student waiting.
const SHRINK_TRIES: u64 = 10_000;
/// The number of runs that are distributed to the threads at a time.
const BATCH: usize = 64;

/// The limits on time and memory that several calls of the engine share.
pub(super) struct Limits {
    time: Duration,
    watcher: LimitWatcher,
}

impl Limits {
    /// Starts the clock, and the watchdog that names a handler that does not return.
    pub(super) fn start(time: Duration) -> Limits {
        let describe = |limit| match limit {
            LimitReached::Time(time) => format!("out of time: the limit is {time:?}"),
            _ => "out of memory".to_string(),
        };
        Limits {
            time,
            watcher: LimitWatcher::new(Some(time), memory::allowed(), || false, describe),
        }
    }

    pub(super) fn interrupt(&self) -> Interrupt {
        self.watcher.interrupt(Duration::ZERO)
    }

    pub(super) fn is_time_up(&self) -> bool {
        self.watcher.elapsed() >= self.time
    }

    /// Returns the settings of a simulation in the remaining time.
    fn options(&self, runs: u64, seed: u64) -> SimulationOptions {
        // A result may print the limit, so it is rounded.
        let elapsed = Duration::from_millis(self.watcher.elapsed().as_millis() as u64);
        let time = self.time.saturating_sub(elapsed);
        SimulationOptions::new(runs, seed).time(time).shrink_tries(SHRINK_TRIES)
    }
}

/// The result of one call of the engine, or of many.
pub(super) struct Findings<P: Saved> {
    pub(super) verdict: Verdict,
    pub(super) counterexample: Option<(Scenario<P>, Counterexample<P>)>,
    pub(super) sampled: Sampled,
    pub(super) notes: Vec<String>,
    omitted: Vec<Omission>,
}

impl<P: Saved> Findings<P> {
    pub(super) fn of_check(checked: Checked<P>) -> Self {
        let mut sampled = Sampled::default();
        sampled.add(checked.covered);
        let notes = checked.facts().notes.iter().map(ToString::to_string).collect();
        let omitted = checked.facts().omitted.clone();
        let Checked { verdict, counterexample, .. } = checked;
        Findings { verdict, counterexample, sampled, notes, omitted }
    }

    fn of_evidence(evidence: Evidence, sampled: Sampled) -> Self {
        let (verdict, omitted) = (evidence.verdict(), evidence.omitted);
        Findings { verdict, counterexample: None, sampled, notes: Vec::new(), omitted }
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.omitted.iter().any(|omission| matches!(omission, Omission::Stopped(_)))
    }

    pub(super) fn has_endless_run(&self) -> bool {
        self.omitted.iter().any(|omission| matches!(omission, Omission::TruncatedRuns { .. }))
    }
}

/// Simulates the first `runs` runs of a stage on all cores, and shrinks a failure.
pub(super) fn simulate<P: Saved>(
    stage: &Stage,
    scenario: &Scenario<P>,
    runs: u64,
    seed: u64,
    limits: &Limits,
) -> Findings<P> {
    let options = match &stage.schedule {
        Schedule::Timely | Schedule::EarlyTimers => limits.options(runs, seed),
        Schedule::Churn => limits.options(runs, seed).plan(churn_plan(stage)),
        Schedule::Majorities => limits.options(runs, seed).plan(majorities_plan(stage)),
        Schedule::Splits(splits) => {
            let plan_of = |run| splits_plan(stage, splits, seed, run);
            return simulate_plans(scenario, runs, plan_of, limits);
        }
    };
    Findings::of_check(scenario.simulate_using(&options))
}

/// Simulates each run with its own plan and seed. Outcomes are counted in batches of a fixed size, so
/// the number of threads does not affect the result.
fn simulate_plans<P: Saved>(
    scenario: &Scenario<P>,
    runs: u64,
    plan_of: impl Fn(u64) -> (Plan, u64) + Sync,
    limits: &Limits,
) -> Findings<P> {
    let pool = ThreadPoolBuilder::new().num_threads(memory::cores()).build().expect("threads");
    let interrupt = limits.interrupt();
    let execute = |&run: &u64| {
        let (plan, seed) = plan_of(run);
        (run, interrupt.run(|| simulate::run(scenario, &plan, seed)))
    };
    let numbers = Vec::from_iter(0..runs);
    let outcomes = numbers.chunks(BATCH).flat_map(|batch| {
        let mut outcomes: Vec<_> = pool.install(|| batch.par_iter().map(execute).collect());
        // The shortest failure comes first, because it is the quickest to shrink.
        outcomes.sort_by_key(|(_, outcome)| match outcome {
            Ok(outcome) if outcome.violation.is_some() => outcome.tally.steps,
            _ => u64::MAX,
        });
        outcomes
    });

    let (mut evidence, mut sampled) = (Evidence::default(), Sampled::default());
    let mut unreached = Vec::from_iter(scenario.goals.iter().enumerate());
    let mut truncated = 0;
    for (run, outcome) in outcomes {
        let outcome = match outcome {
            Ok(outcome) => outcome,
            Err(why) => {
                evidence.omitted.push(Omission::Stopped(why));
                break;
            }
        };
        if outcome.violation.is_some() {
            let (plan, seed) = plan_of(run);
            let repeated = scenario.simulate_using(&limits.options(1, seed).plan(plan));
            if repeated.counterexample.is_some() {
                return Findings::of_check(repeated);
            }
            // The run has failed, even if no time is left to record it.
            evidence.violation = outcome.violation;
            break;
        }
        sampled.runs += 1;
        sampled.steps += outcome.tally.steps;
        truncated += u64::from(outcome.cut_short);
        unreached.retain(|(index, _)| !outcome.goals[*index]);
    }
    if truncated > 0 {
        let steps = scenario.simulation_config().steps;
        evidence.omitted.push(Omission::TruncatedRuns { runs: truncated, steps });
    }
    evidence.unreached = unreached.iter().map(|(_, goal)| goal.name.to_string()).collect();
    Findings::of_evidence(evidence, sampled)
}
