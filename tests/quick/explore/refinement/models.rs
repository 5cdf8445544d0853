//! The bundled protocols refine their specifications, and their bugs do not.

use splitbrain::catalog::{Model, build};
use splitbrain::explore::Limits;
use splitbrain::{ClientId, Protocol, Scenario, To, Units};
use splitbrain_models::parts::machine::{Add, Request, Serial, Total};
use splitbrain_models::paxos::{Consensus, PaxosModel, refining_consensus};
use splitbrain_models::raft::{CommandLog, Input, Raft, RaftModel, refining_log};
use splitbrain_models::two_phase_commit::{TwoPhaseCommitModel, refining_transaction_commit};
use test_support::compare::refinement::{NAME, explored, without_checks};
use test_support::effort;
use test_support::engine::simulate_runs;

type Settings<'a> = &'a [(&'a str, u64)];

/// Returns a scenario of the catalog, without its own invariants.
fn scenario<M: Model>(
    model: &M,
    (name, settings): (&str, Settings<'_>),
    bug: Option<&str>,
) -> Scenario<M::Protocol> {
    let settings = settings.iter().map(|(name, value)| ((*name).to_string(), *value)).collect();
    without_checks(build(model, name, bug, &settings).expect("a scenario"))
}

fn assert_refines<P: Protocol>(scenario: &Scenario<P>) {
    let verdict = explored(scenario, &Limits::default()).verdict;
    assert!(verdict.holds(), "{}: {verdict}", scenario.name);
}

fn assert_does_not_refine<P: Protocol>(scenario: &Scenario<P>) {
    let explored = explored(scenario, &Limits { states: Some(300_000), ..Limits::default() });
    let is_found = explored.found.iter().any(|found| found.invariant == NAME);
    assert!(is_found, "{:?}: {}", scenario.bug, explored.verdict);
}

fn assert_runs_refine<P: Protocol>(scenario: &Scenario<P>, runs: u64) {
    let simulated = simulate_runs(scenario, runs);
    assert!(simulated.verdict.holds(), "{}", simulated.verdict);
}

#[test]
fn two_phase_commit_refines_transaction_commit() {
    let refining =
        |setup, bug| refining_transaction_commit(scenario(&TwoPhaseCommitModel, setup, bug));
    assert_refines(&refining(("crash", &[]), None));
    assert_runs_refine(&refining(("storm", &[]), None), 30);
    for bug in TwoPhaseCommitModel.bugs() {
        match bug.invariant {
            "outcome-known" => assert_refines(&refining(bug.explored, Some(bug.name))),
            _ => assert_does_not_refine(&refining(bug.explored, Some(bug.name))),
        }
    }
}

#[test]
fn paxos_refines_consensus() {
    let refining = |setup, bug, values| {
        refining_consensus(scenario(&PaxosModel, setup, bug), Consensus { values })
    };
    assert_refines(&refining(("race", &[]), None, 2));
    assert_runs_refine(&refining(("storm", &[]), None, 150), 2);
    let bugs = PaxosModel.bugs().iter().filter(|bug| bug.invariant != "learned-in-the-end");
    for bug in bugs.take(if effort::thorough() { usize::MAX } else { 1 }) {
        assert_does_not_refine(&refining(bug.explored, Some(bug.name), 2));
    }
}

/// The commands of each simulated client.
const COMMANDS: u32 = 5;

fn request(client: u8, serial: u32) -> Request<Add> {
    Request { client: ClientId(client), serial: Serial(serial), command: Add { add: 1 << client } }
}

fn raft(setup: (&str, Settings<'_>), bug: Option<&str>) -> Scenario<Raft<Total>> {
    let mut scenario = scenario(&RaftModel, setup, bug);
    *scenario.simulation_config_mut() = scenario
        .simulation_config()
        .clone()
        .lasts(20.s(), 1.s())
        .clients(3, |_, client, serial| {
            (serial < COMMANDS).then(|| (To::Any, Input::Command(request(client.0, serial))))
        });
    let of_client = |client| (0..COMMANDS).map(move |serial| request(client, serial));
    refining_log(scenario, CommandLog { commands: (0..3).flat_map(of_client).collect() })
}

#[test]
fn raft_refines_a_log() {
    assert_refines(&raft(("rivals", &[]), None));
    assert_refines(&raft(("retry", &[]), None));
    assert_runs_refine(&raft(("storm", &[]), None), 3);
    assert_does_not_refine(&raft(("retry", &[]), Some("duplicate-apply")));
}

/// Most bugs need more commands here than in the catalog, where an internal invariant fails first.
#[test]
#[ignore = "slow"]
fn every_safety_bug_of_raft_breaks_the_refinement() {
    let two_leaders =
        |turns, crashes| [("turns", turns), ("crashes", crashes), ("commands", 2), ("at", 12)];
    let three = |turns, at| [("turns", turns), ("commands", 3), ("at", at)];
    let table: &[(&str, &str, Settings<'_>)] = &[
        ("forgot-vote", "election", &two_leaders(12, 1)),
        ("step-down-same-term", "election", &two_leaders(12, 0)),
        ("double-vote", "election", &two_leaders(12, 0)),
        ("stale-vote-count", "election", &two_leaders(112, 0)),
        ("minority-quorum", "election", &two_leaders(12, 0)),
        ("no-election-restriction", "takeover", &two_leaders(12, 0)),
        ("length-only", "rivals", &three(121, 121)),
        ("commit-old-term", "figure-8", &three(1212, 122)),
        ("no-prev-check", "rivals", &three(123, 122)),
        ("truncate-on-any-append", "takeover", &[("turns", 13), ("commands", 2), ("at", 13)]),
        ("commit-beyond-match", "rivals", &[("heartbeats", 1)]),
        ("match-is-last-index", "rivals", &three(121, 121)),
        ("ack-before-durable", "takeover", &two_leaders(12, 1)),
        ("duplicate-apply", "retry", &[]),
    ];
    let bugs = RaftModel.bugs().iter().filter(|bug| bug.invariant != "leader-in-the-end");
    assert!(bugs.map(|bug| bug.name).eq(table.iter().map(|(bug, ..)| *bug)));
    for &(bug, name, settings) in table {
        assert_does_not_refine(&raft((name, settings), Some(bug)));
        let correct = raft((name, settings), None);
        let explored = explored(&correct, &Limits { states: Some(70_000), ..Limits::default() });
        assert!(explored.found.is_empty(), "{name} with {settings:?}: {}", explored.verdict);
    }
}
