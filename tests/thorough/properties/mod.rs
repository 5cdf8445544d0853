//! The ready-made properties, from both sides.

mod chain;
mod convergence;
mod counter;
mod fencing;
mod protocols;
mod replicated_log;
mod snapshots;
mod trackers;
mod transcriptions;
