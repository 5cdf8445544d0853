//! Conflict-free replicated data types.

use super::common::{self, Settings};
use splitbrain::catalog::Model;
use splitbrain_models::crdt::{Bug, CrdtModel};

#[test]
fn small_scenarios_hold_exhaustively() {
    // States, transitions and depth, with and without obsolete messages.
    let table = [
        ("g-counter", (10_733, 53_390, 13), (1_824, 5_230, 13)),
        ("pn-counter", (10_733, 53_390, 13), (1_824, 5_230, 13)),
        ("lww-register", (10_733, 53_390, 13), (1_824, 5_230, 13)),
        ("mv-register", (10_733, 53_390, 13), (1_824, 5_230, 13)),
        ("flag", (10_143, 50_218, 13), (1_770, 5_120, 13)),
        ("or-set", (128_152, 686_284, 16), (20_386, 60_782, 16)),
        ("lww-map", (36_354, 165_232, 14), (9_652, 24_862, 14)),
        ("sequence", (115_783, 653_869, 18), (23_068, 59_579, 18)),
        ("interleaving", (10_733, 53_390, 13), (1_824, 5_230, 13)),
        ("three", (42_537, 218_631, 11), (6_262, 22_317, 11)),
        ("amnesia", (37_272, 159_856, 16), (37_272, 159_856, 16)),
        ("deltas", (29_835, 161_304, 15), (29_835, 161_304, 15)),
    ];
    common::assert_small_scenarios_hold(&CrdtModel, &table, &common::up_to(500_000));
}

/// The counting invariant sees the lost increments, but the merge laws fail sooner.
#[test]
fn a_counter_that_keeps_the_greater_total_is_not_a_semilattice() {
    let limits = common::only("merge-laws", 500_000);
    assert_eq!(common::shortest(&CrdtModel, "g-counter", "max-total", &[], &limits), Some(2));
}

/// The list specification sees that erasing one character loses others, without knowing the
/// representation.
#[test]
fn a_sequence_that_loses_characters_is_not_a_list() {
    let limits = common::only("strong-list", 500_000);
    assert_eq!(common::shortest(&CrdtModel, "sequence", "erase-orphans", &[], &limits), Some(3));
}

#[test]
fn replicas_hold_in_the_scenarios_of_their_bugs() {
    common::assert_bug_scenarios_hold(&CrdtModel, 500_000, |_| true);
}

#[test]
fn bug_names_round_trip() {
    common::assert_bug_names(CrdtModel.bugs(), &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn invalid_settings_are_refused() {
    let table: [(&str, Settings<'_>, &str); 1] =
        [("deltas", &[("disk", 0)], "set `disk` to 1, or `deltas` to 0")];
    common::assert_refused(&CrdtModel, &table);
}

#[test]
fn replicas_hold_in_simulation() {
    for info in CrdtModel.scenarios().iter().filter(|info| info.name.starts_with("storm-")) {
        let found = common::assert_simulation_holds(&CrdtModel, info.name, &[], 20);
        assert_eq!(common::unreached(&found), [""; 0], "{}", info.name);
        // A replica that forgets everything cannot acknowledge deltas.
        if info.name != "storm-amnesia" {
            let found =
                common::assert_simulation_holds(&CrdtModel, info.name, &[("deltas", 1)], 20);
            assert_eq!(common::unreached(&found), [""; 0], "{}, by deltas", info.name);
        }
    }
}

#[test]
fn replicas_hold_in_the_simulated_scenarios_of_their_bugs() {
    common::assert_bug_simulations_hold(&CrdtModel, 5);
}
