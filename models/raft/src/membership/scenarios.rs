//! The scenarios for membership changes.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{ClientId, Faults, Goal, Links, NodeId, Observed, Scenario, To, Units};

use super::super::scenarios::{elections, first_request, nodes_named};
use super::super::state::{Event, Input, Timer};
use super::super::{Bug, Options, Raft};
use super::{Change, invariants};
use crate::parts::machine::{Add, Request, Serial, Total};

type Counter = Raft<Total>;

/// The explored scenarios that check recovery after faults stop.
const RECOVERY_SCENARIOS: [&str; 9] = [
    "add",
    "remove",
    "one-by-one",
    "removed-server",
    "leader-removed",
    "learner",
    "joint",
    "needed-again",
    "crash",
];

/// Builds the requested scenario.
pub(super) fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Counter>, String> {
    let nodes = request.get("nodes");
    let members = match request.get("members") {
        0 => nodes,
        members if members <= nodes => members,
        members => {
            return Err(format!(
                "{members} of {nodes} servers cannot be members: set `nodes` higher"
            ));
        }
    };
    let valid_size = match request.scenario {
        "storm" => nodes == 4 || nodes == 5,
        "storm-joint" => nodes == 3 || nodes == 5,
        _ => true,
    };
    if !valid_size {
        return Err("`storm` needs four or five servers, and `storm-joint` three or five: set \
                    `nodes` accordingly"
            .to_string());
    }
    let options = Options {
        members: Some(members as u8),
        noop: request.get("noop") == 1,
        loyal: request.get("loyal") == 1,
        ..Options::default()
    };
    let bug = request.bug.and_then(Bug::named);
    let protocol = Raft { options, bug, ..Raft::new(Total(0)) };
    let initial = protocol.initial_members(nodes as usize);
    let mut scenario = Scenario::new(request.scenario, protocol, nodes as usize)
        .timer("elections", |timer| *timer == Timer::Election, elections(request)?)
        .timer(
            "heartbeats",
            |timer| *timer == Timer::Heartbeat,
            TimerBound::Times(request.count("heartbeats")),
        )
        .faults(Faults {
            crashes: request.count("crashes"),
            restarts: request.count("crashes"),
            ..Faults::NONE
        })
        .simulation(simulation(request));
    if request.get("set-links") == 1 {
        scenario = scenario.links(Links::Set);
    }
    for script in scripts(request)? {
        scenario = scenario.client(script);
    }
    for invariant in invariants::all(Total(0), initial) {
        scenario = scenario.invariant(invariant);
    }
    if RECOVERY_SCENARIOS.contains(&request.scenario)
        || request.scenario == "storm-joint" && nodes == 3
    {
        scenario = scenario.invariant(invariants::changes_end());
    }
    Ok(goals(request).into_iter().fold(scenario, Scenario::goal))
}

/// One client's script: its requests and their destinations.
type Script = Vec<(To, Input<Add>)>;

/// Returns a client for each command, followed by the operator.
fn scripts(request: &ScenarioRequest<'_>) -> Result<Vec<Script>, String> {
    let commands = request.get("commands") as u8;
    let mut scripts: Vec<Script> =
        (0..commands).map(|client| vec![(To::Any, first_request(client))]).collect();
    let targets = nodes_named(request, "at")?;
    let to_input = |(serial, command): (usize, Change)| {
        let to = targets.get(serial).map_or(To::Any, |&node| To::Node(node));
        let serial = Serial(serial as u32);
        (to, Input::Change(Request { client: ClientId(commands), serial, command }))
    };
    let changes: Script = changes(request)?.into_iter().enumerate().map(to_input).collect();
    if !changes.is_empty() {
        scripts.push(changes);
    }
    Ok(scripts)
}

/// Returns the operator's changes, in order.
fn changes(request: &ScenarioRequest<'_>) -> Result<Vec<Change>, String> {
    let mut changes = Vec::new();
    changes.extend(nodes_named(request, "learn")?.into_iter().map(Change::Learner));
    changes.extend(nodes_named(request, "add")?.into_iter().map(Change::Voter));
    changes.extend(nodes_named(request, "remove")?.into_iter().map(Change::Remove));
    let joint = nodes_named(request, "joint")?;
    if !joint.is_empty() {
        changes.push(Change::Joint(joint));
    }
    Ok(changes)
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Counter>> {
    let mut goals = vec![invariants::change_committed()];
    match request.scenario {
        "learner" => goals.push(invariants::learner_promoted()),
        "joint" | "joint-takeover" => goals.push(invariants::joint_left()),
        "handover" => goals.extend([
            invariants::joint_left(),
            invariants::leader_retired(),
            invariants::successor_elected(),
        ]),
        "leader-removed" => {
            goals.extend([invariants::leader_retired(), invariants::successor_elected()]);
        }
        "needed-again" => goals.push(invariants::elected_without_a_vote()),
        "removed-server" | "loyal" => goals.push(invariants::removed_server_stands()),
        "remove" | "rival-changes" | "deep" => goals.push(invariants::change_rolled_back()),
        _ => {}
    }
    goals
}

/// Simulation settings: an operator that keeps requesting changes, two clients that add, and every
/// fault except clock faults (no server reads a clock) and disk loss (which Raft does not
/// tolerate).
fn simulation(request: &ScenarioRequest<'_>) -> SimulationConfig<Counter> {
    let config = SimulationConfig::default();
    let config =
        match (request.scenario, request.get("nodes")) {
            ("storm-joint", 3) => config
                .clients(3, |_, client, number| client_request(client, number, joint_of_three)),
            ("storm-joint", _) => {
                config.clients(3, |_, client, number| client_request(client, number, joint_of_five))
            }
            (_, 4) => config
                .clients(3, |_, client, number| client_request(client, number, change_of_four)),
            (_, _) => config
                .clients(3, |_, client, number| client_request(client, number, change_of_five)),
        };
    config
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL }).repeats(false)
        .answered(Event::answers)
        .counts("elections", |event| matches!(event, Event::Elected { .. }))
        .lasts(60.s(), 20.s())
        .progress(match request.get("noop") {
            // Without a no-op or commands, a leader never commits an entry of its own term.
            0 => {
                Goal::node("leader-leads", "A server leads.", |node| node.up && node.state.leads())
            }
            _ => Goal::seen(
                "entry-committed",
                "A leader commits an entry of its own term.",
                |_, observed| {
                    matches!(observed, Observed::Event { event: Event::Applied { entry, .. }, state, .. }
                        if state.leads() && entry.term == state.term)
                },
            ),
        })
}

/// Returns a client's k-th request. The first client is the operator.
fn client_request(
    client: ClientId,
    number: u32,
    change: fn(u32) -> Change,
) -> Option<(To, Input<Add>)> {
    let serial = Serial(number);
    let input = match client {
        ClientId(0) => Input::Change(Request { client, serial, command: change(number) }),
        _ => Input::Command(Request { client, serial, command: Add { add: 1 } }),
    };
    Some((To::Any, input))
}

/// Removes five servers and adds them back as voters or learners, at rates that produce many
/// configurations.
fn change_of_five(number: u32) -> Change {
    let (round, server) = (number / 3, |step: u32| NodeId((step % 5) as u8));
    match number % 3 {
        0 => Change::Remove(server(2 * round)),
        1 => Change::Voter(server(3 * round + 3)),
        _ => Change::Learner(server(round)),
    }
}

/// Removes each of four servers in turn and adds it back.
fn change_of_four(number: u32) -> Change {
    let server = NodeId((3 - number / 2 % 4) as u8);
    match number % 2 {
        0 => Change::Remove(server),
        _ => Change::Voter(server),
    }
}

/// Cycles through four sets of voters among five servers.
fn joint_of_five(number: u32) -> Change {
    let sets: [&[u8]; 4] = [&[0, 3, 4], &[0, 1, 2], &[0, 1, 2, 3, 4], &[2, 3]];
    Change::Joint(sets[number as usize % sets.len()].iter().copied().map(NodeId).collect())
}

/// Cycles through three sets of voters among three servers.
fn joint_of_three(number: u32) -> Change {
    let sets: [&[u8]; 3] = [&[0], &[1, 2], &[0, 1, 2]];
    Change::Joint(sets[number as usize % sets.len()].iter().copied().map(NodeId).collect())
}
