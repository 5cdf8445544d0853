//! The lease-based lock.

mod state;
mod uses;

use super::common::{self, Settings};
use splitbrain::catalog::Model;
use splitbrain_models::lock::{Bug, LockModel};

#[test]
fn the_lock_holds_in_every_small_scenario() {
    // States, transitions, depth.
    let table = [
        ("small", (1_436, 4_410, 18)),
        ("crash", (59_510, 226_948, 26)),
        ("restart", (147_976, 663_212, 27)),
        ("release", (8_446, 27_984, 25)),
        ("renewal", (3_790, 11_686, 20)),
        ("copies", (61_950, 265_128, 25)),
        ("reads", (4_622, 13_994, 30)),
        ("three", (85_960, 430_934, 26)),
    ];
    common::assert_small_scenarios(&LockModel, &table.map(|(name, _)| name));
    common::assert_counts(&LockModel, &table, &common::up_to(300_000));
}

#[test]
fn each_bug_violates_its_own_invariant_first() {
    common::assert_first_violations(&LockModel, 300_000);
}

#[test]
fn the_lock_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&LockModel, 300_000, |_| true);
}

#[test]
fn bug_names_round_trip() {
    let listed = LockModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn a_store_without_a_fence_is_not_linearizable() {
    let copies: Settings<'_> = &[("reads", 1)];
    let table: [(&str, &str, Settings<'_>, usize); 2] =
        [("no-fencing", "reads", &[], 24), ("token-ge", "copies", copies, 17)];
    let limits = common::only("store-linearizable", 300_000);
    for (bug, scenario, settings, steps) in table {
        let found = common::shortest(&LockModel, scenario, bug, settings, &limits);
        assert_eq!(found, Some(steps), "{bug}");
    }
}

/// Leases may overlap but tokens may not: fencing alone keeps updates apart.
#[test]
fn updates_add_up_if_each_lease_has_its_own_token() {
    let limits = common::only("updates-add-up", 300_000);
    let updates: Settings<'_> =
        &[("reads", 1), ("writes", 1), ("ticks", 2), ("releases", 0), ("retries", 0)];
    let table = [
        ("reads", "no-fencing", Some(20)),
        ("restart", "token-reset", Some(23)),
        ("restart", "lease-forgotten", None),
        ("reads", "clock-skew", None),
        ("reads", "return-after-expiry", None),
    ];
    for (scenario, bug, steps) in table {
        let found = common::shortest(&LockModel, scenario, bug, updates, &limits);
        assert_eq!(found, steps, "{bug}");
    }
}

#[test]
fn a_lease_no_longer_than_the_skew_is_refused() {
    let refused = "make `lease` greater than `skew`";
    common::assert_refused(&LockModel, &[("small", &[("lease", 2), ("skew", 2)], refused)]);
}

#[test]
fn the_lock_holds_in_simulation() {
    common::assert_simulation_holds(&LockModel, "storm", &[], 150);
}
