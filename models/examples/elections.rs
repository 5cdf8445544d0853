//! Compares three leader election algorithms: the cost of an election, and of recovery from the
//! leader's crash. `cargo run --example elections`

mod common;

use common::{build, trace_via_waypoints};
use splitbrain::explain::{RenderedTrace, StepKind};
use splitbrain::{NodeId, Nodes, Scenario};
use splitbrain_models::election::randomized::{Lot, Member, Stance};
use splitbrain_models::election::{Election, ElectionModel, Standing, State};

const COST: &str = "\
THE COST OF AN ELECTION

n0 starts an election, which ends when all nodes know the leader. Then the leader crashes, and
the others elect a new one. The table has the fewest steps for each, and the messages sent.

                          n0 calls           the leader crashes
              nodes   steps   messages       steps   messages";

const COST_NOTES: &str = "
These are the best cases. The bully algorithm is cheap if the highest node's reply stops all
others before they start their own elections; in the worst case it sends n² messages. On the
ring, the winner's id and then the result each travel once around: 2n messages, plus those with
which n0 wakes the others. If ids decrease along the ring and every node starts an election, it
also takes n². The anonymous ring is as cheap if the random ids are distinct, but may need any
number of rounds otherwise.";

const BULLY_NOTES: &str = "\
n1 waits long enough for every running node to have answered its `Election`. Its message to n2
is lost, because n2 is down. The algorithm assumes that a silent node has crashed. n0 abandons
its old leader before it learns of the new one.";

const RING_NOTES: &str = "\
n1 is the predecessor of the crashed node, so it starts the election of epoch 2 and skips n2. n0
has a lower id and forwards n1's. The id returns to n1, which sends `Elected`.";

const COLLISION_NOTES: &str = "\
n0 and n1 pick the same id. The token that n1 receives has made only one hop, so it is not n1's
own, and n1 marks it as not unique. It returns to n0 after three hops, and n0 picks again. If
nodes treated every token with their id as their own, both would now lead. That is the bug
`rand-no-round`.";

fn main() -> Result<(), String> {
    println!("{COST}");
    for name in ["bully", "ring", "randomized"] {
        for nodes in [3, 4, 5] {
            let election_cost = cost(&election(name, nodes)?);
            let crash = match name {
                "randomized" => "    -          -".to_string(),
                _ => cost(&crash(name, nodes)?),
            };
            println!("{name:<14}{nodes:>5}   {election_cost}       {crash}");
        }
    }
    println!("{COST_NOTES}");
    chapter("THE BULLY: THE LEADER CRASHES", &crash("bully", 3)?, BULLY_NOTES);
    chapter("THE RING: THE LEADER CRASHES", &crash("ring", 3)?, RING_NOTES);
    chapter("AN ANONYMOUS RING: TWO NODES PICK THE SAME ID", &id_collision()?, COLLISION_NOTES);
    Ok(())
}

/// Prints a trace as a list of steps and as a diagram, followed by a commentary.
fn chapter(title: &str, trace: &RenderedTrace, notes: &str) {
    println!("\n\n{title}\n\n{}", trace.steps_in_words().join("\n"));
    println!("\n{}\n{notes}", trace.to_text());
}

/// Returns a shortest trace through the waypoints that `add_waypoints` adds to a scenario of the
/// catalog.
fn shortest(
    name: &str,
    settings: &[(&str, u64)],
    add_waypoints: impl Fn(Scenario<Election>) -> Scenario<Election>,
) -> Result<RenderedTrace, String> {
    trace_via_waypoints(&add_waypoints(build(&ElectionModel, name, None, settings)?))
}

/// Returns a trace in which n0 starts an election and all nodes learn the leader.
fn election(name: &str, nodes: u64) -> Result<RenderedTrace, String> {
    shortest(name, &[("nodes", nodes), ("callers", 1), ("crashes", 0)], |scenario| {
        scenario
            .waypoint("n0 has called an election", |_, nodes| {
                nodes[0].state.standing(NodeId(0)) == Standing::Open
            })
            .waypoint("all know the leader", |_, nodes| agreed(nodes, nodes.len()))
    })
}

/// Returns a trace in which the highest node leads and crashes, and the others elect another
/// leader.
fn crash(name: &str, nodes: u64) -> Result<RenderedTrace, String> {
    let settings = [("nodes", nodes), ("callers", 1), ("crashes", 1), ("mortal", 1)];
    shortest(name, &settings, |scenario| {
        scenario
            .waypoint("all know the leader", |_, nodes| agreed(nodes, nodes.len()))
            .waypoint("the leader is down", |_, nodes| !nodes[nodes.len() - 1].up)
            .waypoint("the others know another", |_, nodes| agreed(nodes, nodes.len() - 1))
    })
}

/// Returns a trace in which two nodes pick the same random id, and one detects it.
fn id_collision() -> Result<RenderedTrace, String> {
    shortest("randomized", &[("callers", 2)], |scenario| {
        scenario
            .waypoint("n0 and n1 picked the same id", |_, nodes| {
                random_id(nodes, 0).is_some() && random_id(nodes, 0) == random_id(nodes, 1)
            })
            .waypoint("n0 picks again", |_, nodes| {
                random_id(nodes, 0).is_some_and(|lot| lot.round == 2)
            })
    })
}

/// Returns a node's random id, if it is still a candidate.
fn random_id(nodes: &Nodes<Election>, index: usize) -> Option<Lot> {
    match nodes[index].state {
        State::Randomized(Member { stance: Stance::Active { lot: random_id }, .. }) => {
            Some(random_id)
        }
        State::Randomized(_) | State::Bully(_) | State::Ring(_) => None,
    }
}

/// Returns whether a live node leads and the required number of the first nodes know it.
fn agreed(nodes: &Nodes<Election>, count: usize) -> bool {
    let status = |index: usize| nodes[index].state.standing(NodeId::at(index));
    let leads = |index: &usize| nodes[*index].up && matches!(status(*index), Standing::Leads(_));
    let Some(leader) = (0..nodes.len()).find(leads) else { return false };
    (0..count).all(|index| match status(index) {
        Standing::Leads(_) => index == leader,
        Standing::Follows(_, known) => known.is_none_or(|known| known.index() == leader),
        Standing::Outside | Standing::Open => false,
    })
}

/// Formats the numbers of steps and messages in a trace, counted from its crash if it has one.
fn cost(trace: &RenderedTrace) -> String {
    let crash = trace.steps.iter().position(|step| step.kind == StepKind::Crash);
    let steps = &trace.steps[crash.unwrap_or(0)..];
    let messages: usize = steps.iter().map(|step| step.sends.len()).sum();
    format!("{:>5}   {messages:>8}", steps.len())
}
