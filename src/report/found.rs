//! From what an engine found to its counterexample: made short, and in the scenario it runs in.

use crate::counterexample::{Counterexample, FoundBy};
use crate::explore::{Exploration, Found};
use crate::observer::{GRACE, Observer};
use crate::scenario::invariant::Violation;
use crate::shrink::{Effort, Minimality, Origin, Shrunk, ShrunkRun, Stage, shrink, shrink_run};
use crate::simulate::{Failure, Later, Rerun};
use crate::system::answer::blaming;
use crate::system::untyped::{AnyScenario, AnyStep};

/// The counterexample of a violation that exploration found. Breadth first from the first world,
/// it is the shortest within the scenario's bounds; behind a prefix or waypoints it is shrunk.
pub(crate) fn of_found(
    scenario: &AnyScenario,
    explored: &Exploration,
    found: &Found,
    observer: &mut dyn Observer,
) -> (AnyScenario, Counterexample) {
    let violation = Violation { invariant: found.invariant.clone(), reason: found.reason.clone() };
    let trace = found.trace.clone();
    if explored.begun_at == 0 {
        // Other ways to break it may take longer.
        let of_same = explored.found.iter().filter(|one| one.invariant == found.invariant);
        let least = of_same.map(|one| one.trace.len()).min();
        let minimality = match least.is_none_or(|least| found.trace.len() <= least) {
            true => Minimality::Shortest { within: scenario.in_words() },
            false => Minimality::AsFound,
        };
        let file = Counterexample::new(scenario, trace, violation, FoundBy::Explore, minimality);
        return (scenario.clone(), file);
    }
    observer.found(&format!("`{}` breaks", found.invariant));
    let (sought, by, effort) = (&found.invariant, FoundBy::Explore, Effort::default());
    match short_trace((scenario, &trace, sought), None, by.clone(), effort, observer) {
        Ok(short) => (short.scenario, short.file),
        Err(_) => {
            let file = Counterexample::new(scenario, trace, violation, by, Minimality::AsFound);
            (scenario.clone(), file)
        }
    }
}

/// A counterexample, and how it was made short.
pub(crate) struct Short {
    /// The scenario it runs in.
    pub(crate) scenario: AnyScenario,
    /// The counterexample.
    pub(crate) file: Counterexample,
    /// How many steps it had.
    pub(crate) before: usize,
    /// How many traces were replayed and runs made to make it short.
    pub(crate) tries: u64,
    /// What each stage of that left.
    pub(crate) stages: Vec<Stage>,
}

/// Makes a trace short that breaks an invariant.
pub(crate) fn short_trace(
    (scenario, trace, invariant): (&AnyScenario, &[AnyStep], &str),
    origin: Option<&Origin>,
    by: FoundBy,
    effort: Effort,
    observer: &mut dyn Observer,
) -> Result<Short, String> {
    let Shrunk { scenario, trace, violation, minimality, before, tries, stages } =
        shrink(scenario, trace, invariant, origin, effort, observer)?;
    let file = Counterexample::new(&scenario, trace, violation, by, minimality);
    Ok(Short { scenario, file, before, tries, stages })
}

/// Makes a run simple that does not come to its goal.
pub(crate) fn short_run(
    (scenario, origin, goal): (&AnyScenario, &Origin, &str),
    by: FoundBy,
    effort: Effort,
    observer: &mut dyn Observer,
) -> Result<Short, String> {
    let ShrunkRun { scenario, run, violation, minimality, before, tries, stages } =
        shrink_run(scenario, origin, goal, effort, observer)?;
    let file = Counterexample::of_run(&scenario, run, violation, by, minimality);
    Ok(Short { scenario, file, before, tries, stages })
}

/// The counterexample of a failing run, made short with that effort, if any is given: its steps, or
/// the run itself where it makes no progress. There is none if a handler is not deterministic, or if
/// the run was not recorded.
pub(crate) fn of_failure(
    scenario: &AnyScenario,
    failure: &Failure,
    effort: Option<Effort>,
    observer: &mut dyn Observer,
) -> Option<Short> {
    let Failure { seed, run, plan, violation, trace, replays, stalls, .. } = failure;
    if !replays && !stalls {
        return None;
    }
    observer.found(&format!("run {run} breaks `{}`", violation.invariant));
    let by = FoundBy::Simulate { seed: *seed, run: *run };
    let origin = Origin { seed: *seed, run: *run, plan: plan.clone() };
    let sought = violation.invariant.as_str();
    let short = effort.and_then(|effort| match stalls {
        true => short_run((scenario, &origin, sought), by.clone(), effort, observer).ok(),
        false => {
            let what = (scenario, &trace[..], sought);
            short_trace(what, Some(&origin), by.clone(), effort, observer).ok()
        }
    });
    let mut short = short.or_else(|| as_found(scenario, failure, by, observer))?;
    if let Some(reason) = blaming(&violation.reason, &short.file.reason) {
        short.file.reason = reason;
    }
    Some(short)
}

/// The counterexample of a failing run as it was found.
fn as_found(
    scenario: &AnyScenario,
    failure: &Failure,
    by: FoundBy,
    observer: &dyn Observer,
) -> Option<Short> {
    let (violation, minimality) = (failure.violation.clone(), Minimality::AsFound);
    let file = if failure.stalls {
        let (streams, goal) = ((failure.seed, failure.run), &violation.invariant);
        let repeated = observer.interrupt(GRACE).run(|| {
            let (rerun, _) = Rerun::failing(scenario, &failure.plan, streams, goal)?;
            Some(Rerun { later: rerun.later(scenario, goal), ..rerun })
        });
        let rerun = repeated.unwrap_or_else(|_| {
            let (plan, steps) = (failure.plan.clone(), failure.trace.len() as u64);
            Some(Rerun { seed: failure.seed, run: failure.run, plan, steps, later: Later::Unknown })
        })?;
        Counterexample::of_run(scenario, rerun, violation, by, minimality)
    } else {
        Counterexample::new(scenario, failure.trace.clone(), violation, by, minimality)
    };
    let (scenario, before) = (scenario.clone(), failure.trace.len());
    Some(Short { scenario, file, before, tries: 0, stages: Vec::new() })
}
