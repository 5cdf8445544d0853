//! Runs `check-raft` as a user would.

use std::process::Command;

use splitbrain::catalog::{AnyModel, Engine};
use splitbrain_raft::RaftModel;

/// Returns the program's exit code, standard output and standard error.
fn run(arguments: &[&str]) -> (i32, String, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_check-raft")).args(arguments).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

#[test]
fn every_quick_scenario_holds_and_the_report_fits_on_a_screen() {
    let (code, out, _) = run(&[]);
    assert_eq!(code, 0, "{out}");
    assert!(out.lines().count() <= 30 && out.lines().all(|line| line.len() <= 100), "{out}");

    let (checks, bounds) = out.split_once("Bounds and assumptions:").unwrap();
    for info in RaftModel.scenarios() {
        let is_its = |line: &&str| line.starts_with(&format!("{} ", info.name));
        let held = checks.lines().filter(is_its).filter(|line| line.contains(" holds: ")).count();
        assert_eq!(held, usize::from(info.engine != Engine::ExploreDeep), "{}: {out}", info.name);
    }
    for shared in ["3 nodes (except retry, storm-5)", "heartbeats never fire"] {
        assert_eq!(bounds.matches(shared).count(), 1, "{shared}: {out}");
    }
    assert!(bounds.contains("2 nodes") && bounds.contains("unordered links"), "{out}");
}

#[test]
fn a_known_bug_prints_its_counterexample() {
    let (code, out, _) = run(&["forgot-vote"]);
    assert_eq!(code, 1, "{out}");
    assert!(out.contains("restart") && out.contains("RequestVote"), "{out}");
    assert!(out.contains("violated: election-safety: term 1 has two leaders"), "{out}");
}

#[test]
fn bad_arguments_are_usage_errors() {
    let (code, out, error) = run(&["forgot-voet"]);
    assert_eq!((code, out.as_str()), (2, ""));
    assert!(error.contains("no bug `forgot-voet`") && error.contains("forgot-vote"), "{error}");

    let (code, out, error) = run(&["forgot-vote", "double-vote"]);
    assert_eq!((code, out.as_str()), (2, ""));
    assert!(error.contains("at most one argument"), "{error}");
}

#[test]
fn help_lists_every_bug() {
    let (code, out, _) = run(&["--help"]);
    assert_eq!(code, 0);
    assert!(RaftModel.bugs().iter().all(|bug| out.contains(bug.name)), "{out}");
}
