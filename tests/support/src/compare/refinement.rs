//! Searches that only a refinement decides.

use splitbrain::explore::{Exploration, Limits};
use splitbrain::{Protocol, Scenario};

use crate::engine::run_search;

/// The default name of the invariant.
pub const NAME: &str = "refinement";

/// Explores a scenario until it violates its refinement.
pub fn explored<P: Protocol>(scenario: &Scenario<P>, limits: &Limits) -> Exploration<P> {
    let limits = Limits { only: Some(NAME.to_string()), ..limits.clone() };
    run_search(scenario, &limits)
}

/// Removes the invariants and goals, so that only a refinement can decide the verdict.
pub fn without_checks<P: Protocol>(mut scenario: Scenario<P>) -> Scenario<P> {
    scenario.invariants.clear();
    scenario.goals.clear();
    scenario.simulation_config_mut().progress = None;
    scenario
}
