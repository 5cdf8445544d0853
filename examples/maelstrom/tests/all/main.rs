//! Runs real nodes under `splitbrain-maelstrom`.

#![cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]

mod bugs;
mod challenges;
#[path = "../../../../tests/golden.rs"]
mod golden;
mod lesson;
mod mistakes;
mod saved;

use splitbrain::engine::NoObserver;
use splitbrain_maelstrom::{Counterexample, Error, Options, Property, Report};

const NODE: &str = env!("CARGO_BIN_EXE_maelstrom-node");
const MAX_LINES: usize = 25;

fn is_thorough() -> bool {
    std::env::var_os("THOROUGH").is_some()
}

fn try_test(bin: &str, flags: &str) -> Result<Report, Error> {
    let words = Vec::from_iter(["--bin", bin].into_iter().chain(flags.split_whitespace()));
    let report = splitbrain_maelstrom::test(&Options::parse(&words)?, &mut NoObserver)?;
    println!("{flags}\n{report}");
    Ok(report)
}

fn test(bin: &str, flags: &str) -> Report {
    try_test(bin, flags).unwrap()
}

/// Tests the Rust node. `flags` may start with a bug, and override those of a small test.
fn test_node(workload: &str, flags: &str) -> Report {
    test(NODE, &format!("-w {workload} --node-count 3 --time-limit 2 --rate 50 {workload} {flags}"))
}

#[track_caller]
fn assert_holds(report: &Report) {
    assert!(report.result.holds(), "{}", report.result);
}

#[track_caller]
fn assert_violates(report: &Report, property: Property) -> &Counterexample {
    let found = report.counterexample.as_ref().expect("a violation");
    assert_eq!(found.property, property);
    assert!(found.trace.lines().count() <= MAX_LINES);
    found
}
