//! The crate viewstamped-replication 0.9.0, which uses `thread_rng` and UUIDs.
//!
//! `server` calls the crate, `adapter` checks it, and `plain` runs it without splitbrain.

pub mod adapter;
pub mod plain;
pub mod server;
