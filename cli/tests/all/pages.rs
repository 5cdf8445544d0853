//! Checks that docs/models.md and the model pages are current.

use std::path::Path;

use test_support::files::{file_names, read_text};

use super::{REPOSITORY, splitbrain};

#[test]
#[ignore = "slow"]
fn the_generated_model_pages_are_current() {
    let docs = Path::new(REPOSITORY).join("docs");
    let docs_dir = docs.join("models");
    let dir = tempfile::tempdir().expect("a folder");
    let fresh = dir.path().join("models");
    let index = dir.path().join("models.md");
    let (code, _, err) = splitbrain(&format!("list --no-progress --markdown {}", index.display()));
    assert_eq!(code, 0, "{err}");

    let regenerate = "`goldens models` writes it";
    let (index, committed) = (read_text(index), read_text(docs.join("models.md")));
    // The database models come last.
    assert!(committed.starts_with(&index), "models.md: {regenerate}");
    if cfg!(feature = "databases") {
        assert_eq!(index, committed, "models.md: {regenerate}");
        assert_eq!(
            file_names(&fresh),
            file_names(&docs_dir),
            "a page and a picture for each model"
        );
    }
    for name in file_names(&fresh) {
        let [written, committed] = [&fresh, &docs_dir].map(|dir| read_text(dir.join(&name)));
        assert_eq!(written, committed, "{name}: {regenerate}");
    }
}

#[test]
fn a_page_is_generated_for_each_model() {
    let dir = tempfile::tempdir().expect("a folder");
    let (code, _, err) = super::toy_in(dir.path(), "list --markdown DIR/models.md");
    assert_eq!(code, 0, "{err}");
    let page = read_text(dir.path().join("models/toy.md"));
    assert!(page.contains("one-inside") && page.contains("always-grants"), "{page}");
}

#[test]
fn show_prints_the_progress_goal_once() {
    let (code, shown, err) = splitbrain("show raft");
    assert_eq!(code, 0, "{err}");
    assert_eq!(shown.matches("600s").count(), 1, "although several scenarios have it: {shown}");
}
