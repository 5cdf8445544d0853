//! Checks each model against its entry in `expected.toml`.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::catalog::{AnyModel, Engine, Request};
use splitbrain::explore::Limits;
use splitbrain::report::ExploreReport;

use super::{Suite, read};
use crate::catalog::requests::{requests, simulate};
use crate::each::with_each;
use crate::effort::by_size;
use crate::engine::explore_model;
use crate::golden::golden;

/// More states than any small scenario has.
const MAX_STATES: usize = 2_000_000;

/// States, transitions and depth, by scenario.
type Counts = BTreeMap<String, (usize, u64, u32)>;

#[derive(Default, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Expected {
    /// The size of every small scenario.
    counts: Counts,
    /// The size of some of them when obsolete messages are kept.
    unreduced: Counts,
    /// Whether these are counted with symmetry reduction.
    symmetry: bool,
    /// The bugs whose scenario is too large to finish or too small for the goals; `*` is all.
    partly_explored: Vec<String>,
    /// The state limit in the scenarios of bugs.
    bug_states: Option<usize>,
    /// Whether each bug violates its own invariant before any other.
    own_invariant_first: bool,
    /// The number of runs in each simulated scenario, and with the settings of each bug.
    runs: Option<u64>,
    bug_runs: Option<u64>,
    /// Scenarios with parameters that they must refuse.
    invalid: Vec<(String, BTreeMap<String, u64>)>,
}

fn expected(suite: &Suite, model: &dyn AnyModel) -> Expected {
    let mut all: BTreeMap<String, Expected> =
        toml::from_str(&read(suite.expected)).expect("a valid table");
    all.remove(model.name()).unwrap_or_else(|| panic!("{} has no entry", model.name()))
}

fn request(scenario: &str, settings: &[(&str, u64)]) -> Request {
    let parameters = settings.iter().map(|(name, value)| (name.to_string(), *value)).collect();
    Request { scenario: scenario.to_string(), parameters, ..Request::default() }
}

fn explore(model: &dyn AnyModel, request: &Request, states: usize) -> ExploreReport {
    let limits = Limits { states: Some(states), ..Limits::default() };
    explore_model(model, request, &limits)
}

pub fn small_scenarios_hold_with_their_counts(suite: &Suite) {
    with_each((suite.catalog)().models(), |model| {
        let Expected { counts, unreduced, symmetry, .. } = expected(suite, model);
        for request in requests(model, Engine::Explore) {
            assert!(counts.contains_key(&request.scenario), "{} {request:?}", model.name());
        }
        for (full, table) in [(false, counts), (true, unreduced)] {
            // A state limit turns symmetry reduction off.
            let states = (!symmetry).then_some(MAX_STATES);
            let limits = Limits { keep_obsolete: full, states, ..Limits::default() };
            for (scenario, counts) in table {
                let name = format!("{} {scenario}, unreduced: {full}", model.name());
                let report = explore_model(model, &request(&scenario, &[]), &limits);
                assert!(report.verdict.holds() && report.exhausted, "{name}: {}", report.verdict);
                assert!(report.marks.is_empty(), "{name}: a buggy line ran");
                assert_eq!((report.states, report.transitions, report.depth), counts, "{name}");
            }
        }
    });
}

pub fn correct_protocols_hold_in_the_explored_scenarios_of_their_bugs(suite: &Suite) {
    with_each((suite.catalog)().models(), |model| {
        let Expected { counts, partly_explored, bug_states, .. } = expected(suite, model);
        // Some bugs share a scenario.
        let mut reports = BTreeMap::new();
        for bug in model.bugs() {
            let (scenario, settings) = bug.explored;
            if settings.is_empty() && counts.contains_key(scenario) {
                continue;
            }
            let report = reports.entry(bug.explored).or_insert_with(|| {
                explore(model, &request(scenario, settings), bug_states.unwrap_or(MAX_STATES))
            });
            let context = format!("{} {}: {}", model.name(), bug.name, report.verdict);
            assert!(report.counterexamples.is_empty() && report.marks.is_empty(), "{context}");
            let is_partial = partly_explored.iter().any(|name| name == bug.name || name == "*");
            assert!(is_partial || report.exhausted && report.verdict.holds(), "{context}");
        }
    });
}

pub fn correct_protocols_hold_in_the_simulated_scenarios_of_their_bugs(suite: &Suite) {
    with_each((suite.catalog)().models(), |model| {
        let runs = expected(suite, model).bug_runs.unwrap_or(5);
        let scenarios: BTreeSet<_> = model.bugs().iter().map(|bug| bug.simulated).collect();
        for (scenario, settings) in scenarios {
            simulate(model, &request(scenario, settings), runs);
        }
    });
}

pub fn simulated_scenarios_hold(suite: &Suite) {
    with_each((suite.catalog)().models(), |model| {
        let runs = expected(suite, model).runs.unwrap_or(20);
        for request in requests(model, Engine::Simulate) {
            // A rare goal needs more runs.
            if !simulate(model, &request, runs).holds() {
                let verdict = simulate(model, &request, 10 * runs);
                assert!(verdict.holds(), "{} {}: {verdict}", model.name(), request.scenario);
            }
        }
    });
}

/// Those for a search may miss their goals, but their settings must suit a simulation too.
pub fn no_scenario_is_violated_in_simulation(suite: &Suite) {
    with_each((suite.catalog)().models(), |model| {
        for info in model.scenarios().iter().filter(|info| info.engine != Engine::Simulate) {
            simulate(model, &request(info.name, &[]), by_size(3, 3, 50));
        }
    });
}

pub fn bugs_violate_their_own_invariant_first(suite: &Suite) {
    for model in
        (suite.catalog)().models().filter(|model| expected(suite, *model).own_invariant_first)
    {
        for bug in model.bugs() {
            let buggy = Request { bug: Some(bug.name.to_string()), ..request(bug.explored.0, &[]) };
            let report = explore(model, &buggy, MAX_STATES);
            let first = report.counterexamples.first().map(|found| &found.invariant[..]);
            assert_eq!(first, Some(bug.invariant), "{}: {}", bug.name, report.verdict);
        }
    }
}

pub fn invalid_settings_are_refused(suite: &Suite) {
    let mut errors = String::new();
    for model in (suite.catalog)().models() {
        for (scenario, parameters) in expected(suite, model).invalid {
            let name = format!("{} {scenario} {parameters:?}", model.name());
            let request = Request { scenario, parameters, ..Request::default() };
            errors += &format!("{name}\n    {}\n", model.describe(&request).expect_err(&name));
        }
    }
    golden(suite.invalid_settings, &errors);
}
