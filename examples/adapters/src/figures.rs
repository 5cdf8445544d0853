//! The rows of the table in README.md.
#![allow(clippy::disallowed_types, reason = "the table says how long a check took")]

use std::path::Path;
use std::time::Instant;

use splitbrain::engine::Saved;
use splitbrain::testing::Checked;
use splitbrain::{Scenario, Verdict};

/// Explores a scenario, and prints a row that says what came of it. A counterexample is saved in
/// `counterexamples/`, and told on standard error.
pub fn explore<P: Saved>(version: &str, bounds: &str, scenario: &Scenario<P>) {
    row(version, ("explored", bounds), || scenario.explore());
}

/// The same of so many simulated runs.
pub fn simulate<P: Saved>(version: &str, scenario: &Scenario<P>, runs: u64) {
    row(version, ("simulated", "storms"), || scenario.simulate(runs, 1));
}

fn row<P: Saved>(version: &str, (how, system): (&str, &str), check: impl FnOnce() -> Checked<P>) {
    let began = Instant::now();
    let checked = check();
    let seconds = began.elapsed().as_secs_f64();
    let came_of_it = match (&checked.verdict, &checked.counterexample) {
        (Verdict::Holds { .. }, _) => "holds".to_string(),
        (Verdict::Violated { invariant, .. }, Some((scenario, file))) => {
            let folder = Path::new("counterexamples").join(version.replace(' ', "-"));
            file.save(&folder.join(format!("{how}.json"))).expect("a folder that can be written");
            eprintln!("{}", file.story(scenario).steps_in_words().join("\n"));
            let (steps, minimality) = (file.length(), file.minimality.in_words());
            format!("breaks `{invariant}` in {steps} steps ({minimality})")
        }
        (verdict, _) => verdict.to_string(),
    };
    let covered = match checked.covered.runs {
        0 => format!("{} states", grouped(checked.covered.states as u64)),
        1 => "1 run".to_string(),
        runs => format!("{} runs", grouped(runs)),
    };
    println!("| {version} | {how}: {system} | {came_of_it} | {covered} | {seconds:.1} |");
}

/// A number as people write it: 120,798.
fn grouped(number: u64) -> String {
    match number {
        0..1_000 => number.to_string(),
        _ => format!("{},{:03}", grouped(number / 1_000), number % 1_000),
    }
}
