//! Two-phase commit: all participants decide the same.

use super::common;
use splitbrain::catalog::Model;
use splitbrain_models::two_phase_commit::{Bug, TwoPhaseCommitModel};

#[test]
fn two_phase_commit_holds_in_every_small_scenario() {
    // States, transitions, depth.
    let table = [
        ("votes", (993, 3_254, 10)),
        ("crash", (5_115, 19_383, 12)),
        ("blocking", (3_972, 12_741, 11)),
    ];
    common::assert_small_scenarios(&TwoPhaseCommitModel, &table.map(|(name, _)| name));
    common::assert_counts(&TwoPhaseCommitModel, &table, &common::up_to(300_000));
}

/// While the coordinator is down, a participant that has voted yes can only wait.
#[test]
fn all_participants_learn_the_decision_only_if_the_coordinator_restarts() {
    let stays_down = common::scenario(&TwoPhaseCommitModel, "crash", None, &[("restarts", 0)]);
    let found = common::explored(&stays_down, &common::up_to(300_000)).found;
    let report: Vec<_> =
        found.iter().map(|it| (&*it.invariant, it.trace.len(), &*it.reason)).collect();
    assert_eq!(
        report,
        [("outcome-known", 3, "after faults stop, a run loops for ever (4 steps): n1 is in doubt")]
    );
    let returns = common::scenario(&TwoPhaseCommitModel, "crash", None, &[]);
    common::assert_holds(&returns, &common::up_to(300_000));
}

#[test]
fn two_phase_commit_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&TwoPhaseCommitModel, 300_000, |_| true);
}

#[test]
fn bug_names_round_trip() {
    let listed = TwoPhaseCommitModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}

#[test]
fn two_phase_commit_holds_in_simulation() {
    let found = common::assert_simulation_holds(&TwoPhaseCommitModel, "storm", &[], 500);
    assert_eq!(common::unreached(&found), [""; 0]);
    assert!(found.asked_to_settle > 0, "it is asked whether it recovers");
}
