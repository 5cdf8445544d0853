//! Bracha's broadcast tolerates exactly as many Byzantine nodes as it claims.

use super::common;
use splitbrain::explore::Limits;
use splitbrain_databases::byzantine_broadcast::ByzantineBroadcastModel as Bracha;

/// Returns the invariant, length and reason of the shortest counterexample.
fn first_found(name: &str, bug: Option<&str>, settings: common::Settings<'_>) -> (usize, String) {
    let scenario = common::scenario(&Bracha, name, bug, settings);
    let found = common::explored(&scenario, &common::up_to(100_000)).found.remove(0);
    (found.trace.len(), format!("{}: {}", found.invariant, found.reason))
}

/// Two `Ready` messages make a node ready, and its own is the third.
#[test]
fn one_byzantine_node_too_many_breaks_agreement_and_integrity() {
    for (name, steps, reason) in [
        ("lying-sender", 4, "agreement: n1 has delivered A, and n2 B"),
        ("lying-other", 2, "integrity: n0 delivers A, which was not broadcast"),
    ] {
        assert_eq!(first_found(name, None, &[("surplus", 1)]), (steps, reason.to_string()));
    }
}

#[test]
fn a_byzantine_sender_among_three_nodes_breaks_totality() {
    let (steps, reason) = first_found("withholding", Some("too-many-liars"), &[("nodes", 3)]);
    assert!(
        reason
            .starts_with("totality: after faults stop with 2 messages lost, a run loops for ever"),
        "{reason}"
    );
    assert_eq!(steps, 6);
}

/// If n = 3f + 1 the two quorums are equal, which hides the bug from tests with four nodes.
#[test]
fn the_small_echo_quorum_makes_no_difference_among_four_nodes() {
    let scenario = common::scenario(&Bracha, "withholding", Some("small-echo-quorum"), &[]);
    assert_eq!(common::assert_holds(&scenario, &Limits::default()).states, 10_238);
}

#[test]
fn byzantine_broadcast_holds_in_simulation_with_two_byzantine_nodes() {
    for byzantine_sender in [0, 1] {
        let settings = [("sender-lies", byzantine_sender)];
        let found = common::assert_simulation_holds(&Bracha, "two-liars", &settings, 300);
        assert_eq!(common::unreached(&found), [""; 0]);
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
    let scenario = common::scenario(&Bracha, "lying-sender", None, &[]);
    let log = |text: &str| splitbrain::conformance::Log::new("log", text);
    scenario.check_log(&log(lines)).assert_conforms();
    scenario.check_log(&log(lines).always("all")).assert_conforms();

    // An honest node cannot send what it has not logged.
    let forged = lines.replace(r#"{"Echo":"A"},"from":2"#, r#"{"Echo":"B"},"from":2"#);
    scenario.check_log(&log(&forged).always("all")).assert_does_not_conform();
}
