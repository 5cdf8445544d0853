//! The seam at which a protocol ends and the engines begin.
//!
//! Engines are written for any protocol, and compiled for one: [`AnyProtocol`], which stands for all
//! others. Its values are pointers that nobody looks behind but the protocol itself, and its handlers
//! call the protocol's, through the same [`Node::happen`] as everywhere. So exploration, shrinking,
//! stories, files and reports are compiled once, and a protocol costs its handlers, its invariants,
//! and what stands in `typed`.
//!
//! - `value` are values whose type only their protocol knows;
//! - `typed` is what stands behind the seam, the one place that knows the type;
//! - `scenario` takes scenarios and steps through the seam, there and back;
//! - `numbered_cluster` is a cluster that runs, as the simulator sees it; `typed_cluster` is what stands
//!   behind its numbers;
//! - `saved_values` reads and writes values for files.

pub(crate) mod numbered_cluster;
mod protocol;
mod saved_values;
mod scenario;
mod typed;
mod typed_cluster;
mod value;

pub(crate) use protocol::{AnyProtocol, ErasedProtocol};
pub(crate) use saved_values::{Files, Of, ValueRole};
pub(crate) use scenario::{ConvertSteps, typed_steps, untyped_look, untyped_nodes, untyped_steps};
pub(crate) use value::SavedValue;
pub use value::{AnyState, Value};

// What engines mean where they name these.
pub(crate) type AnyAct = crate::protocol::step::Act<AnyProtocol>;
pub(crate) type AnyInvariant = crate::scenario::invariant::Invariant<AnyProtocol>;
pub(crate) type AnyNode = crate::protocol::node::Node<AnyProtocol>;
pub(crate) type AnyNodes = crate::protocol::cluster::Nodes<AnyProtocol>;
pub(crate) type AnyOccurrence = crate::protocol::node::Occurrence<AnyProtocol>;
pub(crate) type AnyOutbox = crate::protocol::Outbox<AnyProtocol>;
pub(crate) type AnyScenario = crate::scenario::Scenario<AnyProtocol>;
pub(crate) type AnyStep = crate::protocol::step::Step<AnyProtocol>;
pub(crate) type AnyTimerRule = crate::scenario::TimerRule<AnyProtocol>;
pub(crate) type AnyTimers = crate::scenario::Timers<AnyProtocol>;
pub(crate) type AnyWatch = crate::scenario::invariant::Watch<AnyProtocol>;
pub(crate) type AnyWorld = crate::protocol::cluster::World<AnyProtocol>;
