//! Multi-leader replication, with each way to resolve conflicts.

mod invariants;
mod state;

use super::common::{self, Settings};
use splitbrain::catalog::Model;
use splitbrain_models::multi_leader::{Bug, MultiLeaderModel};

#[test]
fn leaders_hold_in_every_small_scenario() {
    // States, transitions and depth, with and without obsolete messages.
    let table = [
        ("siblings", (220_988, 893_604, 22), (117_525, 486_984, 21)),
        ("editors", (8_008, 16_590, 14), (6_852, 14_212, 14)),
        ("last-writer", (4_211, 10_524, 14), (3_434, 8_595, 14)),
        ("merge", (4_278, 10_674, 14), (3_474, 8_682, 14)),
        ("custom", (4_278, 10_674, 14), (3_474, 8_682, 14)),
        ("causes", (92, 176, 9), (86, 166, 9)),
        ("repair", (9_404, 28_934, 14), (4_728, 14_594, 12)),
    ];
    common::assert_small_scenarios_hold(&MultiLeaderModel, &table, &common::up_to(300_000));
}

#[test]
fn leaders_hold_in_the_scenarios_of_their_bugs() {
    common::assert_bug_scenarios_hold(&MultiLeaderModel, 200_000, |_| true);
}

#[test]
fn bug_names_round_trip() {
    let listed = MultiLeaderModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}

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
        let limits = common::only(invariant, 200_000);
        let found = common::shortest(&MultiLeaderModel, name, bug, settings, &limits);
        assert!(found.is_some(), "{bug} breaks {invariant} in {name}");
    }
}

#[test]
fn invalid_settings_are_refused() {
    let table: [(&str, Settings<'_>, &str); 1] =
        [("storm-merge", &[("leaders", 5)], "set `leaders` to 3")];
    common::assert_refused(&MultiLeaderModel, &table);
}

#[test]
fn leaders_hold_in_simulation() {
    for name in ["storm-siblings", "storm-last-writer", "storm-merge", "storm-custom"] {
        let found = common::assert_simulation_holds(&MultiLeaderModel, name, &[], 150);
        assert_eq!(common::unreached(&found), [""; 0], "{name}");
    }
}
