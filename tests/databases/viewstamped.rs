//! Viewstamped Replication: no acknowledged write is lost.

use splitbrain::Act;
use splitbrain_databases::viewstamped::{Message, ViewstampedModel};
use test_support::catalog::typed;
use test_support::effort::deep;
use test_support::engine::run_search;

const MAX_STATES: usize = 1_000_000;

/// With three replicas, one response completes a majority, so it takes five to test the counting.
#[test]
fn five_replicas_recover_and_change_the_view() {
    let holds = |name, setting| {
        let settings = [("f", 2), ("calm", 0), setting];
        let scenario = typed::scenario(&ViewstampedModel, name, None, &settings);
        typed::assert_holds(&scenario, &typed::up_to(10 * MAX_STATES)).states
    };
    assert_eq!(holds("recovery", ("timeouts", 0)), 36_072);
    if deep() {
        assert_eq!(holds("view-change", ("turns", 2)), 5_745_939);
    }
}

/// The published trace ends the same way: the write is lost before any state is transferred.
#[test]
fn a_truncated_log_wins_the_next_view_change() {
    let buggy = typed::scenario(&ViewstampedModel, "transfer", Some("transfer-truncates"), &[]);
    let found = &run_search(&buggy, &typed::up_to(MAX_STATES)).found[0];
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
        let settings = [("crashes", crashes)];
        let limits = typed::only("acknowledged-survive", MAX_STATES);
        typed::shortest(&ViewstampedModel, "two-crashes", "view-forgotten", &settings, &limits)
    };
    assert_eq!([steps(1), steps(2)], [None, Some(17)], "the model's prose has this number");
}
