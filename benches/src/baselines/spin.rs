//! Runs Spin on two-phase commit: exact, depth first, without reductions.
//!
//! Spin generates a C program from the model. Only the run of that program is timed, and its memory
//! is taken from its own report.

use std::path::Path;
use std::process::{Command, Stdio};

use crate::measure::{Counts, Measured, Meter, Outcome, Scope};

/// The model, in Promela.
const MODEL: &str = include_str!("two_phase.pml");

/// The memory limit of the search, in megabytes.
const MEMORY: u32 = 16_384;

/// Explores two-phase commit with `resources` resource managers.
pub fn search(resources: u8) -> Outcome {
    for (program, version, package) in [("spin", "-V", "spin"), ("cc", "--version", "gcc")] {
        if !is_installed(program, version) {
            let why = format!("{program} is not installed (Debian: apt-get install {package})");
            return Outcome::Unavailable { why };
        }
    }
    try_search(resources).map_or_else(|why| Outcome::Failed { why }, Outcome::Measured)
}

fn is_installed(program: &str, version: &str) -> bool {
    let result = Command::new(program).arg(version).stdin(Stdio::null()).output();
    result.is_ok_and(|output| output.status.success())
}

fn try_search(resources: u8) -> Result<Measured, String> {
    let dir = tempfile::tempdir()
        .map_err(|error| format!("cannot create a directory for Spin: {error}"))?;
    let model = dir.path().join("two_phase.pml");
    std::fs::write(&model, MODEL)
        .map_err(|error| format!("cannot write the model for Spin: {error}"))?;
    run(dir.path(), "spin", &[&format!("-DN={resources}"), "-a", "two_phase.pml"])?;
    patch_count_format(&dir.path().join("pan.c"))?;
    let memory = format!("-DMEMLIM={MEMORY}");
    let flags = ["-O2", "-DSAFETY", "-DNOREDUCE", &memory, "-o", "pan", "pan.c"];
    run(dir.path(), "cc", &flags)?;
    let program = dir.path().join("pan");
    let meter = Meter::start(Scope::Children);
    let report = run(dir.path(), &program.display().to_string(), &[&hash_size_flag(resources)])?;
    let (seconds, clock) = meter.seconds();
    parse_report(&report, seconds, clock)
}

/// Patches Spin's program to print counts in full. By default it prints only eight digits.
fn patch_count_format(program: &Path) -> Result<(), String> {
    let describe = |error| format!("cannot patch Spin's program: {error}");
    let text = std::fs::read_to_string(program).map_err(describe)?;
    std::fs::write(program, text.replace("%9.8g", "%9.0f")).map_err(describe)
}

/// Returns the flag that sizes the hash table to about one slot per state, which wastes neither
/// time nor memory. Five resource managers give 8,832 states, and each further one multiplies
/// them by about six.
fn hash_size_flag(resources: u8) -> String {
    let states = 8_832.0 * 5.85_f64.powi(i32::from(resources) - 5);
    format!("-w{}", states.log2().ceil().max(10.0))
}

fn run(dir: &Path, program: &str, arguments: &[&str]) -> Result<String, String> {
    let result = Command::new(program).args(arguments).current_dir(dir).output();
    let output = result.map_err(|error| format!("cannot run {program}: {error}"))?;
    let report = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        Ok(report)
    } else {
        let stderr = String::from_utf8_lossy(&output.stderr);
        Err(format!("{program} ended with {}: {report}{stderr}", output.status))
    }
}

/// Parses Spin's report.
fn parse_report(report: &str, seconds: f64, clock: f64) -> Result<Measured, String> {
    let number = |label: &str| {
        let line = report.lines().find(|line| line.contains(label))?;
        line.split_whitespace().next()?.parse::<f64>().ok()
    };
    let complete = report.contains("errors: 0") && !report.contains("error:");
    let (true, Some(states), Some(transitions)) =
        (complete, number("states, stored"), number("transitions (="))
    else {
        return Err(format!("Spin did not complete its search: {report}"));
    };
    // Spin counts the initial state as a transition, and its depth is not that of a shortest path.
    let counts = Counts { states: states as u64, transitions: transitions as u64 - 1, depth: None };
    let megabytes = number("total actual memory usage");
    let bytes = megabytes.map(|megabytes| (megabytes * 1_048_576.0) as u64);
    Ok(Measured { counts, seconds, clock, bytes })
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPORT: &str = "State-vector 28 byte, depth reached 10, errors: 0\n\
                          \x20     288 states, stored\n\
                          \x20     858 states, matched\n     1146 transitions (= stored+matched)\n\
                          \x20  32.653\ttotal actual memory usage\n";

    #[test]
    fn reports_are_parsed_and_errors_are_detected() {
        let measured = parse_report(REPORT, 1.0, 1.0).expect("a whole report");
        let counts = Counts { states: 288, transitions: 1_145, depth: None };
        assert_eq!(measured.counts, counts);
        assert_eq!(measured.bytes.map(|bytes| bytes / 1_048_576), Some(32));
        for wrong in [
            REPORT.replace("errors: 0", "errors: 1"),
            format!("error: max search depth too small\n{REPORT}"),
            REPORT.replace("states, stored", ""),
        ] {
            assert!(parse_report(&wrong, 1.0, 1.0).is_err(), "{wrong}");
        }
    }
}
