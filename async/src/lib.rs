//! Model checking and simulation of async Rust with [`splitbrain`].
//!
//! A check explores or simulates the schedules of messages, timeouts, tasks and crashes, and
//! reports a short counterexample. Tasks switch at awaits, and never run in parallel. The fields of
//! [`Async`] bound a search.
//!
//! Every node runs a [`Service`]. It communicates through its [`Net`], and takes tasks and time
//! from this crate's [`tokio`](mod@tokio) module. [`Async::scenario`] creates a scenario, to which
//! you add clients, faults and invariants as for any protocol. [`serve`] runs the same service on
//! tokio and real sockets.
//!
//! This counter reads its sum, waits for its backup, and then writes the new sum. A search finds
//! the lost update:
//!
//! ```
//! use std::sync::{Arc, atomic::{AtomicU8, Ordering::Relaxed}};
//!
//! use splitbrain::{Invariant, NodeId, Nothing, To, violated, data};
//! use splitbrain_async::{Async, Net, Service, tokio};
//!
//! #[data(Copy, Saved)]
//! struct Counter;
//!
//! impl Service for Counter {
//!     type Message = ();
//!     type Input = u8;
//!     type Event = u8;
//!     type Memory = ();
//!
//!     async fn run(self, net: Net<Counter>, (): ()) {
//!         if net.me() == NodeId(1) {
//!             loop {
//!                 let (from, ()) = net.recv().await;
//!                 net.send(from, ());
//!             }
//!         }
//!         let sum = Arc::new(AtomicU8::new(0));
//!         loop {
//!             let (net, sum, add) = (net.clone(), sum.clone(), net.input().await);
//!             tokio::spawn(async move {
//!                 let before = sum.load(Relaxed);
//!                 net.send(NodeId(1), ());
//!                 net.recv().await;
//!                 sum.store(before + add, Relaxed);
//!                 net.emit(before + add);
//!             });
//!         }
//!     }
//! }
//!
//! let counter = Async::scenario("counter", Counter, 2)
//!     .client([(To::Node(NodeId(0)), 1), (To::Node(NodeId(0)), 1)])
//!     .invariant(Invariant::history("adds", "No sum is repeated.", 0, |last: &mut u8, seen| {
//!         let splitbrain::Observed::Event { event, .. } = seen else { return Ok(()) };
//!         match std::mem::replace(last, **event) == **event {
//!             true => violated(format!("{event} is emitted twice")),
//!             false => Ok(()),
//!         }
//!     }));
//! let found = counter.explore().assert_violates("adds").steps.len();
//! assert_eq!(found, 6, "two inputs, and four messages");
//! ```
//!
#![doc = include_str!("details.md")]
#![warn(missing_docs)]

mod backtrace;
mod blocking;
mod budget;
mod caveats;
mod deviations;
mod idle;
mod isolate;
mod locations;
mod merge;
mod parker;
mod probe;
mod process;
mod protocol;
mod real;
mod real_locks;
mod running;
mod runtime;
mod saves;
mod schedule;
mod seeding;
mod service;
mod shared;
mod sleeps;
pub mod sync;
mod tasks;
pub mod tokio;
mod watchdog;

#[doc(hidden)]
pub use ::tokio as its;
pub use merge::MergeTable;
pub use process::Process;
pub use protocol::{Async, Ends};
pub use real::{Real, Serving, serve};
pub use service::{Net, Service};

/// Returns a random number. In a check it comes from the node's generator, so that runs replay.
pub fn random() -> u64 {
    shared::current_node().map_or_else(tokio::random, |node| node.random())
}
