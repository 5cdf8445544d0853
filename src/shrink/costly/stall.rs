//! Simplifies the plan of a run that makes no progress.
//!
//! Each failing attempt lasts for the whole timeout, so there are only a few dozen. The largest
//! simplifications go first, and only the result is run with a longer timeout.

use proptest::strategy::ValueTree;

use crate::protocol::Span;
use crate::shrink::Shrinker;
use crate::shrink::lenient::same_kind;
use crate::simulate::{Plan, PlanTree, Rerun, StallKind};

/// The number of random streams with which a shorter fault phase is tried.
const STREAMS: u64 = 3;
/// A run with a simpler plan is cut off at this multiple of the steps so far.
const MAX_GROWTH: u64 = 2;
/// A shorter fault or fault phase makes a fragile, unconvincing counterexample.
const MIN_DURATION: Span = Span::millis(1);

pub(in crate::shrink) fn shrink(shrinker: &mut Shrinker<'_, Rerun>) {
    shrinker.remove_nodes();
    shrinker.stage("scenario");
    let original = shrinker.failing.clone();
    let violation = shrinker.violation.clone();
    loop {
        let before = shrinker.failing.plan.clone();
        shrinker.is_cut_short = false;
        shrinker.with_half_budget(halve_fault_phase);
        shrinker.with_half_budget(simplify);
        if shrinker.failing.plan == before || shrinker.is_exhausted() {
            break;
        }
    }
    let later = shrinker.failing.later(&shrinker.scenario, &violation.invariant);
    // A run that is only slow must not stand for one that is stuck.
    if later != StallKind::Stuck
        && shrinker.failing != original
        && original.later(&shrinker.scenario, &violation.invariant) == StallKind::Stuck
    {
        shrinker.accept(Rerun { later: StallKind::Stuck, ..original }, violation);
    } else {
        shrinker.failing.later = later;
    }
    shrinker.stage("fault plan");
}

/// Keeps the first or the second half of the fault phase, for as long as the run stalls.
fn halve_fault_phase(shrinker: &mut Shrinker<'_, Rerun>) {
    while shrinker.failing.plan.stormy / 2 >= MIN_DURATION {
        let Rerun { plan, run, .. } = shrinker.failing.clone();
        let end = plan.stormy;
        // Whole milliseconds keep the plan readable.
        let half = MIN_DURATION * (end.as_micros() / 2 / MIN_DURATION.as_micros());
        let rest = Span::micros(end.as_micros() - half.as_micros());
        let mut halves =
            vec![plan.without_period(half, end), plan.without_period(Span::ZERO, rest)];
        halves.dedup();
        let mut streams = (0..STREAMS).map(|offset| run.wrapping_add(offset));
        if !streams.any(|run| halves.iter().any(|half| attempt(shrinker, half.clone(), run))) {
            return;
        }
    }
}

fn simplify(shrinker: &mut Shrinker<'_, Rerun>) {
    let mut tree = PlanTree::new(shrinker.failing.plan.clone());
    let run = shrinker.failing.run;
    let mut more = tree.simplify();
    while more && !shrinker.is_exhausted() {
        let stalls = attempt(shrinker, tree.current(), run);
        more = if stalls { tree.simplify() } else { tree.try_another() };
    }
}

/// Keeps `plan` if its run with the number `run` stalls. Returns whether it does.
fn attempt(shrinker: &mut Shrinker<'_, Rerun>, plan: Plan, run: u64) -> bool {
    let tiny = |plan: &Plan| plan.faults.iter().filter(|timed| timed.lasts < MIN_DURATION).count();
    if shrinker.is_exhausted()
        || tiny(&plan) > tiny(&shrinker.failing.plan)
        || plan.validate_for(&shrinker.scenario).is_err()
    {
        return false;
    }
    let mut scenario = shrinker.scenario.clone();
    scenario.storm.steps = scenario.storm.steps.min(MAX_GROWTH * (shrinker.failing.steps + 1));
    let candidate = Rerun { plan, run, ..shrinker.failing };
    let (outcome, journal) = candidate.count(&scenario, &shrinker.violation.invariant);
    shrinker.count_attempt(journal.count);
    let stall = outcome.violation.filter(|found| same_kind(&scenario, found, &shrinker.violation));
    let Some(violation) = stall else { return false };
    shrinker.accept(Rerun { steps: journal.count, ..candidate }, violation);
    true
}
