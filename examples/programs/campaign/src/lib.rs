//! Runs checks and prints their results. The environment variables `RUNS` and `SEED` turn a short
//! simulation into a long campaign. `TIME_LIMIT` stops each check after that many seconds, which
//! makes it inconclusive unless it has found a violation. With `TRACE=1`, the checks that do not
//! shrink print the steps of their failures.

use std::ops::Range;
use std::time::Duration;

use splitbrain::Scenario;
use splitbrain::counterexample::{Counterexample, FoundBy};
use splitbrain::engine::{NoObserver, Saved};
use splitbrain::explore::ExploreOptions;
use splitbrain::shrink::Minimality;
use splitbrain::simulate::{Campaign, Failure, Outcome, Simulation, plan_of, record};
use splitbrain::testing::{Checked, SimulationOptions};

/// The number of runs after which [`assert_finds`] gives up.
const MAX_RUNS: u64 = 2048;
/// The most kinds of failure that one simulation prints.
const MAX_KINDS: usize = 32;

/// Simulates `runs` runs from seed 1, unless `RUNS` or `SEED` is set.
pub fn simulate<P: Saved>(scenario: &Scenario<P>, runs: u64) -> Checked<P> {
    let checked = scenario.simulate_using(
        &SimulationOptions::new(number("RUNS", runs), number("SEED", 1)).time(time_limit()),
    );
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

/// Asserts that `runs` runs hold. Unlike [`simulate`], it prints each kind of failure, and shrinks
/// none. `TIME_LIMIT` does not apply.
#[track_caller]
pub fn assert_holds<P: Saved>(scenario: &Scenario<P>, runs: u64) {
    let verdict = survey(scenario, 0..number("RUNS", runs)).verdict;
    assert!(verdict.holds(), "{verdict}");
}

/// Simulates at least `RUNS` runs, and until one violates `invariant`. Failures are printed as by
/// [`assert_holds`]. Returns the reason for the violation.
#[track_caller]
pub fn assert_finds<P: Saved>(scenario: &Scenario<P>, invariant: &str) -> String {
    let mut runs = 0..number("RUNS", 1).max(1);
    while runs.start < MAX_RUNS {
        let Simulation { failure, others, verdict, evidence, .. } = survey(scenario, runs.clone());
        let mut failures = failure.into_iter().chain(others);
        if let Some(found) = failures.find(|failure| failure.violation.invariant == invariant) {
            assert!(found.replays, "run {} does not replay", found.run);
            return found.violation.reason;
        }
        assert!(evidence.omitted.is_empty(), "{verdict}");
        runs = runs.end..2 * runs.end;
    }
    panic!("`{invariant}` is not violated in {} runs", runs.start)
}

/// Simulates all of `runs`, and prints the first failure of each kind.
fn survey<P: Saved>(scenario: &Scenario<P>, runs: Range<u64>) -> Simulation<P> {
    let campaign = Campaign {
        first: runs.start,
        keep_going: true,
        keeps: MAX_KINDS,
        ..Campaign::new(runs.end - runs.start, number("SEED", 1))
    };
    let result = splitbrain::simulate::simulate(scenario, &campaign, &mut NoObserver).unwrap();
    println!("{}: {} runs, {} steps", scenario.name, result.runs, result.tally.steps);
    for failure in result.failure.iter().chain(&result.others) {
        let Failure { seed, run, violation, trace, alike, .. } = failure.clone();
        println!("  {alike} like run {run}: `{}`: {}", violation.invariant, violation.reason);
        if number("TRACE", 0) != 0 {
            let by = FoundBy::Simulate { seed, run };
            let file = Counterexample::new(scenario, trace, violation, by, Minimality::AsFound);
            println!("{}", file.render(scenario).steps_in_words().join("\n"));
        }
    }
    result.evidence.omitted.iter().for_each(|omission| println!("  inconclusive: {omission}"));
    result
}

/// Explores the scenario to the end, or to the first violation.
pub fn explore<P: Saved>(scenario: &Scenario<P>) -> Checked<P> {
    let checked = scenario.explore_using(&ExploreOptions::new().reduce(false).time(time_limit()));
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
    let number = text.to_str().and_then(|text| text.parse().ok());
    number.unwrap_or_else(|| panic!("{name} must be a number, not {text:?}"))
}
