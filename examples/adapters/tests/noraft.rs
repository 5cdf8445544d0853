//! noraft 0.4.0 elects leaders that lack committed entries, and 0.7.1 does not.

use splitbrain::adapters::{AppendOnlyLog, ReplicaEvent};
use splitbrain::engine::NoObserver;
use splitbrain::explore::{Limits, explore};
use splitbrain::testing::{CheckOptions, assert_fixed_with, assert_reproduces};
use splitbrain::{Protocol, Scenario};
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
    v0_7_1::adapter::simulated().simulate(50, 1).assert_holds();
}

#[test]
fn a_saved_counterexample_distinguishes_the_versions() {
    assert_reproduces(FOUND, &[v0_4_0::adapter::explored(Bounds::SMALL)]);
    assert_fixed_with(
        FOUND,
        &[v0_7_1::adapter::explored(Bounds::SMALL)],
        CheckOptions::new().states(20_000).accept_sample(),
    );
}

#[test]
fn the_keys_cover_all_relevant_state() {
    let bounds = Bounds { commands: 1, ..CRASH };
    v0_4_0::adapter::explored(bounds).assert_keys(200, 1);
    let compared = v0_7_1::adapter::explored(bounds).assert_keys(200, 1);
    assert!(compared > 0, "states that differ only in metrics have the same key");
}

/// Replaces the invariants of a scenario with the refinement of an append-only log.
fn refining<P: Protocol<Event = ReplicaEvent>>(mut scenario: Scenario<P>) -> Scenario<P> {
    scenario.invariants.clear();
    scenario.refines(AppendOnlyLog { largest: 200 }, AppendOnlyLog::mapping())
}

#[test]
fn only_the_new_version_refines_an_append_only_log() {
    // Clients notice the missing entry a few steps after the election.
    let old = v0_4_0::adapter::explored(Bounds::SMALL);
    let elected = old.explore().assert_violates("leader-completeness").steps.clone();
    let old = refining(old).after("a leader lacks a committed entry", elected);
    let limits = Limits { only: Some("append-only-log".to_string()), ..Limits::default() };
    let found = explore(&old, &limits, &mut NoObserver).expect("a valid scenario").found;
    assert!(found.iter().any(|found| found.invariant == "append-only-log"), "{found:?}");

    let bounds = Bounds { elections: 2, commands: 1, ..Bounds::SMALL };
    refining(v0_7_1::adapter::explored(bounds)).explore().assert_holds();
    refining(v0_7_1::adapter::simulated()).simulate(5, 1).assert_holds();
}
