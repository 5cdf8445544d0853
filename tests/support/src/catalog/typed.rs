//! Helpers for the tests of single models, with their own protocol types.

use splitbrain::catalog::{Model, build};
use splitbrain::explore::{Exploration, Limits};
use splitbrain::simulate::{Campaign, Simulation};
use splitbrain::{Protocol, Scenario};

use crate::engine::{run_campaign, run_search};

/// Values for parameters.
pub type Settings<'a> = &'a [(&'a str, u64)];

/// States, transitions, depth.
pub type Counts = (usize, u64, u32);

/// Builds a scenario from the catalog.
pub fn scenario<M: Model>(
    model: &M,
    name: &str,
    bug: Option<&str>,
    settings: Settings<'_>,
) -> Scenario<M::Protocol> {
    let parameters = settings.iter().map(|(name, value)| (name.to_string(), *value)).collect();
    build(model, name, bug, &parameters).unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// Limits a search to `states` states.
pub fn up_to(states: usize) -> Limits {
    Limits { states: Some(states), ..Limits::default() }
}

/// Limits a search to one invariant and `states` states.
pub fn only(invariant: &str, states: usize) -> Limits {
    Limits { only: Some(invariant.to_string()), ..up_to(states) }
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
    let report = run_search(&scenario(model, name, Some(bug), settings), limits);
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
    let name = &scenario.name;
    let report = run_search(scenario, limits);
    assert!(report.verdict.holds(), "{name}: {}", report.verdict);
    assert!(report.exhausted, "{name} is explored to the end");
    assert!(report.marks.is_empty(), "{name}: a buggy line ran");
    let unreached: Vec<_> = report.goals.iter().filter(|(_, depth)| depth.is_none()).collect();
    assert!(unreached.is_empty(), "{name} never reaches {unreached:?}");
    report
}

/// Simulates a scenario until a run violates `invariant`, or any invariant if that is `None`.
pub fn simulated<P: Protocol>(
    scenario: &Scenario<P>,
    invariant: Option<&str>,
    runs: u64,
) -> Simulation<P> {
    let only = invariant.map(str::to_string);
    let campaign = Campaign { threads: 2, only, ..Campaign::new(runs, 1) };
    run_campaign(scenario, &campaign)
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
