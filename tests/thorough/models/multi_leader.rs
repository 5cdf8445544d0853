//! Multi-leader replication, with each way to resolve conflicts.

mod invariants;
mod state;

use splitbrain_models::multi_leader::MultiLeaderModel;
use test_support::catalog::typed::{self, Settings};

/// A bug's effect depends on how conflicts are resolved, so each is tried beyond its listed
/// scenario.
#[test]
fn version_bugs_show_however_conflicts_are_resolved() {
    let table: [(&str, &str, &str); 5] = [
        ("context-at-save", "merge", "no-silent-loss"),
        ("context-at-save", "last-writer", "no-silent-loss"),
        ("order", "merge", "causal-order"),
        ("check-then-set", "merge", "same-writes-same-values"),
        ("check-then-set", "last-writer", "same-writes-same-values"),
    ];
    let settings: Settings<'_> = &[("leaders", 3), ("writers", 2), ("editors", 2)];
    for (bug, name, invariant) in table {
        let limits = typed::only(invariant, 200_000);
        let found = typed::shortest(&MultiLeaderModel, name, bug, settings, &limits);
        assert!(found.is_some(), "{bug} breaks {invariant} in {name}");
    }
}
