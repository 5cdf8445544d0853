//! Grades a stage of a lab: it simulates the stage, and then checks a small version of it.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use splitbrain::catalog::{self, AnyModel};
use splitbrain::engine::Saved;
use splitbrain::report::{Assumption, CounterexampleReport, Facts, PropertyStatus, SystemReport};
use splitbrain::settings::DETERMINISTIC;
use splitbrain::testing::CheckOptions;
use splitbrain::{Links, Verdict};

use crate::grader::failure::{found_folder, report_failure};
use crate::grader::result::{Outcome, Round, StageResult};
use crate::grader::{Job, Task};
use crate::lab::calls::steps_of;
use crate::lab::cluster::Cluster;
use crate::lab::isolation::{find_shared_state, sample_traces};
use crate::lab::printed::{self, printed_in};
use crate::lab::runs::{Findings, Limits, simulate};
use crate::lab::scenario::{SMALL, stage_named};
use crate::lab::stages::Lab;
use crate::lab::{Service, Solution, model};

/// A quick round makes this fraction of the runs.
const QUICK_DIVISOR: u64 = 10;
/// The budget of the check of a small version, as a multiple of the default.
const BUDGET: f64 = 1.0;
/// The most steps of a trace that is rendered when time is short.
const LONG_TRACE: usize = 1_000;
/// The time limit for checking a counterexample for shared state.
const ISOLATION_TIME: Duration = Duration::from_secs(1);

const SHARES_STATE: &str = "Nodes must not share state. But a handler depends on more than its \
                            arguments, so no stage counts.";
const SHARES_STATE_HINT: &str = "Hint: look for a `static` or `thread_local!` that changes, a `HashMap` \
                                 or a clock. Keep all state in `Server` and `Client`.";

/// Checks a stage of the solution `S`. Returns `None` if a quick round has left it open.
pub(crate) fn check<S: Solution>(lab: &dyn AnyModel, job: &Job) -> Option<StageResult> {
    if let Task::Replay(run) = &job.task {
        printed::replay::<Cluster<S>>(run);
        return None;
    }
    let stage = stage_named::<S>(&job.stage);
    let build = |is_small: bool| {
        let parameters = BTreeMap::from([(SMALL.to_string(), is_small.into())]);
        catalog::build(&model::<S>(), stage.name, None, &parameters).expect("a valid stage")
    };
    let is_quick = job.round == Round::Quick;
    let runs = if is_quick { stage.runs.div_ceil(QUICK_DIVISOR) } else { stage.runs };
    let time = if is_quick || !stage.is_searched { job.time } else { job.time / 2 };
    let (scenario, limits) = (build(false), Limits::start(time));
    let isolate = || find_shared_state(&scenario, sample_traces(&scenario, job.seed));
    match limits.interrupt().run(isolate) {
        Ok(None) => {}
        Ok(Some(details)) => return Some(shares_state(job, details)),
        Err(_) if is_quick => return None,
        Err(why) => {
            let says = format!("The check did not finish: {why}.");
            return Some(StageResult::new(stage.name, Outcome::Undecided, says));
        }
    }
    let mut simulated = simulate(stage, &scenario, runs, job.seed, &limits);
    if is_quick || limits.is_time_up() {
        // Rendering it could take so long that the process would count as hung. A full round finds
        // the failure again, and has more time to shrink it.
        simulated.counterexample.take_if(|(_, file)| file.steps.len() > LONG_TRACE);
    }
    // If endless runs have used up the time of a quick round, they would use up that of a full one.
    let is_hopeless = simulated.is_stopped() && simulated.has_endless_run();
    if is_quick && simulated.counterexample.is_none() && !is_hopeless {
        return None;
    }
    if !simulated.verdict.holds() {
        return Some(not_passed(lab, job, &simulated));
    }

    let (mut sampled, mut proved) = (simulated.sampled, Vec::new());
    if stage.is_searched {
        let options = CheckOptions::new().budget(BUDGET).seed(job.seed).time(time);
        // Warnings are about the scenario, which the student does not write.
        let options = options.no_warnings();
        let checked = build(true).check_using(&options);
        // Only the assertion knows whether an unfinished search is all that the result lacks.
        if checked.counterexample.is_some()
            || catch_unwind(AssertUnwindSafe(|| checked.assert_no_violation())).is_err()
        {
            return Some(not_passed(lab, job, &Findings::of_check(checked)));
        }
        sampled.add(checked.covered);
        proved = proved_bounds(&S::Service::LAB, checked.facts());
    }
    let properties = match stage.has_early_timers() {
        true => "Linearizable",
        false => "Linearizable and live",
    };
    let proof = match proved.is_empty() {
        true => "Nothing is proved.",
        false => "Linearizability is proved within small bounds.",
    };
    let says = format!("{properties} in {} sampled runs. {proof}", sampled.runs);
    let passed = StageResult::new(stage.name, Outcome::Passed, says);
    Some(StageResult { proved, sampled: Some(sampled), ..passed })
}

/// Describes each set of bounds within which a search has ended.
fn proved_bounds(lab: &Lab, facts: &Facts) -> Vec<String> {
    let (clients, requests) = (lab.small_requests.len(), lab.small_requests.iter().sum::<usize>());
    let order = if lab.small_links == Links::Fifo { ", without reordering" } else { "" };
    let describe = |bounds: &Vec<Assumption>| {
        let limits = bounds.iter().filter(|bound| {
            matches!(
                bound,
                Assumption::Faults { .. } | Assumption::Timer { .. } | Assumption::AtMost { .. }
            )
        });
        // The chosen bounds include the faults only if they are narrower than the stage's.
        let has_faults = bounds.iter().any(|bound| matches!(bound, Assumption::Faults { .. }));
        let faults =
            facts.bounds.iter().filter(|it| !has_faults && matches!(it, Assumption::Faults { .. }));
        let limits = String::from_iter(limits.chain(faults).map(|bound| format!("; {bound}")));
        format!("{requests} requests of {clients} clients{order}{limits}")
    };
    match facts.properties.iter().any(|(_, status)| *status == PropertyStatus::Proved) {
        true => vec![describe(&facts.bounds)],
        false => facts.proved_bounds.iter().map(describe).collect(),
    }
}

fn shares_state(job: &Job, details: String) -> StageResult {
    let failed = StageResult::new(&job.stage, Outcome::Failed, SHARES_STATE);
    let details = format!("{details}\n{SHARES_STATE_HINT}\n");
    StageResult { violated: Some(DETERMINISTIC.to_string()), details, ..failed }
}

fn not_passed<P: Saved>(lab: &dyn AnyModel, job: &Job, findings: &Findings<P>) -> StageResult {
    if let Some((scenario, file)) = &findings.counterexample {
        let found = CounterexampleReport::of(scenario, file);
        let report = || report_failure(lab, &SystemReport::of(scenario), &found);
        if file.invariant == DETERMINISTIC {
            let StageResult { says, details, steps, page, .. } = report();
            return StageResult {
                steps,
                page,
                ..shares_state(job, format!("{says}\n\n{details}"))
            };
        }
        // With shared state, the trace would not explain the violation.
        let steps = steps_of(scenario, file);
        let isolate = || find_shared_state(scenario, vec![steps.clone()]);
        if let Ok(Some(details)) = Limits::start(ISOLATION_TIME).interrupt().run(isolate) {
            return shares_state(job, details);
        }
        let mut failed = report();
        let path = found_folder().join(format!("{}-{}.txt", job.exercise, job.stage));
        failed.details += &printed_in(job, scenario, steps, &path)
            .unwrap_or_else(|error| format!("What your code printed cannot be shown: {error}\n"));
        return failed;
    }
    let (outcome, says) = match &findings.verdict {
        Verdict::Violated { invariant, reason } if invariant == DETERMINISTIC => {
            return shares_state(job, format!("{reason}\n"));
        }
        Verdict::Violated { invariant, reason } => {
            (Outcome::Failed, format!("`{invariant}` is violated: {reason}."))
        }
        Verdict::Vacuous { .. } => (
            Outcome::Failed,
            "No request is ever answered. Hint: a client must call `out.answer`.".to_string(),
        ),
        Verdict::Inconclusive { why, .. } if findings.has_endless_run() => (
            Outcome::Undecided,
            format!(
                "The check did not finish: {why}. Hint: do messages multiply, or timers fire too often?"
            ),
        ),
        Verdict::Inconclusive { why, .. } => {
            (Outcome::Undecided, format!("The check did not finish: {why}."))
        }
        Verdict::Holds { .. } => unreachable!("that is a pass"),
    };
    let details = String::from_iter(findings.notes.iter().map(|note| format!("note: {note}\n")));
    StageResult { details, ..StageResult::new(&job.stage, outcome, says) }
}
