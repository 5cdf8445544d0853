//! Paced and tail runs on the command line: selecting, counting, repeating and resuming them.

use std::path::Path;

use serde_json::Value;
use tempfile::tempdir;

use super::{CommandOutput, splitbrain_in};

fn simulate(dir: &Path, arguments: &str) -> CommandOutput {
    let command = format!("simulate {arguments} --no-progress --no-save --no-shrink");
    splitbrain_in(dir, &command)
}

fn report(dir: &Path, arguments: &str) -> Value {
    let (_, out, err) = simulate(dir, &format!("{arguments} --json"));
    serde_json::from_str(&out).unwrap_or_else(|_| panic!("{arguments}: {out}{err}"))
}

#[test]
fn the_sampler_selects_the_runs_that_are_counted() {
    let dir = tempdir().expect("a folder");
    for (flag, paced) in [("--sampler timed", 0..=0), ("--sampler paced", 5..=5), ("", 6..=100)] {
        let report = report(dir.path(), &format!("raft --runs 5 {flag}"));
        assert_eq!(report["runs"], 5);
        assert!(paced.contains(&report["paced"]["runs"].as_u64().expect("a count")), "{report}");
    }
    for flags in [
        "--sampler fast",
        "--first-run 7.t0 --sampler timed",
        "--sampler tail --preset calm",
        "--first-run 7.1000",
        "--first-run 7.0 --sampler timed",
        "--sampler paced --preset jepsen",
    ] {
        assert_eq!(simulate(dir.path(), &format!("raft {flags}")).0, 2, "{flags}");
    }
}

#[test]
#[ignore = "slow"]
fn figure_8_is_found_within_a_hundred_runs_and_repeated_by_its_number() {
    let dir = tempdir().expect("a folder");
    let found = report(dir.path(), "raft --bug commit-old-term --runs 100");
    assert_eq!(found["exit_code"], 1);
    let single_run =
        format!("raft --bug commit-old-term --runs 1 --first-run {}", found["failure"]["run"]);
    assert_eq!(report(dir.path(), &single_run)["failure"], found["failure"]);
}

#[test]
fn the_printed_command_and_the_printed_plan_repeat_a_paced_run() {
    let dir = tempdir().expect("a folder");
    let dir = dir.path();
    // This seed fails in a short run, which is quick to render.
    let campaign = "raft --bug commit-old-term --runs 100 --seed 2";
    let (_, page, _) = simulate(dir, campaign);
    let rerun =
        page.lines().find_map(|line| line.split_once("splitbrain simulate ")).expect("a command").1;
    std::fs::write(dir.join("plan"), simulate(dir, &format!("{rerun} --print-plan")).1)
        .expect("a plan");
    let file = |arguments: &str| report(dir, arguments)["failure"]["counterexample"]["file"].take();
    let found = file(campaign);
    assert!(found.is_string());
    assert_eq!(file(rerun), found);
    assert_eq!(file(&format!("{rerun} --plan DIR/plan")), found);
}

#[test]
fn tail_runs_are_counted_separately_and_selected_by_number() {
    let dir = tempdir().expect("a folder");
    let report = |flags| report(dir.path(), &format!("paxos --runs 8 {flags}"));
    let (with, without) = (report(""), report("--sampler no-tail"));
    assert!(with["tail"]["runs"].as_u64() > Some(0) && without["tail"]["runs"] == 0);
    assert_eq!(with["tally"], without["tally"]);
    let tail = report("--sampler tail");
    assert_ne!(tail["digest"], report("--sampler timed")["digest"]);
    assert_eq!(tail["digest"], report("--first-run 0.t0")["digest"]);
}

#[test]
fn a_campaign_is_not_resumed_with_another_sampler() {
    let flags = ["", "--sampler timed", "--sampler paced", "--sampler tail", "--sampler no-tail"];
    for original in flags {
        let dir = tempdir().expect("a folder");
        let code =
            |flag| simulate(dir.path(), &format!("paxos --runs 5 --campaign DIR/a {flag}")).0;
        assert_ne!(code(original), 2);
        for flag in flags {
            assert_eq!(code(flag) == 2, flag != original, "`{original}`, then `{flag}`");
        }
    }
}

#[test]
fn a_lease_must_outlast_a_round_trip() {
    let dir = tempdir().expect("a folder");
    let plan = "stormy = \"5s\"\nlatency = { constant = \"150ms\" }\n";
    std::fs::write(dir.path().join("plan"), plan).expect("a plan");
    for (lease, violated) in [(13, Value::from("client-answered")), (15, Value::Null)] {
        let scenario = format!("raft_extensions --scenario storm-lease --skew 12 --lease {lease}");
        let report = report(dir.path(), &format!("{scenario} --plan DIR/plan --runs 20"));
        assert_eq!(report["failure"]["invariant"], violated, "lease {lease}");
    }
}
