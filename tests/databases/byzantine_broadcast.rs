//! Bracha's broadcast tolerates exactly as many Byzantine nodes as it claims.

use splitbrain::explore::Limits;
use splitbrain_databases::byzantine_broadcast::ByzantineBroadcastModel as Bracha;
use test_support::catalog::typed;
use test_support::engine::run_search;
use test_support::golden::pin;

/// Returns the length and the invariant of the first violation, and pins its reason.
fn first_found(name: &str, bug: Option<&str>, settings: typed::Settings<'_>) -> (usize, String) {
    let scenario = typed::scenario(&Bracha, name, bug, settings);
    let found = run_search(&scenario, &typed::up_to(100_000)).found.remove(0);
    pin(&found.reason);
    (found.trace.len(), found.invariant)
}

/// Two `Ready` messages make a node ready, and its own is the third.
#[test]
fn one_byzantine_node_too_many_breaks_agreement_and_integrity() {
    assert_eq!(first_found("lying-sender", None, &[("surplus", 1)]), (4, "agreement".into()));
    assert_eq!(first_found("lying-other", None, &[("surplus", 1)]), (2, "integrity".into()));
}

#[test]
fn a_byzantine_sender_among_three_nodes_breaks_totality() {
    let found = first_found("withholding", Some("too-many-liars"), &[("nodes", 3)]);
    assert_eq!(found, (6, "totality".into()));
}

/// If n = 3f + 1 the two quorums are equal, which hides the bug from tests with four nodes.
#[test]
fn the_small_echo_quorum_makes_no_difference_among_four_nodes() {
    let scenario = typed::scenario(&Bracha, "withholding", Some("small-echo-quorum"), &[]);
    assert_eq!(typed::assert_holds(&scenario, &Limits::default()).states, 10_238);
}

#[test]
fn byzantine_broadcast_holds_in_simulation_with_two_byzantine_nodes() {
    for byzantine_sender in [0, 1] {
        let settings = [("sender-lies", byzantine_sender)];
        let found = typed::assert_simulation_holds(&Bracha, "two-liars", &settings, 300);
        assert_eq!(typed::unreached(&found), [""; 0]);
        assert!(found.asked_to_settle > 0, "it is asked whether it recovers");
    }
}

#[test]
fn a_log_of_the_honest_nodes_may_receive_from_and_send_to_the_byzantine_one() {
    let lines = r#"{"node":2,"receive":{"Send":"A"},"from":0}
        {"node":2,"send":{"Echo":"A"},"to":0}
        {"node":2,"send":{"Echo":"A"},"to":1}
        {"node":2,"send":{"Echo":"A"},"to":3}
        {"node":1,"receive":{"Send":"A"},"from":0}
        {"node":1,"send":{"Echo":"A"},"to":2}
        {"node":1,"send":{"Echo":"A"},"to":3}
        {"node":1,"receive":{"Echo":"A"},"from":0}
        {"node":1,"receive":{"Echo":"A"},"from":2}
        {"node":1,"send":{"Ready":"A"},"to":2}
        {"node":1,"send":{"Ready":"A"},"to":3}
        {"node":3,"receive":{"Ready":"A"},"from":1}
        {"node":3,"receive":{"Send":"B"},"from":0}
        {"node":3,"send":{"Echo":"B"},"to":1}
        {"node":3,"send":{"Echo":"B"},"to":2}
        {"node":3,"receive":{"Ready":"A"},"from":0}
        {"node":3,"send":{"Ready":"A"},"to":1}
        {"node":3,"send":{"Ready":"A"},"to":2}
        {"node":3,"event":{"delivered":"a"}}"#;
    let scenario = typed::scenario(&Bracha, "lying-sender", None, &[]);
    let log = |text: &str| splitbrain::conformance::Log::new("log", text);
    scenario.check_log(&log(lines)).assert_conforms();
    scenario.check_log(&log(lines).always("all")).assert_conforms();

    // An honest node cannot send what it has not logged.
    let forged = lines.replace(r#"{"Echo":"A"},"from":2"#, r#"{"Echo":"B"},"from":2"#);
    scenario.check_log(&log(&forged).always("all")).assert_does_not_conform();
}
