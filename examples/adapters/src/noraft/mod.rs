//! An adapter for [noraft](https://docs.rs/noraft), a sans-I/O Raft: a node returns the writes,
//! messages and timers that its caller must handle.
//!
//! One adapter runs both versions. In 0.4.0 a voter compares log lengths instead of the terms of
//! the last entries, so it can elect a leader that lacks committed entries.

pub mod v0_4_0;
pub mod v0_7_1;
