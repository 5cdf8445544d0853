//! Three-phase commit: a majority decides without the coordinator.

use super::common;
use splitbrain_databases::three_phase_commit::ThreePhaseCommitModel;

/// The state limit, which includes the states of the recovery search.
const MAX_STATES: usize = 2_000_000;

/// Both are safe: the search goes to the end, and only the invariant of recovery breaks.
#[test]
fn a_minority_blocks_and_so_does_a_majority_that_cannot_order_the_attempts() {
    let table = [
        (
            "down",
            ("crashes", 2),
            3,
            ", a run loops for ever (1 step): n1 does not know the outcome",
        ),
        (
            "down",
            ("numbered", 0),
            8,
            " with 3 messages lost, a run loops for ever (6 steps): n0 does not know the outcome",
        ),
    ];
    for (name, setting, steps, reason) in table {
        let scenario = common::scenario(&ThreePhaseCommitModel, name, None, &[setting]);
        let report = common::explored(&scenario, &common::up_to(MAX_STATES));
        assert!(report.exhausted, "{name} is explored to the end");
        let violations: Vec<_> =
            report.found.iter().map(|it| (&*it.invariant, it.trace.len(), &*it.reason)).collect();
        let reason = format!("after faults stop{reason}");
        assert_eq!(violations, [("outcome-known", steps, &*reason)]);
    }
}

#[test]
fn the_rule_of_1982_does_not_block_where_every_site_comes_back() {
    let scenario = common::scenario(&ThreePhaseCommitModel, "crash", None, &[("numbered", 0)]);
    common::assert_holds(&scenario, &common::up_to(MAX_STATES));
}
