//! Conflict-free replicated data types.

use splitbrain::catalog::Model;
use splitbrain_models::crdt::CrdtModel;
use test_support::catalog::typed::{self};

/// The counting invariant sees the lost increments, but the merge laws fail sooner.
#[test]
fn a_counter_that_keeps_the_greater_total_is_not_a_semilattice() {
    let limits = typed::only("merge-laws", 500_000);
    assert_eq!(typed::shortest(&CrdtModel, "g-counter", "max-total", &[], &limits), Some(2));
}

/// The list specification sees that erasing one character loses others, without knowing the
/// representation.
#[test]
fn a_sequence_that_loses_characters_is_not_a_list() {
    let limits = typed::only("strong-list", 500_000);
    assert_eq!(typed::shortest(&CrdtModel, "sequence", "erase-orphans", &[], &limits), Some(3));
}

#[test]
fn replicas_hold_in_simulation() {
    for info in CrdtModel.scenarios().iter().filter(|info| info.name.starts_with("storm-")) {
        let found = typed::assert_simulation_holds(&CrdtModel, info.name, &[], 20);
        assert_eq!(typed::unreached(&found), [""; 0], "{}", info.name);
        // A replica that forgets everything cannot acknowledge deltas.
        if info.name != "storm-amnesia" {
            let found = typed::assert_simulation_holds(&CrdtModel, info.name, &[("deltas", 1)], 20);
            assert_eq!(typed::unreached(&found), [""; 0], "{}, by deltas", info.name);
        }
    }
}
