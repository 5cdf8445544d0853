//! Published TLA+ specifications, written as transition systems. Each module follows one of them,
//! and has the same number of states as TLC finds. The tests assert these counts.

pub mod allocator;
pub mod byzantine_broadcast;
pub mod chang_roberts;
pub mod commit_point;
pub mod epaxos;
pub mod ewd840;
pub mod ewd998;
pub mod lamport_mutex;
pub mod lamport_nodes;
pub mod logless_reconfig;
pub mod nonblocking_commit;
pub mod paxos_commit;
pub mod percolator;
pub mod snapshot_store;
pub mod termination;
pub mod transaction_commit;
pub mod zab;

mod configurations;
mod sets;

pub use configurations::catalog;
