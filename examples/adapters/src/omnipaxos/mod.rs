//! [omnipaxos](https://docs.rs/omnipaxos), a replicated log by Paxos.
//!
//! In 0.2.2 a new leader notes how many entries are decided, and writes what others know behind these. So
//! entries of its own stay before them that nobody chose. 0.2.4 is in `omnipaxos-0.2.4/`: Cargo takes only
//! one 0.2 of a crate into a workspace.

pub mod v0_2_2;
