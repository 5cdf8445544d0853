//! An adapter for [omnipaxos](https://docs.rs/omnipaxos), a replicated log based on Paxos.
//!
//! In 0.2.2 a new leader updates its count of decided entries, and then writes the entries from its
//! peers after that position. Its own unchosen entries stay in the decided prefix.
//!
//! Version 0.2.4 is in `omnipaxos-0.2.4/`, because Cargo allows only one 0.2.x of a crate per
//! workspace.

pub mod v0_2_2;
