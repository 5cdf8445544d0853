//! Two proposers race: a nack, an adopted value, and what goes wrong without adoption. `cargo run
//! --example paxos`

mod common;

use common::{build, print_briefly, trace_via_waypoints};
use splitbrain::engine::NoObserver;
use splitbrain::explain::render;
use splitbrain::explore::{Limits, explore};
use splitbrain::{Nodes, Scenario};
use splitbrain_models::paxos::{Paxos, PaxosModel, Phase, Proposer, State, Value};

const V1: Value = Value(1);

const RACE: &str = "\
THE RACE

Three acceptors (a1, a2, a3), any two of them a quorum, and two proposers (p1, p2).
p1 proposes v1 and p2 proposes v2. Ballot 1.n3 is the first ballot of node n3,
which is p1; n4 is p2. The trace takes a shortest path to each of five waypoints:
";

const RACE_NOTES: &str = "\
p2 wanted to propose v2, but proposes v1. It cannot rule out that v1 was chosen: it has
seen one vote for p1's ballot, and has not asked every acceptor. p1 was rejected and
could have given up, because its value is chosen without it.

WHAT IF P2 KEPT ITS OWN VALUE?
";

const BUG_NOTES: &str = "
No node knows that two values are chosen, and perhaps none ever will. Only an
observer of all votes can see it, such as the invariant.";

fn main() -> Result<(), String> {
    println!("{RACE}");
    let race = race()?;
    for waypoint in &race.waypoints {
        println!("  - {}", waypoint.sentence);
    }
    println!();
    print_briefly(&trace_via_waypoints(&race)?);
    println!("{RACE_NOTES}");
    let buggy = build(&PaxosModel, "race", Some("ignore-accepted"), &[])?;
    let limits = Limits { only: Some("agreement".to_string()), ..Limits::default() };
    let report = explore(&buggy, &limits, &mut NoObserver)?;
    let first = report.found.first().ok_or("the bug was not found")?;
    let trace = render(&buggy, &first.trace, Some("agreement"));
    println!("{}", trace.to_text());
    println!("{BUG_NOTES}");
    Ok(())
}

/// Returns a scenario in which acceptors send nacks and p1 may try twice.
fn race() -> Result<Scenario<Paxos>, String> {
    Ok(build(&PaxosModel, "nacks", None, &[("acceptors", 3)])?
        .waypoint("p1 has proposed v1, and one acceptor has accepted it.", |_, nodes| {
            votes_for_v1(nodes) == 1
        })
        .waypoint("p1 is rejected by an acceptor that has promised p2's ballot.", |_, nodes| {
            matches!(p1(nodes).phase, Phase::Refused { .. })
        })
        .waypoint("p2 learns of v1 and adopts it.", |_, nodes| {
            matches!(p2(nodes).phase, Phase::Proposing { value: V1, .. })
        })
        .waypoint("p2 learns that v1 is chosen.", |_, nodes| p2(nodes).phase == Phase::Learned(V1))
        .waypoint("p1 tries a higher ballot and learns the same.", |_, nodes| {
            p1(nodes).phase == Phase::Learned(V1)
        }))
}

fn votes_for_v1(nodes: &Nodes<Paxos>) -> usize {
    let voted = nodes.iter().filter(|node| match &node.state {
        State::Acceptor(acceptor) => acceptor.accepted.is_some_and(|vote| vote.value == V1),
        State::Proposer(_) => false,
    });
    voted.count()
}

fn p1(nodes: &Nodes<Paxos>) -> &Proposer {
    proposer(nodes, 3)
}

fn p2(nodes: &Nodes<Paxos>) -> &Proposer {
    proposer(nodes, 4)
}

fn proposer(nodes: &Nodes<Paxos>, index: usize) -> &Proposer {
    match &nodes[index].state {
        State::Proposer(proposer) => proposer,
        State::Acceptor(_) => unreachable!("the acceptors come first"),
    }
}
