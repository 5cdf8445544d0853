//! Replaces short windows of steps with shorter sequences found by search.

use std::collections::BTreeSet;

use crate::shrink::lenient::{DebugCache, Replayer, RewriteStrategy, fails_from};
use crate::shrink::search::{is_recovery, within_budget_of};
use crate::shrink::{TraceShrinker, edits};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep, Value};
use crate::system::{ReachedBy, SearchState, SearchTree, Start};

/// The longest window that is replaced.
const MAX_WIDTH: usize = 4;

/// The state limit of the search for one window's replacement.
const MAX_STATES: usize = 1_500;

/// In a long trace, a width is given up at a window with more replacements than this. Random edits
/// gain more in the same time.
const MAX_STATES_IF_LONG: usize = 150;

/// Replaces windows of two to four steps by fewer, as long as that helps.
pub(super) fn replace(shrinker: &mut TraceShrinker<'_>) {
    let mut width = 2;
    while width <= MAX_WIDTH {
        let shorter = replace_some(shrinker, width);
        if shrinker.is_exhausted() {
            return;
        }
        width = if shorter { 2 } else { width + 1 };
    }
}

/// Replaces the first window of `width` steps that can be shortened. Returns whether there was one.
fn replace_some(shrinker: &mut TraceShrinker<'_>, width: usize) -> bool {
    let mut cache = std::mem::replace(&mut shrinker.cache, DebugCache::new());
    let replaced = replace_one(shrinker, width, &mut cache);
    shrinker.cache = cache;
    replaced
}

fn replace_one(
    shrinker: &mut TraceShrinker<'_>,
    width: usize,
    cache: &mut DebugCache<Value>,
) -> bool {
    let scenario = within_budget_of(&shrinker.scenario, &shrinker.failing);
    let mut out = scenario.outbox();
    let mut replayer = Replayer::new(&scenario, RewriteStrategy::MostSimilar, cache);
    replayer.max_down = shrinker.allowed.max_down;
    let mut state = Start::of_trace(&scenario, &shrinker.failing).state;
    for start in
        initial_step_count(&shrinker.failing)..shrinker.failing.len().saturating_sub(width - 1)
    {
        let rest = shrinker.failing[start + width..].to_vec();
        let path = shrinker.failing[..start].to_vec();
        // A long wait has many windows of ticks, and no other step replaces one.
        let waits = shrinker.failing[start..start + width].iter().all(|it| it.act == AnyAct::Tick);
        let max_steps = if waits && !shrinker.is_short() { 0 } else { width - 1 };
        let reachable = reachable_within(&scenario, &state, max_steps);
        if reachable.len() > MAX_STATES_IF_LONG
            && !shrinker.is_short()
            && edits::are_affordable(shrinker)
        {
            return false;
        }
        for number in 0..reachable.len() {
            if shrinker.is_exhausted() {
                return false;
            }
            shrinker.tries += 1;
            let current = reachable.state(number).clone();
            let taken: Vec<AnyStep> =
                path.iter().cloned().chain(reachable.path_to(number)).collect();
            shrinker.budget.spend_on_replay(&scenario, shrinker.failing.len());
            if let Some((trace, _)) =
                fails_from(&scenario, current, taken, &rest, &shrinker.kind, &mut replayer)
                && trace.len() < shrinker.failing.len()
                && may_fail(shrinker, &trace)
                && let Some(violation) = shrinker.violation_of(&trace)
            {
                shrinker.accept(trace, violation);
                return true;
            }
        }
        state.take(&scenario, &shrinker.failing[start].clone(), &mut out);
    }
    false
}

/// Returns `false` if sampled schedules recover after `trace`. Its own budget may lack the restarts
/// that the scenario has, and a strict replay takes long to prove that every schedule recovers.
fn may_fail(shrinker: &TraceShrinker<'_>, trace: &[AnyStep]) -> bool {
    let (scenario, target) = (&shrinker.scenario, &shrinker.violation);
    let state = || SearchState::after_trace(scenario, trace).0;
    !is_recovery(scenario, &target.invariant)
        || matches!(state().sample_any_failure(scenario, Some(&target.invariant)), Ok(Some(_)))
}

/// Returns the states within `max_steps` steps of `state`, nearest first, each with a shortest path.
fn reachable_within(scenario: &AnyScenario, state: &SearchState, max_steps: usize) -> SearchTree {
    let mut out = scenario.outbox();
    let mut tree = SearchTree::default();
    tree.add(state.clone(), ReachedBy::Prefix(Vec::new()));
    let mut next = 0;
    while next < tree.len() && tree.len() < MAX_STATES && tree.path_to(next).len() < max_steps {
        let current = tree.state(next).clone();
        for act in current.acts(scenario, &mut BTreeSet::new()) {
            current.outcomes(scenario, &act, &mut out, |step, after, _| {
                tree.add(after, ReachedBy::Step(next, step));
            });
        }
        next += 1;
    }
    tree
}
