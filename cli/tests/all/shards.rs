//! Merged shards give the same result as one machine, or an error that names the bad shard.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use splitbrain::catalog::{AnyModel, Request};
use splitbrain::engine::Undisturbed;
use splitbrain::simulate::Campaign;
use tempfile::tempdir;

use super::model::LockModel;
use super::{Answer, answer_in};

fn simulate(folder: &Path, arguments: &str) -> Answer {
    let catalog = splitbrain_models::catalog().with(LockModel);
    answer_in(folder, "toy", &catalog, &format!("simulate {arguments} --no-progress"))
}

/// Runs all shards, and returns the flag that merges them, the last one first.
fn run_shards(folder: &Path, campaign: &str, shards: u16) -> String {
    (1..=shards).rev().fold("--merge".to_string(), |flag, k| {
        let asked = format!("{campaign} --shard {k}/{shards} --campaign DIR/{k}");
        let (code, out, err) = simulate(folder, &asked);
        assert_eq!(code, u8::from(out.contains("violated")), "{asked}: {out}{err}");
        format!("{flag} DIR/{k}")
    })
}

fn assert_refused(folder: &Path, arguments: &str, words: &str) {
    let (code, out, err) = simulate(folder, arguments);
    assert_eq!((code, out.as_str()), (2, ""), "{arguments}: {err}");
    assert!(err.contains(words), "{arguments}: {err}");
}

#[test]
fn merged_shards_report_what_one_machine_reports() {
    for (campaign, shards) in [
        ("toy --runs 10 --seed 4 --first-run 9007199254740993 --check-determinism", 3),
        ("toy --runs 3 --preset crashes", 3),
        ("toy --runs 35", 1),
        ("toy --runs 9 --sampler paced", 3),
        ("toy --runs 9 --sampler timed", 3),
        ("raft --runs 100 --bug commit-old-term --no-shrink", 4),
        ("toy --runs 40 --bug forgets-holder", 8),
        // Of its two kinds of failure, a shard may first see the one that is not kept.
        ("raft --runs 20 --bug minority-quorum --failures 1 --no-shrink", 7),
    ] {
        let folder = tempdir().expect("a folder");
        let merge = run_shards(folder.path(), campaign, shards);
        let all = |merge: &str| {
            let asked = format!("{campaign} {merge} --json --save DIR/out --report DIR/out/page");
            let (code, out, err) = simulate(folder.path(), &asked);
            assert_ne!(code, 2, "{asked}: {err}");
            let written = folder.path().join("out");
            let files = fs::read_dir(&written).expect("a folder").flatten();
            let mut files: Vec<_> =
                files.flat_map(|file| fs::read_to_string(file.path())).collect();
            files.sort();
            fs::remove_dir_all(written).expect("it is ours");
            (code, out, files)
        };
        assert_eq!(all(&merge), all(""), "{campaign}");
    }
}

#[test]
fn a_failure_that_ends_the_campaign_needs_no_later_shard() {
    let (folder, campaign) = (tempdir().expect("a folder"), "toy --bug always-grants --no-save");
    run_shards(folder.path(), campaign, 2);
    let (code, out, err) = simulate(folder.path(), &format!("{campaign} --merge DIR/1"));
    assert_eq!((code, out), (1, simulate(folder.path(), campaign).1));
    assert!(err.contains("later shards do not count"), "{err}");
    assert_refused(folder.path(), &format!("{campaign} --merge DIR/2"), "shard 1/2 is missing");
}

#[test]
fn an_unfinished_shard_cannot_be_merged_but_resumes() {
    let folder = tempdir().expect("a folder");
    let (folder, merge) = (folder.path(), "toy --runs 40 --merge DIR/1");
    let shard = "toy --runs 40 --shard 1/1 --campaign DIR/1";
    assert_eq!(simulate(folder, &format!("{shard} --memory 1")).0, 3);
    assert_refused(folder, merge, "shard 1/1 (DIR/1) has finished 32 of 40 runs");
    assert_eq!(simulate(folder, shard).0, 0);
    assert_eq!(super::as_uninterrupted(simulate(folder, merge)), simulate(folder, "toy --runs 40"));
}

#[test]
fn parts_and_flags_that_do_not_fit_are_refused() {
    let folder = tempdir().expect("a folder");
    let folder = folder.path();
    run_shards(folder, "toy --runs 6", 3);
    simulate(folder, "toy --runs 6 --shard 2/2 --campaign DIR/half");
    simulate(folder, "toy --runs 6 --campaign DIR/whole");
    for (flags, words) in [
        ("--merge DIR/2", "shard 1/3 is missing, shard 3/3 is missing"),
        ("--merge DIR/1 DIR/2 DIR/3 DIR/2", "are both shard 2/3"),
        ("--merge DIR/1 DIR/half", "DIR/1 is shard 1/3, and DIR/half is shard 2/2"),
        ("--merge DIR/whole", "not a shard"),
        ("--merge DIR/none", "DIR/none"),
        ("--merge DIR/1 --seed 2", "`seed` is 1"),
        ("--merge DIR/1 --campaign DIR/new", "writes no campaign file"),
        ("--merge DIR/1 --shard 1/3", "give one of them"),
        ("--merge DIR/1 --print-plan", "makes no runs"),
        ("--campaign DIR/1", "resume it with --shard 1/3"),
        ("--shard 1/3 --campaign DIR/2", "a file of its own"),
        ("--shard 1/3 --campaign DIR/whole", "not a shard"),
        ("--shard 1/3 --campaign DIR/1 --report DIR/page", "give --report to --merge"),
        ("--shard 1/3", "give --campaign"),
        ("--shard 1/3 --guided", "after a corpus"),
        ("--shard 1/7", "more shards than runs"),
        ("--shard 0/3", "counts from 1"),
        ("--shard 4/3", "counts from 1"),
        ("--shard 3", "write K/N"),
    ] {
        assert_refused(folder, &format!("toy --runs 6 {flags}"), words);
    }
    assert_refused(folder, "toy --runs 7 --merge DIR/1", "request the same");
    assert_refused(folder, "toy --for 1s --shard 1/3", "give --runs");
    assert_refused(folder, "toy --virtual-time 1h --merge DIR/1", "give --runs");

    let sound = fs::read_to_string(folder.join("2")).expect("a shard");
    let with = |field: &str, value: Value| {
        let mut file: Value = serde_json::from_str(&sound).expect("JSON");
        *file.pointer_mut(field).expect("a field") = value;
        file.to_string()
    };
    for (text, words) in [
        (with("/books/tally/steps", json!(1)), "damaged"),
        (with("/part/digests", json!("00")), "damaged"),
        (with("/part/shard", json!("3/3")), "damaged"),
        (with("/part/shard", json!("0/0")), "counts from 1"),
        (with("/campaign", json!(7)), "is not an object"),
        (sound[..sound.len() / 2].to_string(), "DIR/2, line"),
    ] {
        fs::write(folder.join("2"), text).expect("written");
        assert_refused(folder, "toy --runs 6 --merge DIR/1 DIR/2 DIR/3", words);
    }
}

#[test]
fn a_shard_whose_runs_differ_here_is_refused() {
    let model: &dyn AnyModel = &LockModel;
    let request = Request { scenario: "storm".to_string(), ..Request::default() };
    let (campaign, mut digests) = (Campaign::new(2, 1), Vec::new());
    let ran = model.run_shard(&request, &campaign, &mut |one| digests.push(one), &mut Undisturbed);
    let (results, _) = ran.expect("a valid shard");
    let append = |seed, digests: &[u64]| {
        let sum = model.append_shard(&request, &Campaign::new(2, seed), &results, digests);
        sum.map_err(|error| error.to_string())
    };
    assert_eq!(append(1, &digests).as_ref(), Ok(&results));
    assert!(append(2, &digests).is_err_and(|why| why.contains("different result")));
    assert!(append(1, &[1, 2]).is_err_and(|why| why.contains("do not match")));
}
