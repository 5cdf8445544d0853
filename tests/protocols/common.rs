//! Checks that all models share: small scenarios pass with the listed counts, and the correct
//! protocol passes in the scenarios that expose its bugs. Each model's file has its counts and its
//! own tests.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use serde::de::value::Error as Misread;
use serde::de::{DeserializeOwned, IntoDeserializer};
use splitbrain::catalog::{BugInfo, Engine, Model, build};
use splitbrain::engine::NoObserver;
use splitbrain::explore::{Exploration, Limits, explore};
use splitbrain::simulate::{Campaign, Simulation, simulate};
use splitbrain::{Protocol, Scenario};

/// Values for parameters.
pub type Settings<'a> = &'a [(&'a str, u64)];

/// States, transitions, depth.
pub type Counts = (usize, u64, u32);

/// Builds a scenario from the catalog, or returns why the settings are invalid.
fn try_build<M: Model>(
    model: &M,
    name: &str,
    bug: Option<&str>,
    settings: Settings<'_>,
) -> Result<Scenario<M::Protocol>, String> {
    let parameters: BTreeMap<String, u64> =
        settings.iter().map(|(name, value)| ((*name).to_string(), *value)).collect();
    build(model, name, bug, &parameters).map_err(|error| error.to_string())
}

/// Builds a scenario from the catalog.
pub fn scenario<M: Model>(
    model: &M,
    name: &str,
    bug: Option<&str>,
    settings: Settings<'_>,
) -> Scenario<M::Protocol> {
    try_build(model, name, bug, settings).unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// Asserts that each scenario refuses its settings with an error that contains the given text.
pub fn assert_refused<M: Model>(model: &M, table: &[(&str, Settings<'_>, &str)]) {
    for (name, settings, expected) in table {
        let error = try_build(model, name, None, settings).expect_err(expected);
        assert!(error.contains(expected), "{name} with {settings:?}: {error}");
    }
}

/// Limits a search to `states` states.
pub fn up_to(states: usize) -> Limits {
    Limits { states: Some(states), ..Limits::default() }
}

/// Limits a search to one invariant and `states` states.
pub fn only(invariant: &str, states: usize) -> Limits {
    Limits { only: Some(invariant.to_string()), ..up_to(states) }
}

/// Explores a scenario.
pub fn explored<P: Protocol>(scenario: &Scenario<P>, limits: &Limits) -> Exploration<P> {
    explore(scenario, limits, &mut NoObserver).expect("a valid scenario")
}

/// Returns the length of a shortest violation of `limits.only`, if the search finds one. Asserts
/// that the buggy line ran.
pub fn shortest<M: Model>(
    model: &M,
    name: &str,
    bug: &str,
    settings: Settings<'_>,
    limits: &Limits,
) -> Option<usize> {
    let report = explored(&scenario(model, name, Some(bug), settings), limits);
    assert!(report.marks.contains_key(bug), "{name}: the line of {bug} did not run");
    let found = report.found.iter().find(|found| Some(&found.invariant) == limits.only.as_ref());
    found.map(|found| found.trace.len())
}

/// Returns the size of an explored space.
pub fn counts<P: Protocol>(report: &Exploration<P>) -> Counts {
    (report.states, report.transitions, report.depth())
}

/// Asserts that the scenario passes exhaustively, reaches every goal, and runs no buggy line.
pub fn assert_holds<P: Protocol>(scenario: &Scenario<P>, limits: &Limits) -> Exploration<P> {
    let (name, report) = (&scenario.name, explored(scenario, limits));
    assert!(report.verdict.holds(), "{name}: {}", report.verdict);
    assert!(report.exhausted, "{name} is explored to the end");
    assert!(report.marks.is_empty(), "{name}: a buggy line ran");
    let unreached: Vec<_> = report.goals.iter().filter(|(_, depth)| depth.is_none()).collect();
    assert!(unreached.is_empty(), "{name} never reaches {unreached:?}");
    report
}

/// Asserts that `names` are the model's small scenarios.
pub fn assert_small_scenarios<M: Model>(model: &M, names: &[&str]) {
    let listed = model.scenarios().iter().filter(|info| info.engine == Engine::Explore);
    let listed: Vec<&str> = listed.map(|info| info.name).collect();
    assert_eq!(names, listed, "every small scenario has a row");
}

/// Asserts that each scenario passes with the counts in its row.
pub fn assert_counts<M: Model>(
    model: &M,
    table: &[(&str, Counts)],
    limits: &Limits,
) -> Vec<Exploration<M::Protocol>> {
    let reports = table.iter().map(|(name, expected)| {
        let report = assert_holds(&scenario(model, name, None, &[]), limits);
        assert_eq!(counts(&report), *expected, "{name}, in full: {}", limits.full);
        report
    });
    reports.collect()
}

/// Larger spaces are searched with their obsolete messages only in the thorough suite.
const LARGE: usize = 40_000;

/// Asserts that every small scenario has a row and passes with its counts, first with obsolete
/// messages and then without.
pub fn assert_small_scenarios_hold<M: Model>(
    model: &M,
    table: &[(&str, Counts, Counts)],
    limits: &Limits,
) {
    assert_small_scenarios(model, &table.iter().map(|(name, ..)| *name).collect::<Vec<_>>());
    let unreduced = table.iter().filter(|(_, full, _)| full.0 <= LARGE || crate::thorough());
    let unreduced: Vec<_> = unreduced.map(|(name, full, _)| (*name, *full)).collect();
    assert_counts(model, &unreduced, &Limits { full: true, ..limits.clone() });
    let reduced: Vec<_> = table.iter().map(|(name, _, reduced)| (*name, *reduced)).collect();
    assert_counts(model, &reduced, limits);
}

/// Asserts that each bug violates its own invariant before any other.
pub fn assert_first_violations<M: Model>(model: &M, states: usize) {
    for info in model.bugs() {
        let faulty = scenario(model, info.explored.0, Some(info.name), &[]);
        let report = explored(&faulty, &up_to(states));
        let first = report.found.first().map(|found| &found.invariant[..]);
        assert_eq!(first, Some(info.invariant), "{}: {}", info.name, report.verdict);
    }
}

/// Asserts that the correct protocol passes in each bug's scenario and runs no buggy line. The
/// search is exhaustive for the bugs that `exhaustive` selects, and stops at `states` otherwise.
/// Unchanged small scenarios are skipped, since other tests cover them.
pub fn assert_bug_scenarios_hold<M: Model>(
    model: &M,
    states: usize,
    exhaustive: impl Fn(&str) -> bool,
) {
    let is_small = |name: &str| {
        let mut scenarios = model.scenarios().iter();
        scenarios.any(|info| info.name == name && info.engine == Engine::Explore)
    };
    let mut reports = BTreeMap::new();
    for BugInfo { name, explored: exposing, .. } in model.bugs() {
        let (scenario_name, settings) = *exposing;
        if settings.is_empty() && is_small(scenario_name) {
            continue;
        }
        // Some bugs share a scenario.
        let report = reports.entry(exposing).or_insert_with(|| {
            explored(&scenario(model, scenario_name, None, settings), &up_to(states))
        });
        assert!(report.found.is_empty(), "{name}: {}", report.verdict);
        assert!(report.marks.is_empty(), "{name}: a buggy line ran");
        if exhaustive(name) {
            assert!(report.exhausted, "{name}: its scenario is explored to the end");
            assert!(report.verdict.holds(), "{name}: {}", report.verdict);
        }
    }
}

/// Simulates a scenario until a run violates `invariant`, or any invariant if that is `None`.
pub fn simulated<P: Protocol>(
    scenario: &Scenario<P>,
    invariant: Option<&str>,
    runs: u64,
) -> Simulation<P> {
    let only = invariant.map(str::to_string);
    let campaign = Campaign { threads: 2, only, ..Campaign::new(runs, 1) };
    simulate(scenario, &campaign, &mut NoObserver).expect("a valid scenario")
}

/// Asserts that no simulated run of the scenario fails.
pub fn assert_simulation_holds<M: Model>(
    model: &M,
    name: &str,
    settings: Settings<'_>,
    runs: u64,
) -> Simulation<M::Protocol> {
    let found = simulated(&scenario(model, name, None, settings), None, runs);
    assert_eq!(found.failures, 0, "{name} with {settings:?}: {}", found.verdict);
    found
}

/// Returns the goals that no run reached.
pub fn unreached<P: Protocol>(found: &Simulation<P>) -> Vec<&'static str> {
    found.goals.iter().filter(|(_, runs)| *runs == 0).map(|(name, _)| *name).collect()
}

/// Asserts that the correct protocol passes each bug's simulation and runs no buggy line.
pub fn assert_bug_simulations_hold<M: Model>(model: &M, runs: u64) {
    let simulations: BTreeSet<_> = model.bugs().iter().map(|info| info.simulated).collect();
    for (name, settings) in simulations {
        let found = assert_simulation_holds(model, name, settings, runs);
        assert!(found.marks.is_empty(), "{name} with {settings:?}: a buggy line ran");
    }
}

/// Asserts that the bugs are listed in this order, and have the same names on the command line and
/// in files.
pub fn assert_bug_names<B: Copy + PartialEq + Debug + DeserializeOwned>(
    listed: &[BugInfo],
    bugs: &[B],
    name: fn(B) -> &'static str,
    from_name: fn(&str) -> Option<B>,
) {
    let listed: Vec<&str> = listed.iter().map(|info| info.name).collect();
    assert_eq!(listed, bugs.iter().map(|bug| name(*bug)).collect::<Vec<_>>());
    for bug in bugs {
        assert_eq!(from_name(name(*bug)), Some(*bug));
        let deserialized: Result<B, Misread> = B::deserialize(name(*bug).into_deserializer());
        assert_eq!(deserialized, Ok(*bug), "its name in files is that on the command line");
    }
    assert_eq!(from_name("no-such-bug"), None);
}
