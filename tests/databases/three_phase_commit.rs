//! Three-phase commit: a majority decides without the coordinator.

use splitbrain_databases::three_phase_commit::ThreePhaseCommitModel;
use test_support::catalog::typed;
use test_support::engine::{run_search, violations};
use test_support::golden::pin;

/// The state limit, which includes the states of the recovery search.
const MAX_STATES: usize = 2_000_000;

/// Both are safe: the search goes to the end, and only the invariant of recovery breaks.
#[test]
fn a_minority_blocks_and_so_does_a_majority_that_cannot_order_the_attempts() {
    for (setting, steps) in [(("crashes", 2), 3), (("numbered", 0), 8)] {
        let scenario = typed::scenario(&ThreePhaseCommitModel, "down", None, &[setting]);
        let report = run_search(&scenario, &typed::up_to(MAX_STATES));
        assert!(report.exhausted, "{setting:?} is explored to the end");
        assert_eq!(violations(&report.found), [("outcome-known", steps)]);
        pin(&report.found[0].reason);
    }
}

#[test]
fn the_rule_of_1982_does_not_block_where_every_site_comes_back() {
    let scenario = typed::scenario(&ThreePhaseCommitModel, "crash", None, &[("numbered", 0)]);
    typed::assert_holds(&scenario, &typed::up_to(MAX_STATES));
}
