//! A model checker and simulator for distributed protocols.
//!
//! Write a protocol once, as a deterministic state machine, and state what must hold. splitbrain
//! either finds a short counterexample that you can replay, or reports exactly what it covered.
//!
//! New to splitbrain? Read the [guide], or copy the example in the
//! [cheat sheet](guide::cheat_sheet). The [glossary](guide::glossary) defines the terms.
//!
//! # Concepts
//!
//! - A [`Protocol`] is the code of one node: handlers for messages, timers and client inputs. They
//!   update the node's state and act through an [`Outbox`]. They do no I/O.
//! - A [`Scenario`] is a system to check: the protocol, the number of nodes, the [`Links`] between
//!   them, the clients, and a budget of [`Faults`].
//! - An [`Invariant`] is a property that must hold. A [`Goal`] is a condition that must be
//!   reachable, so that a protocol which does nothing cannot pass.
//! - [`Scenario::check`] both searches and simulates a scenario. You can also do each yourself.
//!   [`Scenario::explore`] tries every schedule of a small cluster, like TLC.
//!   [`Scenario::simulate`] samples random runs of a larger one, with random faults.
//! - Each returns a [`Verdict`] and, for a violation, a counterexample: a list of [`Step`]s.
//!
//! # Example
//!
//! A server grants a lock to the first node that asks. It must remember that across a crash.
//!
//! ```
//! use splitbrain::{Faults, Goal, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario};
//! use splitbrain::{violated, data};
//!
//! const SERVER: NodeId = NodeId(0);
//!
//! #[data(Saved)]
//! struct Lock { durable: bool }
//!
//! #[data(Saved)]
//! enum Message { Acquire, Granted }
//!
//! impl Protocol for Lock {
//!     type State = bool; // at the server: the lock is taken; elsewhere: this node holds it
//!     type Message = Message;
//!     type Timer = Nothing;
//!     type Input = Nothing;
//!     type Event = Nothing;
//!
//!     fn start(&self, out: &mut Outbox<Self>) -> bool {
//!         if out.me() != SERVER {
//!             out.send(SERVER, Message::Acquire);
//!         }
//!         false
//!     }
//!
//!     fn on_message(&self, locked: &mut bool, from: NodeId, m: Message, out: &mut Outbox<Self>) {
//!         if m == Message::Acquire && !*locked {
//!             out.send(from, Message::Granted);
//!         }
//!         *locked = true;
//!     }
//!
//!     fn restart(&self, locked: &bool, _: &mut Outbox<Self>) -> bool {
//!         self.durable && *locked
//!     }
//! }
//!
//! fn scenario(durable: bool) -> Scenario<Lock> {
//!     Scenario::new("lock", Lock { durable }, 3)
//!         .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
//!         .invariant(Invariant::nodes("mutex", "At most one node holds the lock.", |_, nodes| {
//!             if nodes[1].state && nodes[2].state { violated("n1 and n2 hold it") } else { Ok(()) }
//!         }))
//!         .goal(Goal::nodes("granted", "n1 gets the lock.", |_, nodes| nodes[1].state))
//! }
//!
//! scenario(true).check().assert_holds();
//! scenario(false).check().assert_violates("mutex");
//! ```
//!
//! The last line finds the bug: the server grants the lock, restarts, and grants it again. With
//! `assert_holds`, the test would fail, print that trace, and save it as a diagram and a JSON file
//! in `target/splitbrain` (or in `$SPLITBRAIN_FOUND`). [`testing::assert_reproduces`] and
//! [`testing::assert_fixed`] turn such files into regression tests.
//!
//! # What a pass means
//!
//! After `check` or `explore`, [`Verdict::Holds`] means that no reachable state within the bounds
//! violates an invariant. By default states are compared exactly, not by hash. After simulation, it
//! means only that the sampled runs found no violation. A check that stops early is
//! [inconclusive](Verdict::Inconclusive), and one that misses a goal is
//! [vacuous](Verdict::Vacuous). Neither is a pass.
//!
//! Exploration lets a pending timer fire at any moment, so safety may depend on a clock
//! ([`Outbox::now`]) but never on a timer's delay. For liveness, see [`Invariant::recovers`],
//! [`simulate::SimulationConfig::progress`] and, for transition systems, [`Scenario::temporal`].
//!
//! # Coming from TLA+ or Stateright
//!
//! For a specification without nodes or messages, implement [`Transitions`] and start from
//! [`Scenario::of`]. [`StateStorage::COMPACT`] and [`SmallSet`] speed up a large search.
//!
//! | TLA+ | Stateright | splitbrain |
//! |---|---|---|
//! | `Init`, `Next` | `Model` | [`Transitions`] |
//! | | `Actor`, `Out` | [`Protocol`], [`Outbox`] |
//! | `INVARIANT` | `Property::always` | [`Invariant`], [`Scenario::always`] |
//! | | `Property::sometimes` | [`Goal`], [`Scenario::sometimes`] |
//! | `PROPERTY` | `Property::eventually` | [`Scenario::temporal`], [`Invariant::recovers`] |
//! | `WF`, `SF` | | [`Fairness`] |
//! | `INSTANCE` | | [`Scenario::refines`] |
//! | `CONSTRAINT` | `within_boundary` | [`Scenario::constraint`] |
//! | `CHECK_DEADLOCK` | | [`Scenario::never_deadlocks`] |
//!
//! # Modules, most used first
//!
//! | Module | Use it to |
//! |---|---|
//! | [`testing`] | assert on a check, and replay saved counterexamples |
//! | [`properties`] | attach the properties of a replicated log, a fenced lock, a CRDT or a chain |
//! | [`invariants`] | reuse standard conditions, from agreement to linearizability |
//! | [`settings`] | bound timers, and give nodes clocks |
//! | [`simulate`] | choose the faults and workload of a simulation, or write a fault plan |
//! | [`strategies`] | describe random inputs with proptest |
//! | [`explore`] | set the limits of an exploration, and read its statistics |
//! | [`adapters`] | check the code of another crate |
//! | [`conformance`] | validate the logs of a real system, and generate tests for it |
//! | [`connections`] | look up the rules of TCP connections |
//! | [`byzantine`] | add Byzantine nodes |
//! | [`counterexample`], [`shrink`] | load, replay and shorten counterexamples |
//! | [`explain`], [`play`] | render a trace, or step through it in a browser |
//! | [`catalog`], [`report`] | run your models from the command line, with `splitbrain_cli::run` |
//! | [`engine`] | build tools on global states and replay |
//!
//! To unit-test handlers without an engine, use [`RawNode`].
//!
//! # Features
//!
//! No feature is enabled by default, which keeps the first build of a test short.
//!
//! | Feature | Adds | Also enabled by |
//! |---|---|---|
//! | `conformance` | [`conformance`], [`Scenario::check_log`] and [`Scenario::generate_tests`] | `catalog`, `splitbrain-drive` |
//! | `live` | [`play::save_simulation`], and the running cluster on the page of `play` | `splitbrain-cli`, `splitbrain-page` |
//! | `catalog` | [`catalog`] | the same, and the crates of the bundled models |
//! | `programs` | [`explain::Timeline`], and shrinking for real programs | `catalog`, and the crates that run programs |
//! | `stateright` | `Scenario::from_stateright`, and the conversion of any scenario to a `stateright::Model`, for an independent check | |

#![warn(missing_docs)]
// The features share helpers with the rest, and documentation links to them. CI checks both with
// all features.
#![cfg_attr(
    not(all(feature = "catalog", feature = "live")),
    allow(dead_code, rustdoc::broken_intra_doc_links)
)]

// Rustdoc lists methods in the order of their modules, and `Scenario::check` should be the first.
pub mod testing;

// The other folders, in dependency order. The empty lines keep rustfmt from sorting them.
mod util;

mod protocol;
mod scenario;
mod system;

mod recovery;
pub mod simulate;

pub mod explain;

pub mod properties;

pub mod explore;
pub mod shrink;

pub mod counterexample;
pub mod report;

mod check;
pub mod play;

#[cfg(feature = "conformance")]
pub mod conformance;

#[cfg(feature = "catalog")]
pub mod catalog;

#[doc(hidden)]
pub mod internal;

// Only rustdoc sees the guide, so editing a page does not rebuild the crate. Its code blocks build
// on each other, so they are not doctests.
#[cfg(all(doc, not(doctest)))]
pub mod guide;

use simulate::observer;

// Lets users write a strategy for `RandomInputs` without a direct dependency on proptest.
pub use proptest;
// Lets `#[data(Saved)]` work without a direct dependency on serde.
pub use serde;
pub use splitbrain_invariants as invariants;
pub use splitbrain_macros::data;

// The names needed to write and check a protocol.
pub use invariants::{InvariantError, InvariantResult, violated};
pub use protocol::cluster::{Nodes, World};
pub use protocol::connections::WithConnections;
pub use protocol::connections::handles::Connection;
pub use protocol::cuts::{Connectivity, Cuts};
pub use protocol::disk::Disk;
pub use protocol::mailbox::Links;
pub use protocol::node::Node;
pub use protocol::random_inputs::RandomInputs;
pub use protocol::raw::{Effects, RawNode};
pub use protocol::step::{Act, Step};
pub use protocol::time::{Span, Units};
pub use protocol::transitions::compact::Compact;
pub use protocol::transitions::fair_actions::Fairness;
pub use protocol::transitions::small_set::SmallSet;
pub use protocol::transitions::state_key::StateKey;
pub use protocol::transitions::storage::StateStorage;
pub use protocol::transitions::{Enabled, Transitions};
pub use protocol::{ClientId, Data, NodeId, Nothing, Outbox, Protocol, Saved, Summary, Terms};
pub use scenario::budget::Faults;
pub use scenario::failure::Violation;
pub use scenario::invariant::{Goal, Invariant, InvariantKind, Observed};
pub use scenario::recovery::RecoveryConfig;
pub use scenario::refinement::Mapping;
pub use scenario::responses::Obligations;
pub use scenario::temporal::Temporal;
pub use scenario::verdict::{Evidence, Omission, Verdict};
pub use scenario::{Clocks, InvalidScenario, Scenario, To, Waypoint};
pub use util::errors::ParseError;

/// The prelude of [`proptest`], for the strategy of [`RandomInputs`]: `use splitbrain::strategies::*`.
///
/// Strings, such as `any::<String>()` and the pattern `"[a-z]{1,3}"`, need a parser of regular
/// expressions, which would slow down every first build. To enable them, add `proptest = "1"` below
/// splitbrain in your `Cargo.toml`.
pub mod strategies {
    pub use crate::protocol::random_inputs::any;
    pub use proptest::prelude::*;
}

/// Adapters for checking the code of another crate as a protocol.
///
/// Wrap a type without `Eq`, `Ord` or `Hash` in [`Keyed`](adapters::Keyed), and one without `Clone`
/// in [`Replayed`](adapters::Replayed). [`log_invariants`](adapters::log_invariants) checks a
/// replicated log, and [`documents`](adapters::documents) a CRDT.
pub mod adapters {
    pub use crate::properties::append_only_log::{AppendOnlyLog, Commit};
    pub use crate::properties::replica::{
        AsReplica, Replica, ReplicaEvent, log_invariants, something_committed, state_machine_safety,
    };
    pub use crate::protocol::adapters::{Keyed, Machine, Replayed};
    #[cfg(feature = "stateright")]
    pub use crate::protocol::transitions::from_stateright::{
        StaterightAction, StaterightModel, StaterightState, StaterightSystem,
    };
    pub use crate::scenario::document::{Document, Documents, documents};
}

/// Byzantine nodes; see [`Scenario::with_byzantine`].
pub mod byzantine {
    pub use crate::protocol::byzantine::{ByzantineState, TimerOrForgery, WithByzantine, honest};
}

/// Connections between nodes; see [`Scenario::with_tcp`].
///
#[doc = include_str!("protocol/connections/details.md")]
pub mod connections {
    pub use crate::protocol::connections::{
        ConnectedState, ConnectionTimer, Segment, WithConnections,
    };
}

/// Types for the less common settings of a [`Scenario`]: timer bounds, clocks and waypoints.
pub mod settings {
    pub use crate::protocol::time::Delay;
    pub use crate::scenario::budget::{Bound, TimerBound};
    pub use crate::scenario::invariant::{DETERMINISTIC, NO_PANIC};
    pub use crate::scenario::{Clocks, TimerRule, Timers, Waypoint};
}

/// Lower-level types: global states, messages in flight, replay, and progress observers.
pub mod engine {
    pub use crate::observer::{DiskUse, NoObserver, Observer, Progress};
    pub use crate::protocol::cluster::{InFlightRef, World};
    pub use crate::protocol::disk::Written;
    pub use crate::protocol::mailbox::{Envelope, Mailbox};
    pub use crate::protocol::node::{Occurrence, Panicked, panicked_at};
    pub use crate::protocol::shared::Shared;
    pub use crate::protocol::{Choice, Choices, Data, Embeds, Saved};
    pub use crate::scenario::budget::BudgetUsage;
    pub use crate::system::ImpossibleStep;
    pub use crate::system::replay::{Replay, ReplayDivergence, replay, replay_all, walk};
    pub use crate::system::search_state::SearchState;
    pub use splitbrain_invariants::interrupt::Interrupt;
}
