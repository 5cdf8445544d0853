//! The scenarios in which Multi-Paxos is checked.

use splitbrain::catalog::Ask;
use splitbrain::settings::Firing;
use splitbrain::simulate::{FaultKinds, Storm};
use splitbrain::{Act, ClientId, Faults, Goal, Links, NodeId, Scenario, Step, To, Units};

use super::state::{Event, Message, Proposal, Slot, Slots, Timer, Value};
use super::{Bug, MultiPaxos, invariants};
use crate::parts::ballot::Ballot;
use crate::parts::machine::{Add, Request, Serial, Total};
use crate::parts::named::nodes_named;
use crate::parts::quorum::Phases;

type Counter = MultiPaxos<Total>;

/// Builds the requested scenario.
pub(super) fn build(ask: &Ask<'_>) -> Result<Scenario<Counter>, String> {
    let nodes = ask.get("nodes");
    let mut scenario =
        system(ask, Phases::majority(nodes as u8))?.shrinks_to(nodes.min(3) as usize);
    if let Some((name, steps)) = prefix(ask.scenario) {
        scenario = scenario.after(name, steps);
    }
    if RECOVERS.contains(&ask.scenario) {
        scenario = scenario.invariant(invariants::executed_in_the_end());
    }
    Ok(goals(ask).into_iter().fold(scenario, Scenario::goal))
}

/// The scenarios in which recovery is checked on every schedule: all small ones except `slots`,
/// which would take too long, and the simulation of three replicas.
const RECOVERS: [&str; 8] =
    ["election", "takeover", "rivals", "gap", "forward", "catch-up", "crash", "storm"];

/// Builds a scenario with these quorums, without its goals.
pub(crate) fn system(ask: &Ask<'_>, phases: Phases) -> Result<Scenario<Counter>, String> {
    let nodes = phases.accept.size();
    let bug = ask.bug.and_then(Bug::named);
    let protocol = MultiPaxos { machine: Total(0), phases, bug };
    let invariants = invariants::all(&protocol);
    let mut scenario = Scenario::new(ask.scenario, protocol, usize::from(nodes))
        .timer("elections", |timer| *timer == Timer::Election, elections(ask, nodes)?)
        .timer(
            "heartbeats",
            |timer| *timer == Timer::Heartbeat,
            Firing::Times(ask.count("heartbeats")),
        )
        .faults(Faults {
            crashes: ask.count("crashes"),
            restarts: ask.count("crashes"),
            drops: ask.count("drops"),
            duplicates: ask.count("duplicates"),
            ..Faults::NONE
        })
        .storm(storm());
    if ask.get("set-links") == 1 {
        scenario = scenario.links(Links::Set);
    }
    for lane in lanes(ask, nodes)? {
        scenario = scenario.client(lane);
    }
    Ok(invariants.into_iter().fold(scenario, Scenario::invariant))
}

/// Returns the steps that precede a scenario, with their description.
fn prefix(scenario: &str) -> Option<(&'static str, Vec<Step<Counter>>)> {
    let (n0, n1, n2) = (NodeId(0), NodeId(1), NodeId(2));
    let (first, second) = (Ballot::first_of(n0), Ballot::first_of(n1));
    let elected = |ballot| [vec![stands(ballot)], promised(ballot, n2, Slots::new())].concat();
    match scenario {
        "rivals" => {
            let steps =
                [elected(first), vec![asked(0, n0)], elected(second), vec![asked(1, n1)]].concat();
            Some(("n0 leads and has proposed a command, then n1, who has heard of none", steps))
        }
        "gap" => {
            let half_heard = vec![asked(0, n0), asked(1, n0), accepts(first, Slot(2), n1, 1)];
            let taken_over = vec![accepts(second, Slot(2), n2, 1)];
            let steps = [elected(first), half_heard, elected(second), taken_over].concat();
            let name = "n0 has proposed for slots 1 and 2, n1 has heard of slot 2 only, leads, and \
                        has n2 accept there again";
            Some((name, steps))
        }
        "retry" => {
            let twice_asked =
                [vec![asked(1, n0), asked(0, n0)], elected(second), vec![asked(0, n1)]];
            let name = "n0 has proposed c1's command and then c0's, n1 c0's for slot 1; nobody else \
                        has accepted any";
            Some((name, [elected(first), twice_asked.concat()].concat()))
        }
        _ => None,
    }
}

/// Returns the step in which a ballot's proposer becomes a candidate.
pub(crate) fn stands(ballot: Ballot) -> Step<Counter> {
    Step::new(ballot.proposer, Act::Timeout(Timer::Election))
}

/// Returns the steps in which an acceptor promises and the candidate receives the promise. No slot
/// may be executed yet.
pub(crate) fn promised(
    ballot: Ballot,
    by: NodeId,
    accepted: Slots<Proposal<Add>>,
) -> Vec<Step<Counter>> {
    let candidate = ballot.proposer;
    let prepare = Message::Prepare { ballot, first: Slot(1) };
    let promise = Message::Promise { ballot, accepted };
    vec![
        Step::new(by, Act::Deliver { from: candidate, message: prepare }),
        Step::new(candidate, Act::Deliver { from: by, message: promise }),
    ]
}

/// Returns the step in which a client sends its command to `node`.
pub(crate) fn asked(client: u8, node: NodeId) -> Step<Counter> {
    let input = first_request(client);
    Step::new(node, Act::Input { client: ClientId(client), input })
}

/// Returns the step in which an acceptor accepts a client's command.
pub(crate) fn accepts(ballot: Ballot, slot: Slot, by: NodeId, client: u8) -> Step<Counter> {
    let message = Message::Accept { ballot, slot, value: Value::Command(first_request(client)) };
    Step::new(by, Act::Deliver { from: ballot.proposer, message })
}

/// Returns the step in which the leader receives an acceptor's acknowledgement.
pub(crate) fn accepted(ballot: Ballot, slot: Slot, by: NodeId) -> Step<Counter> {
    let message = Message::Accepted { ballot, slot };
    Step::new(ballot.proposer, Act::Deliver { from: by, message })
}

/// Returns a client's command for exploration. Each client adds a different power of two, so a
/// total identifies the commands in it.
fn first_request(client: u8) -> Request<Add> {
    let command = Add { add: 1 << client };
    Request { client: ClientId(client), serial: Serial(0), command }
}

/// The advice in the error for a digit that names no node.
const LARGER: &str = "take a larger cluster";

/// Returns how election timers fire: in the order of `turns` if set, otherwise a bounded number of
/// times at any server.
fn elections(ask: &Ask<'_>, nodes: u8) -> Result<Firing, String> {
    let turns = nodes_named(ask, "turns", 0..nodes, LARGER)?;
    Ok(match turns.is_empty() {
        true => Firing::Times(ask.count("elections")),
        false => Firing::Turns(turns),
    })
}

/// One client's script: its requests and their destinations.
type Lane = Vec<(To, Request<Add>)>;

/// Returns one client script for each command.
fn lanes(ask: &Ask<'_>, nodes: u8) -> Result<Vec<Lane>, String> {
    let at = nodes_named(ask, "at", 0..nodes, LARGER)?;
    let tries = usize::from(ask.count("retries")) + 1;
    let lane = |client: u8| {
        let to = at.get(usize::from(client)).map_or(To::Any, |&node| To::Node(node));
        // Only the first client retries, at any server.
        let tries = if client == 0 { tries } else { 1 };
        let tries = (0..tries).map(|attempt| if attempt == 0 { to } else { To::Any });
        tries.map(|to| (to, first_request(client))).collect()
    };
    Ok((0..ask.get("commands") as u8).map(lane).collect())
}

/// Returns the goals of each scenario.
fn goals(ask: &Ask<'_>) -> Vec<Goal<Counter>> {
    let mut goals = vec![invariants::leads()];
    let more = match ask.scenario {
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
        "forward" if only_forwarded(ask) => vec![invariants::forwarded_answered()],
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
fn only_forwarded(ask: &Ask<'_>) -> bool {
    ["turns", "at", "commands", "retries"].map(|parameter| ask.get(parameter)) == [1, 2, 1, 0]
}

/// Simulation settings: three clients that add, retrying until answered, under every fault except
/// clock faults (no replica reads a clock) and disk loss (which Paxos does not tolerate).
fn storm() -> Storm<Counter> {
    Storm::default()
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(3, |_, client, asked| Some((To::Any, request(client, asked))))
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
fn request(client: ClientId, asked: u32) -> Request<Add> {
    Request { client, serial: Serial(asked), command: Add { add: 1 } }
}
