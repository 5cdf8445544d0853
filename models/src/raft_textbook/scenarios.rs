//! The scenarios for the textbook Raft.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::catalog::tables::{model, parameters, scenarios};
use splitbrain::simulate::{FaultKinds, SimulationConfig};
use splitbrain::{Act, ClientId, Links, NodeId, Scenario, Step, To, Units};

use super::bugs::BUGS;
use super::{Bug, Entry, Input, Message, Part, RaftTextbook, Timer, invariants};
use crate::parts::named::nodes_named;
use crate::raft::{Index, Term};

model! {
    /// The textbook Raft in the catalog.
    pub struct RaftTextbookModel for RaftTextbook;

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

/// Returns the steps that precede a scenario, with their description.
fn prefix(prefix: Prefix, noop: bool) -> (&'static str, Vec<Step<RaftTextbook>>) {
    let [n0, n1, n2] = [0, 1, 2].map(NodeId);
    // `last` is the term in which the sender has led and accepted a command, or 0.
    let request_vote = |term, last: u32| Message::RequestVote {
        term: Term(term),
        last_index: Index(if last == 0 { 0 } else { 1 + u32::from(noop) }),
        last_term: Term(last),
    };
    let deliver = |from, to, message| Step::new(to, Act::Deliver { from, message });
    let elect = |leader, voter, term, last| {
        vec![
            Step::new(leader, Act::Timeout(Timer::Election)),
            deliver(leader, voter, request_vote(term, last)),
            deliver(voter, leader, Message::Vote { term: Term(term), granted: true }),
        ]
    };
    let submit = |leader, command: &str| {
        let input = Input::Command(command.to_string());
        vec![Step::new(leader, Act::Input { client: ClientId(2), input })]
    };
    let rivals =
        [elect(n0, n1, 1, 0), submit(n0, "a"), elect(n1, n2, 2, 0), submit(n1, "b")].concat();
    match prefix {
        Prefix::Rivals => ("n0 leads term 1, n1 term 2, each with an entry of its own", rivals),
        Prefix::Figure8 => (
            "n0 leads term 1, n1 term 2, each with an entry of its own, and n0 term 3",
            [rivals, vec![deliver(n1, n0, request_vote(2, 0))], elect(n0, n2, 3, 1)].concat(),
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
fn stale_acknowledgement(noop: bool) -> Vec<Step<RaftTextbook>> {
    let [n0, n1, n2] = [0, 1, 2].map(NodeId);
    let deliver = |from, to, message| Step::new(to, Act::Deliver { from, message });
    let input = |leader, input| Step::new(leader, Act::Input { client: ClientId(2), input });
    let request_vote = |term, (last_term, last_index)| Message::RequestVote {
        term: Term(term),
        last_index: Index(last_index),
        last_term: Term(last_term),
    };
    let elect = |leader, term, last_log| {
        vec![
            Step::new(leader, Act::Timeout(Timer::Election)),
            deliver(leader, n2, request_vote(term, last_log)),
            deliver(n2, leader, Message::Vote { term: Term(term), granted: true }),
        ]
    };
    // A new leader's first entry is the empty one, or else a command.
    let first = if noop { "" } else { "a" };
    let first_entry =
        |leader| Vec::from_iter((!noop).then(|| input(leader, Input::Command(first.into()))));
    // `peer` is the receiver's place among the leader's peers.
    let replicate = |leader, (peer, to), term, log: &[(u32, &str)]| {
        let part = Part { prev_index: Some(0), entries: Some(log.len() as u32), commit: Some(0) };
        let entries = log
            .iter()
            .map(|entry| Entry { term: Term(entry.0), command: entry.1.into() })
            .collect();
        let term = Term(term);
        let prev_index = Index(0);
        let prev_term = Term(0);
        let commit = Index(0);
        vec![
            Step { choices: vec![peer], ..input(leader, Input::Replicate(part)) },
            deliver(leader, to, Message::Append { term, prev_index, prev_term, entries, commit }),
        ]
    };
    [
        elect(n0, 1, (0, 0)),
        first_entry(n0),
        vec![input(n0, Input::Command("b".into())), deliver(n0, n1, request_vote(1, (0, 0)))],
        elect(n1, 2, (0, 0)),
        first_entry(n1),
        vec![deliver(n1, n0, request_vote(2, (0, 0)))],
        elect(n0, 3, (1, 2)),
        replicate(n0, (1, n2), 3, &[(1, first), (1, "b")]),
        vec![deliver(n0, n1, request_vote(3, (1, 2)))],
        elect(n1, 4, (2, 1)),
        replicate(n1, (0, n0), 4, &[(2, first)]),
        elect(n0, 5, (2, 1)),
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
