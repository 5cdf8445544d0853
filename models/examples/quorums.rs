//! Which acceptors a leader must wait for: one command replicated under three quorum systems.
//!
//! `cargo run --example quorums`

mod common;

use common::{build, trace_via_waypoints};
use splitbrain::{NodeId, Scenario};
use splitbrain_models::flexible_paxos::FlexiblePaxosModel;
use splitbrain_models::multi_paxos::{MultiPaxos, Slot};
use splitbrain_models::parts::machine::Total;
use splitbrain_models::parts::quorum::QuorumSystem;

type Settings<'a> = &'a [(&'a str, u64)];

/// Returns a scenario with four replicas, in which n0 leads and receives one command.
fn scenario(name: &str, quorums: Settings<'_>) -> Result<Scenario<MultiPaxos<Total>>, String> {
    let defaults = [("turns", 1), ("commands", 1), ("at", 1)];
    build(&FlexiblePaxosModel, name, None, &[&defaults[..], quorums].concat())
}

/// Each quorum system's title, scenario, parameters and commentary.
const SYSTEMS: [(&str, &str, Settings<'_>, &str); 3] = [
    (
        "Majorities",
        "deep-counts",
        &[("prepare", 3), ("accept", 3)],
        "Both phases wait for two other acceptors. Four tolerate no more failures than three.",
    ),
    (
        "Smaller quorums in phase 2",
        "deep-counts",
        &[("prepare", 3), ("accept", 2)],
        "The command waits for one other acceptor. Two may be down, as long as the leader stays.",
    ),
    (
        "A 2x2 grid: n0 n1 above n2 n3",
        "deep-grid",
        &[],
        "Each phase waits for one other acceptor: phase 1 for n2 in n0's column, and phase 2 for \
         n1 in
its row. n3 receives nothing. But if n3 becomes a candidate, the column that promises intersects
the row that accepted, at n0 or n1, so n3 learns of the command.",
    ),
];

fn main() -> Result<(), String> {
    println!(
        "Paxos decides a command in two phases. In phase 1, acceptors promise to ignore lower \
         ballots and
report what they have accepted. In phase 2, they accept the leader's value. A stable leader runs
phase 1 once, and phase 2 for each command. The runs below have one command, as in single-decree
Paxos. A later leader must learn what was chosen, so every quorum of phase 1 must intersect
every quorum of phase 2. Quorums of the same phase need not intersect. That is Flexible Paxos."
    );
    for (title, name, quorums, notes) in SYSTEMS {
        let scenario = scenario(name, quorums)?;
        let phases = &scenario.protocol.phases;
        println!("\n{title}\n{}\n", "=".repeat(title.len()));
        describe("promise", &phases.prepare);
        describe("accept", &phases.accept);
        println!("{notes}");
        show(scenario)?;
    }

    println!(
        "\nAn invalid system\n=================\n\nUsing rows in both phases needs no more \
         acceptors than columns and rows. But n0 could get\none value chosen by its row, and n2 \
         another value by the other row:\n"
    );
    match scenario("deep-grid", &[("prepare", 1), ("accept", 1)]) {
        Ok(_) => Err("disjoint quorums were accepted".to_string()),
        Err(error) => {
            println!("  {error}");
            Ok(())
        }
    }
}

/// Prints the quorums of a phase, and how many acceptors may be down.
fn describe(verb: &str, system: &QuorumSystem) {
    let leader = NodeId(0);
    let quorums = system.minimal_quorums();
    let others: Vec<String> = quorums
        .iter()
        .filter(|quorum| quorum.contains(&leader))
        .map(|quorum| {
            let others = quorum.iter().filter(|node| **node != leader);
            others.map(NodeId::to_string).collect::<Vec<_>>().join(" and ")
        })
        .collect();
    let size = u32::from(system.size());
    let is_stuck = |down: &u32| {
        let up = (0..system.size()).filter(|node| down & (1 << node) == 0).map(NodeId);
        !system.is_quorum(&up.collect::<Vec<_>>())
    };
    let fewest = (0..1_u32 << size).filter(is_stuck).map(u32::count_ones).min();
    let tolerated = fewest.expect("there is no quorum if all are down") - 1;
    let best_case = size - quorums[0].len() as u32;
    println!("To {verb}: {system}. Besides itself, n0 needs {}.", others.join(", or "));
    let best = if best_case > tolerated {
        format!(", and {best_case} in the best case")
    } else {
        String::new()
    };
    println!("    Any {tolerated} of {size} may be down{best}.");
}

/// Shows a shortest run in which n0 leads and has the command executed.
fn show(scenario: Scenario<MultiPaxos<Total>>) -> Result<(), String> {
    let scenario = scenario
        .waypoint("n0 has executed the command", |_, nodes| nodes[0].state.executed == Slot(1));
    let trace = trace_via_waypoints(&scenario)?;
    println!("\n{}\n\n{}", trace.steps_in_words().join("\n"), trace.to_text());
    Ok(())
}
