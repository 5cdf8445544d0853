//! The token ring: one holder at a time, and every node in turn.

use super::common;
use splitbrain::catalog::Model;
use splitbrain_models::token_ring::{Bug, TokenRingModel};

#[test]
fn the_ring_holds_in_every_small_scenario() {
    // States, transitions, depth.
    let table = [("ring", (806, 2_254, 13)), ("crash", (9_230, 31_657, 16))];
    common::small_scenarios_are(&TokenRingModel, &table.map(|(name, _)| name));
    common::hold_as_large(&TokenRingModel, &table, &common::up_to(300_000));
}

#[test]
fn the_ring_holds_in_the_scenarios_of_its_bugs() {
    common::protocol_holds_where_bugs_show(&TokenRingModel, 300_000, |_| true);
}

#[test]
fn bugs_are_found_by_their_names() {
    let listed = TokenRingModel.bugs();
    common::bugs_are_found_by_their_names(listed, &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn the_ring_holds_in_simulation() {
    let found = common::storm_breaks_nothing(&TokenRingModel, "storm", &[], 100);
    assert_eq!(common::unreached(&found), [""; 0]);
    assert!(found.asked_to_settle > 0, "it is asked whether it recovers");
}
