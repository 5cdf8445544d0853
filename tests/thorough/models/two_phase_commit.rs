//! Two-phase commit: all participants decide the same.

use super::common;
use crate::support::{run_search, violations};
use splitbrain_models::two_phase_commit::TwoPhaseCommitModel;

/// While the coordinator is down, a participant that has voted yes can only wait.
#[test]
fn all_participants_learn_the_decision_only_if_the_coordinator_restarts() {
    let stays_down = common::scenario(&TwoPhaseCommitModel, "crash", None, &[("restarts", 0)]);
    let found = run_search(&stays_down, &common::up_to(300_000)).found;
    let report = violations(&found);
    assert_eq!(report, [("outcome-known", 3)]);
    let returns = common::scenario(&TwoPhaseCommitModel, "crash", None, &[]);
    common::assert_holds(&returns, &common::up_to(300_000));
}
