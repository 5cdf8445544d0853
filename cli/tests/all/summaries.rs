//! The short reports: they are short, and omit no bound, assumption or warning.

use serde_json::Value;

use super::golden::{golden, pin};
use super::{splitbrain, toy};

/// The short forms in the JSON report of `check raft`, and what its text says instead.
const REWORDED: [(&str, &str); 9] = [
    ("set links: any order, any loss, any number of copies", "lose or duplicate any message"),
    ("no faults", "no crashes"),
    ("in turns at n0, n1", "only at n0, then at n1"),
    ("in turns at n0", "only once, at n0"),
    ("after 8 steps", "starts after 8 scripted steps"),
    ("perhaps not tested", "may hold trivially"),
    (" (their monitors recorded nothing)", ""),
    ("within at most", "always becomes true, in the worst case after"),
    ("with the messages in flight delivered or all lost", "even if all messages still in flight"),
];

fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn check_raft_takes_at_most_34_lines_and_has_every_bound_and_note() {
    let (code, summary, err) = splitbrain("check raft --runs 20 --no-progress");
    assert_eq!(code, 0, "{summary}{err}");
    // The program `check-raft` must print the same.
    golden("cli/tests/goldens/check-raft.txt", &summary);
    assert!(summary.lines().count() <= 34, "{summary}");
    let summary = unwrapped(&summary);
    let report: Value =
        serde_json::from_str(&splitbrain("check raft --runs 20 --json").1).expect("JSON");
    for check in report["checks"].as_array().expect("checks") {
        let bounds = if check["engine"] == "explore" { "bounds" } else { "assumptions" };
        assert!(check["system"][bounds].is_array(), "{check}");
        let lists = [&check["system"][bounds], &check["untested"], &check["recovery"]];
        for text in lists.into_iter().filter_map(Value::as_array).flatten() {
            for part in text.as_str().expect("text").split("; ") {
                let reword = |part: String, (short, long): &(&str, &str)| part.replace(short, long);
                let part = REWORDED.iter().fold(part.to_string(), reword);
                assert!(summary.contains(&part), "`{part}` is not in {summary}");
            }
        }
    }
}

#[test]
fn details_add_statistics_and_default_parameters() {
    for (command, rows) in [
        ("explore toy --clients 3", ["  searched ", "  goals ", "crashes 0"]),
        ("simulate toy --clients 3 --runs 20", ["  fingerprint ", "  goals ", "crashes 0"]),
        ("check toy --runs 20", ["  searched ", "  fingerprint ", "  invariants "]),
    ] {
        let (code, short, _) = toy(command);
        let (details_code, full, _) = toy(&format!("{command} --details"));
        assert_eq!((code, details_code), (0, 0), "{command}");
        assert_eq!(short.contains("clients 3"), command.contains("--clients"), "{short}");
        for row in rows {
            assert!(!short.contains(row) && full.contains(row), "{row}:\n{short}{full}");
        }
        assert_eq!(toy(&format!("{command} --json")), toy(&format!("{command} --json --details")));
    }
}

#[test]
fn a_failure_starts_with_its_reason_diagram_and_replay_command() {
    let dir = tempfile::tempdir().expect("a folder");
    for command in ["explore", "simulate", "check"] {
        let line = format!("{command} toy --bug always-grants --save DIR");
        let (_, out, _) = super::toy_in(dir.path(), &line);
        let parts = ["  violated  ", "┌", "  replay  ", "  covered  ", "  invariants  "];
        let positions = parts.map(|part| out.find(part).unwrap_or_else(|| panic!("{part}: {out}")));
        assert!(positions.is_sorted(), "{out}");
    }
}

#[test]
fn the_reason_of_a_simulated_failure_is_that_of_its_shrunk_trace() {
    let command = "simulate lock --bug no-fencing --first-run 18 --runs 1 --no-save";
    let report: Value =
        serde_json::from_str(&splitbrain(&format!("{command} --json")).1).expect("JSON");
    let shrunk = report["failure"]["counterexample"]["reason"].as_str().expect("a reason");
    assert!(!report["verdict"].to_string().contains(shrunk), "shrinking changes the reason");
    let out = unwrapped(&splitbrain(command).1);
    assert!(out.contains(&format!("violated tokens-never-decrease: {shrunk} trace ")), "{out}");
}

#[test]
fn a_simulation_warns_of_parameters_that_bound_only_exploration() {
    let (_, out, _) = splitbrain("simulate raft --runs 1 --crashes 2 --check-quorum 1 --nodes 5");
    pin(&out);
}

#[test]
fn a_pass_with_fingerprints_states_the_odds_of_a_missed_state() {
    let (code, out, err) =
        splitbrain("explore raft --nodes 7 --depth 5 --elections 1 --fingerprint 64");
    assert_ne!(code, 2, "{err}");
    pin(&out);
}
