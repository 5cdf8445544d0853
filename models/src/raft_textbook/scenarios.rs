//! The scenarios for the textbook Raft.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::ListParameter;
use splitbrain::internal::tables::{model, parameters, scenarios};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Act, ClientId, Links, NodeId, Scenario, Step, To, Units};

use super::bugs::BUGS;
use super::{Bug, Entry, Input, Message, Part, RaftTextbook, Timer, invariants};
use crate::parts::named::nodes_named;
use crate::raft::{Index, Term};

model! {
    /// The textbook Raft in the catalog.
    pub struct RaftTextbookModel for RaftTextbook, with LISTS;

    name: "raft_textbook",
    about: "Raft by the rules of Figure 2 alone, with a leader that may send any part of its log: \
            the model for logs and tests of your own Raft.",
    source: "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (Extended \
             Version), 2014, Figures 2 and 3",
    prose: include_str!("mod.rs"),
    picture: Some(("replication", "command-applied")),
}

parameters! {
    /// Servers.
    nodes = 3 in 2..=9,
    /// Election timeouts, in total over all servers. Ignored if `turns` is set.
    elections = 0 in 0..=20,
    /// The servers whose election timers fire, one digit each: 121 is n0, n1, n0. 0 is any server.
    turns = [] in []..=[9; 9],
    /// Commands.
    commands = 0 in 0..=9,
    /// Appends that leaders send.
    appends = 0 in 0..=20,
    /// Crashes, and as many restarts.
    crashes = 0 in 0..=5,
    /// 1: a new leader appends an empty command.
    noop = 0 in 0..=1,
    /// 1: the commit index survives a crash.
    durable-commit = 0 in 0..=1,
}

const LISTS: &[ListParameter] = &[ListParameter::new(
    "turns",
    "The servers whose election timers fire, in order. If none, any may.",
)];

scenarios! {
    struct Setup {
        /// Whether applying a command is a goal.
        applies: bool = false,
        /// The steps that precede the scenario.
        prefix: Option<Prefix> = None,
    }

    /// Two elections and a crash.
    explore "election" { elections: 2, crashes: 1 },
    /// n0 leads, accepts two commands, and sends two appends; a server crashes.
    explore "replication" { turns: [1], commands: 2, appends: 2, crashes: 1 } => { applies: true },
    /// n0 may lead, then n1; a command that n0 committed is not lost.
    explore "takeover" { turns: [1, 2], commands: 1, appends: 1 },
    /// Two leaders have an entry each; the later one's replaces the other.
    explore "rivals" { commands: 1, appends: 2 } => { applies: true, prefix: Some(Prefix::Rivals) },
    /// A leader replicates an entry of an earlier term, and may not commit it by counting.
    explore "figure-8" { turns: [2], commands: 1, appends: 1 } => { prefix: Some(Prefix::Figure8) },
    /// A leader gets an acknowledgement from an earlier term, for an index whose entry has been
    /// replaced.
    explore "stale-ack" { appends: 1 } => { prefix: Some(Prefix::StaleAck) },
    /// Two elections at any server, two commands and two appends.
    deep "deep" { elections: 2, commands: 2, appends: 2 },
    /// Three servers lose messages, are partitioned, pause, crash and restart.
    simulate "storm" { elections: 2, crashes: 1 } => { applies: true },
}

/// A scripted start of a scenario. [`prefix`] has the steps.
#[derive(Clone, Copy, PartialEq)]
enum Prefix {
    Rivals,
    Figure8,
    StaleAck,
}

fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<RaftTextbook>, String> {
    let nodes = request.count("nodes");
    let turns = nodes_named(request, "turns", 0..nodes as u8, "set `nodes` higher")?;
    let elections = request.times_or_turns("elections", turns);
    let [noop, durable_commit] = ["noop", "durable-commit"].map(|name| request.get(name) == 1);
    let protocol = RaftTextbook { noop, durable_commit, bug: request.bug.and_then(Bug::named) };
    let commands = (0..request.get("commands")).map(|number| Input::Command(format!("x{number}")));
    let appends = (0..request.get("appends")).map(|_| Input::Replicate(Part::default()));
    let mut scenario = Scenario::new(request.scenario, protocol, nodes.into())
        .links(Links::Set)
        .timer("elections", |_| true, elections)
        .faults(request.faults())
        .simulation(simulation())
        .goal(invariants::leader_elected());
    for inputs in [commands.collect(), appends.collect::<Vec<_>>()] {
        if !inputs.is_empty() {
            scenario = scenario.client(inputs.into_iter().map(|input| (To::Any, input)));
        }
    }
    if Setup::new(request).applies {
        scenario = scenario.goal(invariants::command_applied());
    }
    Ok(scenario
        .with_prefix(Setup::new(request).prefix.map(|kind| prefix(kind, noop)))
        .with_invariants(invariants::all()))
}

type Steps = Vec<Step<RaftTextbook>>;

/// The last entry of a candidate's log.
#[derive(Clone, Copy)]
struct LastEntry {
    term: u32,
    index: u32,
}

const EMPTY_LOG: LastEntry = LastEntry { term: 0, index: 0 };

fn deliver(from: NodeId, to: NodeId, message: Message) -> Step<RaftTextbook> {
    Step::new(to, Act::Deliver { from, message })
}

fn input(leader: NodeId, input: Input) -> Step<RaftTextbook> {
    Step::new(leader, Act::Input { client: ClientId(2), input })
}

fn submit(leader: NodeId, command: &str) -> Steps {
    vec![input(leader, Input::Command(command.to_string()))]
}

fn request_vote(term: u32, last: LastEntry) -> Message {
    Message::RequestVote {
        term: Term(term),
        last_index: Index(last.index),
        last_term: Term(last.term),
    }
}

/// Returns the steps in which `leader` wins `term` with the vote of `voter`.
fn elect(leader: NodeId, voter: NodeId, term: u32, last: LastEntry) -> Steps {
    vec![
        Step::new(leader, Act::Timeout(Timer::Election)),
        deliver(leader, voter, request_vote(term, last)),
        deliver(voter, leader, Message::Vote { term: Term(term), granted: true }),
    ]
}

/// Returns the steps in which `leader` sends `follower` the first `entries` of its log.
fn replicate(leader: NodeId, follower: NodeId, term: u32, entries: Vec<Entry>) -> Steps {
    let part = Part { prev_index: Some(0), entries: Some(entries.len() as u32), commit: Some(0) };
    // The follower's index among the leader's peers.
    let peer = follower.0 - u8::from(follower > leader);
    let append = Message::Append {
        term: Term(term),
        prev_index: Index(0),
        prev_term: Term(0),
        entries: entries.into_iter().collect(),
        commit: Index(0),
    };
    vec![
        Step { choices: vec![peer.into()], ..input(leader, Input::Replicate(part)) },
        deliver(leader, follower, append),
    ]
}

/// Returns the steps that precede a scenario, with their description.
fn prefix(prefix: Prefix, noop: bool) -> (&'static str, Steps) {
    let [n0, n1, n2] = [0, 1, 2].map(NodeId);
    let n0_last = LastEntry { term: 1, index: 1 + u32::from(noop) };
    let rivals = [
        elect(n0, n1, 1, EMPTY_LOG),
        submit(n0, "a"),
        elect(n1, n2, 2, EMPTY_LOG),
        submit(n1, "b"),
    ]
    .concat();
    match prefix {
        Prefix::Rivals => ("n0 leads term 1, n1 term 2, each with an entry of its own", rivals),
        Prefix::Figure8 => (
            "n0 leads term 1, n1 term 2, each with an entry of its own, and n0 term 3",
            [rivals, vec![deliver(n1, n0, request_vote(2, EMPTY_LOG))], elect(n0, n2, 3, n0_last)]
                .concat(),
        ),
        Prefix::StaleAck => (
            "n0 leads term 5, and an acknowledgement from its term 3 is still in flight",
            stale_acknowledgement(noop),
        ),
    }
}

/// Returns steps after which n0 leads term 5, and an acknowledgement from term 3 is still in flight
/// to it. That acknowledges index 2, where n0 now has another entry, so a leader that accepts it
/// commits too early.
fn stale_acknowledgement(noop: bool) -> Steps {
    let [n0, n1, n2] = [0, 1, 2].map(NodeId);
    // A new leader's first entry is the empty one, or else a command.
    let first = if noop { "" } else { "a" };
    let first_entry = |leader| if noop { Vec::new() } else { submit(leader, first) };
    let entry = |term, command: &str| Entry { term: Term(term), command: command.into() };
    let last_of_term_1 = LastEntry { term: 1, index: 2 };
    let last_of_term_2 = LastEntry { term: 2, index: 1 };
    [
        // Term 1: n0 appends two entries, and replicates neither.
        elect(n0, n2, 1, EMPTY_LOG),
        first_entry(n0),
        submit(n0, "b"),
        vec![deliver(n0, n1, request_vote(1, EMPTY_LOG))],
        // Term 2: n1 appends a conflicting entry at index 1, and n0 steps down.
        elect(n1, n2, 2, EMPTY_LOG),
        first_entry(n1),
        vec![deliver(n1, n0, request_vote(2, EMPTY_LOG))],
        // Term 3: n0 replicates its two entries to n2, whose acknowledgement stays in flight.
        elect(n0, n2, 3, last_of_term_1),
        replicate(n0, n2, 3, vec![entry(1, first), entry(1, "b")]),
        vec![deliver(n0, n1, request_vote(3, last_of_term_1))],
        // Term 4: n1 overwrites the log of n0 with its entry from term 2.
        elect(n1, n2, 4, last_of_term_2),
        replicate(n1, n0, 4, vec![entry(2, first)]),
        // Term 5: n0 appends a new entry at index 2.
        elect(n0, n2, 5, last_of_term_2),
        first_entry(n0),
    ]
    .concat()
}

/// Simulation settings: one client occasionally sends a command, and all other inputs let the
/// leader send any append.
fn simulation() -> SimulationConfig<RaftTextbook> {
    SimulationConfig::default()
        .lasts(20.s(), 2.s())
        .fault_kinds(FaultKinds { clocks: false, ..FaultKinds::ALL })
        .clients(3, |_, client, number| {
            let input = match (client, number % 4) {
                (ClientId(0), 0) => Input::Command(format!("x{}", number / 4)),
                _ => Input::Replicate(Part::default()),
            };
            Some((To::Any, input))
        })
}
