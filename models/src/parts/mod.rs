//! Building blocks that several protocols share. They are plain values without handlers.
//!
//! - [`ballot`]: Paxos proposal numbers.
//! - [`clocks`]: Lamport, vector and hybrid clocks.
//! - [`counted`]: a counter whose responses are checked for linearizability.
//! - [`crdt`]: replicated data types that converge by merging.
//! - [`detector`]: the perfect failure detector of fail-stop systems.
//! - [`dots`]: identifiers of single updates, and sets of them.
//! - [`in_order`]: a reorder buffer.
//! - [`layout`]: the configuration of a chain of replicas.
//! - [`machine`]: the replicated state machine, client requests and sessions.
//! - [`membership`]: membership records and their order.
//! - [`named`]: parameters that name nodes.
//! - [`phi_accrual`]: the φ accrual failure detector.
//! - [`quorum`]: quorum systems.
//! - [`segments`]: a list whose copies and slices share storage.
//! - [`table`]: a map with few keys.
//! - [`version_vector`]: version vectors.
//! - [`view`]: a primary and its backups.

pub mod ballot;
pub mod clocks;
pub mod counted;
pub mod crdt;
pub mod detector;
pub mod dots;
pub mod in_order;
pub mod layout;
pub mod membership;
pub mod phi_accrual;
pub mod quorum;
pub mod table;
pub mod version_vector;
pub mod view;

#[doc(inline)]
pub use splitbrain_raft::parts::{machine, named, segments};
