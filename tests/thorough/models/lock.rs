//! The lease-based lock.

mod state;
mod uses;

use splitbrain_models::lock::LockModel;
use test_support::catalog::typed::{self, Settings};

#[test]
fn a_store_without_a_fence_is_not_linearizable() {
    let copies: Settings<'_> = &[("reads", 1)];
    let table: [(&str, &str, Settings<'_>, usize); 2] =
        [("no-fencing", "reads", &[], 24), ("token-ge", "copies", copies, 17)];
    let limits = typed::only("store-linearizable", 300_000);
    for (bug, scenario, settings, steps) in table {
        let found = typed::shortest(&LockModel, scenario, bug, settings, &limits);
        assert_eq!(found, Some(steps), "{bug}");
    }
}

/// Leases may overlap but tokens may not: fencing alone keeps updates apart.
#[test]
fn updates_add_up_if_each_lease_has_its_own_token() {
    let limits = typed::only("updates-add-up", 300_000);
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
        let found = typed::shortest(&LockModel, scenario, bug, updates, &limits);
        assert_eq!(found, steps, "{bug}");
    }
}
