//! Every command that writes files, on a disk that fails.

use std::fs;
use std::path::Path;

use test_support::deadline::TimedCommand;
use test_support::disk_errors::{EACCES, EBUSY, ENOSPC, Errors, FAILURES, FailingDisk};
use test_support::effort;
use test_support::files::{contents, read_text};
use test_support::golden::{line_with, pin, pin_masked};

use super::{CommandOutput, decode, parse_json, pin_resumed};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../counterexamples/raft-forgot-vote.json");

/// Runs a command in `dir`. `FILE` stands for a counterexample.
fn run(disk: &FailingDisk, errors: Errors, dir: &Path, arguments: &str) -> CommandOutput {
    let mut command = disk.command(env!("CARGO_BIN_EXE_splitbrain"), errors);
    command.args(arguments.split(' ').map(|word| if word == "FILE" { FILE } else { word }));
    decode(command.current_dir(dir).output_in_time())
}

/// Runs `first` on a sound disk, and then `second` with each failure: it must report the error, and leave
/// every file as it was. If there is no `first`, the file `out` holds a short text.
fn assert_files_survive(writers: &[(&str, &str)]) {
    let disk = FailingDisk::compile();
    for (first, second) in writers.iter().take(if effort::thorough() { usize::MAX } else { 2 }) {
        let dir = tempfile::tempdir().expect("a folder");
        if first.is_empty() {
            fs::write(dir.path().join("out"), "old").expect("written")
        } else {
            assert_ne!(run(&disk, &[], dir.path(), first).0, 2, "{first}")
        }
        let before = contents(dir.path());
        assert!(!before.is_empty(), "{first} writes nothing");
        for errors in FAILURES {
            let (code, out, err) = run(&disk, errors, dir.path(), second);
            // Nobody has asked for the counterexample in `found`.
            assert_eq!(code, if second.starts_with("explore") { 1 } else { 2 }, "{second}");
            assert!(contents(dir.path()) == before, "{second}, {errors:?}: files changed");
            assert!(err.contains("(os error "), "{second}, {errors:?}: {out}{err}");
        }
        assert_ne!(run(&disk, &[], dir.path(), second).0, 2, "{second}");
        assert!(contents(dir.path()) != before, "{second} writes nothing");
    }
}

#[test]
fn the_files_of_a_campaign_survive_every_error() {
    assert_files_survive(&[
        ("simulate lock --runs 2 --campaign c.json", "simulate lock --runs 12 --campaign c.json"),
        (
            "simulate lock --runs 4 --shard 1/2 --campaign 1.json",
            "simulate lock --runs 4 --shard 2/2 --campaign 2.json",
        ),
        ("", "simulate lock --runs 2 --report out"),
    ]);
}

#[test]
fn counterexamples_and_output_files_survive_every_error() {
    assert_files_survive(&[
        ("explore lock --bug no-fencing", "explore raft --bug minority-quorum"),
        ("", "explain FILE --out out"),
        ("", "shrink FILE --states 1 --tries 1 --out out"),
        ("", "reach raft leader-elected --out out"),
        ("", "bugs clocks --runs 1 --save bugs"),
    ]);
}

#[test]
fn generated_tests_survive_every_error() {
    let disk = FailingDisk::compile();
    let dir = tempfile::tempdir().expect("a folder");
    let command = "gen-tests raft_textbook --states 20 --out suite";
    assert_ne!(run(&disk, &[], dir.path(), command).0, 2);
    let before = contents(dir.path());
    assert!(!before.is_empty());
    for errors in FAILURES {
        let (code, _, err) = run(&disk, errors, dir.path(), &command.replace("20", "2"));
        assert!(code == 2 && contents(dir.path()) == before, "{errors:?}: {err}");
    }
}

#[test]
fn a_command_prints_its_verdict_before_it_fails_for_its_file() {
    let disk = FailingDisk::compile();
    for (command, flag, verdict) in [
        ("simulate lock --runs 2", "--report out", "holds"),
        ("simulate lock --runs 1", "--campaign out", "simulate"),
        ("simulate lock --runs 1 --shard 1/1", "--campaign out", "shard"),
        ("explore lock --bug no-fencing", "--save out", "violated"),
        ("explore raft --states 200", "--checkpoint out", "inconclusive"),
        ("shrink FILE --states 1 --tries 1", "--out out", "steps"),
        ("reach raft leader-elected", "--out out", "leader-elected"),
        ("bugs clocks --runs 1", "--save out", "clocks"),
        ("gen-tests raft_textbook --states 20", "--out out", "tests"),
    ] {
        let dir = tempfile::tempdir().expect("a folder");
        let command = format!("{command} {flag}");
        if flag.starts_with("--checkpoint") {
            run(&disk, &[], dir.path(), &command.replace("200", "50"));
        }
        let full: Errors = &[("FAIL_WRITE", ENOSPC)];
        let (code, out, err) = run(&disk, full, dir.path(), &command);
        assert!(code == 2 && !out.is_empty() && err.contains("error: "), "{command}: {out}{err}");

        let (code, out, _) = run(&disk, full, dir.path(), &format!("{command} --json"));
        let report = parse_json(&out);
        assert_eq!((code, &report["exit_code"]), (2, &2.into()), "{command}");
        assert!(report["error"].is_string() && out.contains(verdict), "{command}: {out}");
    }
}

#[test]
fn a_report_on_a_full_device_is_an_error_after_the_verdict() {
    let (code, out, err) = super::splitbrain("simulate lock --runs 2 --report /dev/full");
    let (_, verdict, _) = super::splitbrain("simulate lock --runs 2");
    assert_eq!((code, out), (2, verdict));
    pin(line_with(&err, "error: "));
}

#[test]
fn a_file_that_cannot_be_replaced_is_not_overwritten() {
    let disk = FailingDisk::compile();
    let dir = tempfile::tempdir().expect("a folder");
    fs::write(dir.path().join("out"), "old").expect("written");
    let mounted_or_read_only: [Errors; 2] = [&[("FAIL_RENAME", EBUSY)], &[("FAIL_CREATE", EACCES)]];
    for errors in mounted_or_read_only {
        assert_eq!(run(&disk, errors, dir.path(), "explain FILE --out out").0, 2, "{errors:?}");
        assert_eq!(read_text(dir.path().join("out")), "old");
    }
}

#[test]
fn a_checkpoint_survives_a_full_disk_and_its_folder_is_synced() {
    let disk = FailingDisk::compile();
    let dir = tempfile::tempdir().expect("a folder");
    let search = |errors, states: u32| {
        let arguments = format!("explore raft --checkpoint saved --states {states}");
        let (_, out, err) = run(&disk, errors, dir.path(), &arguments);
        out + &err
    };
    let unsynced: Errors = &[("FAIL_SYNC_FOLDER", ENOSPC)];
    for name in ["the new folder", "search.txt", "the file of states"] {
        pin_masked(&format!("[{name}]\n{}", line_with(&search(unsynced, 50), " saved")));
    }
    search(&[], 50);
    let output = search(&[("FAIL_WRITE", ENOSPC)], 200);
    pin_masked(line_with(&output, " saved"));
    let output = search(&[], 200);
    assert!(pin_resumed(&output).contains(" 5"), "it has about 50 states: {output}");
}
