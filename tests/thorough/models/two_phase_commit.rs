//! Two-phase commit: all participants decide the same.

use splitbrain_models::two_phase_commit::TwoPhaseCommitModel;
use test_support::catalog::typed;
use test_support::engine::{run_search, violations};

/// While the coordinator is down, a participant that has voted yes can only wait.
#[test]
fn all_participants_learn_the_decision_only_if_the_coordinator_restarts() {
    let stays_down = typed::scenario(&TwoPhaseCommitModel, "crash", None, &[("restarts", 0)]);
    let found = run_search(&stays_down, &typed::up_to(300_000)).found;
    let report = violations(&found);
    assert_eq!(report, [("outcome-known", 3)]);
    let returns = typed::scenario(&TwoPhaseCommitModel, "crash", None, &[]);
    typed::assert_holds(&returns, &typed::up_to(300_000));
}
