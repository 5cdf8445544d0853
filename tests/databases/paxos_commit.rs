//! Paxos Commit: a majority of acceptors decides without the coordinator.

use super::common;
use splitbrain::catalog::Model;
use splitbrain_databases::paxos_commit::{Bug, PaxosCommitModel};

/// The state limit, which includes the states of the recovery search.
const MAX_STATES: usize = 2_000_000;

#[test]
fn paxos_commit_holds_in_every_small_scenario() {
    // States, transitions, depth.
    let table = [
        ("votes", (72, 176, 8)),
        ("takeover", (2_741, 9_837, 12)),
        ("down", (10_964, 37_734, 13)),
        ("crash", (16_429, 65_046, 14)),
        ("rivals", (56_468, 243_946, 16)),
    ];
    common::assert_small_scenarios(&PaxosCommitModel, &table.map(|(name, _)| name));
    common::assert_counts(&PaxosCommitModel, &table, &common::up_to(MAX_STATES));
}

/// With one acceptor it is two-phase commit (Gray & Lamport, §5).
#[test]
fn with_one_acceptor_it_blocks_until_the_coordinator_is_back() {
    let stays_down = common::scenario(&PaxosCommitModel, "down", None, &[("acceptors", 1)]);
    let found = common::explored(&stays_down, &common::up_to(MAX_STATES)).found;
    let violations: Vec<_> =
        found.iter().map(|it| (&*it.invariant, it.trace.len(), &*it.reason)).collect();
    let reason =
        "after faults stop, a run can loop for ever (2 steps): n1 does not know the outcome";
    assert_eq!(violations, [("outcome-known", 3, reason)]);
    let returns = common::scenario(&PaxosCommitModel, "crash", None, &[("acceptors", 1)]);
    common::assert_holds(&returns, &common::up_to(MAX_STATES));
}

#[test]
fn acceptors_need_sites() {
    let expected = "4 acceptors need as many sites, and there are 3";
    common::assert_refused(&PaxosCommitModel, &[("votes", &[("acceptors", 4)], expected)]);
}

#[test]
fn paxos_commit_holds_in_the_scenarios_of_its_bugs() {
    common::assert_bug_scenarios_hold(&PaxosCommitModel, MAX_STATES, |_| true);
    common::assert_bug_simulations_hold(&PaxosCommitModel, 4_000);
}

#[test]
fn paxos_commit_holds_in_simulation_if_not_every_site_is_an_acceptor() {
    let found =
        common::assert_simulation_holds(&PaxosCommitModel, "storm", &[("participants", 4)], 500);
    assert_eq!(common::unreached(&found), [""; 0]);
    assert!(found.asked_to_settle > 0, "it is asked whether it recovers");
}

#[test]
fn bug_names_round_trip() {
    let listed = PaxosCommitModel.bugs();
    common::assert_bug_names(listed, &Bug::ALL, Bug::name, Bug::named);
}
