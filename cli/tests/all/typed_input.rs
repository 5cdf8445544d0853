//! What the user typed is obeyed, or else the report says that it was not.

use serde_json::{Value, json};
use splitbrain::catalog::{Engine, Request};
use splitbrain::engine::NoObserver;
use splitbrain::explore::Limits;
use test_support::files::read_text;
use test_support::golden::pin;

use super::{CommandOutput, REPOSITORY, parse_json, splitbrain, splitbrain_in};

/// Runs a command in which `FILE` has this text.
fn with_file(command: &str, text: &str) -> CommandOutput {
    let dir = tempfile::tempdir().expect("a folder");
    std::fs::write(dir.path().join("file"), text).expect("a file");
    splitbrain_in(dir.path(), &command.replace("FILE", "DIR/file"))
}

#[test]
fn american_spellings_mean_the_same() {
    let link = "{ latency = { constant = '1ms' } }";
    let racks = format!("{{ nodes = 1, racks = 2, datacenter = {link}, between = {link} }}");
    for network in ["'datacenter'", &format!("{{ link = {link}, topology.racks = {racks} }}")] {
        let plan = format!("duration = '2s'\nnetwork = {network}");
        let run = |plan: &str| with_file("simulate raft --plan FILE --runs 5 --no-progress", plan);
        let american = run(&plan);
        assert_eq!(american.0, 0, "{american:?}");
        assert_eq!(american, run(&plan.replace("center", "centre")));
    }
    for command in ["explore", "simulate"] {
        let flags = "--bug missing-entry --only judgments-are-right --no-save --json";
        let (_, out, _) = splitbrain(&format!("{command} clocks {flags}"));
        assert_eq!(parse_json(&out)["invariant"], "judgements-are-right");
    }
}

#[test]
fn a_file_with_two_different_bugs_is_reported_with_the_one_that_runs() {
    let text = read_text(format!("{REPOSITORY}/counterexamples/raft-forgot-vote.json"));
    assert_eq!(with_file("replay FILE", &text).2, "");

    for (field, value, enabled, exit) in [
        ("/bug", Value::Null, json!("forgot-vote"), 1),
        ("/bug", json!("double-vote"), json!("forgot-vote"), 1),
        ("/protocol/bug", Value::Null, Value::Null, 0),
    ] {
        let mut file = parse_json(&text);
        *file.pointer_mut(field).expect("a field") = value;
        let file = file.to_string();
        let (code, out, warning) = with_file("replay FILE --json --no-progress", &file);
        assert_eq!((code, &parse_json(&out)["replays"][0]["bug"]), (exit, &enabled), "{out}");
        pin(&warning);
        for command in ["explain FILE", "shrink FILE --tries 1 --states 1 --out DIR/shrunk.json"] {
            assert!(with_file(command, &file).2.starts_with(&warning), "{command}");
        }
    }
}

#[test]
fn a_search_of_the_page_that_finds_nothing_states_its_bounds() {
    let catalog = splitbrain_cli::inside::catalog();
    let raft = catalog.model("raft").expect("a model");
    for bug in [None, Some("no-prev-check".to_string())] {
        let request = Request { scenario: "election".to_string(), bug, ..Request::default() };
        let play = raft.play(&request).expect("a scenario");
        let found = play.find("", "log-matching", &Limits::default(), &mut NoObserver);
        let reason = found.expect_err("no log has an entry").to_string();
        for bound in raft.bounds(&request, Engine::Explore).expect("a scenario") {
            assert!(reason.contains(&format!("{bound:#}")), "{reason}");
        }
        pin(&reason);
    }
}

#[test]
fn a_parameter_that_does_not_limit_runs_gets_a_warning_even_at_its_default() {
    for (flags, count) in [
        ("raft --crashes 0 --drops 0", 2),
        ("raft --elections 2 --commands 0 --retries 0", 3),
        ("raft --scenario election --crashes 0", 1),
        ("raft --set-links 0", 1),
        ("lock --ticks 2", 1),
        ("token_ring --restarts 0 --no-shrink", 1),
        ("raft --wipes 1 --no-shrink", 0),
        ("chain --suspect-tail 1 --no-shrink", 0),
        ("raft --nodes 3 --check-quorum 0 --set-links 1", 0),
        ("lock --lease 8 --skew 2 --clients 3", 0),
    ] {
        let command = format!("simulate {flags} --runs 1 --sampler timed --no-save --json");
        let report = parse_json(&splitbrain(&command).1);
        assert_eq!(report["warnings"].as_array().map_or(0, Vec::len), count, "{flags}");
        pin(&report["warnings"]);
    }
    for command in ["simulate", "check"] {
        let (code, out, _) = super::toy(&format!("{command} toy --crashes 1 --runs 20"));
        assert!(code == 0 && out.contains("--crashes 1"), "{out}");
    }
}

/// Returns a fault of a plan, which lasts from 5 s to 15 s.
fn fault(fault: &str) -> String {
    format!("[[faults]]\nat = '5s'\nlasts = '10s'\nfault = {{ {fault} }}\n")
}

#[test]
fn a_clock_jump_that_is_cut_short_is_reported_under_the_verdict() {
    let plan = "duration = '20s'\nlatency = { spiky = { usual = '5ms', slow = '1s' } }\n";
    let plan = plan.to_string() + &fault("jump = { node = 'service', by = '1h' }");
    let (code, out, _) = with_file("simulate lock --plan FILE --runs 200 --no-save", &plan);
    assert_eq!(code, 0, "{out}");
    assert!(out.lines().nth(1).is_some_and(|line| line.contains("3600s")), "{out}");
    pin(out.split_once("  covered").expect("a report").0);
}

#[test]
fn every_error_of_a_clock_counts_and_the_suggested_flag_allows_it() {
    let jump = |by| fault(&format!("jump = {{ node = 'n0', by = '{by}' }}"));
    for (faults, millis) in [
        (jump("1ms"), None),
        (jump("20s") + &jump("-20s"), None),
        (jump("-4s"), Some(-4_000)),
        (jump("2s") + &jump("3s"), Some(5_000)),
        (fault("stuck = 'n0'"), Some(-10_000)),
        (fault("smear = { node = 'n0', by = '4s' }"), Some(4_000)),
        ("[[clocks]]\nnode = 'n0'\noffset = '3s'\ndrift = 100000".to_string(), Some(5_000)),
    ] {
        let run = |flag: &str| {
            let command = "simulate clocks --scenario storm-hybrid --plan FILE --runs 1 --json";
            let plan = format!("duration = '20s'\n{faults}");
            parse_json(&with_file(&format!("{command} --no-save {flag}"), &plan).1)
        };
        let report = run("");
        let clock = &report["clamped_clocks"][0];
        assert_eq!(clock["requested_micros"].as_i64(), millis.map(|it| it * 1_000), "{faults}");
        if millis.is_some() {
            let flag = format!("--apart {}", clock["needed_skew"]);
            assert!(report["warnings"][0].to_string().contains(&flag), "{}", report["warnings"]);
            assert_eq!(run(&flag)["clamped_clocks"], Value::Null);
        }
    }
}
