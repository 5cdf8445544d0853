//! Three-phase commit: a majority decides without the coordinator.

use super::common;
use splitbrain::catalog::Model;
use splitbrain_databases::three_phase_commit::{Bug, ThreePhaseCommitModel};

/// The state limit, which includes the states of the recovery search.
const MAX_STATES: usize = 2_000_000;

#[test]
fn three_phase_commit_holds_in_every_small_scenario() {
    // States, transitions, depth.
    let table = [
        ("votes", (52, 136, 8)),
        ("down", (2_432, 7_308, 13)),
        ("crash", (3_566, 12_424, 14)),
        ("partition", (11_081, 42_156, 17)),
        ("cascade", (44_324, 159_711, 18)),
        ("four", (7_129, 29_343, 21)),
    ];
    common::assert_small_scenarios(&ThreePhaseCommitModel, &table.map(|(name, _)| name));
    common::assert_counts(&ThreePhaseCommitModel, &table, &common::up_to(MAX_STATES));
}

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

#[test]
fn three_phase_commit_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&ThreePhaseCommitModel, MAX_STATES, |_| true);
    common::assert_bug_simulations_hold(&ThreePhaseCommitModel, 4_000);
}

#[test]
fn bug_names_round_trip() {
    let listed = ThreePhaseCommitModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}
