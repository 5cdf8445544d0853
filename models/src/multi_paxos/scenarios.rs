//! The scenarios in which Multi-Paxos is checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::ListParameter;
use splitbrain::internal::tables::{model, parameters, scenarios};
use splitbrain::play::Highlights;
use splitbrain::simulate::{FaultKinds, Latency, SimulationConfig};
use splitbrain::{Act, ClientId, Goal, Links, NodeId, Scenario, Step, To, Units};

use super::bugs::BUGS;
use super::invariants::{
    answered, caught_up, chosen_out_of_order, chosen_twice, forwarded_answered, gap_filled, leads,
    restarted, second_leader, taken_over,
};
use super::state::{Event, Message, Proposal, Slot, Slots, Timer, Value};
use super::{Bug, MultiPaxos, invariants};
use crate::parts::ballot::Ballot;
use crate::parts::machine::{Add, Request, Serial, Total};
use crate::parts::named::nodes_named;
use crate::parts::quorum::Phases;

model! {
    /// Multi-Paxos with majorities, replicating a counter.
    pub struct MultiPaxosModel for MultiPaxos<Total>, with LISTS;

    name: "multi_paxos",
    about: "A replicated state machine in which Paxos decides every command, with a leader that \
            runs phase 1 once for all slots: takeovers, gaps, catch-up and forwarding.",
    source: "Lamport, Paxos Made Simple, 2001, §3; van Renesse and Altinbuken, Paxos Made \
             Moderately Complex, 2015; Chandra, Griesemer and Redstone, Paxos Made Live, 2007",
    prose: include_str!("mod.rs"),
    picture: Some(("slots", "chosen-out-of-order")),
    highlights: Highlights { epochs: &["promised", "ballot"], ..Highlights::USUAL },
}

parameters! {
    /// Replicas.
    nodes = 3 in 1..=9,
    /// Election timeouts, in total over all replicas. Ignored if `turns` is set.
    elections = 2 in 0..=20,
    /// The replicas whose election timers fire, one digit each: 121 is n0, n1, n0. 0 is any
    /// replica.
    turns = [] in []..=[9; 9],
    /// Heartbeat timeouts.
    heartbeats = 0 in 0..=20,
    /// Commands, each from a separate client.
    commands = 0 in 0..=9,
    /// The replicas that receive the commands, one digit each: 12 is n0, n1. 0 is any replica that
    /// knows a leader.
    at = [] in []..=[9; 9],
    /// Retries by the first client.
    retries = 0 in 0..=5,
    /// Crashes, and as many restarts.
    crashes = 0 in 0..=5,
    /// Lost messages.
    drops = 0 in 0..=5,
    /// Duplicated messages.
    duplicates = 0 in 0..=5,
    /// 1: sent messages stay in the network, which models any loss and any duplication; 0: each
    /// message arrives at most once.
    set-links = 1 in 0..=1,
}

const LISTS: &[ListParameter] = &[
    ListParameter::new(
        "turns",
        "The replicas whose election timers fire, in order. If none, any may.",
    ),
    ListParameter::new(
        "at",
        "The replica that receives each command. If none, any that knows a leader does.",
    ),
];

scenarios! {
    struct Setup {
        /// Whether to check recovery after faults stop. In the larger scenarios it takes too long.
        recovery: bool = false,
        /// Whether to check that a leader lasts after faults stop.
        stability: bool = false,
        /// Whether to check that every replica could take over.
        timers: bool = false,
        /// Whether to check the votes that a leader counts.
        votes: bool = false,
        /// Whether the goal is the response to a forwarded command.
        forwards: bool = false,
        /// The steps that precede the scenario.
        prefix: Option<Prefix> = None,
        /// The goals besides those of every scenario.
        goals: &'static [fn() -> Goal<Counter>] = &[answered],
    }

    /// Two candidates at any replicas, without commands: one preempts the other.
    explore "election" { elections: 2 } => { recovery: true, goals: &[second_leader] },
    /// n0 leads and has two slots chosen, in any order; they are executed in order.
    explore "slots" { turns: [1], commands: 2, at: [1, 1] }
        => { goals: &[answered, chosen_out_of_order] },
    /// n0 may lead, then n1, which takes over any value that n0 got chosen.
    explore "takeover" { turns: [1, 2], commands: 1, at: [1] }
        => { recovery: true, goals: &[answered, second_leader, taken_over] },
    /// n0 leads, then n1, which has not seen n0's command; both propose a command for slot 1.
    explore "rivals" { turns: [1, 2], commands: 2, at: [1, 2] }
        => { recovery: true, prefix: Some(Prefix::Rivals), goals: &[answered, second_leader] },
    /// n1 leads and has seen only n0's second command, so it fills the gap before it.
    explore "gap" { turns: [1, 2], commands: 2, at: [1, 1] } => {
        recovery: true, prefix: Some(Prefix::Gap),
        goals: &[taken_over, chosen_out_of_order, gap_filled],
    },
    /// n0 leads, and n1 forwards a command to it.
    explore "forward" { turns: [1], commands: 1, at: [2] } => { recovery: true, forwards: true },
    /// n0 leads, and a replica that missed a chosen value catches up after a heartbeat.
    explore "catch-up" { turns: [1], commands: 1, at: [1], heartbeats: 1 }
        => { recovery: true, goals: &[answered, caught_up] },
    /// A replica crashes and restarts with its promises and accepted values while n0 leads, then
    /// n1. Each message arrives at most once.
    explore "crash" { turns: [1, 2], commands: 1, at: [1], crashes: 1, set-links: 0 }
        => { recovery: true, goals: &[answered, taken_over, restarted] },
    /// An election and a crash. After faults stop, heartbeats keep one leader in office.
    explore "stable" { elections: 1, crashes: 1 } => { stability: true, goals: &[] },
    /// Like `rivals`, but a replica may crash, and n0 leads again with two values to choose from.
    explore "wide-ballots" { turns: [1, 2, 1], commands: 2, at: [1, 2], crashes: 1 }
        => { timers: true, prefix: Some(Prefix::Rivals) },
    /// n0 leads four replicas, restarts and leads again, while votes of its first ballot arrive.
    explore "wide-votes" { nodes: 4, turns: [1, 1], commands: 1, at: [1], crashes: 1 }
        => { votes: true },
    /// Two candidates and two commands, at any replicas: `deep` with a reduced search.
    wide "wide" { elections: 2, commands: 2 } => { goals: &[answered, second_leader, taken_over] },
    /// Two candidates at any replicas and two commands.
    deep "deep" { elections: 2, commands: 2 } => { goals: &[answered, second_leader, taken_over] },
    /// n0 leads and then n1, each with a command, and a replica crashes and restarts.
    deep "deep-crash" { turns: [1, 2], commands: 2, at: [1, 2], crashes: 1 }
        => { goals: &[answered, taken_over, restarted] },
    /// n0 leads, then n1, then n0 again, which learns of two values for a slot. The one with the
    /// higher ballot may be chosen.
    deep "three-ballots" { turns: [1, 2, 1], commands: 2, at: [1, 2] }
        => { goals: &[answered, second_leader, taken_over] },
    /// n0 proposes a command in slot 2, and n1 proposes its retry in slot 1. Whatever n0 does when
    /// it leads again, the command is applied once.
    deep "retry" { turns: [1, 2, 1], commands: 3, at: [1, 1, 1], retries: 1 }
        => { prefix: Some(Prefix::Retry), goals: &[taken_over, chosen_twice] },
    /// Three replicas and up to three clients under every kind of fault.
    simulate "storm" => { recovery: true },
    /// Five replicas and up to three clients under every kind of fault.
    simulate "storm-5" { nodes: 5 },
}

/// A scripted start of a scenario. [`prefix`] has the steps.
#[derive(Clone, Copy, PartialEq)]
enum Prefix {
    Rivals,
    Gap,
    Retry,
}

type Counter = MultiPaxos<Total>;

/// Builds the requested scenario.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Counter>, String> {
    let nodes = request.get("nodes");
    Ok(base_scenario(request, Phases::majority(nodes as u8))?
        .with_prefix(Setup::new(request).prefix.map(prefix))
        .invariant_if(Setup::new(request).recovery, invariants::eventually_executed())
        .invariant_if(Setup::new(request).stability, invariants::stable_leader())
        .invariant_if(Setup::new(request).timers, invariants::can_take_over())
        .invariant_if(Setup::new(request).votes, invariants::votes_counted())
        .with_goals(goals(request)))
}

/// Builds a scenario with these quorums, without its goals.
pub(crate) fn base_scenario(
    request: &ScenarioRequest<'_>,
    phases: Phases,
) -> Result<Scenario<Counter>, String> {
    let nodes = phases.accept.size();
    let bug = request.bug.and_then(Bug::named);
    let protocol = MultiPaxos { machine: Total(0), phases, bug };
    let invariants = invariants::all(&protocol);
    let turns = nodes_named(request, "turns", 0..nodes, LARGER_CLUSTER_HINT)?;
    let elections = request.times_or_turns("elections", turns);
    Ok(Scenario::new(request.scenario, protocol, usize::from(nodes))
        .timer("elections", |timer| *timer == Timer::Election, elections)
        .timer("heartbeats", |timer| *timer == Timer::Heartbeat, request.times("heartbeats"))
        .faults(request.faults())
        .simulation(simulation())
        .links(if request.get("set-links") == 1 { Links::Set } else { Links::Unordered })
        .with_clients(scripts(request, nodes)?)
        .with_invariants(invariants))
}

/// Returns the steps that precede a scenario, with their description.
fn prefix(prefix: Prefix) -> (&'static str, Vec<Step<Counter>>) {
    let [n0, n1, n2] = [0, 1, 2].map(NodeId);
    let (first, second) = (Ballot::first_of(n0), Ballot::first_of(n1));
    let elected =
        |ballot| [vec![timeout_step(ballot)], promise_steps(ballot, n2, Slots::new())].concat();
    match prefix {
        Prefix::Rivals => {
            let steps = [
                elected(first),
                vec![command_step(0, n0)],
                elected(second),
                vec![command_step(1, n1)],
            ]
            .concat();
            ("n0 leads and has proposed a command, then n1, who has heard of none", steps)
        }
        Prefix::Gap => {
            let partial =
                vec![command_step(0, n0), command_step(1, n0), accept_step(first, Slot(2), n1, 1)];
            let taken_over = vec![accept_step(second, Slot(2), n2, 1)];
            let steps = [elected(first), partial, elected(second), taken_over].concat();
            let name = "n0 has proposed for slots 1 and 2, n1 has heard of slot 2 only, leads, and \
                        has n2 accept there again";
            (name, steps)
        }
        Prefix::Retry => {
            let retried = [
                vec![command_step(1, n0), command_step(0, n0)],
                elected(second),
                vec![command_step(0, n1)],
            ];
            let name = "n0 has proposed c1's command and then c0's, n1 c0's for slot 1; nobody else \
                        has accepted any";
            (name, [elected(first), retried.concat()].concat())
        }
    }
}

/// Returns the step in which a ballot's proposer becomes a candidate.
pub(crate) fn timeout_step(ballot: Ballot) -> Step<Counter> {
    Step::new(ballot.proposer, Act::Timeout(Timer::Election))
}

/// Returns the steps in which an acceptor promises and the candidate receives the promise. No slot
/// may be executed yet.
pub(crate) fn promise_steps(
    ballot: Ballot,
    acceptor: NodeId,
    accepted: Slots<Proposal<Add>>,
) -> Vec<Step<Counter>> {
    let candidate = ballot.proposer;
    let prepare = Message::Prepare { ballot, first: Slot(1) };
    let promise = Message::Promise { ballot, accepted };
    vec![
        Step::new(acceptor, Act::Deliver { from: candidate, message: prepare }),
        Step::new(candidate, Act::Deliver { from: acceptor, message: promise }),
    ]
}

/// Returns the step in which a client sends its command to `node`.
pub(crate) fn command_step(client: u8, node: NodeId) -> Step<Counter> {
    let input = first_request(client);
    Step::new(node, Act::Input { client: ClientId(client), input })
}

/// Returns the step in which an acceptor accepts a client's command.
pub(crate) fn accept_step(
    ballot: Ballot,
    slot: Slot,
    acceptor: NodeId,
    client: u8,
) -> Step<Counter> {
    let message = Message::Accept { ballot, slot, value: Value::Command(first_request(client)) };
    Step::new(acceptor, Act::Deliver { from: ballot.proposer, message })
}

/// Returns the step in which the leader receives an acceptor's acknowledgement.
pub(crate) fn accepted_step(ballot: Ballot, slot: Slot, acceptor: NodeId) -> Step<Counter> {
    let message = Message::Accepted { ballot, slot };
    Step::new(ballot.proposer, Act::Deliver { from: acceptor, message })
}

/// Returns a client's command for exploration. Each client adds a different power of two, so a
/// total identifies the commands in it.
fn first_request(client: u8) -> Request<Add> {
    let command = Add { add: 1 << client };
    Request { client: ClientId(client), serial: Serial(0), command }
}

/// The advice in the error for a digit that names no node.
const LARGER_CLUSTER_HINT: &str = "take a larger cluster";

/// One client's script: its requests and their destinations.
type Script = Vec<(To, Request<Add>)>;

/// Returns one client script for each command.
fn scripts(request: &ScenarioRequest<'_>, nodes: u8) -> Result<Vec<Script>, String> {
    let targets = nodes_named(request, "at", 0..nodes, LARGER_CLUSTER_HINT)?;
    let tries = usize::from(request.count("retries")) + 1;
    let script = |client: u8| {
        let to = targets.get(usize::from(client)).map_or(To::Any, |&node| To::Node(node));
        // Only the first client retries, at any server.
        let tries = if client == 0 { tries } else { 1 };
        let tries = (0..tries).map(|attempt| if attempt == 0 { to } else { To::Any });
        tries.map(|to| (to, first_request(client))).collect()
    };
    Ok((0..request.get("commands") as u8).map(script).collect())
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Counter>> {
    // Only n0 leads, and only n1 receives commands.
    if Setup::new(request).forwards && only_forwarded(request) {
        return vec![leads(), forwarded_answered()];
    }
    let mut goals = vec![leads()];
    goals.extend(Setup::new(request).goals.iter().map(|goal| goal()));
    goals
}

/// Returns whether every command must be forwarded by n1.
fn only_forwarded(request: &ScenarioRequest<'_>) -> bool {
    let one_attempt = request.get("commands") == 1 && request.get("retries") == 0;
    one_attempt && request.list("turns") == [1] && request.list("at") == [2]
}

/// Simulation settings: three clients that add, retrying until answered, under every fault except
/// clock faults (no replica reads a clock) and disk loss (which Paxos does not tolerate).
fn simulation() -> SimulationConfig<Counter> {
    SimulationConfig::default()
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(3, |_, client, serial| Some((To::Any, client_request(client, serial))))
        .answered(|event| match event {
            Event::Replied { client, serial, .. } => Some((*client, serial.0)),
            Event::Leads { .. }
            | Event::TookOver { .. }
            | Event::Accepted { .. }
            | Event::CaughtUp { .. }
            | Event::Executed { .. } => None,
        })
        .counts("elections", |event| matches!(event, Event::Leads { .. }))
        .lasts(60.s(), 20.s())
        .recovery_latency(Latency::MOST)
        .progress(Goal::event("command-answered", "A command is answered.", |event| {
            matches!(event, Event::Replied { .. })
        }))
}

/// Returns a client's k-th request. All commands are equal, so the linearizability checker has few
/// orders to distinguish.
fn client_request(client: ClientId, serial: u32) -> Request<Add> {
    Request { client, serial: Serial(serial), command: Add { add: 1 } }
}
