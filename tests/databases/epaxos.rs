//! EPaxos: all replicas commit the same commands and execute them in the same order.

use splitbrain::engine::NoObserver;
use splitbrain::shrink::Effort;
use splitbrain_databases::epaxos::EPaxosModel;
use test_support::catalog::typed;
use test_support::engine::run_search;
use test_support::golden::pin;

const MAX_STATES: usize = 1_000_000;

/// With three replicas the fast quorum is a majority. With five it is more.
#[test]
fn five_replicas_recover_what_the_fast_path_has_committed() {
    let settings = [("f", 2), ("turns", 2), ("recoveries", 0), ("crashes", 0), ("calm", 0)];
    let scenario = typed::scenario(&EPaxosModel, "takeover", None, &settings);
    typed::assert_holds(&scenario, &typed::up_to(MAX_STATES));
}

/// One recovery commits, and a second one finds the leader's old vote under the ballot of the
/// first.
#[test]
fn one_ballot_fails_at_the_second_recovery() {
    let found = |turns| {
        let buggy =
            typed::scenario(&EPaxosModel, "ballots", Some("one-ballot"), &[("turns", turns)]);
        let found = run_search(&buggy, &typed::up_to(MAX_STATES)).found;
        found.first().map(|found| (found.trace.len(), found.reason.clone()))
    };
    assert_eq!(found(2), None);
    let (steps, reason) = found(23).expect("a violation");
    assert_eq!(steps, 16, "the model's prose has this number");
    pin(&reason);
}

#[test]
fn a_local_read_shrinks_to_the_first_requests_of_two_clients() {
    let run = include_str!("../thorough/shrink/runs/local-reads.json");
    let catalog = crate::catalog();
    let report =
        catalog.model("epaxos").unwrap().shrink(run, "", Effort::default(), &mut NoObserver);
    assert_eq!(report.unwrap().counterexample.steps, 4);
}
