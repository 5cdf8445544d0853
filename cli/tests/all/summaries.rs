//! The short reports: they are short, and omit no bound, assumption or warning.

use serde_json::Value;
use test_support::golden::{golden, pin, pin_lines};

use super::{parse_json, splitbrain, toy};

fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
#[ignore = "slow"]
fn check_raft_takes_at_most_35_lines_and_has_every_bound_and_note() {
    let (code, summary, err) = splitbrain("check raft --runs 20 --no-progress");
    assert_eq!(code, 0, "{summary}{err}");
    // The program `check-raft` must print the same.
    golden("cli/tests/goldens/check-raft.txt", &summary);
    assert!(summary.lines().count() <= 35, "{summary}");
    // Five servers take seconds, and have the same kinds of bounds and notes.
    let report = parse_json(&splitbrain("check raft --nodes 3 --runs 20 --json").1);
    for check in report["checks"].as_array().expect("checks") {
        let bounds = if check["engine"] == "explore" { "bounds" } else { "assumptions" };
        assert!(check["system"][bounds].is_array(), "{check}");
        let lists = [&check["system"][bounds], &check["untested"], &check["recovery"]];
        pin_lines(&Vec::from_iter(lists.into_iter().filter_map(Value::as_array).flatten()));
    }
}

#[test]
#[ignore = "slow"]
fn a_pass_of_the_lock_the_crdts_or_the_chain_takes_at_most_35_lines() {
    for model in ["lock", "crdt", "chain"] {
        let (code, out, err) = splitbrain(&format!("check {model} --runs 30 --no-progress"));
        assert_eq!(code, 0, "{out}{err}");
        let fits = |line: &str| line.chars().count() <= 100;
        assert!(out.lines().count() <= 35 && out.lines().all(fits), "{out}");
        pin(&out);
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
        let parts = ["one-inside: ", "▶", "toy replay ", "covered"];
        let positions = parts.map(|part| out.find(part).unwrap_or_else(|| panic!("{part}: {out}")));
        assert!(positions.is_sorted(), "{out}");
    }
}

#[test]
fn the_reason_of_a_simulated_failure_is_that_of_its_shrunk_trace() {
    let command = "simulate lock --bug no-fencing --first-run 51 --runs 1 --no-save";
    let report = parse_json(&splitbrain(&format!("{command} --json")).1);
    let shrunk = report["failure"]["counterexample"]["reason"].as_str().expect("a reason");
    assert!(!report["verdict"].to_string().contains(shrunk), "shrinking changes the reason");
    let out = unwrapped(&splitbrain(command).1);
    assert!(out.contains(&format!("updates-add-up: {shrunk} ")), "{out}");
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

#[test]
fn list_has_one_whole_line_for_each_model_and_the_rest_on_request() {
    let all = parse_json(&splitbrain("list --json").1);
    let out = splitbrain("list").1;
    assert_eq!(out.lines().count(), all["models"].as_array().expect("models").len() + 2);
    assert!(!out.contains(['…', '[']), "{out}");
    assert_eq!(parse_json(&splitbrain("list paxos --json").1)["models"][0]["name"], "paxos");
    assert_eq!(toy("list tyo").0, 2);
    pin(&toy("list toy").1);
}

#[test]
fn one_bug_gets_one_diagram() {
    for (flag, diagrams) in [("", 1), ("--details", 2)] {
        let (code, out, _) = toy(&format!("check toy --bug always-grants --no-save {flag}"));
        assert_eq!((code, out.matches("expected").count()), (1, diagrams), "{out}");
    }
}

#[test]
fn a_failure_to_recover_has_one_length() {
    let (_, out, _) = splitbrain("explore raft --bug candidate-never-retries --no-save");
    assert_eq!(["7 steps", "2 steps"].map(|length| out.matches(length).count()), [1, 0], "{out}");
}

#[test]
fn a_replay_names_the_command_for_its_trace_unless_it_passes() {
    let command = "replay counterexamples/raft-double-vote.json";
    let out = splitbrain(command).1;
    assert_eq!(splitbrain(super::suggested(&out, "splitbrain", "explain")[0]).0, 0);
    let (code, out, _) = splitbrain(&format!("{command} --without-bug"));
    assert_eq!((code, out.lines().count()), (0, 4), "{out}");
    pin(&out);
}

#[test]
fn accepting_a_sample_keeps_the_proof_of_a_scenario_without_requests() {
    let command = "replay counterexamples/raft-double-vote.json --without-bug --accept-sample";
    let (code, out, _) = splitbrain(command);
    assert_eq!(code, 0, "{out}");
}

#[test]
fn a_stale_file_of_a_remaining_bug_is_violated_with_another_trace() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("stale.json");
    let mut file = parse_json(include_str!("../../../counterexamples/raft-double-vote.json"));
    file["steps"].as_array_mut().unwrap().remove(0);
    std::fs::write(&path, file.to_string()).unwrap();
    let (code, out, _) = splitbrain(&format!("replay {}", path.display()));
    assert!(code == 1 && out.contains("final state"), "{code}: {out}");
}

#[test]
#[ignore = "slow"]
fn a_search_without_the_generated_requests_is_not_the_whole_scenario() {
    let dir = tempfile::tempdir().unwrap();
    let found = format!("simulate raft --bug duplicate-apply --save {}", dir.path().display());
    let out = splitbrain(&found).1;
    let replay = super::suggested(&out, "splitbrain", "replay")[0];
    let out = splitbrain(&format!("{replay} --without-bug --runs 10")).1;
    assert!(unwrapped(&out).contains("no search sends generated requests"), "{out}");
}

#[test]
fn a_fault_that_cannot_be_injected_is_announced_on_standard_error() {
    let (code, _, err) = splitbrain("simulate raft --preset clocks --runs 1 --no-progress");
    assert_eq!(code, 3);
    pin(&err);
}

#[test]
fn check_continues_after_a_prefix_that_cannot_happen() {
    // The prefixes elect a leader with two votes, which are no majority of four.
    let (code, out, _) = super::splitbrain(
        "check raft --bug commit-old-term --nodes 4 --runs 1 --no-save --no-progress --json",
    );
    let checks = &super::parse_json(&out)["checks"];
    assert_eq!((code, &checks[0]["verdict"]), (3, &"inconclusive".into()));
    assert_eq!(checks[1]["runs"], 1);
}

#[test]
fn show_prints_the_progress_goal_once() {
    let (code, shown, err) = splitbrain("show raft");
    assert_eq!(code, 0, "{err}");
    assert_eq!(shown.matches("600s").count(), 1, "although several scenarios have it: {shown}");
}
