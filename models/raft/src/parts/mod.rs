//! The building blocks that Raft shares with other protocols. `splitbrain_models::parts` re-exports
//! them.

pub mod machine;
pub mod named;
pub mod segments;
