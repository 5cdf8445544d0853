//! A lock that survives the crash of the leader that granted it, and why it still needs fencing.
//! `cargo run --example lock`

mod common;

use common::{build, trace_via_waypoints};
use splitbrain::Nodes;
use splitbrain::explain::RenderedTrace;
use splitbrain_models::lock::Token;
use splitbrain_models::replicated_lock::{Client, ReplicatedLock, ReplicatedLockModel, State};

const INTRO: &str = "\
A LOCK THAT OUTLIVES ITS LEADER

Three servers replicate a lock with Raft. n0 grants it to alice with token 1, and she sends a
write to the store that the lock protects. The write is delayed, n0 crashes, and n1 is elected.
n1's log says that alice holds the lock, but not until when, because only n0 timed the lease. So
n1 restarts the full lease, three ticks of its own clock. alice never learns of this, and has
long stopped relying on the lock. When bob requests the lock after those three ticks, n1
proposes the lease's expiry, n2 accepts it, and bob gets token 2. Then alice's write arrives.
";

const NOTES: &str = "\
Things to notice:
- n1's `count` is not in the log. n1 sets it from its own clock when it becomes leader.
- `Expire` and bob's `Acquire` are appended together. bob holds the lock once n2 has stored
  both, not when n1's clock says that the lease is over.
- bob first asks n0, which is down. He retries at n1 with the same serial number. If both had
  received the request, he would get the original response again, instead of finding the lock
  held by himself.
- The store rejects alice's write, although she held the lock when she sent it and no node
  misbehaved. Only the fencing token prevents this write; no lease can, however well it is
  replicated.";

fn main() -> Result<(), String> {
    let trace = failover_trace()?;
    println!("{INTRO}");
    for step in &trace.steps {
        let node = &trace.nodes[step.node];
        println!("{:>3}  {node}: {}", step.number, truncate(&step.label));
        // Skip Raft's own events.
        for event in step.events.iter().filter(|event| !event.starts_with("Raft")) {
            println!("       {node} emits {event}");
        }
    }
    println!("\n{}\n{NOTES}", trace.to_text());
    Ok(())
}

/// Truncates a text to 90 characters.
fn truncate(text: &str) -> String {
    match text.char_indices().nth(90) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_string(),
    }
}

/// Returns a shortest trace of the failover.
fn failover_trace() -> Result<RenderedTrace, String> {
    let scenario = build(&ReplicatedLockModel, "takeover", None, &[])?
        .waypoint("alice has sent a write", |_, nodes| {
            alice(nodes).holding.is_some_and(|holding| holding.requests == 1)
        })
        .waypoint("bob has the lock", |_, nodes| bob(nodes).token == Token(2))
        .waypoint("the store has accepted bob's write", |_, nodes| stored_token(nodes) == Token(2))
        .waypoint("alice knows that her write was rejected", |_, nodes| {
            alice(nodes).holding.is_none_or(|holding| holding.open.is_none())
        });
    trace_via_waypoints(&scenario)
}

/// Returns the client at a node.
fn client(nodes: &Nodes<ReplicatedLock>, index: usize) -> &Client {
    match &nodes[index].state {
        State::Client(client) => client,
        state => unreachable!("n{index} is a client, not {state:?}"),
    }
}

fn alice(nodes: &Nodes<ReplicatedLock>) -> &Client {
    client(nodes, 3)
}

fn bob(nodes: &Nodes<ReplicatedLock>) -> &Client {
    client(nodes, 4)
}

/// Returns the token of the last write that the store accepted.
fn stored_token(nodes: &Nodes<ReplicatedLock>) -> Token {
    match &nodes[5].state {
        State::Store(store) => store.newest.token,
        state => unreachable!("n5 is the store, not {state:?}"),
    }
}
