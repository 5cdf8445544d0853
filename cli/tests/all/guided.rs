//! Guided simulation: repeating a failed run, and saving and loading a corpus.

use std::fs;

use test_support::files::{file_names, read_text};
use test_support::golden::{line_with, pin, pin_case};

use super::{parse_json, suggested, toy, toy_in};

#[test]
fn the_printed_command_repeats_a_failed_guided_run() {
    let dir = tempfile::tempdir().expect("a folder");
    for (save, has_plan) in [("--save DIR", true), ("--no-save", false)] {
        let run = |line: &str| toy_in(dir.path(), &format!("{line} --no-shrink"));
        let guided = format!("simulate toy --bug forgets-holder --guided {save}");
        let (code, page, _) = run(&guided);
        assert!(code == 1 && page.contains("guided"), "{page}");
        let rerun = suggested(&page, "toy", "simulate")[0];
        assert_eq!(["--plan", ".plan.toml"].map(|part| rerun.contains(part)), [has_plan; 2]);
        let [first, second] = [guided, format!("{rerun} --no-save")].map(|line| {
            let failure = &parse_json(&run(&format!("{line} --json")).1)["failure"];
            ["run", "steps"].map(|field| failure[field].as_u64().expect(field))
        });
        assert_eq!(first, second, "{rerun}");
    }
}

#[test]
fn a_corpus_is_saved_and_reused() {
    let dir = tempfile::tempdir().expect("a folder");
    let corpus = dir.path().join("corpus");
    let args = format!("simulate toy --guided --runs 40 --corpus {}", corpus.display());
    let (code, page, err) = toy(&args);
    assert_eq!(code, 0, "{page}{err}");
    let entries = file_names(&corpus);
    assert!(entries == ["00001.toml"], "{entries:?}");

    let (code, page, err) = toy(&format!("{args} --seed 2"));
    assert_eq!(code, 0, "{page}{err}");
    pin(line_with(&page, "--guided"));
    let later_entries = file_names(&corpus);
    assert!(later_entries.starts_with(&entries), "what was there stays: {later_entries:?}");

    // An entry is a plan like any other.
    let plan = corpus.join(&entries[0]);
    let (code, page, err) = toy(&format!("simulate toy --runs 5 --plan {}", plan.display()));
    assert_eq!(code, 0, "{page}{err}");

    fs::write(corpus.join("99999.toml"), "stormy = \"2s\"\n").expect("written");
    let (code, _, err) = toy(&args);
    assert_eq!(code, 2);
    pin(&err);
}

#[test]
fn conflicting_flags_are_rejected() {
    for arguments in [
        "simulate toy --corpus x",
        "simulate toy --guided --corpus x --no-save",
        "simulate toy --guided --plan x",
        "bugs --hits x --guidance y",
        "bugs --seeds 3",
    ] {
        let (code, out, err) = toy(arguments);
        assert_eq!(code, 2, "{arguments}");
        pin_case(&arguments, &(out + &err));
    }
}

#[test]
fn measurement_pages_are_written() {
    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().join("hits.md");
    let (code, out, err) = toy(&format!("bugs --hits {} --runs 500", path.display()));
    assert_eq!(code, 0, "{out}{err}");
    let page = read_text(&path);
    assert!(page.contains("| toy | forgets-holder | 100 |"), "{page}");

    let path = dir.path().join("guidance.md");
    let args = format!("bugs --guidance {} --runs 10 --seeds 2", path.display());
    let (code, out, err) = toy(&args);
    assert_eq!(code, 0, "{out}{err}");
    pin(&read_text(&path));
}
