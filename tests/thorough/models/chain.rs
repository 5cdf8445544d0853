//! Chain replication.

use splitbrain_models::chain::ChainModel;
use test_support::catalog::typed;

#[test]
fn an_early_answer_is_seen_by_the_next_query() {
    let limits = typed::only("linearizability", 10_000);
    let found = typed::shortest(&ChainModel, "small", "ack-not-tail", &[], &limits);
    assert_eq!(found, Some(2), "the head answers, and the tail knows nothing of it");
}

#[test]
fn a_server_removed_while_it_serves_never_rejoins() {
    let whole = "whole-in-the-end";
    let settings = [("updates", 0), ("queries", 0)];
    let limits = typed::only(whole, 400_000);
    let found = typed::shortest(&ChainModel, "joins", "no-lives", &settings, &limits);
    assert_eq!(found, Some(7));
    let scenario = typed::scenario(&ChainModel, "storm", Some("no-lives"), &[]);
    let found = typed::simulated(&scenario, Some(whole), 20);
    assert!(found.failure.is_some(), "{}", found.verdict);
}

#[test]
fn a_server_removed_while_it_serves_returns_stale_values() {
    let limits = typed::only("linearizability", 100_000);
    let found = typed::shortest(&ChainModel, "joins", "no-lives", &[], &limits);
    assert_eq!(found, Some(14));
}

#[test]
fn stalls_are_not_visible_to_clients() {
    for bug in ["no-resend", "no-reclean"] {
        let limits = typed::only("linearizability", 400_000);
        let found = typed::shortest(&ChainModel, "crash", bug, &[], &limits);
        assert_eq!(found, None, "{bug}");
    }
}
