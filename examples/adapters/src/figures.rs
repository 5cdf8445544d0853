//! Prints the rows of the results table in README.md.
#![allow(clippy::disallowed_types, reason = "the table says how long a check took")]

use std::path::Path;
use std::time::Instant;

use splitbrain::engine::Saved;
use splitbrain::simulate::Sampler;
use splitbrain::testing::{Checked, SimulationOptions};
use splitbrain::{Scenario, Verdict};

/// Explores a scenario and prints its row. A counterexample is saved in `counterexamples/` and
/// printed to standard error.
pub fn explore<P: Saved>(version: &str, bounds: &str, scenario: &Scenario<P>) {
    row(version, ("explored", bounds), || scenario.explore());
}

/// Simulates `runs` timed runs of a scenario, and reports the result like [`explore`].
pub fn simulate<P: Saved>(version: &str, scenario: &Scenario<P>, runs: u64) {
    row(version, ("simulated", "random faults"), || {
        scenario.simulate_using(&SimulationOptions::new(runs, 1).sampler(Sampler::Timed))
    });
}

fn row<P: Saved>(
    version: &str,
    (engine, system): (&str, &str),
    check: impl FnOnce() -> Checked<P>,
) {
    let started = Instant::now();
    let checked = check();
    let seconds = started.elapsed().as_secs_f64();
    let result = match (&checked.verdict, &checked.counterexample) {
        (Verdict::Holds { .. }, _) => "holds".to_string(),
        (Verdict::Violated { invariant, .. }, Some((scenario, file))) => {
            let folder = Path::new("counterexamples").join(version.replace(' ', "-"));
            file.save(&folder.join(format!("{engine}.json"))).expect("a writable directory");
            eprintln!("{}", file.render(scenario).steps_in_words().join("\n"));
            let (steps, minimality) = (file.length(), file.minimality.in_words());
            format!("violates `{invariant}` in {steps} steps ({minimality})")
        }
        (verdict, _) => verdict.to_string(),
    };
    let covered = match checked.covered.runs {
        0 => format!("{} states", grouped(checked.covered.states as u64)),
        1 => "1 run".to_string(),
        runs => format!("{} runs", grouped(runs)),
    };
    println!("| {version} | {engine}: {system} | {result} | {covered} | {seconds:.1} |");
}

/// Formats a number with thousands separators: 120,798.
fn grouped(number: u64) -> String {
    match number {
        0..1_000 => number.to_string(),
        _ => format!("{},{:03}", grouped(number / 1_000), number % 1_000),
    }
}
