//! The special cases of each model. `test_support::catalog` has the tests that all share.

mod chain;
mod clocks;
mod crdt;
mod crdt_laws;
mod crdt_store;
mod election;
mod invariants;
mod lock;
mod multi_leader;
mod multi_paxos;
mod parameters;
mod parts;
mod paxos;
mod paxos_made_simple;
mod paxos_tla;
mod phi_accrual;
mod primary_backup;
mod raft;
mod raft_extensions;
mod raft_membership;
mod raft_textbook;
mod replicated_lock;
mod stability;
mod swim;
mod two_phase_commit;
mod wide;
mod write_ahead_log;

/// `bugs.rs` compares them with the protocol.
#[test]
fn some_deviations_are_listed_as_equivalent() {
    let listed: usize = crate::catalog().models().map(|model| model.equivalents().len()).sum();
    assert!(listed >= 2);
}
