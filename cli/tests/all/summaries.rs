//! The short reports: they are short, and omit no bound, assumption or warning.

use serde_json::Value;

use super::golden::golden;
use super::{splitbrain, toy};

fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn check_raft_takes_at_most_30_lines_and_has_every_bound_and_note() {
    let (code, summary, err) = splitbrain("check raft --runs 20 --no-progress");
    assert_eq!(code, 0, "{summary}{err}");
    // The program `check-raft` must print the same.
    golden("cli/tests/goldens/check-raft.txt", &summary);
    assert!(summary.lines().count() <= 30, "{summary}");
    assert!(summary.contains("\n9 checks: 9 passed\n") && summary.contains("--deep"), "{summary}");
    let summary = unwrapped(&summary);
    let report: Value =
        serde_json::from_str(&splitbrain("check raft --runs 20 --json").1).expect("JSON");
    for check in report["checks"].as_array().expect("checks") {
        let bounds = if check["engine"] == "explore" { "bounds" } else { "assumptions" };
        assert!(check["system"][bounds].is_array(), "{check}");
        let lists = [&check["system"][bounds], &check["untested"], &check["recovery"]];
        for text in lists.into_iter().filter_map(Value::as_array).flatten() {
            for part in text.as_str().expect("text").split("; ") {
                assert!(summary.contains(part), "`{part}` is not in {summary}");
            }
        }
    }
    assert!(summary.contains("all but crash: set links"), "{summary}");
}

#[test]
fn details_add_statistics_and_default_parameters() {
    for (command, rows) in [
        ("explore toy --clients 3", ["  searched ", "  goals ", "crashes 0"]),
        ("simulate toy --clients 3 --runs 20", ["  fingerprint ", "  goals ", "crashes 0"]),
        ("check toy --runs 20", ["  searched ", "  fingerprint ", "  invariants "]),
    ] {
        let ((code, short, _), (same, full, _)) =
            (toy(command), toy(&format!("{command} --details")));
        assert_eq!((code, same), (0, 0), "{command}");
        assert_eq!(short.contains("clients 3"), command.contains("--clients"), "{short}");
        for row in rows {
            assert!(!short.contains(row) && full.contains(row), "{row}:\n{short}{full}");
        }
        assert_eq!(toy(&format!("{command} --json")), toy(&format!("{command} --json --details")));
    }
}

#[test]
fn a_failure_starts_with_its_reason_diagram_and_replay_command() {
    let folder = tempfile::tempdir().expect("a folder");
    for command in ["explore", "simulate", "check"] {
        let line = format!("{command} toy --bug always-grants --save DIR");
        let (_, out, _) = super::toy_in(folder.path(), &line);
        let parts = ["  violated  ", "┌", "  replay  ", "  covered  ", "  invariants  "];
        let places = parts.map(|part| out.find(part).unwrap_or_else(|| panic!("{part}: {out}")));
        assert!(places.is_sorted(), "{out}");
    }
}

#[test]
fn a_pass_with_fingerprints_states_the_odds_of_a_missed_state() {
    let (code, out, err) =
        splitbrain("explore raft --nodes 7 --depth 5 --elections 1 --fingerprint 64");
    assert_ne!(code, 2, "{err}");
    assert!(unwrapped(&out).contains("the odds that one was missed are at most 1 in"), "{out}");
}
