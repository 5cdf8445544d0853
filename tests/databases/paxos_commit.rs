//! Paxos Commit: a majority of acceptors decides without the coordinator.

use super::common;
use splitbrain::catalog::Model;
use splitbrain_databases::paxos_commit::{Bug, PaxosCommitModel};

/// The state limit, which includes the states of the recovery search.
const ROOM: usize = 2_000_000;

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
    common::small_scenarios_are(&PaxosCommitModel, &table.map(|(name, _)| name));
    common::hold_as_large(&PaxosCommitModel, &table, &common::up_to(ROOM));
}

/// With one acceptor it is two-phase commit (Gray & Lamport, §5).
#[test]
fn with_one_acceptor_it_blocks_until_the_coordinator_is_back() {
    let stays_down = common::scenario(&PaxosCommitModel, "down", None, &[("acceptors", 1)]);
    let found = common::explored(&stays_down, &common::up_to(ROOM)).found;
    let reported: Vec<_> =
        found.iter().map(|it| (&*it.invariant, it.trace.len(), &*it.reason)).collect();
    let reason =
        "after faults stop, a run can loop for ever (2 steps): n1 does not know the outcome";
    assert_eq!(reported, [("outcome-known", 3, reason)]);
    let returns = common::scenario(&PaxosCommitModel, "crash", None, &[("acceptors", 1)]);
    common::holds(&returns, &common::up_to(ROOM));
}

#[test]
fn acceptors_need_sites() {
    let why = "4 acceptors need as many sites, and there are 3";
    common::are_refused(&PaxosCommitModel, &[("votes", &[("acceptors", 4)], why)]);
}

#[test]
fn paxos_commit_holds_in_the_scenarios_of_its_bugs() {
    common::protocol_holds_where_bugs_show(&PaxosCommitModel, ROOM, |_| true);
    common::protocol_holds_in_storms_where_bugs_show(&PaxosCommitModel, 4_000);
}

#[test]
fn paxos_commit_holds_in_simulation_if_not_every_site_is_an_acceptor() {
    let found =
        common::storm_breaks_nothing(&PaxosCommitModel, "storm", &[("participants", 4)], 500);
    assert_eq!(common::unreached(&found), [""; 0]);
    assert!(found.asked_to_settle > 0, "it is asked whether it recovers");
}

#[test]
fn bugs_are_found_by_their_names() {
    let listed = PaxosCommitModel.bugs();
    common::bugs_are_found_by_their_names(listed, &Bug::ALL, Bug::name, Bug::named);
}
