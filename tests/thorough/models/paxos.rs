//! Single-decree Paxos, and the bugs that each invariant catches.

mod invariants;

use splitbrain::Node;
use splitbrain::engine::NoObserver;
use splitbrain::explore::{Limits, path_to};
use splitbrain_models::paxos::{Bug, Paxos, PaxosModel, Phase, State, Value};
use test_support::catalog::typed::{self, Settings, only, up_to};
use test_support::engine::run_search;

/// The state limit of these searches.
const STATES: usize = 1_000_000;

/// Returns the length of a shortest violation of `invariant`.
fn shortest(name: &str, bug: Bug, settings: Settings<'_>, invariant: &str) -> Option<usize> {
    typed::shortest(&PaxosModel, name, bug.name(), settings, &only(invariant, STATES))
}

#[test]
fn votes_reveal_a_violation_sooner_than_learned_values() {
    let collision: Settings<'_> = &[("acceptors", 2), ("prepare", 1), ("accept", 2)];
    let table: [(&str, Bug, Settings<'_>, usize, usize); 6] = [
        ("race", Bug::AcceptBelowPromise, &[], 14, 18),
        ("race", Bug::IgnoreAccepted, &[], 14, 18),
        ("restart", Bug::Amnesia, &[], 16, 20),
        ("rivals", Bug::AnyAccepted, &[], 20, 24),
        ("race", Bug::BallotCollision, collision, 10, 14),
        ("reborn", Bug::BallotForgotten, &[], 14, 16),
    ];
    for (name, bug, settings, voted, learned) in table {
        let steps = ["agreement", "learners-agree"]
            .map(|invariant| shortest(name, bug, settings, invariant));
        assert_eq!(steps, [Some(voted), Some(learned)], "{bug:?}");
    }
}

#[test]
fn every_invariant_is_violated_by_a_bug() {
    let collision: Settings<'_> = &[("acceptors", 2), ("prepare", 1), ("accept", 2)];
    let table: [(&str, &str, Bug, Settings<'_>, usize); 6] = [
        ("validity", "race", Bug::ValueForgotten, &[], 7),
        ("agreement", "race", Bug::IgnoreAccepted, &[], 14),
        ("learned-is-chosen", "race", Bug::QuorumTooSmall, &[], 5),
        ("learners-agree", "race", Bug::QuorumTooSmall, &[], 10),
        ("one-value-per-ballot", "race", Bug::BallotCollision, collision, 6),
        ("learned-in-the-end", "race", Bug::SameBallotAgain, &[], 4),
    ];
    let scenario = typed::scenario(&PaxosModel, "race", None, &[]);
    let names: Vec<&str> = scenario.invariants.iter().map(|invariant| invariant.name).collect();
    assert_eq!(names, table.map(|(invariant, ..)| invariant), "every invariant has a row");
    for (invariant, name, bug, settings, steps) in table {
        assert_eq!(shortest(name, bug, settings, invariant), Some(steps), "{invariant}");
    }
}

/// The scenario that starts after two proposals misses no shorter trace.
#[test]
fn three_ballots_take_as_long_from_the_start() {
    for bug in [Bug::AnyAccepted, Bug::NoBumpOnAccept] {
        let steps = ["rivals", "retry"].map(|scenario| shortest(scenario, bug, &[], "agreement"));
        assert_eq!(steps, [Some(20), Some(20)], "{bug:?}");
    }
}

#[test]
fn quorums_that_are_one_too_small() {
    let table: [(&str, Settings<'_>, usize); 4] = [
        ("1 and 1 of 3", &[], 10),
        ("2 and 1 of 3", &[("prepare", 3)], 14),
        ("1 and 2 of 3", &[("accept", 3)], 14),
        ("2 and 2 of 4", &[("acceptors", 4)], 18),
    ];
    for (quorums, settings, steps) in table {
        let found = shortest("race", Bug::QuorumTooSmall, settings, "learners-agree");
        assert_eq!(found, Some(steps), "{quorums}");
    }
}

/// An acceptor with one of the two votes for v1 restarts. It and the acceptor without a vote then
/// promise to p2, which can learn of v1 only from the former.
#[test]
fn a_choice_survives_a_restart() {
    let waypoints = typed::scenario(&PaxosModel, "restart", None, &[])
        .waypoint("a1 and a2 have chosen v1, and a1 is down.", |_, nodes| {
            voted_v1(&nodes[0]) && voted_v1(&nodes[1]) && !nodes[0].up
        })
        .waypoint("a1 is back.", |_, nodes| nodes[0].up)
        .waypoint("p2 adopts v1, and a2 has not promised it anything.", |_, nodes| {
            let proposes_v1 = Phase::Proposing { value: Value(1), accepted: Vec::new() };
            match (&nodes[4].state, &nodes[1].state) {
                (State::Proposer(p2), State::Acceptor(a2)) => {
                    p2.phase == proposes_v1 && a2.promised != p2.ballot
                }
                _ => unreachable!("acceptors come first"),
            }
        });
    let steps = path_to(&waypoints, &Limits::default(), &mut NoObserver).map(|steps| steps.len());
    assert_eq!(steps, Ok(14));
}

fn voted_v1(node: &Node<Paxos>) -> bool {
    match &node.state {
        State::Acceptor(acceptor) => acceptor.accepted.is_some_and(|vote| vote.value == Value(1)),
        State::Proposer(_) => false,
    }
}

/// Two bugs need three ballots. Equal ballots are harmless if phase 1 quorums intersect, since an
/// acceptor promises a ballot once, to one proposer.
#[test]
fn some_bugs_are_harmless_within_smaller_bounds() {
    let majorities: Settings<'_> = &[("acceptors", 3), ("prepare", 2), ("accept", 2)];
    let table = [
        ("race", Bug::AnyAccepted, false),
        ("race", Bug::NoBumpOnAccept, true),
        ("race", Bug::BallotCollision, true),
        ("retry", Bug::BallotCollision, true),
    ];
    for (name, bug, marked) in table {
        let buggy = typed::scenario(&PaxosModel, name, Some(bug.name()), majorities);
        let report = run_search(&buggy, &up_to(STATES));
        assert!(report.found.is_empty(), "{name} with {bug:?}: {}", report.verdict);
        assert!(report.exhausted, "{name} with {bug:?} is explored to the end");
        assert_eq!(report.marks.contains_key(bug.name()), marked, "{name}: {bug:?} runs");
    }
}
