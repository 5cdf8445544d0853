//! Lists of the cases that a test leaves out, so that it cannot check less without notice.

use std::collections::BTreeSet;
use std::fs;
use std::sync::Mutex;

use crate::files::repository;
use crate::golden::is_writing;

/// The cases that a test has left out. Threads can share it.
#[derive(Default)]
pub struct Skipped(Mutex<BTreeSet<String>>);

impl Skipped {
    /// Adds a case, as one line of text.
    pub fn add(&self, case: String) {
        self.0.lock().expect("no panic").insert(case);
    }

    /// Asserts that `tests/skipped/NAME-STATES.txt` lists every case, where `states` is the test's
    /// state limit. With `GOLDENS=write`, writes that file first.
    #[track_caller]
    pub fn assert_listed(self, name: &str, states: usize) {
        let file = format!("tests/skipped/{name}-{states}.txt");
        let path = repository().join(&file);
        let mut cases = self.0.into_inner().expect("no panic");
        if is_writing() {
            let text = String::from_iter(cases.iter().map(|case| format!("{case}\n")));
            fs::write(&path, text).expect("the list is written");
        }

        eprintln!("skipped {} cases at a limit of {states} states: {cases:#?}", cases.len());
        for listed in fs::read_to_string(&path).unwrap_or_default().lines() {
            cases.remove(listed);
        }
        assert!(
            cases.is_empty(),
            "{file} does not list these skipped cases; if skipping them is intended, rerun with \
             GOLDENS=write: {cases:#?}"
        );
    }
}
