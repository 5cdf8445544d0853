//! Finds two publicly reported bugs in the releases that had them. `../fixed` runs the same checks
//! with the next releases.

#[path = "../../scenarios.rs"]
mod scenarios;

use scenarios::{cluster, journal};
use splitbrain::engine::Saved;
use splitbrain::testing::Checked;

#[track_caller]
fn assert_panics<P: Saved>(checked: &Checked<P>, message: &str, steps: usize) {
    let counterexample = checked.assert_violates("no-panic");
    assert!(counterexample.reason.contains(message), "{}", counterexample.reason);
    assert!(counterexample.length() <= steps, "{} steps", counterexample.length());
}

/// The assertion of <https://github.com/quickwit-oss/chitchat/issues/178>.
const CHITCHAT: &str = "monotonic_property_after >= monotonic_property_before";

#[test]
fn a_search_finds_that_a_late_reset_panics_chitchat() {
    assert_panics(&campaign::explore(&cluster::one_deletion()), CHITCHAT, 10);
}

#[test]
fn random_edits_panic_chitchat() {
    assert_panics(&campaign::simulate(&cluster::random_edits(), 300), CHITCHAT, 40);
}

/// <https://github.com/cberner/redb/issues/642>
#[test]
fn redb_cannot_reopen_after_a_crash() {
    let scenario = journal::scenario(journal::Journal { creates_atomically: false });
    assert_panics(&campaign::explore(&scenario), "entered unreachable code", 20);
}
