//! Every model in the catalog passes its simulations and its small scenarios, in which our search
//! and Stateright's count the same.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use splitbrain::Verdict;
use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::explore::Limits;

use super::Suite;
use crate::catalog::requests::{requests, simulate};
use crate::compare::threads::on_any_threads;
use crate::each::with_each;
use crate::effort::sample;
use crate::effort::{max_states, thorough};
use crate::engine::explore_model;
use crate::skipped::Skipped;

/// Both searches count the same states and transitions, and agree on the verdict.
pub fn every_model_has_the_same_states_in_both_searches(suite: &Suite) {
    let skipped = Skipped::default();
    let total = AtomicUsize::new(0);
    with_each((suite.catalog)().models(), |model| {
        let requests = requests(model, Engine::Explore);
        assert!(!requests.is_empty(), "{} has something to explore", model.name());
        let max = if thorough() { usize::MAX } else { 1 };
        let compared =
            requests.iter().filter(|request| agrees(model, request, &skipped)).take(max).count();
        assert!(compared > 0 || !thorough(), "{} has one small enough to compare", model.name());
        total.fetch_add(compared, Relaxed);
    });
    assert!(total.into_inner() > 0, "no scenario is small enough to compare");
    skipped.assert_listed(&format!("stateright-{}", suite.name), max_states());
}

/// The quick suite searches the first scenario of each model, and the thorough one a sample of its
/// scenarios and bugs.
pub fn every_model_has_the_same_report_on_any_number_of_threads(suite: &Suite) {
    with_each((suite.catalog)().models(), |model| {
        let bugs = model.bugs().iter().map(|bug| Request {
            scenario: bug.explored.0.to_string(),
            bug: Some(bug.name.to_string()),
            ..Request::default()
        });
        let all = requests(model, Engine::Explore).into_iter().chain(bugs);
        for request in sample(all).take(if thorough() { usize::MAX } else { 1 }) {
            let limits = Limits { states: Some(max_states() / 4), ..Limits::default() };
            on_any_threads(&format!("{} {request:?}", model.name()), &limits, |limits| {
                explore_model(model, &request, limits)
            });
        }
    });
}

/// Asserts that the searches agree on a scenario. Returns false if it is too large to compare.
fn agrees(model: &dyn AnyModel, request: &Request, skipped: &Skipped) -> bool {
    let limits = Limits {
        all_invariants: true,
        keep_obsolete: true,
        states: Some(max_states()),
        ..Limits::default()
    };
    let explore = |limits: &Limits| explore_model(model, request, limits);
    let mut ours = explore(&limits);
    if ours.states >= max_states() {
        assert!(ours.counterexamples.is_empty(), "{}: {}", model.name(), ours.verdict);
        skipped.add(format!("{} {}", model.name(), request.scenario));
        return false;
    }
    // The limit also counts the states of the recovery search, which Stateright does not have to
    // visit.
    if !ours.exhausted {
        ours = explore(&Limits { states: None, ..limits });
    }
    let theirs = model.oracle(request).expect("it is listed");
    let counted = (ours.states, ours.transitions as usize, ours.verdict.holds());
    let name = format!("{} {}", model.name(), request.scenario);
    assert_eq!(counted, theirs, "{name}");
    assert!(matches!(ours.verdict, Verdict::Holds { .. }), "{name}: {}", ours.verdict);
    let unreached = ours.goals.iter().find(|(_, depth)| depth.is_none());
    assert_eq!(unreached, None, "{name}");
    true
}

pub fn no_model_fails_in_three_runs(suite: &Suite) {
    with_each((suite.catalog)().models(), |model| {
        simulate(model, &requests(model, Engine::Simulate)[0], 3);
    });
}
