//! Viewstamped Replication: no acknowledged write is lost.

use super::{common, deep};
use splitbrain::Act;
use splitbrain::catalog::Model;
use splitbrain_databases::viewstamped::{Bug, Message, ViewstampedModel};

const MAX_STATES: usize = 1_000_000;

#[test]
fn viewstamped_holds_in_every_small_scenario() {
    // States, transitions, depth.
    let table = [
        ("normal", (5_390, 48_840, 17)),
        ("view-change", (951, 6_590, 14)),
        ("rivals", (428_792, 5_584_584, 30)),
        ("transfer", (25_756, 232_304, 24)),
        ("recovery", (26_526, 272_661, 20)),
        ("two-crashes", (20_186, 194_442, 23)),
    ];
    common::assert_small_scenarios(&ViewstampedModel, &table.map(|(name, _)| name));
    common::assert_counts(&ViewstampedModel, &table, &common::up_to(MAX_STATES));
}

/// With three replicas, one response completes a majority, so it takes five to test the counting.
#[test]
fn five_replicas_recover_and_change_the_view() {
    let holds = |name, setting| {
        let settings = [("f", 2), ("calm", 0), setting];
        let scenario = common::scenario(&ViewstampedModel, name, None, &settings);
        common::assert_holds(&scenario, &common::up_to(10 * MAX_STATES)).states
    };
    assert_eq!(holds("recovery", ("timeouts", 0)), 36_072);
    if deep() {
        assert_eq!(holds("view-change", ("turns", 2)), 5_745_939);
    }
}

/// The published trace ends the same way: the write is lost before any state is transferred.
#[test]
fn a_truncated_log_wins_the_next_view_change() {
    let buggy = common::scenario(&ViewstampedModel, "transfer", Some("transfer-truncates"), &[]);
    let found = &common::explored(&buggy, &common::up_to(MAX_STATES)).found[0];
    assert_eq!(
        found.reason,
        "n2 starts view 2 without request 0 of c0, which was acknowledged as operation 1 in view 0"
    );
    assert_eq!(found.trace.len(), 11, "the model's prose has this number");
    let transfers = |act: &_| matches!(act, Act::Deliver { message: Message::NewState { .. }, .. });
    assert!(!found.trace.iter().any(|step| transfers(&step.act)));
}

/// The paper's recovery is safe with one crash. The bug needs a second one.
#[test]
fn a_forgotten_view_loses_a_write_after_two_crashes() {
    let steps = |crashes| {
        let (settings, limits) =
            ([("crashes", crashes)], common::only("acknowledged-survive", MAX_STATES));
        common::shortest(&ViewstampedModel, "two-crashes", "view-forgotten", &settings, &limits)
    };
    assert_eq!([steps(1), steps(2)], [None, Some(17)], "the model's prose has this number");
}

#[test]
fn each_bug_violates_its_own_invariant_first() {
    common::assert_first_violations(&ViewstampedModel, MAX_STATES);
}

#[test]
fn viewstamped_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&ViewstampedModel, MAX_STATES, |_| true);
    // The rarest bug shows within this many runs.
    common::assert_bug_simulations_hold(&ViewstampedModel, 600);
}

#[test]
fn five_replicas_hold_in_simulation() {
    let found = common::assert_simulation_holds(&ViewstampedModel, "storm-5", &[], 100);
    assert_eq!(common::unreached(&found), [""; 0]);
    assert!(found.asked_to_settle > 0, "it is asked whether it recovers");
}

#[test]
fn bug_names_round_trip() {
    let listed = ViewstampedModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn replicas_that_do_not_exist_are_refused() {
    common::assert_refused(
        &ViewstampedModel,
        &[("transfer", &[("turns", 24)], "set `f` higher"), ("rivals", &[("at", 14)], "`at`")],
    );
}
