//! The warnings of `check`, and their flags.

use std::path::Path;

use splitbrain::catalog::{Catalog, Scenarios};
use test_support::files::{file_names, read_text, with_extension};
use test_support::golden::{line_with, pin, pin_case};
use test_support::protocols::counter::{Flaw, counted, unchecked};

use super::{CommandOutput, parse_json, run_cli_in};

/// Runs a command on a model whose scenario holds, but asks for too little.
fn run(dir: &Path, flaw: Flaw, arguments: &str) -> CommandOutput {
    let scenario = unchecked(Some(flaw)).invariant(counted());
    run_cli_in(
        dir,
        "mine",
        &Catalog::new().with(Scenarios::new("counter").check(scenario)),
        arguments,
    )
}

/// Returns the exit code of `check` and the names of its warnings.
fn check(flaw: Flaw, flags: &str) -> (u8, Vec<String>) {
    let dir = tempfile::tempdir().unwrap();
    let (code, out, err) =
        run(dir.path(), flaw, &format!("check counter --runs 20 --json --no-save {flags}"));
    assert!(code != 2 && file_names(&dir).is_empty(), "{err}");
    let report = parse_json(&out);
    assert_eq!(report["exit_code"], code);
    let warnings = report["warnings"].as_array().unwrap().iter();
    (code, warnings.map(|warning| warning["name"].as_str().unwrap().to_string()).collect())
}

#[test]
fn short_checks_need_a_flag_and_only_denied_warnings_change_the_exit_code() {
    let cases: [(&str, u8, &[&str]); 5] = [
        ("", 0, &["no-progress"]),
        ("--short-checks", 0, &["no-progress", "excluded-crash"]),
        ("--knockouts --allow no-progress", 0, &["unneeded-timer"]),
        ("--short-checks --deny-warnings --allow no-progress", 5, &["excluded-crash"]),
        ("--short-checks --deny-warnings --allow no-progress,excluded-crash", 0, &[]),
    ];
    for (flags, code, names) in cases {
        let (found_code, found) = check(Flaw::ForgetsIds, flags);
        assert_eq!(found, names, "{flags}");
        assert_eq!(found_code, code, "{flags}");
    }
}

#[test]
fn the_trace_of_a_warning_is_saved_apart_and_replays() {
    // `check` repeats scripts here, so `ReusesIds` is a failure.
    for flaw in [Flaw::ForgetsIds, Flaw::NeverRetries] {
        let dir = tempfile::tempdir().unwrap();
        let arguments = "check counter --runs 20 --short-checks --save DIR";
        let (code, out, err) = run(dir.path(), flaw, arguments);
        assert_eq!((code, file_names(&dir)), (0, vec!["warnings".to_string()]), "{out}{err}");
        pin_case(&format!("{flaw:?}"), &out[out.find("warning").unwrap()..]);

        let (_, file) = line_with(&out, "trace: ").split_once("trace: ").unwrap();
        let (code, out, err) = run(dir.path(), flaw, &format!("replay {file}"));
        assert!(code == 1 && out.contains("exactly as recorded"), "{out}{err}");
    }
}

#[test]
fn only_the_file_of_a_check_says_that_its_fix_must_hold_beyond_the_bounds() {
    for (command, is_marked) in [("check", true), ("simulate", false)] {
        let dir = tempfile::tempdir().unwrap();
        let arguments = format!("{command} counter --runs 20 --save DIR");
        let (code, out, err) = run(dir.path(), Flaw::ReusesIds, &arguments);
        assert_eq!(code, 1, "{out}{err}");
        let file = read_text(&with_extension(&dir, "json")[0]);
        assert_eq!(file.contains(r#""check": {"budget":1.0"#), is_marked, "{file}");
    }
}

#[test]
fn an_unknown_warning_is_an_error() {
    let (code, _, err) =
        run(Path::new("unused"), Flaw::ForgetsIds, "check counter --allow progress");
    assert_eq!(code, 2);
    pin(line_with(&err, "progress"));
}
