//! Every model in the catalog passes its simulations and its small scenarios, in which our search
//! and Stateright's count the same.

use splitbrain::Verdict;
use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use splitbrain::simulate::Campaign;

use super::each::with_each;
use super::threads::on_any_threads;
use super::{catalog, max_states, thorough};

fn requests(model: &dyn AnyModel, engine: Engine) -> Vec<Request> {
    let scenarios = model.scenarios().iter().filter(|info| info.engine == engine);
    let request = |name: &str| Request { scenario: name.to_string(), ..Request::default() };
    scenarios.map(|info| request(info.name)).collect()
}

/// Both searches count the same states and transitions, and agree on the verdict. Each model's own
/// tests assert the exact counts.
#[test]
fn every_model_has_the_same_states_in_both_searches() {
    with_each(catalog().models(), |model| {
        let requests = requests(model, Engine::Explore);
        assert!(!requests.is_empty(), "{} has something to explore", model.name());
        let max = if thorough() { usize::MAX } else { 1 };
        let compared = requests.iter().filter(|request| agrees(model, request)).take(max).count();
        assert!(compared > 0 || !thorough(), "{} has one small enough to compare", model.name());
    });
}

/// The quick suite searches the first scenario of each model, and the thorough one all scenarios
/// and bugs.
#[test]
fn every_model_has_the_same_report_on_any_number_of_threads() {
    with_each(catalog().models(), |model| {
        let bugs = model.bugs().iter().map(|bug| Request {
            scenario: bug.explored.0.to_string(),
            bug: Some(bug.name.to_string()),
            ..Request::default()
        });
        let all = requests(model, Engine::Explore).into_iter().chain(bugs);
        for request in all.take(if thorough() { usize::MAX } else { 1 }) {
            let limits = Limits { states: Some(max_states() / 4), ..Limits::default() };
            on_any_threads(&format!("{} {request:?}", model.name()), &limits, |limits| {
                model.explore(&request, limits, &mut NoObserver).expect("it is listed")
            });
        }
    });
}

/// Asserts that the searches agree on a scenario. Returns false if it is too large to compare.
fn agrees(model: &dyn AnyModel, request: &Request) -> bool {
    let limits = Limits {
        all_invariants: true,
        full: true,
        states: Some(max_states()),
        ..Limits::default()
    };
    let explore =
        |limits: &Limits| model.explore(request, limits, &mut NoObserver).expect("it is listed");
    let mut ours = explore(&limits);
    if ours.states >= max_states() {
        assert!(ours.counterexamples.is_empty(), "{}: {}", model.name(), ours.verdict);
        eprintln!("{} {} is too large to compare", model.name(), request.scenario);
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

#[test]
fn every_model_holds_in_simulated_runs_with_its_goals_reached() {
    with_each(catalog().models(), |model| {
        let requests = requests(model, Engine::Simulate);
        assert!(!requests.is_empty(), "{} has something to simulate", model.name());
        if !thorough() {
            // Three runs must not fail, but need not reach every goal.
            goals_missing(model, &requests[0], 3);
            return;
        }
        for request in requests {
            // A few runs suffice unless a goal is rare. For 10,000 runs each, use `splitbrain check
            // --all --runs 10000`.
            let mut missing = goals_missing(model, &request, 20);
            if !missing.is_empty() {
                missing = goals_missing(model, &request, 200);
            }
            assert_eq!(missing, [""; 0], "{} {}", model.name(), request.scenario);
        }
    });
}

/// Simulates `runs` runs, none of which may fail, and returns the goals that they do not reach.
fn goals_missing(model: &dyn AnyModel, request: &Request, runs: u64) -> Vec<String> {
    let campaign = Campaign::new(runs, 7);
    let report = model.simulate(request, &campaign, None, &mut NoObserver).expect("it is listed");
    let name = format!("{} {}", model.name(), request.scenario);
    assert!(report.failure.is_none(), "{name}: {}", report.verdict);
    let missing = report.goals.iter().filter(|(_, runs)| *runs == 0);
    missing.map(|(goal, _)| goal.clone()).collect()
}
