//! The short reports: they are short, and omit no bound, assumption or warning.

use serde_json::Value;

use super::golden::{golden, pin, pin_lines};
use super::{parse_json, splitbrain, toy};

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
    let report = parse_json(&splitbrain("check raft --runs 20 --json").1);
    for check in report["checks"].as_array().expect("checks") {
        let bounds = if check["engine"] == "explore" { "bounds" } else { "assumptions" };
        assert!(check["system"][bounds].is_array(), "{check}");
        let lists = [&check["system"][bounds], &check["untested"], &check["recovery"]];
        pin_lines(&Vec::from_iter(lists.into_iter().filter_map(Value::as_array).flatten()));
    }
}

#[test]
fn details_add_statistics_and_default_parameters() {
    for command in
        ["explore toy --clients 3", "simulate toy --clients 3 --runs 20", "check toy --runs 20"]
    {
        let (code, short, _) = toy(command);
        let (details_code, full, _) = toy(&format!("{command} --details"));
        assert_eq!((code, details_code), (0, 0), "{command}");
        assert_eq!(short.contains("clients 3"), command.contains("--clients"), "{short}");
        pin_lines(&Vec::from_iter(full.lines().filter(|line| !short.contains(line))));
        assert_eq!(toy(&format!("{command} --json")), toy(&format!("{command} --json --details")));
    }
}

#[test]
fn a_failure_starts_with_its_reason_diagram_and_replay_command() {
    let dir = tempfile::tempdir().expect("a folder");
    for command in ["explore", "simulate", "check"] {
        let line = format!("{command} toy --bug always-grants --save DIR");
        let (_, out, _) = super::toy_in(dir.path(), &line);
        let parts = ["one-inside: ", "┌", "toy replay ", " one-inside\n"];
        let out = out.replace(';', "\n");
        let positions = parts.map(|part| out.find(part).unwrap_or_else(|| panic!("{part}: {out}")));
        assert!(positions.is_sorted(), "{out}");
    }
}

#[test]
fn the_reason_of_a_simulated_failure_is_that_of_its_shrunk_trace() {
    let command = "simulate lock --bug no-fencing --first-run 18 --runs 1 --no-save";
    let report = parse_json(&splitbrain(&format!("{command} --json")).1);
    let shrunk = report["failure"]["counterexample"]["reason"].as_str().expect("a reason");
    assert!(!report["verdict"].to_string().contains(shrunk), "shrinking changes the reason");
    let out = unwrapped(&splitbrain(command).1);
    assert!(out.contains(&format!("tokens-never-decrease: {shrunk} ")), "{out}");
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
