//! A node for each of Maelstrom's workloads: `maelstrom-node WORKLOAD [BUG]`.
//!
//! It is an ordinary program that reads stdin and writes stdout, and does not depend on splitbrain.

mod gossip;
mod local;
mod node;
mod stored;

use std::process::ExitCode;

use serde::Deserialize;

use crate::node::serve;

/// A deliberate bug.
#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Bug {
    /// `echo` changes the case of its payload.
    Lowercase,
    /// `echo` always returns the first payload.
    Cached,
    /// The counter of ids starts again after a restart.
    InMemory,
    /// An id does not include the name of its node.
    Anonymous,
    /// The counter of ids starts again whenever the wall clock shows another second.
    WallClock,
    /// Gossip is sent once.
    NoRetry,
    /// Gossip is forwarded at once along the suggested topology. That is correct, but slow.
    Flood,
    /// A set also returns the `msg_id` of each request.
    Invents,
    /// The steps of different transactions take turns.
    Interleaved,
    /// A transaction replicates its first write of a key instead of its last.
    FirstWrite,
    /// Each node has a store of its own.
    Unshared,
    /// Reads come from `seq-kv`, and may be stale.
    StaleRead,
    /// Updates use `write` instead of `cas`.
    BlindWrite,
    /// A poll starts after the requested offset.
    OffByOne,
}

fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1);
    let workload = arguments.next().unwrap_or_default();
    let bug = match serde_json::from_value(arguments.next().into()) {
        Ok(bug) => bug,
        Err(error) => return usage(&error.to_string()),
    };
    match workload.as_str() {
        "echo" => serve(local::Echo::default(), bug),
        "unique-ids" => serve(local::Ids::new(bug), bug),
        "broadcast" => serve(gossip::Set::new("messages"), bug),
        "g-set" => serve(gossip::Set::new("value"), bug),
        "txn-rw-register" => serve(gossip::Registers::default(), bug),
        "g-counter" | "pn-counter" => serve(stored::Counter::default(), bug),
        "lin-kv" => serve(stored::Registers, bug),
        "kafka" => serve(stored::Logs, bug),
        "txn-list-append" => serve(stored::Lists, bug),
        _ => return usage("unknown workload"),
    }
    ExitCode::SUCCESS
}

fn usage(error: &str) -> ExitCode {
    eprintln!("{error}\nusage: maelstrom-node WORKLOAD [BUG]");
    ExitCode::FAILURE
}
