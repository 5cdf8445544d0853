//! The scenarios in which Multi-Paxos is checked.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Act, ClientId, Faults, Goal, Links, NodeId, Scenario, Step, To, Units};

use super::state::{Event, Message, Proposal, Slot, Slots, Timer, Value};
use super::{Bug, MultiPaxos, invariants};
use crate::parts::ballot::Ballot;
use crate::parts::machine::{Add, Request, Serial, Total};
use crate::parts::named::nodes_named;
use crate::parts::quorum::Phases;

type Counter = MultiPaxos<Total>;

/// Builds the requested scenario.
pub(super) fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Counter>, String> {
    let nodes = request.get("nodes");
    let mut scenario =
        base_scenario(request, Phases::majority(nodes as u8))?.shrinks_to(nodes.min(3) as usize);
    if let Some((name, steps)) = prefix(request.scenario) {
        scenario = scenario.after(name, steps);
    }
    if RECOVERY_SCENARIOS.contains(&request.scenario) {
        scenario = scenario.invariant(invariants::eventually_executed());
    }
    Ok(goals(request).into_iter().fold(scenario, Scenario::goal))
}

/// The scenarios in which recovery is checked on every schedule: all small ones except `slots`,
/// which would take too long, and the simulation of three replicas.
const RECOVERY_SCENARIOS: [&str; 8] =
    ["election", "takeover", "rivals", "gap", "forward", "catch-up", "crash", "storm"];

/// Builds a scenario with these quorums, without its goals.
pub(crate) fn base_scenario(
    request: &ScenarioRequest<'_>,
    phases: Phases,
) -> Result<Scenario<Counter>, String> {
    let nodes = phases.accept.size();
    let bug = request.bug.and_then(Bug::named);
    let protocol = MultiPaxos { machine: Total(0), phases, bug };
    let invariants = invariants::all(&protocol);
    let mut scenario = Scenario::new(request.scenario, protocol, usize::from(nodes))
        .timer("elections", |timer| *timer == Timer::Election, elections(request, nodes)?)
        .timer(
            "heartbeats",
            |timer| *timer == Timer::Heartbeat,
            TimerBound::Times(request.count("heartbeats")),
        )
        .faults(Faults {
            crashes: request.count("crashes"),
            restarts: request.count("crashes"),
            drops: request.count("drops"),
            duplicates: request.count("duplicates"),
            ..Faults::NONE
        })
        .simulation(simulation());
    if request.get("set-links") == 1 {
        scenario = scenario.links(Links::Set);
    }
    for script in scripts(request, nodes)? {
        scenario = scenario.client(script);
    }
    Ok(invariants.into_iter().fold(scenario, Scenario::invariant))
}

/// Returns the steps that precede a scenario, with their description.
fn prefix(scenario: &str) -> Option<(&'static str, Vec<Step<Counter>>)> {
    let (n0, n1, n2) = (NodeId(0), NodeId(1), NodeId(2));
    let (first, second) = (Ballot::first_of(n0), Ballot::first_of(n1));
    let elected =
        |ballot| [vec![timeout_step(ballot)], promise_steps(ballot, n2, Slots::new())].concat();
    match scenario {
        "rivals" => {
            let steps = [
                elected(first),
                vec![command_step(0, n0)],
                elected(second),
                vec![command_step(1, n1)],
            ]
            .concat();
            Some(("n0 leads and has proposed a command, then n1, who has heard of none", steps))
        }
        "gap" => {
            let partial =
                vec![command_step(0, n0), command_step(1, n0), accept_step(first, Slot(2), n1, 1)];
            let taken_over = vec![accept_step(second, Slot(2), n2, 1)];
            let steps = [elected(first), partial, elected(second), taken_over].concat();
            let name = "n0 has proposed for slots 1 and 2, n1 has heard of slot 2 only, leads, and \
                        has n2 accept there again";
            Some((name, steps))
        }
        "retry" => {
            let retried = [
                vec![command_step(1, n0), command_step(0, n0)],
                elected(second),
                vec![command_step(0, n1)],
            ];
            let name = "n0 has proposed c1's command and then c0's, n1 c0's for slot 1; nobody else \
                        has accepted any";
            Some((name, [elected(first), retried.concat()].concat()))
        }
        _ => None,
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
    accepted_step: Slots<Proposal<Add>>,
) -> Vec<Step<Counter>> {
    let candidate = ballot.proposer;
    let prepare = Message::Prepare { ballot, first: Slot(1) };
    let promise = Message::Promise { ballot, accepted: accepted_step };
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

/// Returns how election timers fire: in the order of `turns` if set, otherwise a bounded number of
/// times at any server.
fn elections(request: &ScenarioRequest<'_>, nodes: u8) -> Result<TimerBound, String> {
    let turns = nodes_named(request, "turns", 0..nodes, LARGER_CLUSTER_HINT)?;
    Ok(match turns.is_empty() {
        true => TimerBound::Times(request.count("elections")),
        false => TimerBound::Turns(turns),
    })
}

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
    let mut goals = vec![invariants::leads()];
    let more = match request.scenario {
        "election" => vec![invariants::second_leader()],
        "slots" => vec![invariants::answered(), invariants::chosen_out_of_order()],
        "takeover" | "deep" | "three-ballots" => {
            vec![invariants::answered(), invariants::second_leader(), invariants::taken_over()]
        }
        "rivals" => vec![invariants::answered(), invariants::second_leader()],
        "gap" => vec![
            invariants::taken_over(),
            invariants::chosen_out_of_order(),
            invariants::gap_filled(),
        ],
        // Only n0 leads, and only n1 receives commands.
        "forward" if only_forwarded(request) => vec![invariants::forwarded_answered()],
        "catch-up" => vec![invariants::answered(), invariants::caught_up()],
        "retry" => vec![invariants::taken_over(), invariants::chosen_twice()],
        "crash" | "deep-crash" => {
            vec![invariants::answered(), invariants::taken_over(), invariants::restarted()]
        }
        _ => vec![invariants::answered()],
    };
    goals.extend(more);
    goals
}

/// Returns whether every command must be forwarded by n1.
fn only_forwarded(request: &ScenarioRequest<'_>) -> bool {
    ["turns", "at", "commands", "retries"].map(|parameter| request.get(parameter)) == [1, 2, 1, 0]
}

/// Simulation settings: three clients that add, retrying until answered, under every fault except
/// clock faults (no replica reads a clock) and disk loss (which Paxos does not tolerate).
fn simulation() -> SimulationConfig<Counter> {
    SimulationConfig::default()
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(3, |_, client, command_step| Some((To::Any, client_request(client, command_step))))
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
        .progress(Goal::event("command-answered", "A command is answered.", |event| {
            matches!(event, Event::Replied { .. })
        }))
}

/// Returns a client's k-th request. All commands are equal, so the linearizability checker has few
/// orders to distinguish.
fn client_request(client: ClientId, serial: u32) -> Request<Add> {
    Request { client, serial: Serial(serial), command: Add { add: 1 } }
}
