//! The scenarios: the cluster size, the Byzantine nodes and their messages.

use splitbrain::byzantine::{TimerOrForgery, WithByzantine};
use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::tables::{applicable, model, parameters, scenarios};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Act, Goal, NodeId, Scenario, Step, To, Units};

use super::bugs::BUGS;
use super::{Broadcast, Bug, ByzantineBroadcast, Message, SENDER, Value, invariants};

model! {
    /// Bracha's broadcast in the catalog.
    pub struct ByzantineBroadcastModel for System;

    name: "byzantine_broadcast",
    about: "All honest nodes deliver the same value, or none does, though the sender or others say \
            different things to different nodes.",
    source: "Bracha, Asynchronous Byzantine Agreement Protocols (1987); Cachin, Guerraoui & \
             Rodrigues, Introduction to Reliable and Secure Distributed Programming, algorithm \
             3.18 (2011)",
    prose: include_str!("mod.rs"),
    picture: Some(("lying-sender", "outvoted")),
}

parameters! {
    /// nodes, honest and Byzantine
    nodes = 4 in 3..=10,
    /// 1 if the sender is Byzantine
    sender-lies = 1 in 0..=1,
    /// Byzantine nodes beyond those that the protocol claims to tolerate
    surplus = 0 in 0..=3,
    /// values that Byzantine nodes may send
    values = 2 in 1..=2,
    /// Byzantine messages that are delivered; 0 for any number
    lies = 0 in 0..=30,
    /// number of retransmissions
    repetitions = 0 in 0..=10,
    /// times that an honest node crashes and restarts
    crashes = 0 in 0..=10,
}

scenarios! {
    struct Setup {
        /// Whether the sender has already sent each value to half of the nodes.
        split: bool = false,
    }

    /// A Byzantine sender has one value, and withholds messages from some nodes.
    explore "withholding" { values: 1 },
    /// A Byzantine sender equivocates, in up to five messages.
    explore "lying-sender" { lies: 5 },
    /// The sender is honest, and a Byzantine node sends two messages.
    explore "lying-other" { sender-lies: 0, lies: 2 },
    /// Five nodes: the sender has split the others in halves, and backs both.
    explore "split" { nodes: 5 } => { split: true },
    /// The sender withholds, and an honest node crashes and recovers from its disk.
    explore "crash" { values: 1, crashes: 1 },
    /// A Byzantine sender sends any message, any number of times.
    deep "deep",
    /// A Byzantine sender and three honest nodes, with loss, partitions and crashes.
    simulate "storm" { crashes: 1 },
    /// The same with seven nodes, of which the sender and one other are Byzantine.
    simulate "two-liars" { nodes: 7, crashes: 1 },
}

type System = WithByzantine<ByzantineBroadcast>;

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<System>, String> {
    let nodes = usize::from(request.count("nodes"));
    let protocol = ByzantineBroadcast { bug: request.bug.and_then(Bug::named) };
    let byzantine_nodes = byzantine(request, nodes, protocol.tolerates(nodes))?;
    let byzantine_sender = byzantine_nodes.contains(&SENDER);
    let values = &[Value::A, Value::B][..usize::from(request.count("values"))];
    let forgeries = [Message::Send, Message::Echo, Message::Ready].into_iter();
    let forgeries: Vec<Message> =
        forgeries.flat_map(|kind| values.iter().copied().map(kind)).collect();
    let scenario = Scenario::new("byzantine_broadcast", protocol, nodes)
        .names(&["sender"])
        .faults(request.faults())
        .timer("repetitions", |_| true, request.times("repetitions"))
        .simulation(simulation_config())
        .with_byzantine(byzantine_nodes.iter().map(|node| (*node, forgeries.clone())))
        .invariant(invariants::agreement());
    let scenario = match request.count("lies") {
        0 => scenario,
        forgeries => scenario.max_forgeries(forgeries),
    };
    if Setup::new(request).split {
        return match (nodes, &byzantine_nodes[..], values) {
            (5, [SENDER], [_, _]) => Ok(split(scenario)),
            _ => Err("`split` needs five nodes, two values and only a Byzantine sender: use \
                      `lying-sender` otherwise"
                .to_string()),
        };
    }
    let scenario = scenario.invariant(invariants::integrity(byzantine_sender));
    let scenario = if byzantine_sender {
        scenario.invariant(invariants::totality())
    } else {
        scenario.client([(To::Node(SENDER), Broadcast(Value::A))]).invariant(invariants::validity())
    };
    Ok(scenario
        .assuming(
            request.get("surplus") == 0,
            &["agreement", "integrity", "totality", "validity"],
            "less than a third of the nodes are Byzantine",
        )
        .with_goals(goals(byzantine_sender, values)))
}

/// Returns the Byzantine nodes: the sender if requested, then the highest-numbered nodes.
fn byzantine(
    request: &ScenarioRequest<'_>,
    nodes: usize,
    tolerated: usize,
) -> Result<Vec<NodeId>, String> {
    let count = tolerated + usize::from(request.count("surplus"));
    let sender = (request.get("sender-lies") == 1).then_some(SENDER);
    if count == 0 && sender.is_some() {
        return Err(format!(
            "{nodes} nodes tolerate no Byzantine node: use four or more, or raise `surplus`"
        ));
    }
    if count + 2 > nodes {
        return Err(format!(
            "{count} Byzantine nodes of {nodes} leave fewer than two honest ones: lower `surplus`"
        ));
    }
    Ok(sender.into_iter().chain((1..nodes).rev().map(NodeId::at)).take(count).collect())
}

/// Starts after the sender has sent A to n1 and n2, and B to n3 and n4. No node should deliver.
fn split(scenario: Scenario<System>) -> Scenario<System> {
    let send_step = |(node, value)| {
        let forgery = TimerOrForgery::Lie { from: SENDER, message: Message::Send(value) };
        Step::new(NodeId(node), Act::Timeout(forgery))
    };
    let halves = [(1, Value::A), (2, Value::A), (3, Value::B), (4, Value::B)];
    scenario
        .after("the sender has sent two nodes A, and two B", halves.map(send_step).to_vec())
        .node_constraint("a node hears only of the value that it has echoed", |_, _, node| {
            node.state.honest().is_none_or(|process| {
                let mut votes = process.echoes.iter().chain(&process.readies);
                votes.all(|(_, value)| Some(*value) == process.echoed)
            })
        })
        .goal(invariants::one_echo_short())
}

/// Returns the goals that are reachable with these parameters.
fn goals(byzantine_sender: bool, values: &[Value]) -> Vec<Goal<System>> {
    applicable([
        (true, invariants::all_delivered()),
        (byzantine_sender, invariants::left_out()),
        (byzantine_sender && values.len() > 1, invariants::outvoted()),
    ])
}

/// The simulation settings. There is only one broadcast, so short runs work best.
fn simulation_config() -> SimulationConfig<ByzantineBroadcast> {
    SimulationConfig::default()
        .lasts(500.ms(), 1.s())
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .repeats(false)
}
