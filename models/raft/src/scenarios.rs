//! The scenarios for Raft.

use splitbrain::catalog::Ask;
use splitbrain::settings::Firing;
use splitbrain::simulate::{FaultKinds, Keeps, Storm};
use splitbrain::{Act, ClientId, Faults, Goal, Links, NodeId, Scenario, Step, To, Units};

use super::extensions::no_unheard_leader;
use super::invariants;
use super::log::Index;
use super::state::{Event, Input, Message, Term, Timer};
use super::{Bug, Options, Raft};
use crate::parts::machine::{Add, Request, Serial, Total};
use crate::parts::named;

type Counter = Raft<Total>;

/// Builds the requested scenario.
pub(super) fn build(ask: &Ask<'_>) -> Result<Scenario<Counter>, String> {
    let options = Options { check_quorum: ask.get("check-quorum") == 1, ..Options::default() };
    let bug = ask.bug.and_then(Bug::named);
    let protocol = Raft { options, bug, ..Raft::new(Total(0)) };
    let nodes = ask.get("nodes") as usize;
    let mut scenario = Scenario::new(ask.scenario, protocol, nodes)
        .timer("elections", |timer| *timer == Timer::Election, elections(ask)?)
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
        .shrinks_to(nodes.min(3))
        .storm(if ask.scenario == "storm-busy" { busy() } else { storm() });
    if ask.get("set-links") == 1 {
        scenario = scenario.links(Links::Set);
    }
    for lane in lanes(ask)? {
        scenario = scenario.client(lane);
    }
    for invariant in invariants::all(Total(0)) {
        scenario = scenario.invariant(invariant);
    }
    if ["election", "storm", "storm-busy"].contains(&ask.scenario) {
        scenario = scenario.invariant(invariants::leader_once_calm());
    }
    if ask.get("check-quorum") == 1 {
        scenario = scenario.invariant(no_unheard_leader());
    }
    if let Some((name, steps)) = prefix(ask.scenario) {
        scenario = scenario.after(name, steps);
    }
    Ok(goals(ask).into_iter().fold(scenario, Scenario::goal))
}

/// Returns the steps that precede a scenario, with their description.
fn prefix(scenario: &str) -> Option<(&'static str, Vec<Step<Counter>>)> {
    let empty = (Index(0), Term(0));
    let (n0, n1, n2) = (NodeId(0), NodeId(1), NodeId(2));
    let first = elected(n0, n1, Term(1), empty);
    let second = elected(n1, n2, Term(2), empty);
    let rivals = [first, vec![ask_command(0, n0)], second, vec![ask_command(1, n1)]].concat();
    match scenario {
        "rivals" => Some(("n0 leads term 1, n1 term 2, each with an entry of its own", rivals)),
        "figure-8" => {
            let heard = Step::new(n0, Act::Deliver { from: n1, message: call(Term(2), empty) });
            let again = elected(n0, n2, Term(3), (Index(1), Term(1)));
            let name = "n0 leads term 1, n1 term 2, each with an entry of its own, and n0 term 3";
            Some((name, [rivals, vec![heard], again].concat()))
        }
        _ => None,
    }
}

/// Returns the steps that elect a server with one other vote, given its last log entry.
pub(super) fn elected(
    leader: NodeId,
    voter: NodeId,
    term: Term,
    end: (Index, Term),
) -> Vec<Step<Counter>> {
    let vote = Message::Vote { term, granted: true };
    vec![
        Step::new(leader, Act::Timeout(Timer::Election)),
        Step::new(voter, Act::Deliver { from: leader, message: call(term, end) }),
        Step::new(leader, Act::Deliver { from: voter, message: vote }),
    ]
}

/// Returns a candidate's RequestVote, given its last log entry.
pub(super) fn call(term: Term, (last_index, last_term): (Index, Term)) -> Message<Total> {
    Message::RequestVote { term, last_index, last_term }
}

/// Returns the step in which a client sends its first command to `node`.
pub(super) fn ask_command(client: u8, node: NodeId) -> Step<Counter> {
    let input = first_request(client);
    Step::new(node, Act::Input { client: ClientId(client), input })
}

/// Returns a client's command for exploration. Each client adds a different power of two, so a
/// total identifies the commands in it.
pub(super) fn first_request(client: u8) -> Input<Add> {
    let command = Add { add: 1 << client };
    Input::Command(Request { client: ClientId(client), serial: Serial(0), command })
}

/// Returns how election timers fire: in the order of `turns` if set, otherwise a bounded number of
/// times at any server.
pub(super) fn elections(ask: &Ask<'_>) -> Result<Firing, String> {
    let turns = nodes_named(ask, "turns")?;
    Ok(match turns.is_empty() {
        true => Firing::Times(ask.count("elections")),
        false => Firing::Turns(turns),
    })
}

/// Returns the servers that a parameter names, one digit each: 121 is n0, n1, n0.
pub(super) fn nodes_named(ask: &Ask<'_>, parameter: &str) -> Result<Vec<NodeId>, String> {
    named::nodes_named(ask, parameter, 0..ask.get("nodes") as u8, "set `nodes` higher")
}

/// One client's script: its requests and their destinations.
type Lane = Vec<(To, Input<Add>)>;

/// Returns one client script for each command.
pub(super) fn lanes(ask: &Ask<'_>) -> Result<Vec<Lane>, String> {
    let at = nodes_named(ask, "at")?;
    let tries = ask.get("retries") as usize + 1;
    let lane = |client: u8| {
        let to = at.get(usize::from(client)).map_or(To::Any, |&node| To::Node(node));
        let request = first_request(client);
        // Only the first client retries, at any server.
        let again = if client == 0 { tries } else { 1 };
        let tries = (0..again).map(|attempt| if attempt == 0 { to } else { To::Any });
        tries.map(|to| (to, request.clone())).collect()
    };
    Ok((0..ask.get("commands") as u8).map(lane).collect())
}

/// Returns the goals of each scenario.
fn goals(ask: &Ask<'_>) -> Vec<Goal<Counter>> {
    let mut goals = vec![invariants::leader_elected()];
    match ask.scenario {
        "election" | "crash" => goals.push(invariants::second_leader()),
        "replication" => goals.push(invariants::command_committed()),
        "takeover" | "deep" | "deep-crash" => {
            goals.extend([invariants::second_leader(), invariants::command_committed()]);
        }
        "rivals" | "any-rivals" => goals.extend([
            invariants::second_leader(),
            invariants::command_committed(),
            invariants::suffix_replaced(),
        ]),
        // The point of this scenario: nothing is committed without an entry of the leader's term.
        "figure-8" => {
            goals.extend([invariants::second_leader(), invariants::suffix_replaced()]);
        }
        "retry" | "any-retry" => {
            goals.extend([invariants::command_committed(), invariants::command_twice_in_log()])
        }
        _ => goals.push(invariants::command_committed()),
    }
    goals
}

/// Simulation settings: three clients that add, retrying until answered, under every fault except
/// clock faults (no server reads a clock) and disk loss (which Raft does not tolerate).
///
/// Recovery may take minutes. Busy clients can leave a partitioned leader with a thousand
/// unreplicated entries, and the next leader backs up over them one round trip at a time (Figure
/// 2).
fn storm() -> Storm<Counter> {
    Storm::default()
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(3, |_, client, asked| Some((To::Any, request(client, asked))))
        .answered(Event::answers)
        .counts("elections", |event| matches!(event, Event::Elected { .. }))
        .lasts(60.s(), 600.s())
        .progress(Goal::event("command-answered", "A command is answered.", |event| {
            matches!(event, Event::Replied { .. })
        }))
}

/// Simulation settings with varied clients: some do not wait for an answer before their next
/// request, and some retry as a new client, so that a command may or may not be applied twice. A
/// majority is always up.
fn busy() -> Storm<Counter> {
    storm()
        .keeps(Keeps::Majority)
        .operations(3, &["add"], 1, |_, asked| Some((To::Any, request(asked.client, asked.number))))
}

/// Returns a client's k-th request. All commands are equal, so the linearizability checker has few
/// orders to distinguish.
fn request(client: ClientId, asked: u32) -> Input<Add> {
    Input::Command(Request { client, serial: Serial(asked), command: Add { add: 1 } })
}
