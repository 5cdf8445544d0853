//! A gossiping store of CRDTs.

mod state;

use splitbrain::catalog::Model;
use splitbrain_models::crdt_store::{Bug, CrdtStoreModel};

use super::common;

#[test]
fn small_scenarios_hold_exhaustively() {
    // States, transitions and depth, with and without obsolete messages.
    let table = [
        ("push", (2_015, 8_292, 12), (940, 2_602, 11)),
        ("pull", (111_049, 896_720, 21), (18_001, 88_928, 18)),
        ("push-pull", (188_322, 1_740_552, 23), (35_144, 213_762, 20)),
        ("mail", (54_437, 440_284, 17), (17_139, 79_824, 13)),
        ("three", (14_559, 73_821, 11), (6_262, 22_317, 11)),
        ("removes", (1_042, 3_544, 10), (668, 1_470, 10)),
        ("amnesia", (161_969, 1_211_128, 28), (161_969, 1_211_128, 28)),
    ];
    common::assert_small_scenarios_hold(&CrdtStoreModel, &table, &common::up_to(300_000));
}

#[test]
fn stores_hold_in_the_scenarios_of_their_bugs() {
    common::assert_bug_scenarios_hold(&CrdtStoreModel, 300_000, |_| true);
}

#[test]
fn bug_names_round_trip() {
    common::assert_bug_names(CrdtStoreModel.bugs(), &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn stores_hold_in_simulation() {
    for info in CrdtStoreModel.scenarios().iter().filter(|info| info.name.starts_with("storm-")) {
        let found = common::assert_simulation_holds(&CrdtStoreModel, info.name, &[], 20);
        assert_eq!(common::unreached(&found), [""; 0], "{}", info.name);
    }
}

#[test]
fn stores_hold_in_the_simulated_scenarios_of_their_bugs() {
    common::assert_bug_simulations_hold(&CrdtStoreModel, 5);
}
