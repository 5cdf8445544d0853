//! Viewstamped Replication: no acknowledged write is lost.

use super::{common, deep};
use splitbrain::Act;
use splitbrain::catalog::Model;
use splitbrain_databases::viewstamped::{Bug, Message, ViewstampedModel};

const MOST: usize = 1_000_000;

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
    common::small_scenarios_are(&ViewstampedModel, &table.map(|(name, _)| name));
    common::hold_as_large(&ViewstampedModel, &table, &common::up_to(MOST));
}

/// With three replicas, one response completes a majority, so it takes five to test the counting.
#[test]
fn five_replicas_recover_and_change_the_view() {
    let holds = |name, setting| {
        let settings = [("f", 2), ("calm", 0), setting];
        let scenario = common::scenario(&ViewstampedModel, name, None, &settings);
        common::holds(&scenario, &common::up_to(10 * MOST)).states
    };
    assert_eq!(holds("recovery", ("timeouts", 0)), 36_072);
    if deep() {
        assert_eq!(holds("view-change", ("turns", 2)), 5_745_939);
    }
}

/// The published trace ends the same way: the write is lost before any state is transferred.
#[test]
fn a_truncated_log_wins_the_next_view_change() {
    let faulty = common::scenario(&ViewstampedModel, "transfer", Some("transfer-truncates"), &[]);
    let found = &common::explored(&faulty, &common::up_to(MOST)).found[0];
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
            ([("crashes", crashes)], common::only("acknowledged-survive", MOST));
        common::shortest(&ViewstampedModel, "two-crashes", "view-forgotten", &settings, &limits)
    };
    assert_eq!([steps(1), steps(2)], [None, Some(17)], "the model's prose has this number");
}

#[test]
fn each_bug_breaks_its_own_invariant_first() {
    common::bugs_break_their_own_invariant_first(&ViewstampedModel, MOST);
}

#[test]
fn viewstamped_holds_in_the_scenarios_of_its_bugs() {
    common::protocol_holds_where_bugs_show(&ViewstampedModel, MOST, |_| true);
    // The rarest bug shows within this many runs.
    common::protocol_holds_in_storms_where_bugs_show(&ViewstampedModel, 600);
}

#[test]
fn five_replicas_hold_in_simulation() {
    let found = common::storm_breaks_nothing(&ViewstampedModel, "storm-5", &[], 100);
    assert_eq!(common::unreached(&found), [""; 0]);
    assert!(found.asked_to_settle > 0, "it is asked whether it recovers");
}

#[test]
fn bugs_are_found_by_their_names() {
    let listed = ViewstampedModel.bugs();
    common::bugs_are_found_by_their_names(listed, &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn replicas_that_do_not_exist_are_refused() {
    common::are_refused(
        &ViewstampedModel,
        &[("transfer", &[("turns", 24)], "set `f` higher"), ("rivals", &[("at", 14)], "`at`")],
    );
}
