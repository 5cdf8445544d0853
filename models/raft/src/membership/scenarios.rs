//! The scenarios for membership changes.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::ListParameter;
use splitbrain::internal::tables::{model, parameters, scenarios};
use splitbrain::settings::Clocks;
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{ClientId, Goal, Node, NodeId, Observed, Scenario, To, Units};

use super::invariants::{
    change_committed, change_rolled_back, elected_without_a_vote, joint_left, leader_retired,
    learner_promoted, removed_server_stands, successor_elected,
};
use super::{Change, invariants};
use crate::bugs::MEMBERSHIP as BUGS;
use crate::invariants::{command_committed, second_leader};
use crate::parts::machine::{Add, Request, Serial, Total};
use crate::scenarios::{PARAMETERS as RAFT, cluster, first_request, nodes_named};
use crate::state::{Event, Input};
use crate::{Options, Raft, Reads};

model! {
    /// Raft with membership changes, replicating a counter.
    pub struct RaftMembershipModel for Raft<Total>, with LISTS;

    name: "raft_membership",
    about: "Raft with membership changes: single-server changes, joint consensus, learners, and a \
            leader that removes itself.",
    source: "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (Extended \
             Version), 2014, §6; Ongaro, Consensus: Bridging Theory and Practice, 2014, §4; \
             Ongaro, Safety of Raft single-server membership changes (gist.github.com)",
    prose: include_str!("mod.rs"),
    picture: Some(("joint", "joint-left")),
}

parameters! {
    nodes from RAFT,
    /// The number of servers, from n0, in the initial configuration. 0 is all.
    members = 0 in 0..=9,
    elections from RAFT,
    turns from RAFT,
    heartbeats from RAFT,
    commands from RAFT,
    /// Servers to add as learners, one digit each: 3 is n2. Changes are requested in sequence,
    /// these first.
    learn = [] in []..=[9; 9],
    /// Servers to make voters, one digit each, after that.
    add = [] in []..=[9; 9],
    /// Servers to remove, one digit each, after that.
    remove = [] in []..=[9; 9],
    /// The final voters, reached by joint consensus, one digit each. 0 is no change.
    joint = [] in []..=[9; 9],
    /// The servers that receive the changes, one digit each: 12 is n0, n1. 0 is any leader.
    at = [] in []..=[9; 9],
    /// 1: a new leader commits an empty entry, and may change members after it; 0: it waits for a
    /// command.
    noop = 1 in 0..=1,
    /// 1: servers that have recently heard from a leader ignore vote requests; 0: they do not.
    loyal = 0 in 0..=1,
    crashes from RAFT,
    set-links from RAFT,
}

const LISTS: &[ListParameter] = &[
    ListParameter::new(
        "turns",
        "The servers whose election timers fire, in order. If none, any may.",
    ),
    ListParameter::new(
        "learn",
        "The servers to add as learners. These changes are requested first.",
    ),
    ListParameter::new("add", "The servers to make voters, after that."),
    ListParameter::new("remove", "The servers to remove, after that."),
    ListParameter::new("joint", "The final voters, reached by joint consensus."),
    ListParameter::new("at", "The server that receives each change. If none, any leader does."),
];

scenarios! {
    struct Setup {
        /// Whether to check recovery after faults stop.
        recovery: bool = false,
        /// Whether a simulation changes members by joint consensus.
        joint: bool = false,
        /// Whether leaders have leases, and one more client reads twice at n0.
        leases: bool = false,
        /// Whether the operator first asks for a configuration without voters.
        invalid_change: bool = false,
        /// The goals besides those of every scenario.
        goals: &'static [fn() -> Goal<Counter>] = &[],
    }

    /// n0 leads two servers and adds a third, which votes at once.
    explore "add" { members: 2, turns: [1], add: [3], commands: 1 } => { recovery: true },
    /// n0 leads three servers and removes one; n1 may lead after it.
    explore "remove" { turns: [1, 2], remove: [3] }
        => { recovery: true, goals: &[change_rolled_back] },
    /// n0 leads three servers and removes the others, one after the other; n1 may lead meanwhile.
    explore "one-by-one" { turns: [1, 2], remove: [3, 2] } => { recovery: true },
    /// n2 is removed without learning of it, and starts an election.
    explore "removed-server" { turns: [1, 3], remove: [3] }
        => { recovery: true, goals: &[removed_server_stands] },
    /// Like `removed-server`, but servers that have recently heard from a leader ignore n2.
    explore "loyal" { turns: [1, 3], remove: [3], loyal: 1 } => { goals: &[removed_server_stands] },
    /// n0 leads, removes itself and retires; n1 leads the remaining servers.
    explore "leader-removed" { turns: [1, 2], remove: [1] }
        => { recovery: true, goals: &[leader_retired, successor_elected] },
    /// n2 joins as a learner, catches up, and becomes a voter.
    explore "learner" { members: 2, turns: [1, 2], learn: [3], add: [3] }
        => { recovery: true, goals: &[learner_promoted] },
    /// n0 leads alone and hands over to n1 and n2 by joint consensus.
    explore "joint" { members: 1, turns: [1, 2], joint: [2, 3] }
        => { recovery: true, goals: &[joint_left] },
    /// n0 leads n0 and n1, and changes the voters to n0 and n2 by joint consensus; n1 may lead
    /// meanwhile.
    explore "joint-takeover" { members: 2, turns: [1, 2], joint: [1, 3] }
        => { goals: &[joint_left] },
    /// n0 leads n1, and hands over to n2 and n3 by joint consensus; n2 leads after it.
    explore "handover" { nodes: 4, members: 2, turns: [1, 3], joint: [3, 4] }
        => { goals: &[joint_left, leader_retired, successor_elected] },
    /// n0 hands over to n1, but crashes before n1 learns that it is the only voter, so n0 must be
    /// elected once more.
    explore "needed-again" { nodes: 2, members: 1, turns: [1, 2, 1], joint: [2], crashes: 1 }
        => { recovery: true, goals: &[elected_without_a_vote] },
    /// n0 leads two servers and adds a third; one crashes at any time and recovers the
    /// configuration from its log.
    explore "crash" { members: 2, turns: [1, 2], add: [3], crashes: 1 } => { recovery: true },
    /// n0 leads alone with a lease, refuses to remove all voters, and adds two servers. They have
    /// promised nothing, and may elect n1 while a client reads at n0.
    explore "wide" { members: 1, turns: [1, 2], add: [2, 3], at: [1, 1, 1], commands: 1 }
        => { leases: true, invalid_change: true, goals: &[second_leader] },
    /// n0 removes n3 and n1 removes n2, each as the leader of four; then n0 may lead again. The two
    /// resulting configurations have disjoint quorums.
    deep "rival-changes" { nodes: 4, turns: [1, 2, 1], remove: [4, 3], at: [1, 2] }
        => { goals: &[change_rolled_back] },
    /// Two elections at any of three servers, one of which is removed, and a command.
    deep "deep" { elections: 2, remove: [3], commands: 1 } => { goals: &[change_rolled_back] },
    /// An operator adds and removes five servers one at a time, under every kind of fault.
    simulate "storm" { nodes: 5, loyal: 1 },
    /// An operator changes several of five servers at once by joint consensus, under every kind of
    /// fault.
    simulate "storm-joint" { nodes: 5, members: 3, loyal: 1 } => { joint: true },
}

type Counter = Raft<Total>;

/// Builds the requested scenario.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Counter>, String> {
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
    let setup = Setup::new(request);
    let simulated_sizes = if setup.joint { [3, 5] } else { [4, 5] };
    if is_simulation(request) && !simulated_sizes.contains(&nodes) {
        return Err("`storm` needs four or five servers, and `storm-joint` three or five: set \
                    `nodes` accordingly"
            .to_string());
    }
    let options = Options {
        members: Some(members as u8),
        noop: request.get("noop") == 1,
        loyal: request.get("loyal") == 1,
        reads: if setup.leases { Reads::Lease { lease: 2, skew: 1 } } else { Reads::Log },
        ..Options::default()
    };
    let mut cluster = cluster(request, options)?;
    if setup.leases {
        // Clocks stand still, so only a change of members can end a lease.
        let of = (0..nodes as u8).map(NodeId).collect();
        cluster = cluster.clocks(Clocks { of, until: 0, apart: 1, tick: 250.ms() });
    }
    let initial = cluster.protocol.initial_members(nodes as usize);
    Ok(cluster
        .simulation(simulation(request))
        .with_clients(scripts(request)?)
        .with_invariants(invariants::all(Total(0), initial))
        .invariant_if(setup.recovery || setup.joint && nodes == 3, invariants::changes_end())
        .goal(change_committed())
        .with_goals((setup.leases && request.get("commands") > 0).then(command_committed))
        .with_goals(setup.goals.iter().map(|goal| goal())))
}

/// One client's script: its requests and their destinations.
type Script = Vec<(To, Input<Add>)>;

/// Returns a client for each command, followed by the operator and the reader.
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
    if Setup::new(request).leases {
        let client = ClientId(scripts.len() as u8);
        let read = |serial| Input::Read(Request { client, serial, command: Add { add: 0 } });
        scripts.push([0, 1].map(|serial| (To::Node(NodeId(0)), read(Serial(serial)))).into());
    }
    Ok(scripts)
}

/// Returns the operator's changes, in order.
fn changes(request: &ScenarioRequest<'_>) -> Result<Vec<Change>, String> {
    let mut changes = Vec::new();
    changes.extend(Setup::new(request).invalid_change.then(|| Change::Joint(Vec::new())));
    changes.extend(nodes_named(request, "learn")?.into_iter().map(Change::Learner));
    changes.extend(nodes_named(request, "add")?.into_iter().map(Change::Voter));
    changes.extend(nodes_named(request, "remove")?.into_iter().map(Change::Remove));
    let joint = nodes_named(request, "joint")?;
    if let Some(index) = (1..joint.len()).find(|&index| joint[..index].contains(&joint[index])) {
        return Err(format!("`joint` names {} more than once: name each voter once", joint[index]));
    }
    if !joint.is_empty() {
        changes.push(Change::Joint(joint));
    }
    Ok(changes)
}

/// Simulation settings: an operator that keeps requesting changes, two clients that add, and every
/// fault except clock faults (no server reads a clock) and disk loss (which Raft does not
/// tolerate).
fn simulation(request: &ScenarioRequest<'_>) -> SimulationConfig<Counter> {
    let config = SimulationConfig::default();
    let joint = Setup::new(request).joint;
    // Without `loyal`, the servers that generated changes remove would disrupt the others. But a bug
    // may need those changes.
    let keeps_scripts =
        !is_simulation(request) && request.get("loyal") == 0 && request.bug.is_none();
    let config =
        match request.get("nodes") {
            _ if keeps_scripts => config,
            3 if joint => config
                .clients(3, |_, client, number| client_request(client, number, joint_of_three)),
            5.. if joint => {
                config.clients(3, |_, client, number| client_request(client, number, joint_of_five))
            }
            4 if !joint => config
                .clients(3, |_, client, number| client_request(client, number, change_of_four)),
            5.. => config
                .clients(3, |_, client, number| client_request(client, number, change_of_five)),
            // Those changes would name servers that do not exist, so clients follow their scripts.
            _ => config,
        };
    let (name, description) = ("entry-committed", "A leader commits an entry of its own term.");
    let is_scripted = config.request.is_none();
    config
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL }).repeats(false)
        .answered(Event::answers)
        .counts("elections", |event| matches!(event, Event::Elected { .. }))
        .lasts(60.s(), 20.s())
        .recovery_latency(Latency::MOST).progress(match request.get("noop") {
            // Without a no-op or commands, a leader never commits an entry of its own term.
            0 => {
                Goal::node("leader-leads", "A server leads.", |node| node.up && node.state.leads())
            }
            // A script ends, and a stable leader then has nothing more to commit.
            _ if is_scripted => Goal::node(name, description, |node: &Node<Counter>| {
                let last = node.state.committed().next_back();
                node.up && node.state.leads() && last.is_some_and(|it| it.term == node.state.term)
            }),
            _ => Goal::seen(
                name,
                description,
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
    let round = number / 3;
    let server = |step: u32| NodeId((step % 5) as u8);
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
