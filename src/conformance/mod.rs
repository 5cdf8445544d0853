//! Does a real system do what its model does? There are two ways to ask.
//!
//! - **From the system to the model.** The system writes a [`Log`], and [`follow`] looks for a run of the
//!   model that explains it. `docs/logs.md` says what to log.
//! - **From the model to the system.** [`cover`] makes a [`Suite`] of tests, which feed a [`System`]
//!   step by step and compare its answers. `docs/cover.md` shows how.
//!
//! Both speak of a [`Stimulus`] that reaches a node and of the node's [`Response`], in JSON.

mod cover;
mod exchange;
mod fields;
mod follow;
mod mistyped;
mod pairing;

// For the values of a stimulus and a response, without a dependency of one's own.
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

/// Is told now and then how much of the work is done, and how much there is. A sentence ends the work,
/// as its reason.
pub type Oversight<'a> = &'a mut dyn FnMut(usize, usize) -> Option<String>;
