//! The scenarios for Raft.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::settings::TimerBound;
use splitbrain::simulate::{FaultKinds, MinAvailable, SimulationConfig};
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
pub(super) fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Counter>, String> {
    let options = Options { check_quorum: request.get("check-quorum") == 1, ..Options::default() };
    let bug = request.bug.and_then(Bug::named);
    let protocol = Raft { options, bug, ..Raft::new(Total(0)) };
    let nodes = request.get("nodes") as usize;
    let mut scenario = Scenario::new(request.scenario, protocol, nodes)
        .timer("elections", |timer| *timer == Timer::Election, elections(request)?)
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
        .shrinks_to(nodes.min(3))
        .simulation(if request.scenario == "storm-busy" {
            busy_simulation()
        } else {
            simulation()
        });
    if request.get("set-links") == 1 {
        scenario = scenario.links(Links::Set);
    }
    for script in scripts(request)? {
        scenario = scenario.client(script);
    }
    for invariant in invariants::all(Total(0)) {
        scenario = scenario.invariant(invariant);
    }
    if ["election", "storm", "storm-busy"].contains(&request.scenario) {
        scenario = scenario.invariant(invariants::leader_after_recovery());
    }
    if request.get("check-quorum") == 1 {
        scenario = scenario.invariant(no_unheard_leader());
    }
    if let Some((name, steps)) = prefix(request.scenario) {
        scenario = scenario.after(name, steps);
    }
    Ok(goals(request).into_iter().fold(scenario, Scenario::goal))
}

/// Returns the steps that precede a scenario, with their description.
fn prefix(scenario: &str) -> Option<(&'static str, Vec<Step<Counter>>)> {
    let empty = (Index(0), Term(0));
    let (n0, n1, n2) = (NodeId(0), NodeId(1), NodeId(2));
    let first = election_steps(n0, n1, Term(1), empty);
    let second = election_steps(n1, n2, Term(2), empty);
    let rivals = [first, vec![command_step(0, n0)], second, vec![command_step(1, n1)]].concat();
    match scenario {
        "rivals" => Some(("n0 leads term 1, n1 term 2, each with an entry of its own", rivals)),
        "figure-8" => {
            let term_update =
                Step::new(n0, Act::Deliver { from: n1, message: vote_request(Term(2), empty) });
            let third = election_steps(n0, n2, Term(3), (Index(1), Term(1)));
            let name = "n0 leads term 1, n1 term 2, each with an entry of its own, and n0 term 3";
            Some((name, [rivals, vec![term_update], third].concat()))
        }
        _ => None,
    }
}

/// Returns the steps that elect a server with one other vote, given its last log entry.
pub(super) fn election_steps(
    leader: NodeId,
    voter: NodeId,
    term: Term,
    last_log: (Index, Term),
) -> Vec<Step<Counter>> {
    let vote = Message::Vote { term, granted: true };
    vec![
        Step::new(leader, Act::Timeout(Timer::Election)),
        Step::new(voter, Act::Deliver { from: leader, message: vote_request(term, last_log) }),
        Step::new(leader, Act::Deliver { from: voter, message: vote }),
    ]
}

/// Returns a candidate's RequestVote, given its last log entry.
pub(super) fn vote_request(term: Term, (last_index, last_term): (Index, Term)) -> Message<Total> {
    Message::RequestVote { term, last_index, last_term }
}

/// Returns the step in which a client sends its first command to `node`.
pub(super) fn command_step(client: u8, node: NodeId) -> Step<Counter> {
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
pub(super) fn elections(request: &ScenarioRequest<'_>) -> Result<TimerBound, String> {
    let turns = nodes_named(request, "turns")?;
    Ok(match turns.is_empty() {
        true => TimerBound::Times(request.count("elections")),
        false => TimerBound::Turns(turns),
    })
}

/// Returns the servers that a parameter names, one digit each: 121 is n0, n1, n0.
pub(super) fn nodes_named(
    request: &ScenarioRequest<'_>,
    parameter: &str,
) -> Result<Vec<NodeId>, String> {
    named::nodes_named(request, parameter, 0..request.get("nodes") as u8, "set `nodes` higher")
}

/// One client's script: its requests and their destinations.
type Script = Vec<(To, Input<Add>)>;

/// Returns one client script for each command.
pub(super) fn scripts(request: &ScenarioRequest<'_>) -> Result<Vec<Script>, String> {
    let targets = nodes_named(request, "at")?;
    let tries = request.get("retries") as usize + 1;
    let script = |client: u8| {
        let to = targets.get(usize::from(client)).map_or(To::Any, |&node| To::Node(node));
        let input = first_request(client);
        // Only the first client retries, at any server.
        let attempts = if client == 0 { tries } else { 1 };
        let tries = (0..attempts).map(|attempt| if attempt == 0 { to } else { To::Any });
        tries.map(|to| (to, input.clone())).collect()
    };
    Ok((0..request.get("commands") as u8).map(script).collect())
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Counter>> {
    let mut goals = vec![invariants::leader_elected()];
    match request.scenario {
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
fn simulation() -> SimulationConfig<Counter> {
    SimulationConfig::default()
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(3, |_, client, serial| Some((To::Any, client_request(client, serial))))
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
fn busy_simulation() -> SimulationConfig<Counter> {
    simulation().keeps(MinAvailable::Majority).operations(3, &["add"], 1, |_, serial| {
        Some((To::Any, client_request(serial.client, serial.number)))
    })
}

/// Returns a client's k-th request. All commands are equal, so the linearizability checker has few
/// orders to distinguish.
fn client_request(client: ClientId, serial: u32) -> Input<Add> {
    Input::Command(Request { client, serial: Serial(serial), command: Add { add: 1 } })
}
