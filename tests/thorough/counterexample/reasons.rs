//! The text of a reason is the user's, whatever it looks like. `quick/recovery/random/reason_law.rs` has the law.

use std::panic::{AssertUnwindSafe, catch_unwind};

use serde_json::Value;
use splitbrain::counterexample::Counterexample;
use splitbrain::testing::{CheckOptions, assert_reproduces};
use splitbrain::{Invariant, Scenario, violated};
use test_support::files::read_text;
use test_support::protocols::counter::{self, Counter};

use crate::testing::ring::saved;

fn failing_with(reason: &'static str) -> Scenario<Counter> {
    let mut scenario = counter::scenario(None);
    scenario.invariants =
        vec![Invariant::nodes_capturing("safe", "", move |_, _| violated(reason))];
    scenario
}

fn passes(assertion: impl FnOnce()) -> bool {
    catch_unwind(AssertUnwindSafe(assertion)).is_ok()
}

#[test]
fn a_file_reproduces_only_with_its_own_reason() {
    for (recorded, now, is_same) in [
        ("n0 has {1} and n1 has {2}", "n1 has lost write 2", false),
        ("n0 has {1}, and n1 has {2}", "n1 has lost write 2", false),
        ("n0 has Entry { term: Term(2) }", "n0 has lost 2", false),
        ("write 2 is lost [with restarts]", "write 2 is lost [with restarts]", true),
        ("write 2 is lost [with restarts]", "write 2 is lost", false),
        ("write 2 is lost", "write 2 is lost [with restarts]", false),
        ("lost at log.rs:7", "lost at log.rs:12", true),
    ] {
        let folder = saved(&failing_with(recorded), "safe");
        let reproduces = passes(|| assert_reproduces(&folder, &[failing_with(now)]));
        assert_eq!(reproduces, is_same, "{recorded} / {now}");
    }
}

/// Replaces the `version` and the `reason` of the file in a folder.
fn rewrite(folder: &tempfile::TempDir, version: u32, reason: &str) -> std::path::PathBuf {
    let path = folder.path().join("found.json");
    let mut file: Value = serde_json::from_str(&read_text(&path)).unwrap();
    (file["version"], file["reason"]) = (version.into(), reason.into());
    file.as_object_mut().unwrap().remove("check");
    std::fs::write(&path, file.to_string()).unwrap();
    path
}

#[test]
fn a_text_of_format_1_may_only_look_like_facts() {
    for text in [
        "after faults stop with some lost, a run ends: lost",
        "the specification's clause is broken",
        "equal changes give two views: lost",
        "its check panicked: lost",
        "lost [signature 0123456789abcdef]",
    ] {
        let folder = saved(&failing_with(text), "safe");
        let path = rewrite(&folder, 1, text);
        let before = read_text(&path);
        assert_reproduces(&folder, &[failing_with(text)]);
        assert!(!passes(|| assert_reproduces(&folder, &[failing_with("lost")])), "{text}");
        assert_eq!(read_text(&path), before, "loading rewrites nothing");

        Counterexample::<Counter>::load(&path).unwrap().save(&path).unwrap();
        assert_reproduces(&folder, &[failing_with(text)]);
    }
}

#[test]
fn a_file_of_a_newer_release_says_so() {
    let path = |folder| rewrite(folder, splitbrain::counterexample::VERSION + 1, "lost");
    let folder = saved(&failing_with("lost"), "safe");
    let error = Counterexample::<Counter>::load(&path(&folder)).unwrap_err().to_string();
    assert!(error.contains("newer release"), "{error}");
}

#[test]
fn a_file_with_impossible_facts_is_refused() {
    let json = failing_with("lost").explore().assert_violates("safe").to_json();
    let with = |field: &str| {
        Counterexample::<Counter>::parse(&json.replacen('{', &format!("{{{field},"), 1), "file")
    };
    with(r#""check":{"budget":0.5},"needs":{"crashes":["n1"]}"#).expect("both are possible");
    for (field, cause) in [
        (r#""check":{"budget":0}"#, "a budget is above 0"),
        (r#""check":{"budget":-1}"#, "a budget is above 0"),
        (r#""needs":{"crashes":["n99"]}"#, "names n99"),
    ] {
        let error = with(field).expect_err(field).to_string();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn a_known_line_is_no_part_of_another_line_in_a_reason() {
    let scenario = failing_with("task 2 at lib.rs:31: empty");
    for (known, matches) in
        [("lib.rs:31", true), ("at lib.rs:31", true), ("lib.rs:3", false), ("b.rs:31", false)]
    {
        let checked =
            scenario.check_using(&CheckOptions::new().budget(0.01).known_violation("safe", known));
        assert_eq!(checked.counterexample.is_none(), matches, "{known}");
    }
}

#[test]
fn a_known_panic_does_not_excuse_an_invariant_that_mentions_one() {
    let options = CheckOptions::new().budget(0.01).known_violation("no-panic", "");
    for reason in
        ["job 7 was not requeued", "job 7's handler panicked: lost", "n0's handler panicked: lost"]
    {
        let checked = failing_with(reason).check_using(&options);
        assert!(!passes(|| checked.assert_no_violation_except_known()), "{reason}");
    }
}
