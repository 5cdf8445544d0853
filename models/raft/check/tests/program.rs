//! Runs `check-raft` as a user would.

use std::process::Command;

use splitbrain::catalog::{AnyModel, Engine};
use splitbrain_raft::RaftModel;
use test_support::deadline::TimedCommand;
use test_support::golden::pin;

/// Returns the program's exit code, standard output and standard error.
fn run(arguments: &[&str]) -> (i32, String, String) {
    let output =
        Command::new(env!("CARGO_BIN_EXE_check-raft")).args(arguments).output_in_time().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

/// The output of `splitbrain check raft --runs 20`.
const COMMAND_LINE: &str = include_str!("../../../../cli/tests/goldens/check-raft.txt");

#[test]
#[ignore = "slow"]
fn the_details_have_the_full_bounds_and_the_faults() {
    let (code, out, _) = run(&["--details", "--runs", "20"]);
    assert_eq!(code, 0, "{out}");
    pin(&out);
}

/// `.ci/run` runs the program with its default number of runs.
#[test]
fn the_report_has_every_verdict_and_bound_and_fits_on_a_screen() {
    let (code, out, _) = run(&["--runs", "20"]);
    assert_eq!(code, 0, "{out}");
    let fits = |line: &str| line.chars().count() <= 100;
    assert!(out.lines().count() <= 30 && out.lines().all(fits), "{out}");
    let (bounds, _) = COMMAND_LINE.rsplit_once("\n\n").unwrap();
    assert!(out.starts_with(bounds) && out.contains("--details"), "{out}");
    for info in RaftModel.scenarios() {
        let passed = out.matches(&format!("✓ raft {} ", info.name)).count();
        assert_eq!(passed, usize::from(info.engine != Engine::ExploreDeep), "{}: {out}", info.name);
    }
}

#[test]
fn a_known_bug_prints_its_counterexample() {
    let (code, out, _) = run(&["forgot-vote"]);
    assert_eq!(code, 1, "{out}");
    assert!(out.contains("restart") && out.contains("RequestVote"), "{out}");
    pin(&out);
}

#[test]
fn bad_arguments_are_usage_errors() {
    let (code, out, error) = run(&["forgot-voet"]);
    assert_eq!((code, out.as_str()), (2, ""));
    pin(&error);

    let (code, out, error) = run(&["forgot-vote", "double-vote"]);
    assert_eq!((code, out.as_str()), (2, ""));
    pin(&error);

    for runs in ["0", "many"] {
        let (code, out, error) = run(&["--runs", runs]);
        assert_eq!((code, out.as_str()), (2, ""));
        pin(&error);
    }
}

#[test]
fn help_lists_every_bug() {
    let (code, out, _) = run(&["--help"]);
    assert_eq!(code, 0);
    assert!(RaftModel.bugs().iter().all(|bug| out.contains(bug.name)), "{out}");
}
