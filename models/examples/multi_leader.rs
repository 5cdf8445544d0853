//! Two leaders accept conflicting writes: four ways to resolve the conflict, and how a third leader
//! catches up. `cargo run --example multi_leader`

mod common;

use common::build;
use splitbrain::engine::{NoObserver, Shared, replay_all};
use splitbrain::explain::{RenderedTrace, render};
use splitbrain::explore::{Limits, path_to};
use splitbrain::{Node, NodeId, Nodes};
use splitbrain_models::multi_leader::{Leader, MultiLeader, MultiLeaderModel};

const INTRO: &str = "\
A CONFLICT BETWEEN LEADERS

paris, berlin and rome all accept writes to one key. During a partition, a user in paris saves
twice, and so does a user in berlin. Then paris's updates reach berlin and conflict with its
own. The user in berlin opens the key again and saves a third time. rome, which has received
nothing, synchronizes with berlin. n0.2 is the second write that paris (n0) accepted.
";

const NOTES: &str = "\
Things to notice:
- berlin detects that n0.2 and n1.2 conflict because neither user had seen the other's write:
  n0.2 supersedes [n0:1], and n1.2 supersedes [n1:1].
- With siblings, both versions stay until a user who has seen both saves a new one.
- With a custom rule, paris has priority. The user in berlin is shown both versions and
  continues from paris's. berlin's text is discarded, but by a user who has seen it.
- With merging, nothing is discarded: the last write has the content of all earlier ones.
- With last-writer-wins, both writes have time 2, and berlin wins the tie. n0.2 is lost, and the
  leader that drops it only emits an event.
- rome compares version vectors and receives berlin's versions: one message for five writes. It
  never requests the other four, because its vector now covers them.

This is the run with siblings:
";

fn main() -> Result<(), String> {
    println!("{INTRO}");
    for scenario in ["siblings", "custom", "merge", "last-writer"] {
        let (trace, nodes) = run(scenario)?;
        println!("{scenario}:");
        for step in &trace.steps {
            let emitted = step.events.iter().filter(|emitted| {
                emitted.starts_with("Loses")
                    || (emitted.starts_with("Opens") && emitted.contains(".2"))
            });
            emitted.for_each(|emitted| println!("  {} emits {emitted}", trace.nodes[step.node]));
        }
        for (leader, name) in nodes.iter().zip(&trace.nodes) {
            println!("  {name:6} has {} at {}", describe(&leader.state), leader.state.seen);
        }
        println!();
    }
    println!("{NOTES}");
    println!("{}", run("siblings")?.0.to_text());
    Ok(())
}

/// Describes a leader's versions of the key and their contents.
fn describe(leader: &Leader) -> String {
    let versions = leader.values.iter().flatten();
    let descriptions = versions.map(|version| match version.items.len() {
        1 => version.dot.to_string(),
        _ => format!("{}, which says {:?},", version.dot, version.items),
    });
    descriptions.collect::<Vec<_>>().join(" and ")
}

/// The leaders at the end of a run.
type Leaders = Vec<Shared<Node<MultiLeader>>>;

/// Returns the trace and its final state.
fn run(scenario: &str) -> Result<(RenderedTrace, Leaders), String> {
    let settings = [("writers", 2), ("saves", 3), ("exchanges", 1)];
    let scenario = build(&MultiLeaderModel, scenario, None, &settings)?
        .names(&["paris", "berlin", "rome"])
        .waypoint("paris has accepted a write", |_, nodes| seen(nodes) == [[1, 0], [0, 0], [0, 0]])
        .waypoint("paris has accepted another", |_, nodes| seen(nodes) == [[2, 0], [0, 0], [0, 0]])
        .waypoint("berlin has accepted a write", |_, nodes| seen(nodes) == [[2, 0], [0, 1], [0, 0]])
        .waypoint("berlin has accepted another", |_, nodes| seen(nodes) == [[2, 0], [0, 2], [0, 0]])
        .waypoint("berlin has received paris's writes", |_, nodes| {
            seen(nodes) == [[2, 0], [2, 2], [0, 0]]
        })
        .waypoint("berlin has resolved the conflict", |_, nodes| {
            seen(nodes) == [[2, 0], [2, 3], [0, 0]]
        })
        .waypoint("rome has seen all writes", |_, nodes| seen(nodes) == [[2, 0], [2, 3], [2, 3]])
        .waypoint("paris has seen all writes", |_, nodes| seen(nodes) == [[2, 3], [2, 3], [2, 3]]);
    let steps = path_to(&scenario, &Limits::default(), &mut NoObserver)?;
    let nodes = replay_all(&scenario, &steps)?.world.nodes.to_vec();
    Ok((render(&scenario, &steps, None), nodes))
}

/// Returns how many of the writes of paris and of berlin each leader has seen.
fn seen(nodes: &Nodes<MultiLeader>) -> Vec<[u32; 2]> {
    nodes.iter().map(|node| [0, 1].map(|writer| node.state.seen.get(NodeId(writer)))).collect()
}
