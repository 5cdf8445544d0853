//! The workloads, as splitbrain scenarios.
//!
//! Each protocol has published counts, which provide an independent check of the results. Other
//! checkers count the initial state as generated and as depth 1, so their transitions and depths
//! are one higher than ours.

pub mod cluster;
pub mod history;
pub mod paxos;
pub mod register;
pub mod two_phase;
