//! redb, as published, under kills and power failures.

mod journal;

use journal::{Journal, scenario};

#[test]
fn commits_survive_repeated_crashes() {
    campaign::simulate(&scenario(Journal { creates_atomically: true }), 30).assert_holds();
}

#[test]
fn a_commit_survives_a_crash_at_every_point() {
    campaign::explore(&scenario(Journal { creates_atomically: true })).assert_holds();
}

/// `Database::create` sizes the file before it writes the magic number, and later refuses a file
/// without one. No data is lost, but the application cannot start until the file is removed.
#[test]
fn a_crash_during_creation_leaves_a_file_that_cannot_be_opened() {
    let checked = campaign::explore(&scenario(Journal { creates_atomically: false }));
    let reason = &checked.assert_violates("no-panic").reason;
    assert!(reason.contains("magic number mismatch"), "{reason}");
}
