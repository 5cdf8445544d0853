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

#[test]
fn a_crash_during_creation() {
    campaign::explore(&scenario(Journal { creates_atomically: false })).assert_holds();
}
