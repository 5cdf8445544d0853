//! The lifecycle of a Raft cluster: it elects a leader, replicates a command, loses the leader,
//! elects another, and adds a server. `cargo run --example raft`

mod common;

use common::trace_via_waypoints;
use splitbrain::explain::RenderedTrace;
use splitbrain::settings::TimerBound;
use splitbrain::{ClientId, Faults, NodeId, Nodes, Scenario, To};
use splitbrain_models::parts::machine::{Add, Request, Serial, Total};
use splitbrain_models::raft::{Change, Index, Input, Options, Raft, Timer};

type Counter = Raft<Total>;

const INTRO: &str = "\
THE LIFE OF A RAFT CLUSTER

Three servers, n0 to n2, replicate a counter. A fourth, n3, runs with an empty log and is not a
member yet. The trace takes a shortest path to each of seven waypoints, so it has no unnecessary
steps.";

/// A chapter's title, the condition that ends it, and its commentary.
type Chapter = (&'static str, fn(&Counter, &Nodes<Counter>) -> bool, &'static str);

const CHAPTERS: [Chapter; 7] = [
    (
        "n0 is elected",
        |_, nodes| nodes[0].state.leads(),
        "n0 times out, starts term 1 and votes for itself. With n1's vote it has a majority, so \
         n2 is not
needed. It appends a no-op, in order to commit an entry of its own term soon.",
    ),
    (
        "A command is committed",
        |_, nodes| nodes[0].state.commit == Index(2),
        "A client asks n0 to add 1. The entry is committed once n0 knows that two of three \
         servers have
it, which also commits the no-op before it. Only then does n0 apply it and reply.",
    ),
    (
        "n0 stops",
        |_, nodes| !nodes[0].up,
        "n1 has the command, but does not know that it is committed. n2 has not received it.",
    ),
    (
        "n1 is elected",
        |_, nodes| nodes[1].state.leads(),
        "The command cannot be lost. A new leader needs two of three votes, so one comes from a \
         server
that has the command, and that server rejects candidates with a less up-to-date log. n2 could
not have won, because n1 would have rejected it.",
    ),
    (
        "n3 becomes a member",
        |_, nodes| nodes[1].state.commit == Index(4),
        "n1 may change the configuration only after it has committed an entry of its own term, \
         so that
entry is replicated to n2 first. Then n1 appends a configuration of four voters, which takes
effect at once. Three of the four must store it. n0 is down, so n3 is needed, and nothing is
committed until it has caught up. (`Change::Learner` would have let it catch up first.)",
    ),
    (
        "n0 is removed",
        |_, nodes| nodes[1].state.commit == Index(5),
        "Four voters tolerate only one failure, like three, and n0 has already failed. So the \
         operator
removes it, which two of the other three must store. n0 receives no more messages. If it
restarted, it would be unaware of its removal, and would disrupt the others with elections that
it cannot win.",
    ),
    (
        "All servers learn of the commit",
        |_, nodes| nodes[1..].iter().all(|node| node.state.commit == Index(5)),
        "So far only n1 knows that the change is committed. The others learn it from the next \
         message,
here a heartbeat. n3's response shows that it lacks the last entry, so n1 resends that.",
    ),
];

fn main() -> Result<(), String> {
    println!("{INTRO}");
    let mut printed = 0;
    for (index, (title, _, notes)) in CHAPTERS.iter().enumerate() {
        let lines = trace(index + 1)?.steps_in_words();
        println!("\n\n{}. {title}\n\n{}\n\n{notes}", index + 1, lines[printed..].join("\n"));
        printed = lines.len();
    }
    println!("\n\nTHE WHOLE TRACE, WITH TIME RUNNING DOWN\n\n{}", trace(CHAPTERS.len())?.to_text());
    Ok(())
}

/// Returns a shortest trace through the first `chapters` chapters.
fn trace(chapters: usize) -> Result<RenderedTrace, String> {
    let scenario = CHAPTERS[..chapters]
        .iter()
        .fold(cluster(), |scenario, (title, reached, _)| scenario.waypoint(title, *reached));
    trace_via_waypoints(&scenario)
}

/// Returns a cluster of four servers, three of them members. n0 and then n1 may become candidates,
/// and n0 may crash.
fn cluster() -> Scenario<Counter> {
    let [n0, n1, n3] = [0, 1, 3].map(NodeId);
    let options = Options { members: Some(3), noop: true, ..Options::default() };
    let protocol = Raft { options, ..Raft::new(Total(0)) };
    let client = ClientId(0);
    let operator = ClientId(1);
    let command = Request { client, serial: Serial(0), command: Add { add: 1 } };
    let change = |serial, command| {
        let serial = Serial(serial);
        (To::Node(n1), Input::Change(Request { client: operator, serial, command }))
    };
    Scenario::new("raft", protocol, 4)
        .timer("elections", |timer| *timer == Timer::Election, TimerBound::Turns(vec![n0, n1]))
        .timer("heartbeats", |timer| *timer == Timer::Heartbeat, TimerBound::Times(1))
        .faults(Faults { crashes: 1, ..Faults::NONE })
        .may_crash([n0])
        .client([(To::Any, Input::Command(command))])
        .client([change(0, Change::Voter(n3)), change(1, Change::Remove(n0))])
}
