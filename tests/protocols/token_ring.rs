//! The token ring: one holder at a time, and every node in turn.

use super::common;
use splitbrain::catalog::Model;
use splitbrain_models::token_ring::{Bug, TokenRingModel};

#[test]
fn the_ring_holds_in_every_small_scenario() {
    // States, transitions, depth.
    let table = [("ring", (806, 2_254, 13)), ("crash", (9_230, 31_657, 16))];
    common::assert_small_scenarios(&TokenRingModel, &table.map(|(name, _)| name));
    common::assert_counts(&TokenRingModel, &table, &common::up_to(300_000));
}

#[test]
fn the_ring_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&TokenRingModel, 300_000, |_| true);
}

#[test]
fn bug_names_round_trip() {
    let listed = TokenRingModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn the_ring_holds_in_simulation() {
    let found = common::assert_simulation_holds(&TokenRingModel, "storm", &[], 100);
    assert_eq!(common::unreached(&found), [""; 0]);
    assert!(found.asked_to_settle > 0, "it is asked whether it recovers");
}
