//! Builds scenarios and finds traces for the example programs.

#![allow(dead_code, reason = "each program uses only some of these")]

use splitbrain::catalog::{self, Model};
use splitbrain::engine::NoObserver;
use splitbrain::explain::{RenderedTrace, render};
use splitbrain::explore::{Limits, path_to, reach};
use splitbrain::{Protocol, Scenario};

/// Builds one of a model's scenarios. `settings` overrides its parameters.
pub fn build<M: Model>(
    model: &M,
    scenario: &str,
    bug: Option<&str>,
    settings: &[(&str, u64)],
) -> Result<Scenario<M::Protocol>, String> {
    let settings = settings.iter().map(|&(name, value)| (name.to_string(), value)).collect();
    catalog::build(model, scenario, bug, &settings).map_err(|error| error.to_string())
}

/// Returns a shortest trace to one of a scenario's goals.
pub fn trace_to_goal<P: Protocol>(
    scenario: &Scenario<P>,
    goal: &str,
) -> Result<RenderedTrace, String> {
    let steps = reach(scenario, goal, &Limits::default(), &mut NoObserver)?;
    Ok(render(scenario, &steps, None))
}

/// Returns a shortest trace through a scenario's waypoints.
pub fn trace_via_waypoints<P: Protocol>(scenario: &Scenario<P>) -> Result<RenderedTrace, String> {
    let steps = path_to(scenario, &Limits::default(), &mut NoObserver)?;
    Ok(render(scenario, &steps, None))
}

/// Prints a trace as a list of steps and as a diagram. Only the diagram has the state changes.
pub fn print_briefly(trace: &RenderedTrace) {
    for step in &trace.steps_in_words() {
        println!("{}", step.split(" — ").next().unwrap_or_default());
    }
    println!("\n{}", trace.to_text());
}
