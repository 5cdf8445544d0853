//! Checks that docs/models.md and the model pages are current, including their state
//! counts. Those of large scenarios come from `list --markdown docs/models.md
//! --deep`, and are not recounted here.

use std::path::{Path, PathBuf};

use super::splitbrain;

/// The files of a folder, by name.
fn files(dir: &Path) -> Vec<(String, PathBuf)> {
    let entries = std::fs::read_dir(dir).unwrap_or_else(|error| {
        panic!("{} cannot be read: {error}", dir.display());
    });
    let mut files: Vec<(String, PathBuf)> = entries
        .map(|entry| entry.expect("a file").path())
        .map(|path| (path.file_name().expect("a name").to_string_lossy().into_owned(), path))
        .collect();
    files.sort();
    files
}

#[test]
fn the_generated_model_pages_are_current() {
    if !super::thorough() {
        return;
    }
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
    let docs_dir = docs.join("models");
    let dir = tempfile::tempdir().expect("a folder");
    let fresh = dir.path().join("models");
    std::fs::create_dir(&fresh).expect("a folder");
    for (name, path) in files(&docs_dir) {
        std::fs::copy(path, fresh.join(name)).expect("a copy");
    }
    let index = dir.path().join("models.md");
    let (code, _, err) = splitbrain(&format!("list --no-progress --markdown {}", index.display()));
    assert_eq!(code, 0, "{err}");

    let regenerate = "`splitbrain list --markdown docs/models.md` writes it";
    let read = |path: &Path| std::fs::read_to_string(path).expect("text");
    assert_eq!(read(&index), read(&docs.join("models.md")), "models.md: {regenerate}");
    let names = |files: &[(String, PathBuf)]| -> Vec<String> {
        files.iter().map(|(name, _)| name.clone()).collect()
    };
    let (written, committed) = (files(&fresh), files(&docs_dir));
    assert_eq!(names(&written), names(&committed), "a page and a picture for each model");
    for ((name, written), (_, committed)) in written.iter().zip(&committed) {
        assert_eq!(read(written), read(committed), "{name}: {regenerate}");
    }
}

#[test]
fn a_page_is_generated_for_each_model() {
    let dir = tempfile::tempdir().expect("a folder");
    let (code, _, err) = super::toy_in(dir.path(), "list --markdown DIR/models.md");
    assert_eq!(code, 0, "{err}");
    let page = std::fs::read_to_string(dir.path().join("models/toy.md")).expect("a page");
    assert!(page.contains("one-inside") && page.contains("always-grants"), "{page}");
}

#[test]
fn every_explored_scenario_has_its_figures() {
    let pages = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/models");
    for (name, path) in files(&pages) {
        let text = std::fs::read_to_string(path).expect("text");
        for line in text.lines().filter(|line| line.contains("| explored")) {
            let missing = "`splitbrain list --markdown docs/models.md --deep` counts it";
            assert!(!line.contains("| – |"), "{name}: {line}: {missing}");
        }
    }
}

#[test]
fn show_prints_the_progress_goal_once() {
    let (code, shown, err) = splitbrain("show raft");
    assert_eq!(code, 0, "{err}");
    let goal = "A command is answered. In each run, within 600s after faults stop.";
    assert_eq!(shown.matches(goal).count(), 1, "once, though several scenarios say it: {shown}");
}
