//! Runs async Rust as a node of [`splitbrain`]: explores or simulates the schedules of its messages,
//! timeouts, tasks and crashes, and shows the shortest one that breaks it. [`Async`] has the bounds
//! of a search. Tasks switch at awaits, and never run in parallel.
//!
//! A [`Service`] is what every node runs. It speaks through its [`Net`], and takes tasks and time
//! from [`tokio`](mod@tokio), the module of this crate that has tokio's names. [`Async::scenario`]
//! says how many nodes there are; what else may happen and what must hold is said as for any
//! protocol. [`serve`] runs the same service for real.
//!
//! Here a counter is asked to add, and answers when it has. It looks at its sum, waits for its
//! backup, and adds:
//!
//! ```
//! use std::sync::{Arc, atomic::{AtomicU8, Ordering::Relaxed}};
//!
//! use splitbrain::{Invariant, NodeId, Nothing, To, broken, data};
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
//!     .invariant(Invariant::history("adds", "Each sum is told once.", 0, |last: &mut u8, seen| {
//!         let splitbrain::Observed::Event { event, .. } = seen else { return Ok(()) };
//!         match std::mem::replace(last, **event) == **event {
//!             true => broken(format!("{event} is told twice")),
//!             false => Ok(()),
//!         }
//!     }));
//! let found = counter.explore().assert_violates("adds").steps.len();
//! assert_eq!(found, 6, "two inputs, and four messages");
//! ```

#![warn(missing_docs)]

mod alike;
mod budget;
mod isolate;
mod live;
mod places;
mod process;
mod protocol;
mod real;
mod saves;
mod schedule;
mod service;
mod shared;
mod sleeps;
mod tasks;
pub mod tokio;
mod watch;

#[doc(hidden)]
pub use ::tokio as its;
pub use alike::Alike;
pub use process::Process;
pub use protocol::{Async, Ends};
pub use real::{Real, Serving, serve};
pub use service::{Net, Service};

/// A random number: the node's own where a service is checked.
pub fn random() -> u64 {
    shared::here().map_or_else(tokio::random, |node| node.draw())
}
