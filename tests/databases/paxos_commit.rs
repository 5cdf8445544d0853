//! Paxos Commit: a majority of acceptors decides without the coordinator.

use splitbrain_databases::paxos_commit::PaxosCommitModel;
use test_support::catalog::typed;
use test_support::engine::{run_search, violations};
use test_support::golden::pin;

/// The state limit, which includes the states of the recovery search.
const MAX_STATES: usize = 2_000_000;

/// With one acceptor it is two-phase commit (Gray & Lamport, §5).
#[test]
fn with_one_acceptor_it_blocks_until_the_coordinator_is_back() {
    let stays_down = typed::scenario(&PaxosCommitModel, "down", None, &[("acceptors", 1)]);
    let found = run_search(&stays_down, &typed::up_to(MAX_STATES)).found;
    assert_eq!(violations(&found), [("outcome-known", 3)]);
    pin(&found[0].reason);
    let returns = typed::scenario(&PaxosCommitModel, "crash", None, &[("acceptors", 1)]);
    typed::assert_holds(&returns, &typed::up_to(MAX_STATES));
}

#[test]
fn paxos_commit_holds_in_simulation_if_not_every_site_is_an_acceptor() {
    let found =
        typed::assert_simulation_holds(&PaxosCommitModel, "storm", &[("participants", 4)], 500);
    assert_eq!(typed::unreached(&found), [""; 0]);
    assert!(found.asked_to_settle > 0, "it is asked whether it recovers");
}
