//! Ready-made properties for any protocol. Each needs to know only which fields or events matter.
//!
//! A [`Tracker`] states a property of your own in the same way.

pub(crate) mod append_only_log;
pub mod chain;
pub mod convergence;
pub mod fencing;
mod figure_3;
pub(crate) mod replica;
pub mod replicated_log;

pub use crate::scenario::tracker::{Cause, Change, Tracker};
