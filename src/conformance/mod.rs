//! Checks that a real system behaves like its model, in either direction.
//!
//! - **Trace validation.** The system writes a [`Log`], and [`follow`] searches for a run of the
//!   model that explains it. The command is `splitbrain check-log`.
//! - **Test generation.** [`cover`] generates a [`Suite`] of tests, which drive a [`System`] step
//!   by step and compare its responses. The command is `splitbrain gen-tests`.
//!
//! Both describe a step in JSON, as a [`Stimulus`] at a node and the node's [`Response`].

mod cover;
mod exchange;
mod fields;
mod follow;
mod mistyped;
mod pairing;

// Re-exported so that users can build stimuli and responses without their own dependency.
pub use serde_json;

pub use cover::feeding::{Divergence, Handlers, System};
pub use cover::suite::{Suite, Test, TestStep};
pub use cover::{ArmCover, Covering, LateCover, ScenarioCover, cover};
pub use exchange::{Outgoing, Response, Stimulus, log_of};
pub use fields::Difference;
pub use follow::follow;
pub use follow::followed::{Alternative, Followed, Mismatch};
pub use follow::log::Log;

pub(crate) use cover::covering;
pub(crate) use exchange::untyped_log_of;
pub(crate) use follow::followed;

/// A progress callback. It is called regularly with the work done and the total, and returns a
/// reason to stop early, or `None` to continue.
#[doc(alias("progress callback"))]
pub type Oversight<'a> = &'a mut dyn FnMut(usize, usize) -> Option<String>;
