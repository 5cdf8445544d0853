//! Runs checks and prints their results. The environment variables `RUNS` and `SEED` turn a short
//! simulation into a long campaign. `TIME_LIMIT` stops each check after that many seconds, which
//! makes it inconclusive unless it has found a violation.

use std::time::Duration;

use splitbrain::Scenario;
use splitbrain::engine::Saved;
use splitbrain::simulate::{Outcome, plan_of, record};
use splitbrain::testing::Checked;

/// Simulates `runs` runs from seed 1, unless `RUNS` or `SEED` is set.
pub fn simulate<P: Saved>(scenario: &Scenario<P>, runs: u64) -> Checked<P> {
    let checked = scenario.simulate_within(number("RUNS", runs), number("SEED", 1), time_limit());
    println!("{}: {} runs, {} steps", scenario.name, checked.covered.runs, checked.covered.steps);
    print_counterexample(checked)
}

/// Simulates like [`simulate`], but goes on after a failure, and does not shrink it. Returns the
/// outcome of each run. `TIME_LIMIT` does not apply.
pub fn outcomes<P: Saved>(scenario: &Scenario<P>, runs: u64) -> Vec<Outcome> {
    let seed = number("SEED", 1);
    let outcome = |run| record(scenario, &plan_of(scenario, seed, run), (seed, run), None).0;
    (0..number("RUNS", runs)).map(outcome).collect()
}

/// Explores the scenario to the end, or to the first violation.
pub fn explore<P: Saved>(scenario: &Scenario<P>) -> Checked<P> {
    let checked = scenario.explore_within(time_limit());
    println!("{}: {} states", scenario.name, checked.covered.states);
    print_counterexample(checked)
}

fn print_counterexample<P: Saved>(checked: Checked<P>) -> Checked<P> {
    if let Some(rendered) = checked.render() {
        println!("{}", rendered.to_text());
    }
    checked
}

fn time_limit() -> Duration {
    match number("TIME_LIMIT", 0) {
        0 => Duration::MAX,
        seconds => Duration::from_secs(seconds),
    }
}

fn number(name: &str, default: u64) -> u64 {
    let Some(text) = std::env::var_os(name) else { return default };
    let number = text.to_str().and_then(|it| it.parse().ok());
    number.unwrap_or_else(|| panic!("{name} must be a number, not {text:?}"))
}
