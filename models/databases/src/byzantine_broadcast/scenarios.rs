//! The scenarios: how many nodes there are, who lies, and what liars may say.

use splitbrain::catalog::{Ask, Engine, Listed, ModelInfo, Parameter, ScenarioInfo};
use splitbrain::liars::{TimerOrLie, WithLiars};
use splitbrain::simulate::{FaultKinds, Storm};
use splitbrain::{Act, Faults, Firing, Goal, NodeId, Scenario, Step, To, Units};

use super::bugs::BUGS;
use super::{Broadcast, Bug, ByzantineBroadcast, Message, SENDER, Value, invariants};

type System = WithLiars<ByzantineBroadcast>;

/// Bracha's broadcast in the catalog.
#[derive(Clone, Copy, Debug)]
pub struct ByzantineBroadcastModel;

impl Listed for ByzantineBroadcastModel {
    type Protocol = System;

    const INFO: ModelInfo<System> = ModelInfo {
        name: "byzantine_broadcast",
        about: "All honest nodes deliver the same value, or none does, though the sender or others say \
                different things to different nodes.",
        source: "Bracha, Asynchronous Byzantine Agreement Protocols (1987); Cachin, Guerraoui & \
                 Rodrigues, Introduction to Reliable and Secure Distributed Programming, algorithm 3.18 \
                 (2011)",
        prose: include_str!("mod.rs"),
        picture: Some(("lying-sender", "outvoted")),
        parameters: PARAMETERS,
        scenarios: SCENARIOS,
        bugs: BUGS,
        ..ModelInfo::new(build)
    };
}

fn build(ask: &Ask<'_>) -> Result<Scenario<System>, String> {
    let nodes = usize::from(ask.count("nodes"));
    let protocol = ByzantineBroadcast { bug: ask.bug.and_then(Bug::named) };
    let liars = liars(ask, nodes, protocol.tolerates(nodes))?;
    let sender_lies = liars.contains(&SENDER);
    let values = &[Value::A, Value::B][..usize::from(ask.count("values"))];
    let lies = [Message::Send, Message::Echo, Message::Ready].into_iter();
    let lies: Vec<Message> = lies.flat_map(|kind| values.iter().copied().map(kind)).collect();
    let crashes = ask.count("crashes");
    let scenario = Scenario::new("byzantine_broadcast", protocol, nodes)
        .names(&["sender"])
        .faults(Faults { crashes, restarts: crashes, ..Faults::NONE })
        .timer("repetitions", |_| true, Firing::Times(ask.count("repetitions")))
        .storm(storm())
        .with_liars(liars.iter().map(|liar| (*liar, lies.clone())))
        .invariant(invariants::agreement());
    let scenario = match ask.count("lies") {
        0 => scenario,
        lies => scenario.lies_at_most(lies),
    };
    if ask.scenario == "split" {
        return match (nodes, &liars[..], values) {
            (5, [SENDER], [_, _]) => Ok(split(scenario)),
            _ => Err("`split` is about five nodes and two values, and only the sender lies: use \
                      `lying-sender` for others"
                .to_string()),
        };
    }
    let scenario = scenario.invariant(invariants::integrity(sender_lies));
    let scenario = match sender_lies {
        true => scenario.invariant(invariants::totality()),
        false => scenario
            .client([(To::Node(SENDER), Broadcast(Value::A))])
            .invariant(invariants::validity()),
    };
    Ok(goals(sender_lies, values).into_iter().fold(scenario, Scenario::goal))
}

/// The sender if it is to lie, and then the last nodes.
fn liars(ask: &Ask<'_>, nodes: usize, tolerated: usize) -> Result<Vec<NodeId>, String> {
    let many = tolerated + usize::from(ask.count("surplus"));
    let sender = (ask.get("sender-lies") == 1).then_some(SENDER);
    if many == 0 && sender.is_some() {
        return Err(format!(
            "{nodes} nodes tolerate no liar: ask for four or more, or for one too many (`surplus`)"
        ));
    }
    if many + 2 > nodes {
        return Err(format!(
            "{many} liars among {nodes} nodes leave no two that could disagree: lower `surplus`"
        ));
    }
    Ok(sender.into_iter().chain((1..nodes).rev().map(NodeId::at)).take(many).collect())
}

/// The sender has told n1 and n2 one value, and n3 and n4 the other. Nobody should deliver.
fn split(scenario: Scenario<System>) -> Scenario<System> {
    let tells = |(node, value)| {
        let lie = TimerOrLie::Lie { from: SENDER, message: Message::Send(value) };
        Step::new(NodeId(node), Act::Timeout(lie))
    };
    let halves = [(1, Value::A), (2, Value::A), (3, Value::B), (4, Value::B)];
    scenario
        .after("the sender has told two nodes A, and two B", halves.map(tells).to_vec())
        .node_boundary("a node hears only of the value that it has echoed", |_, _, node| {
            node.state.honest().is_none_or(|process| {
                let mut votes = process.echoes.iter().chain(&process.readies);
                votes.all(|(_, value)| Some(*value) == process.echoed)
            })
        })
        .goal(invariants::one_echo_short())
}

const PARAMETERS: &[Parameter] = &[
    Parameter { name: "nodes", about: "nodes, the liars among them", default: 4, range: 3..=10 },
    Parameter {
        name: "sender-lies",
        about: "1 if the sender is one of the liars",
        default: 1,
        range: 0..=1,
    },
    Parameter {
        name: "surplus",
        about: "liars beyond those that the protocol claims to tolerate",
        default: 0,
        range: 0..=3,
    },
    Parameter { name: "values", about: "values of which liars speak", default: 2, range: 1..=2 },
    Parameter {
        name: "lies",
        about: "lies that are heard; 0 for any number",
        default: 0,
        range: 0..=30,
    },
    Parameter {
        name: "repetitions",
        about: "times that nodes repeat what they have said",
        default: 0,
        range: 0..=10,
    },
    Parameter {
        name: "crashes",
        about: "times an honest node stops, and runs again",
        default: 0,
        range: 0..=10,
    },
];

const SCENARIOS: &[ScenarioInfo] = &[
    ScenarioInfo {
        name: "withholding",
        about: "The sender lies. It has one value, and tells some nodes more than others.",
        engine: Engine::Explore,
        settings: &[("values", 1)],
    },
    ScenarioInfo {
        name: "lying-sender",
        about: "The sender tells different nodes different values, in five lies.",
        engine: Engine::Explore,
        settings: &[("lies", 5)],
    },
    ScenarioInfo {
        name: "lying-other",
        about: "The sender is honest, and another node tells two lies.",
        engine: Engine::Explore,
        settings: &[("sender-lies", 0), ("lies", 2)],
    },
    ScenarioInfo {
        name: "split",
        about: "Five nodes: the sender has split the others in halves, and backs both.",
        engine: Engine::Explore,
        settings: &[("nodes", 5)],
    },
    ScenarioInfo {
        name: "crash",
        about: "The sender withholds, and an honest node crashes and goes on from its disk.",
        engine: Engine::Explore,
        settings: &[("values", 1), ("crashes", 1)],
    },
    ScenarioInfo {
        name: "deep",
        about: "The sender says all that it can, as often as it likes.",
        engine: Engine::ExploreDeep,
        settings: &[],
    },
    ScenarioInfo {
        name: "storm",
        about: "The sender lies, and three others lose messages, are cut off, crash and come back.",
        engine: Engine::Simulate,
        settings: &[("crashes", 1)],
    },
    ScenarioInfo {
        name: "two-liars",
        about: "The same storm among seven nodes, of which the sender and another one lie.",
        engine: Engine::Simulate,
        settings: &[("nodes", 7), ("crashes", 1)],
    },
];

/// What is reachable.
fn goals(sender_lies: bool, values: &[Value]) -> Vec<Goal<System>> {
    let reachable = [
        (true, invariants::all_delivered()),
        (sender_lies, invariants::left_out()),
        (sender_lies && values.len() > 1, invariants::outvoted()),
    ];
    reachable.into_iter().filter_map(|(is, goal)| is.then_some(goal)).collect()
}

/// How the simulator runs it. There is one broadcast, so storms are short, and there can be many.
fn storm() -> Storm<ByzantineBroadcast> {
    Storm::default().lasts(500.ms(), 1.s()).kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
}
