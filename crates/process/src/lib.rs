//! Runs unmodified Rust services as nodes of [`splitbrain`]: real tokio, real sockets and real
//! files, as far as the service can see.
//!
//! Each node is a process whose system calls are answered from memory. The network, the disk, time,
//! random numbers and the order of threads are therefore deterministic, and a scenario can be
//! simulated, shrunk, replayed and explored like any other.
//!
//! ```
//! use std::io::{Read, Write};
//! use std::net::{TcpListener, TcpStream};
//!
//! use splitbrain::{Goal, Invariant, Nothing, Observed, violated, data};
//! use splitbrain_process::{Host, Output, Process, Program};
//!
//! #[data(Saved)]
//! struct Greeter;
//!
//! impl Program for Greeter {
//!     type Input = Nothing;
//!     type Event = String;
//!
//!     fn run(self, host: Host<Self>) {
//!         if host.name() == "server" {
//!             for stream in TcpListener::bind("0.0.0.0:7").unwrap().incoming() {
//!                 stream.unwrap().write_all(b"hello").unwrap();
//!             }
//!         }
//!         let mut text = String::new();
//!         TcpStream::connect("server:7").unwrap().read_to_string(&mut text).unwrap();
//!         host.emit(text);
//!     }
//! }
//!
//! # if splitbrain_process::IS_SUPPORTED {
//! Process::scenario("greeter", Greeter, &["server", "client"])
//!     .invariant(Invariant::history("complete", "Greetings are complete.", (), |(), seen| {
//!         match seen {
//!             Observed::Event { event: Output::Event(text), .. } if text != "hello" => {
//!                 violated(format!("the client read {text:?}"))
//!             }
//!             _ => Ok(()),
//!         }
//!     }))
//!     .goal(Goal::event("greeted", "The client is greeted.", |_| true))
//!     .explore()
//!     .assert_holds();
//! # }
//! ```
//!
//! A crate without I/O needs no process: [`sealed`] makes its clock and its random numbers repeat.
//!
//! Nodes run only on Linux on x86-64 with glibc. Elsewhere the crate compiles, and every check is
//! inconclusive. This is a test harness, not a security sandbox.
//!
#![doc = include_str!("details.md")]
#![warn(missing_docs)]
#![cfg_attr(not(supported), allow(dead_code))]

// How the parts work together:
//
// - A node's state is its `history`, and `history/snapshots.rs` keeps forks of it.
//   `sys/guest/checkpoint.rs` rewinds a used copy, which is cheaper than another fork.
// - `sys/calls/table.rs` lists the system calls, `kernel` answers them, and `versions` keeps earlier
//   kernels. `kernel/refusals.rs` records what Linux would have served, and `exit/causes.rs` decides
//   whether that explains a failure.
// - `executable` resolves commands and hashes their files, `sys/guest` loads and traps them, and
//   `kernel/fs/overlay.rs` decides which real files they see.
// - `crash_points` cuts a step, `power_failure` chooses the surviving sectors, and
//   `machine/shutdown.rs` sends `SIGTERM`. A kill closes connections in `RuntimeHooks::on_crash`.
// - `machine/pacing.rs` summarizes each step for the engine's paced runs, and
//   `machine/activities.rs` records what its timelines show.
// - `kernel/healthcheck.rs` repeats a healthcheck as another process of its node.
// - In `workload`, `client.rs` runs in a node, and the other files check its events.

// The layers, from the bottom. A module uses none of a later layer, and there are no cycles.

// Layer: data that nodes and the test program share.
mod ambient;
mod compact;
mod contents;
mod describe;
pub mod executable;
mod files;
mod packet;
mod payload;
mod random;
mod refusal;
#[doc(hidden)]
pub mod supervision;
mod versions;
mod wire;

// Layer: the real kernel, as far as a node may use it.
#[cfg(supported)]
#[allow(unsafe_code, reason = "it makes system calls that pass the filter")]
mod real;

// Layer: the simulated kernel in a node.
#[cfg(supported)]
mod kernel;

// Layer: the boundary between a node and the test program.
#[cfg(supported)]
#[allow(unsafe_code, reason = "it traps system calls and switches stacks")]
mod sys;
#[cfg(not(supported))]
#[path = "unsupported.rs"]
mod sys;

// Layer: the machine around a process, in the test program.
mod assumptions;
mod clock;
mod crash_points;
mod disk;
mod exit;
mod history;
mod machine;
mod power_failure;
mod settings;
mod timer;
mod transport;

// Layer: the interface for tests.
mod debugger;
mod program;
mod protocol;
pub mod sealed;
pub mod workload;

pub use debugger::debug;
pub use executable::Executable;
pub use machine::Machine;
#[doc(hidden)]
pub use machine::logs::{LogLine, collect_logs};
pub use packet::Packet;
pub use program::{Host, Output, Program};
pub use protocol::Process;
pub use settings::FileSystem;
pub use timer::Timer;
#[doc(hidden)]
pub use versions::Model as KernelVersion;

/// Whether nodes can run on this target: Linux on x86-64, dynamically linked with glibc.
pub const IS_SUPPORTED: bool = cfg!(supported);
