//! noraft 0.4.0 elects leaders that lack committed entries, and 0.7.1 does not.

use splitbrain::testing::{Recheck, assert_fixed_with, assert_reproduces};
use splitbrain_adapters::Bounds;
use splitbrain_adapters::noraft::{v0_4_0, v0_7_1};

const FOUND: &str = "counterexamples/noraft-0.4.0";

/// Two timeouts, and a crash between any two writes.
const CRASH: Bounds = Bounds { elections: 2, crashes: 1, stops: true, ..Bounds::SMALL };

#[test]
fn the_old_version_fails_in_twelve_steps() {
    let explored = v0_4_0::adapter::explored(Bounds::SMALL).explore();
    let found = explored.assert_violates("leader-completeness");
    assert_eq!(found.steps.len(), 12);
    let simulated = v0_4_0::adapter::simulated().simulate(1_000, 1);
    simulated.assert_violates("leader-completeness");
}

#[test]
fn the_new_version_holds_where_the_old_one_fails() {
    v0_7_1::adapter::explored(CRASH).explore().assert_holds();
    v0_7_1::adapter::simulated().simulate(100, 1).assert_holds();
}

#[test]
fn a_saved_counterexample_distinguishes_the_versions() {
    assert_reproduces(FOUND, &[v0_4_0::adapter::explored(Bounds::SMALL)]);
    assert_fixed_with(
        FOUND,
        &[v0_7_1::adapter::explored(Bounds::SMALL)],
        Recheck::QUICK.accept_sample(),
    );
}

#[test]
fn the_keys_cover_all_relevant_state() {
    let bounds = Bounds { commands: 1, ..CRASH };
    v0_4_0::adapter::explored(bounds).assert_keys(200, 1);
    let compared = v0_7_1::adapter::explored(bounds).assert_keys(200, 1);
    assert!(compared > 0, "states that differ only in metrics have the same key");
}
