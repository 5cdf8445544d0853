//! Distributed protocols as readable, checkable models: Raft, Paxos, locks, SWIM, replicated data
//! types and others, each with its known bugs. The command line (`splitbrain check raft`) and tests
//! look them up in the [`catalog`] by name. You can also use a model directly:
//!
//! ```
//! use splitbrain::catalog::{AnyModel, Request};
//! use splitbrain::engine::NoObserver;
//! use splitbrain::explore::Limits;
//! use splitbrain_models::lock::LockModel;
//!
//! let small = Request { scenario: "small".to_string(), ..Request::default() };
//! let unfenced = Request { bug: Some("no-fencing".to_string()), ..small.clone() };
//!
//! assert!(LockModel.explore(&small, &Limits::default(), &mut NoObserver)?.verdict.holds());
//! assert!(!LockModel.explore(&unfenced, &Limits::default(), &mut NoObserver)?.verdict.holds());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Each model is a self-contained module, meant to be read alongside its paper. It has an
//! explanation, a list of what is not modelled, and then the configuration, bugs, state, messages,
//! handlers, crash recovery, invariants, goals and scenarios.

#![warn(missing_docs)]

#[macro_use]
mod formatting;

pub mod chain;
pub mod clocks;
pub mod crdt;
pub mod crdt_store;
pub mod election;
pub mod flexible_paxos;
pub mod lock;
pub mod multi_leader;
pub mod multi_paxos;
pub mod parts;
pub mod paxos;
pub mod phi_accrual;
pub mod primary_backup;
pub mod raft_textbook;
pub mod replicated_lock;
pub mod swim;
pub mod token_ring;
pub mod two_phase_commit;
pub mod write_ahead_log;

use splitbrain::catalog::Catalog;
#[doc(inline)]
pub use splitbrain_raft as raft;

/// Returns a catalog of all models.
// Inlined so that the caller compiles the models' cold code (see `Adapter`).
#[inline]
pub fn catalog() -> Catalog {
    Catalog::new()
        .with(raft::RaftModel)
        .with(raft::RaftMembershipModel)
        .with(raft::RaftExtensionsModel)
        .with(raft_textbook::RaftTextbookModel)
        .with(paxos::PaxosModel)
        .with(multi_paxos::MultiPaxosModel)
        .with(flexible_paxos::FlexiblePaxosModel)
        .with(election::ElectionModel)
        .with(lock::LockModel)
        .with(replicated_lock::ReplicatedLockModel)
        .with(phi_accrual::PhiAccrualModel)
        .with(swim::SwimModel)
        .with(crdt::CrdtModel)
        .with(crdt_store::CrdtStoreModel)
        .with(primary_backup::PrimaryBackupModel)
        .with(multi_leader::MultiLeaderModel)
        .with(chain::ChainModel)
        .with(clocks::ClocksModel)
        .with(write_ahead_log::WriteAheadLogModel)
        .with(two_phase_commit::TwoPhaseCommitModel)
        .with(token_ring::TokenRingModel)
}
