//! Merged shards give the same result as one machine, or an error that names the bad shard.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use splitbrain::catalog::{AnyModel, Request};
use splitbrain::engine::NoObserver;
use splitbrain::simulate::Campaign;
use tempfile::tempdir;
use test_support::files::read_text;
use test_support::golden::{pin, pin_case};

use super::model::LockModel;
use super::{CommandOutput, parse_json, run_cli_in};

fn simulate(dir: &Path, arguments: &str) -> CommandOutput {
    let catalog = splitbrain_cli::inside::catalog().with(LockModel);
    run_cli_in(dir, "toy", &catalog, &format!("simulate {arguments} --no-progress"))
}

/// Runs all shards, and returns the flag that merges them, the last one first.
fn run_shards(dir: &Path, campaign: &str, shards: u16) -> String {
    (1..=shards).rev().fold("--merge".to_string(), |flag, k| {
        let args = format!("{campaign} --shard {k}/{shards} --campaign DIR/{k}");
        let (code, out, err) = simulate(dir, &args);
        let has_failed =
            parse_json(&read_text(dir.join(k.to_string())))["books"]["failures"].is_u64();
        assert_eq!(code, u8::from(has_failed), "{args}: {out}{err}");
        format!("{flag} DIR/{k}")
    })
}

fn assert_rejected(dir: &Path, arguments: &str) {
    let (code, out, err) = simulate(dir, arguments);
    assert_eq!((code, out.as_str()), (2, ""), "{arguments}: {err}");
    pin_case(&arguments, &err);
}

#[test]
fn merged_shards_report_what_one_machine_reports() {
    let campaigns = [
        ("toy --runs 10 --seed 4 --first-run 9007199254740993 --check-determinism", 3),
        ("toy --runs 3 --preset crashes", 3),
        ("toy --runs 35", 1),
        ("toy --runs 9 --sampler paced", 3),
        ("toy --runs 9 --sampler timed", 3),
        ("toy --runs 40 --bug forgets-holder", 8),
        // Of its two kinds of failure, a shard may first see the one that is not kept.
        ("raft --runs 20 --bug minority-quorum --failures 1 --no-shrink", 7),
        ("raft --runs 100 --seed 2 --bug commit-old-term --no-shrink", 4),
    ];
    for (campaign, shards) in test_support::effort::first(7, campaigns) {
        let dir = tempdir().expect("a folder");
        let merge = run_shards(dir.path(), campaign, shards);
        let outputs = |merge: &str| {
            let args = format!("{campaign} {merge} --json --save DIR/out --report DIR/out/page");
            let (code, out, err) = simulate(dir.path(), &args);
            assert_ne!(code, 2, "{args}: {err}");
            let written = dir.path().join("out");
            let files = fs::read_dir(&written).expect("a folder").flatten();
            let mut files: Vec<_> =
                files.flat_map(|file| fs::read_to_string(file.path())).collect();
            files.sort();
            fs::remove_dir_all(written).expect("it is ours");
            (code, out, files)
        };
        assert_eq!(outputs(&merge), outputs(""), "{campaign}");
    }
}

#[test]
fn a_failure_that_ends_the_campaign_needs_no_later_shard() {
    let dir = tempdir().expect("a folder");
    let campaign = "toy --bug always-grants --no-save";
    run_shards(dir.path(), campaign, 2);
    let (code, out, err) = simulate(dir.path(), &format!("{campaign} --merge DIR/1"));
    assert_eq!((code, out), (1, simulate(dir.path(), campaign).1));
    pin(&err);
    assert_rejected(dir.path(), &format!("{campaign} --merge DIR/2"));
}

#[test]
fn an_unfinished_shard_cannot_be_merged_but_resumes() {
    let dir = tempdir().expect("a folder");
    let dir = dir.path();
    let merge = "toy --runs 40 --merge DIR/1";
    let shard = "toy --runs 40 --shard 1/1 --campaign DIR/1";
    assert_eq!(simulate(dir, &format!("{shard} --memory 1")).0, 3);
    assert_rejected(dir, merge);
    assert_eq!(simulate(dir, shard).0, 0);
    assert_eq!(super::as_uninterrupted(simulate(dir, merge)), simulate(dir, "toy --runs 40"));
}

#[test]
fn mismatched_shards_and_flags_are_rejected() {
    let dir = tempdir().expect("a folder");
    let dir = dir.path();
    run_shards(dir, "toy --runs 6", 3);
    simulate(dir, "toy --runs 6 --shard 2/2 --campaign DIR/half");
    simulate(dir, "toy --runs 6 --campaign DIR/whole");
    for flags in [
        "--merge DIR/2",
        "--merge DIR/1 DIR/2 DIR/3 DIR/2",
        "--merge DIR/1 DIR/half",
        "--merge DIR/whole",
        "--merge DIR/none",
        "--merge DIR/1 --seed 2",
        "--merge DIR/1 --campaign DIR/new",
        "--merge DIR/1 --shard 1/3",
        "--merge DIR/1 --print-plan",
        "--campaign DIR/1",
        "--shard 1/3 --campaign DIR/2",
        "--shard 1/3 --campaign DIR/whole",
        "--shard 1/3 --campaign DIR/1 --report DIR/page",
        "--shard 1/3",
        "--shard 1/7",
        "--shard 0/3",
        "--shard 4/3",
        "--shard 3",
    ] {
        assert_rejected(dir, &format!("toy --runs 6 {flags}"));
    }
    assert_rejected(dir, "toy --runs 7 --merge DIR/1");
    assert_rejected(dir, "toy --for 1s --shard 1/3");
    assert_rejected(dir, "toy --virtual-time 1h --merge DIR/1");

    let valid = read_text(dir.join("2"));
    let with_field = |field: &str, value: Value| {
        let mut file = parse_json(&valid);
        *file.pointer_mut(field).expect("a field") = value;
        // On one line, the column of an error would depend on the elapsed time.
        format!("{file:#}")
    };
    for text in [
        with_field("/books/tally/steps", json!(1)),
        with_field("/part/digests", json!("00")),
        with_field("/part/shard", json!("3/3")),
        with_field("/part/shard", json!("0/0")),
        with_field("/campaign", json!(7)),
        valid[..valid.find("\"books\"").expect("the results")].to_string(),
    ] {
        fs::write(dir.join("2"), text).expect("written");
        assert_rejected(dir, "toy --runs 6 --merge DIR/1 DIR/2 DIR/3");
    }
}

#[test]
fn a_shard_whose_runs_differ_here_is_rejected() {
    let model: &dyn AnyModel = &LockModel;
    let request = Request { scenario: "storm".to_string(), ..Request::default() };
    let campaign = Campaign::new(2, 1);
    let mut digests = Vec::new();
    let result =
        model.run_shard(&request, &campaign, &mut |digest| digests.push(digest), &mut NoObserver);
    let (results, _) = result.expect("a valid shard");
    let append = |seed, digests: &[u64]| {
        let merged = model.append_shard(&request, &Campaign::new(2, seed), &results, digests);
        merged.map_err(|error| error.to_string())
    };
    assert_eq!(append(1, &digests).as_ref(), Ok(&results));
    pin(&append(2, &digests).unwrap_err());
    pin(&append(1, &[1, 2]).unwrap_err());
}
