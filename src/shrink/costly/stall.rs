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
        let runs = (0..STREAMS).map(|offset| run.wrapping_add(offset));
        let mut plans = runs.flat_map(|run| halves.iter().map(move |half| (half.clone(), run)));
        if !keep_first(shrinker, &mut plans, Iterator::next) {
            return;
        }
    }
}

fn simplify(shrinker: &mut Shrinker<'_, Rerun>) {
    let run = shrinker.failing.run;
    let next = |(tree, was_kept): &mut (PlanTree, bool)| {
        let has_more = if std::mem::take(was_kept) { tree.simplify() } else { tree.try_another() };
        has_more.then(|| (tree.current(), run))
    };
    let mut cursor = (PlanTree::new(shrinker.failing.plan.clone()), true);
    while keep_first(shrinker, &mut cursor, next) {
        cursor.1 = true;
    }
}

/// Keeps the first plan and run number from `next` whose run stalls. Returns whether there is one.
fn keep_first<C: Clone>(
    shrinker: &mut Shrinker<'_, Rerun>,
    cursor: &mut C,
    next: impl Fn(&mut C) -> Option<(Plan, u64)>,
) -> bool {
    let tiny = |plan: &Plan| plan.faults.iter().filter(|timed| timed.lasts < MIN_DURATION).count();
    let (best, target) = (shrinker.failing.clone(), shrinker.violation.clone());
    let mut scenario = shrinker.scenario.clone();
    scenario.storm.steps = scenario.storm.steps.min(MAX_GROWTH * (best.steps + 1));
    let found = shrinker.first_success(cursor, |cursor| {
        let (plan, run) = std::iter::from_fn(|| next(cursor)).find(|(plan, _)| {
            tiny(plan) <= tiny(&best.plan) && plan.validate_for(&scenario).is_ok()
        })?;
        let candidate = Rerun { plan, run, ..best };
        let (scenario, target) = (scenario.clone(), target.clone());
        Some(Box::new(move || {
            let (outcome, journal) = candidate.count(&scenario, &target.invariant);
            let stall = outcome.violation.filter(|found| same_kind(&scenario, found, &target));
            (journal.count, stall.map(|found| (Rerun { steps: journal.count, ..candidate }, found)))
        }))
    });
    let Some((run, violation)) = found else { return false };
    shrinker.accept(run, violation);
    true
}
