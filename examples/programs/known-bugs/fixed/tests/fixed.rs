//! The releases that fixed the bugs pass the checks that `../affected` fails.

#[path = "../../scenarios.rs"]
mod scenarios;

use scenarios::{cluster, journal};

#[test]
fn chitchat_survives_a_late_reset_in_every_schedule() {
    campaign::explore(&cluster::one_deletion()).assert_holds();
}

#[test]
fn chitchat_survives_random_edits() {
    campaign::simulate(&cluster::random_edits(), 30).assert_holds();
}

#[test]
fn redb_reopens_after_a_crash_at_every_point() {
    let scenario = journal::scenario(journal::Journal { creates_atomically: false });
    campaign::explore(&scenario).assert_holds();
}
