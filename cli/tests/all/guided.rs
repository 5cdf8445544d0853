//! Guided simulation: repeating a failed run, and saving and loading a corpus.

use std::fs;
use std::path::Path;

use super::golden::{line_with, pin, pin_case};
use super::toy as answer;

fn files(dir: &Path) -> Vec<String> {
    let files = fs::read_dir(dir).expect("a folder");
    let name = |file: fs::DirEntry| file.file_name().to_string_lossy().into_owned();
    let mut files: Vec<String> = files.map(|file| name(file.expect("a file"))).collect();
    files.sort();
    files
}

#[test]
fn the_printed_command_repeats_a_failed_guided_run() {
    let dir = tempfile::tempdir().expect("a folder");
    let dir_name = dir.path().display();
    let args = format!("simulate toy --bug forgets-holder --guided --no-shrink --save {dir_name}");
    let (code, page, _) = answer(&args);
    assert_eq!(code, 1, "{page}");
    assert!(page.contains("guided"), "{page}");
    let line = |page: &str, word: &str| -> String {
        let line = page.lines().find(|line| line.trim_start().starts_with(word));
        line.unwrap_or_else(|| panic!("{page}")).trim_start()[word.len()..].trim().to_string()
    };
    let rerun = line(&page, "rerun");
    assert!(rerun.contains("--plan") && rerun.contains(".plan.toml"), "{rerun}");
    let command = format!("{} --no-shrink --no-save", rerun.trim_start_matches("toy "));
    let (code, second, _) = answer(&command);
    assert_eq!((code, line(&second, "failed")), (1, line(&page, "failed")));

    let (_, unsaved, _) =
        answer("simulate toy --bug forgets-holder --guided --no-shrink --no-save");
    let rerun = line(&unsaved, "rerun");
    assert!(!rerun.contains("--plan"), "{rerun}");
    let command = format!("{} --no-shrink --no-save", rerun.trim_start_matches("toy "));
    let (code, second, _) = answer(&command);
    assert_eq!((code, line(&second, "failed")), (1, line(&unsaved, "failed")));
}

#[test]
fn a_corpus_is_saved_and_reused() {
    let dir = tempfile::tempdir().expect("a folder");
    let corpus = dir.path().join("corpus");
    let args = format!("simulate toy --guided --runs 40 --corpus {}", corpus.display());
    let (code, page, err) = answer(&args);
    assert_eq!(code, 0, "{page}{err}");
    let entries = files(&corpus);
    assert!(entries == ["00001.toml"], "{entries:?}");

    let (code, page, err) = answer(&format!("{args} --seed 2"));
    assert_eq!(code, 0, "{page}{err}");
    pin(line_with(&page, "--guided"));
    let later_entries = files(&corpus);
    assert!(later_entries.starts_with(&entries), "what was there stays: {later_entries:?}");

    // An entry is a plan like any other.
    let plan = corpus.join(&entries[0]);
    let (code, page, err) = answer(&format!("simulate toy --runs 5 --plan {}", plan.display()));
    assert_eq!(code, 0, "{page}{err}");

    fs::write(corpus.join("99999.toml"), "stormy = \"2s\"\n").expect("written");
    let (code, _, err) = answer(&args);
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
        let (code, out, err) = answer(arguments);
        assert_eq!(code, 2, "{arguments}");
        pin_case(&arguments, &(out + &err));
    }
}

#[test]
fn measurement_pages_are_written() {
    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().join("hits.md");
    let (code, out, err) = answer(&format!("bugs --hits {} --runs 500", path.display()));
    assert_eq!(code, 0, "{out}{err}");
    let page = fs::read_to_string(&path).expect("written");
    assert!(page.contains("| toy | forgets-holder | 100 |"), "{page}");

    let path = dir.path().join("guidance.md");
    let args = format!("bugs --guidance {} --runs 10 --seeds 2", path.display());
    let (code, out, err) = answer(&args);
    assert_eq!(code, 0, "{out}{err}");
    pin(&fs::read_to_string(&path).expect("written"));
}
