//! Logical clocks, including one deviation that looks like a bug but is equivalent.

mod state;

use super::common::{self, Settings};
use splitbrain::catalog::Model;
use splitbrain_models::clocks::{Bug, ClocksModel};

/// No message is obsolete here, since every delivery is an event.
#[test]
fn clocks_hold_in_every_small_scenario() {
    // States, transitions, depth.
    let table = [
        ("lamport", (1_860, 3_819, 9)),
        ("lamport-restart", (16_352, 41_630, 12)),
        ("vector", (6_337, 14_492, 11)),
        ("hybrid", (20_940, 46_984, 12)),
        ("hybrid-jump", (113_036, 269_098, 14)),
        ("broadcast", (1_818, 6_354, 12)),
        ("broadcast-copies", (214, 532, 8)),
    ];
    common::assert_small_scenarios(&ClocksModel, &table.map(|(name, _)| name));
    common::assert_counts(&ClocksModel, &table, &common::up_to(200_000));
}

#[test]
fn clocks_hold_in_the_scenarios_of_their_bugs() {
    common::assert_bug_scenarios_hold(&ClocksModel, 200_000, |_| true);
}

#[test]
fn bug_names_round_trip() {
    let listed = ClocksModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}

/// The mutant vc-double-increment is equivalent: its vectors have larger entries but the same
/// order.
#[test]
fn a_vector_clock_that_counts_twice_is_no_bug() {
    let space = |increment: u64| {
        let scenario = common::scenario(&ClocksModel, "vector", None, &[("increment", increment)]);
        common::counts(&common::assert_holds(&scenario, &common::up_to(200_000)))
    };
    assert_eq!(space(1), (6_337, 14_492, 11));
    assert_eq!(space(5), space(1), "however much it counts");
    common::assert_simulation_holds(&ClocksModel, "storm-vector", &[("increment", 2)], 10);
}

/// A hybrid clock stays near physical time without a guard if the physical clocks are close, and no
/// guard helps if they are not.
#[test]
fn hybrid_clocks_stay_within_the_skew_of_physical_time() {
    for skew in [1, 2] {
        let settings: Settings<'_> =
            &[("apart", skew), ("ahead", skew), ("sends", 1), ("ticks", 3)];
        let scenario = common::scenario(&ClocksModel, "hybrid", None, settings);
        common::assert_holds(&scenario, &common::up_to(200_000));
    }
}

#[test]
fn invalid_settings_are_refused() {
    let table: [(&str, Settings<'_>, &str); 3] = [
        ("hybrid", &[("apart", 2)], "make `ahead` as large"),
        ("broadcast", &[("crashes", 1)], "set `crashes` to 0"),
        ("storm-vector", &[("nodes", 4)], "set `nodes` to 3"),
    ];
    common::assert_refused(&ClocksModel, &table);
}

#[test]
fn clocks_hold_in_simulation() {
    for name in ["storm-lamport", "storm-vector", "storm-hybrid", "storm-broadcast"] {
        let found = common::assert_simulation_holds(&ClocksModel, name, &[], 25);
        assert_eq!(common::unreached(&found), [""; 0], "{name}");
    }
}
