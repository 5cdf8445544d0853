//! The bundled protocols refine their specifications, and their bugs do not.

use splitbrain::catalog::{Model, build};
use splitbrain::engine::Undisturbed;
use splitbrain::explore::Limits;
use splitbrain::simulate::{Campaign, simulate};
use splitbrain::{ClientId, Protocol, Scenario, To, Units};
use splitbrain_models::parts::machine::{Add, Request, Serial, Total};
use splitbrain_models::paxos::{Consensus, PaxosModel, refining_consensus};
use splitbrain_models::raft::{CommandLog, Input, Raft, RaftModel, refining_log};
use splitbrain_models::two_phase_commit::{TwoPhaseCommitModel, refining_transaction_commit};

use super::{NAME, bare, explored};

type Settings<'a> = &'a [(&'a str, u64)];

/// Returns a scenario of the catalog, without its own invariants.
fn scenario<M: Model>(
    model: &M,
    (name, settings): (&str, Settings<'_>),
    bug: Option<&str>,
) -> Scenario<M::Protocol> {
    let settings = settings.iter().map(|(name, value)| ((*name).to_string(), *value)).collect();
    bare(build(model, name, bug, &settings).expect("a scenario"))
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
    let simulated = simulate(scenario, &Campaign::new(runs, 1), &mut Undisturbed).expect("valid");
    assert!(simulated.verdict.holds(), "{}", simulated.verdict);
}

#[test]
fn two_phase_commit_refines_transaction_commit() {
    let refining = |at, bug| refining_transaction_commit(scenario(&TwoPhaseCommitModel, at, bug));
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
    let refining = |at, bug, values| {
        refining_consensus(scenario(&PaxosModel, at, bug), Consensus { values })
    };
    assert_refines(&refining(("race", &[]), None, 2));
    assert_runs_refine(&refining(("storm", &[]), None, 150), 2);
    let bugs = PaxosModel.bugs().iter().filter(|bug| bug.invariant != "learned-in-the-end");
    for bug in bugs.take(if crate::thorough() { usize::MAX } else { 1 }) {
        assert_does_not_refine(&refining(bug.explored, Some(bug.name), 2));
    }
}

/// The commands of each simulated client.
const COMMANDS: u32 = 5;

fn request(client: u8, serial: u32) -> Request<Add> {
    Request { client: ClientId(client), serial: Serial(serial), command: Add { add: 1 << client } }
}

fn raft(at: (&str, Settings<'_>), bug: Option<&str>) -> Scenario<Raft<Total>> {
    let mut scenario = scenario(&RaftModel, at, bug);
    scenario.storm = scenario.storm.lasts(20.s(), 1.s()).clients(3, |_, client, serial| {
        (serial < COMMANDS).then(|| (To::Any, Input::Command(request(client.0, serial))))
    });
    let of_client = |client| (0..COMMANDS).map(move |serial| request(client, serial));
    refining_log(scenario, CommandLog { commands: (0..3).flat_map(of_client).collect() })
}

#[test]
fn raft_refines_a_log() {
    assert_refines(&raft(("replication", &[("commands", 1)]), None));
    assert_runs_refine(&raft(("storm", &[]), None), 3);
    assert_does_not_refine(&raft(("retry", &[]), Some("duplicate-apply")));
}

#[test]
#[ignore]
fn probe() {
    let asked = std::env::var("PROBE").unwrap();
    for line in asked.split(';') {
        let mut words = line.split_whitespace();
        let (bug, name) = (words.next().unwrap(), words.next().unwrap());
        let settings: Vec<(&str, u64)> = words.map(|it| it.split_once('=').map(|(a, b)| (a, b.parse().unwrap())).unwrap()).collect();
        let states = std::env::var("STATES").map_or(300_000, |it| it.parse().unwrap());
        let explored = explored(&raft((name, &settings), Some(bug).filter(|it| *it != "none")), &Limits { states: Some(states), ..Limits::default() });
        let found = explored.found.iter().find(|it| it.invariant == NAME);
        println!("{line}: {} {:?} {:.150}", explored.states, found.map(|it| it.trace.len()), explored.verdict.to_string());
    }
}
