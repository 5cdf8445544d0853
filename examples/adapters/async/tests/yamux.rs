//! yamux 0.13.3 loses what was written before a connection is closed, and 0.14.1 does not.

use splitbrain::testing::{CheckOptions, assert_fixed_with, assert_reproduces};
use splitbrain_async_adapters::yamux::{v0_13_3, v0_14_1};

const FOUND: &str = "../counterexamples/yamux-0.13.3";

#[test]
fn the_old_version_loses_a_message() {
    let explored = v0_13_3::adapter::scenario(2).explore();
    explored.assert_violates("letters-arrive");
    v0_13_3::adapter::scenario(5).simulate(200, 1).assert_violates("letters-arrive");
}

#[test]
fn the_new_version_delivers_all_messages() {
    let mut scenario = v0_14_1::adapter::scenario(3);
    scenario.protocol.orders = 1;
    scenario.explore().assert_holds();
    v0_14_1::adapter::scenario(5).simulate(200, 1).assert_holds();
}

#[test]
fn a_saved_counterexample_distinguishes_the_versions() {
    assert_reproduces(FOUND, &[v0_13_3::adapter::scenario(2)]);
    assert_fixed_with(
        FOUND,
        &[v0_14_1::adapter::scenario(2)],
        CheckOptions::new().states(20_000).accept_sample(),
    );
}
