//! A harness that checks distributed protocols: write a protocol once as a pure state machine,
//! declare what must never happen, and splitbrain either shows the shortest way to break it or says
//! exactly how much it has ruled out.
//!
//! Here is a protocol of two machines, whole. Its [`explore`](Scenario::explore) tries every order
//! of everything that can happen; [`simulate`](Scenario::simulate) draws thousands of runs from
//! seeds, with slow nodes, crashes and all else that the scenario allows.
//!
//! ```
#![doc = include_str!("../examples/primary_backup.rs")]
//! ```
//!
//! The last line finds the mistake: the primary says `Confirmed(1)`, the copy is still on its way,
//! and the backup takes over without it. Had that line been `assert_holds`, the test would fail
//! with the invariant, the reason and the steps in words, and leave them as a picture and as a JSON
//! file in `target/splitbrain` (or in the folder that `SPLITBRAIN_FOUND` names). Keep such
//! files, and [`testing::assert_reproduces`] or [`testing::assert_fixed`] replays a folder of them.
//!
//! # The parts
//!
//! - A [`Protocol`] is the code of one node: pure handlers that change a state and speak through an
//!   [`Outbox`]. It has no clock, no randomness and no I/O of its own: for time it sets timers or
//!   reads [`Outbox::now`], for chance it asks [`Outbox::choose`].
//! - A [`Scenario`] is a system to check: the protocol, how many nodes, what the links promise
//!   ([`Links`]), what clients ask, which [`Faults`] are allowed, what must hold and what must be
//!   reachable. It is data, and everything in it that bounds a verdict is printed with the verdict.
//! - A [`RawNode`] is one node whose handlers are called by hand, for their unit tests.
//! - An [`Invariant`] looks at a node, at the nodes together, at the whole world, at worlds in which
//!   nothing is on its way, or at the history. For histories, [`invariants`] has the field's own
//!   conditions, from agreement to linearizability. A [`Goal`] must be *reached*: a check that
//!   reaches none has shown nothing and fails as vacuous.
//! - A [`Step`] is something that happens at one node. Explorer, simulator, replay, shrinker and
//!   diagrams share that one alphabet, so that a run of the simulator is a path in the graph the
//!   explorer searches, and can be shrunk to the shortest one.
//!
//! # Systems without nodes
//!
//! [`Transitions`] is a plain transition system, as TLA+ specifies one: first states, and actions that
//! lead from state to state. It is explored, simulated, shrunk, saved and drawn like any protocol, and
//! its invariants and goals are said of its states ([`Scenario::always`], [`Scenario::sometimes`],
//! [`Scenario::never_deadlocks`]). `examples/one_value.rs` and the repository's `models/gallery/` follow
//! published specifications. [`StateStorage::COMPACT`] and [`SmallSet`] make a large search quick.
//!
//! # What a verdict says
//!
//! [`Verdict::Holds`] of an exploration says that no reachable state within the scenario's bounds
//! breaks an invariant. States are compared whole, so that does not rest on a hash. Of a simulation
//! it says that so many runs broke none: a sample. A set timer may fire at any moment in an
//! exploration, so safety may rest on a clock ([`Outbox::now`]) but never on the length of a timer.
//! That something good happens in the end is asked of every schedule once the faults are over
//! ([`Invariant::recovers`], `docs/liveness.md`). [`Invariant::quiet`], [`Invariant::settles`] and
//! [`simulate::Storm::progress`] find stalls, too; `docs/verdicts.md` compares them.
//!
//! # Further
//!
//! - Whether a real system does what its model does: [`conformance`].
//! - Nodes that say different things to different nodes: [`Scenario::with_liars`].
//! - Property tests over fault plans, with proptest: [`simulate::Storms`].
//! - The engines with limits, progress and all their figures: [`explore::explore`],
//!   [`simulate::simulate`], [`shrink::shrink`].
//! - A command line for models of one's own: put them in a [`catalog::Catalog`] and hand it to
//!   `splitbrain_cli::run`.
//!
//! # Features
//!
//! - `stateright`: any scenario as a `stateright::Model`, for an independent second opinion.

#![warn(missing_docs)]

// In the order of what they are made of.
mod protocol;
mod scenario;
mod system;

pub mod simulate;

pub mod explain;
pub mod explore;
pub mod play;
pub mod shrink;

pub mod conformance;
pub mod counterexample;
pub mod report;

pub mod catalog;
pub mod testing;

mod changes;
#[doc(hidden)]
pub mod exact;
mod folder;
#[cfg(test)]
#[path = "../tests/golden.rs"]
mod golden;
mod lists;
mod names;
mod observer;
mod random;
mod shape;
#[doc(hidden)]
pub mod shell;
mod verdict;
mod words;

// For the derives of a protocol that is saved in files, without a dependency of one's own.
pub use serde;
pub use splitbrain_invariants as invariants;
pub use splitbrain_macros::data;

// What a protocol of one's own is written, checked and tested with.
pub use invariants::{Broken, Held, broken};
pub use protocol::cluster::Nodes;
pub use protocol::disk::Disk;
pub use protocol::mail::Links;
pub use protocol::node::Node;
pub use protocol::raw::{Effects, RawNode};
pub use protocol::step::{Act, Step};
pub use protocol::time::{Span, Units};
pub use protocol::transitions::compact::Compact;
pub use protocol::transitions::small_set::SmallSet;
pub use protocol::transitions::storage::StateStorage;
pub use protocol::transitions::{Enabled, Transitions};
pub use protocol::{ClientId, NodeId, Nothing, Outbox, Protocol, Summary, Terms};
pub use scenario::budget::Faults;
pub use scenario::calm::Calm;
pub use scenario::invariant::{Goal, Invariant, Observed, Violation};
pub use scenario::{Scenario, To};
pub use verdict::{Evidence, Omission, Verdict};

// What the code that `#[data(Compact)]` writes refers to.
#[doc(hidden)]
pub mod compact {
    pub use crate::protocol::transitions::compact::{BitReader, BitWriter, Compact};
    pub use splitbrain_macros::Compact;
}

/// Somebody else's crate as a protocol: `docs/your-crate.md` shows how.
pub mod foreign {
    pub use crate::protocol::foreign::{Keyed, Machine, Replayed};
    pub use crate::scenario::document::{Document, Documents, documents};
    pub use crate::scenario::replica::{
        Replica, ReplicaEvent, Shows, log_invariants, something_committed, state_machine_safety,
    };
    // Its name in the first releases.
    #[doc(hidden)]
    pub use crate::scenario::replica::ReplicaEvent as Progress;
}

/// Nodes that lie ([`Scenario::with_liars`]): `docs/liars.md` shows how.
pub mod liars {
    pub use crate::protocol::lying::{Conduct, TimerOrLie, WithLiars, honest};
}

/// The finer settings of a [`Scenario`]: what timers, clocks and clients do, and where a search ends.
pub mod settings {
    pub use crate::protocol::time::Delay;
    pub use crate::scenario::budget::{Bound, Firing};
    pub use crate::scenario::invariant::{DETERMINISTIC, NO_PANIC};
    pub use crate::scenario::{
        Boundary, Clocks, Lane, Offered, Patience, TimerRule, Timers, Waypoint, Within,
    };
}

/// A system as the engines see it: worlds, their mail, what happens in them, and steps that are taken
/// again. For tools that drive or show it themselves.
pub mod engine {
    pub use crate::observer::{DiskUse, Observer, Progress, Undisturbed};
    pub use crate::protocol::cluster::{Flight, World};
    pub use crate::protocol::disk::Written;
    pub use crate::protocol::mail::{Letter, Mailbox};
    pub use crate::protocol::node::{Occurrence, Panicked, panicked_at};
    pub use crate::protocol::shared::Shared;
    pub use crate::protocol::{Choice, Choices, Data, Embeds, Saved};
    pub use crate::scenario::budget::Ledger;
    pub use crate::system::replay::{Detour, Replay, follow_all, replay, walk};
    pub use crate::system::situation::Situation;
    pub use splitbrain_invariants::interrupt::Interrupt;
}

// Names that stood here in the first release.
#[doc(hidden)]
pub use engine::*;
#[doc(hidden)]
pub use scenario::invariant::Observed as Sight;
#[doc(hidden)]
pub use settings::*;
