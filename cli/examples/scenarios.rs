//! A command line for a list of scenarios. The protocol increments a counter on a server, and its
//! bug is that a duplicated request counts twice.
//!
//! Try `cargo run --example scenarios -- check counter`, and then the `replay` command it prints.

use std::process::ExitCode;

use splitbrain::{
    Faults, Invariant, InvariantResult, Node, NodeId, Nothing, Outbox, Protocol, Scenario, data,
};

fn main() -> ExitCode {
    let duplicates = Faults { duplicates: 1, ..Faults::NONE };
    let scenarios = [scenario("reliable"), scenario("duplicates").faults(duplicates)];
    splitbrain_cli::run_scenarios("counter", scenarios)
}

/// Two clients that each increment the server's counter once.
#[data(Saved)]
pub struct Counter;

/// Adds one to the counter.
#[data(Saved)]
pub struct Increment;

const SERVER: NodeId = NodeId(0);

impl Protocol for Counter {
    type State = u8;
    type Message = Increment;
    type Timer = Nothing;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> u8 {
        if out.me() != SERVER {
            out.send(SERVER, Increment);
        }
        0
    }

    fn on_message(&self, count: &mut u8, _: NodeId, _: Increment, _: &mut Outbox<Self>) {
        *count += 1;
    }
}

fn at_most_once(_: &Counter, _: NodeId, node: &Node<Counter>) -> InvariantResult {
    match node.state {
        0..=2 => Ok(()),
        count => Err(format!("two increments were counted {count} times").into()),
    }
}

/// Returns a scenario without faults.
pub fn scenario(name: &str) -> Scenario<Counter> {
    let invariant = Invariant::node("at-most-once", "Each increment counts once.", at_most_once);
    Scenario::new(name, Counter, 3).names(&["server", "alice", "bob"]).invariant(invariant)
}
