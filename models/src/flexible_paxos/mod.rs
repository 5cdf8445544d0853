//! Multi-Paxos with different quorums for its two phases.
//!
//! Example program: `models/examples/quorums.rs`
//!
//! Howard, Malkhi and Spiegelman, *Flexible Paxos: Quorum Intersection Revisited* (2016).
//!
//! Paxos requires any two quorums to intersect, as majorities do. But its proof needs only that a
//! leader learns of every value chosen before. So each quorum of *promises* (phase 1) must
//! intersect each quorum of *acceptances* (phase 2) of earlier ballots. Two quorums of the same
//! phase never need to intersect.
//!
//! The protocol is unchanged: this model is [`MultiPaxos`](crate::multi_paxos::MultiPaxos) with
//! different [`Phases`](crate::parts::quorum::Phases). Phase 2 runs for every command and phase 1
//! only when the leader changes, so it pays to make phase 2 quorums small and phase 1 quorums
//! large:
//!
//! - **Counts:** of N acceptors Q1 promise and Q2 accept, where Q1 + Q2 > N. With 3 + 2 of 4 a
//!   command waits for one acceptor beside the leader instead of two, and still any one acceptor
//!   may be down; with 4 + 2 of 5, too.
//! - **Grids:** acceptors are arranged in rows and columns. A column promises, a row accepts, and
//!   every column intersects every row. In the 2x2 grid both phases have two of four acceptors,
//!   which would not be enough as counts.
//! - **Weights:** acceptors have votes (Gifford, *Weighted Voting for Replicated Data*, 1979), and
//!   the two phases' quorums together need more votes than exist.
//!
//! The cost is fault tolerance: a phase blocks when each of its quorums has a crashed member. With
//! small phase 2 quorums, an established leader needs few acceptors, but a new leader needs many. A
//! system whose quorums need not intersect is rejected, with an error that names two disjoint ones.
//!
//! **Liveness.** Every command is eventually executed, as in Multi-Paxos. This needs a rule that
//! majorities can do without: an acceptor accepts in a ballot even if it was never asked to promise
//! it. In a grid, the column that promised contains no row.
//!
//! Not modelled:
//! - Quorums that change from ballot to ballot.
//! - What `multi_paxos` leaves out: reconfiguration, compaction, reads that bypass the slots,
//!   batching, disks that fail.

mod scenarios;

pub use scenarios::FlexiblePaxosModel;
