//! The invariants, goals and scenarios of the token ring.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{model, parameters, scenarios};
use splitbrain::play::Highlights;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Goal, Invariant, NodeId, Nodes, RecoveryConfig, Scenario, To, Units, violated};

use super::bugs::BUGS;
use super::{Bug, Enter, Stance, Timer, TokenRing};

model! {
    /// The token ring in the catalog.
    pub struct TokenRingModel for TokenRing;

    name: "token_ring",
    about: "Mutual exclusion by a token that circulates on a ring and is neither lost nor \
            duplicated.",
    source: "Le Lann, Distributed Systems: Towards a Formal Approach (IFIP Congress 1977); Amir et \
             al., The Totem Single-Ring Ordering and Membership Protocol (TOCS 1995)",
    prose: include_str!("mod.rs"),
    picture: Some(("ring", "came-round")),
    highlights: Highlights { epochs: &["token"], roles: &["stance"], leading: &["Inside"] },
}

parameters! {
    /// Nodes in the ring.
    nodes = 3 in 2..=9,
    /// The number of times that the token is passed on.
    passes = 4 in 0..=100,
    /// Retransmissions of the token.
    repeats = 1 in 0..=100,
    /// Crashes.
    crashes = 0 in 0..=10,
    /// Restarts.
    restarts = 0 in 0..=10,
}

scenarios! {
    /// Three nodes want to enter the critical section, each once; messages are slow or lost.
    explore "ring",
    /// A node crashes, with the token or without, and restarts.
    explore "crash" { crashes: 1, restarts: 1 },
    /// Four nodes and two crashes.
    deep "deep" { nodes: 4, passes: 5, crashes: 2, restarts: 2 },
    /// Five nodes lose messages, are partitioned, pause, crash and restart.
    simulate "storm" { nodes: 5, crashes: 1, restarts: 1 },
}

/// Returns the live nodes with the given stance.
fn nodes_in(stance: Stance, nodes: &Nodes<TokenRing>) -> impl Iterator<Item = NodeId> {
    let matching =
        nodes.iter().enumerate().filter(move |(_, node)| node.up && node.state.stance == stance);
    matching.map(|(index, _)| NodeId::at(index))
}

fn mutual_exclusion() -> Invariant<TokenRing> {
    Invariant::nodes(
        "mutual-exclusion",
        "At any moment at most one node is in the critical section.",
        |_, nodes| {
            let mut inside = nodes_in(Stance::Inside, nodes);
            match (inside.next(), inside.next()) {
                (Some(one), Some(other)) => {
                    violated(format!("{one} and {other} are in the critical section"))
                }
                _ => Ok(()),
            }
        },
    )
}

fn starvation_freedom() -> Invariant<TokenRing> {
    Invariant::recovers(
        "everybody-gets-in",
        "Without further faults every node that waits is eventually in the critical section.",
        RecoveryConfig::default(),
        |_, nodes| match nodes_in(Stance::Waiting, nodes).next() {
            Some(node) => violated(format!("{node} waits for the token")),
            None => Ok(()),
        },
    )
    .despite_loss()
}

/// n0 begins with the token whose number is the number of nodes.
fn completed_ring() -> Goal<TokenRing> {
    Goal::nodes("came-round", "The token has completed the ring.", |_, nodes| {
        nodes[0].state.token as usize > nodes.len()
    })
}

fn one_inside_one_waiting() -> Goal<TokenRing> {
    Goal::nodes(
        "one-waits",
        "A node is in the critical section, and another one waits.",
        |_, nodes| {
            nodes_in(Stance::Inside, nodes).next().is_some()
                && nodes_in(Stance::Waiting, nodes).next().is_some()
        },
    )
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<TokenRing>, String> {
    let nodes = usize::from(request.count("nodes"));
    let protocol = TokenRing { bug: request.bug.and_then(Bug::named) };
    let mut scenario = Scenario::new("token_ring", protocol, nodes)
        .faults(request.faults())
        .timer("passes", |timer| *timer == Timer::PassOn, request.times("passes"))
        .timer("repeats", |timer| *timer == Timer::SayAgain, request.times("repeats"))
        .simulation(simulation())
        .invariant(mutual_exclusion())
        .invariant(starvation_freedom())
        .assuming(request.crashed_nodes_restart(), &["everybody-gets-in"], "crashed nodes restart")
        .goal(one_inside_one_waiting())
        .goal(completed_ring());
    for node in scenario.node_ids() {
        scenario = scenario.client([(To::Node(node), Enter)]);
    }
    Ok(scenario)
}

/// The simulation settings. Clients keep requesting the critical section.
fn simulation() -> SimulationConfig<TokenRing> {
    SimulationConfig::default()
        .lasts(10.s(), 10.s())
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(3, |_, _, _| Some((To::Any, Enter)))
}
