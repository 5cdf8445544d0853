//! [noraft](https://docs.rs/noraft), a Raft without I/O: a node tells its caller what to write, to send
//! and to wait for.
//!
//! One adapter runs both versions. In 0.4.0 a voter compares the length of its log with the candidate's,
//! and not the terms of their last entries, and so elects leaders that lack committed entries.

pub mod v0_4_0;
pub mod v0_7_1;
