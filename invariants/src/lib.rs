//! Correctness conditions of distributed protocols, on plain data.
//!
//! A *condition* defines which histories of a system are correct. Each is implemented as a
//! *monitor*: a small value that receives events one at a time and returns whether the condition
//! still [holds](InvariantResult). A [violation](InvariantError) names the offending values, such as "term 2 has two
//! leaders: n0, then n2".
//!
//! The conditions are independent of any engine or protocol. A model maps its own events onto them:
//! Raft's election safety is [`Agreement`] on the leader of a term, and so is the uniqueness of a
//! fencing token's holder.
//!
//! | condition | says | for example |
//! |---|---|---|
//! | [`Agreement`] | for each key at most one value, ever | term → leader, index → entry |
//! | [`Monotonic`] | the value of a key never decreases | terms, ballots, fencing tokens |
//! | [`MutualExclusion`] | a resource has at most one holder at a time | locks, leases |
//! | [`Validity`] | only what was proposed is decided | consensus, replicated logs |
//! | [`Durability`] | what was acknowledged is never lost | replies, commits |
//! | [`LeaderCompleteness`] | a leader has every committed entry | replicated logs |
//! | [`prefix_order`], [`compatible`] | one history is a prefix of another | chains, logs |
//! | [`check_prefix`], [`check_durable`] | a named replica follows its source, and has what was acknowledged | chains, backups |
//! | [`ListOrder`] | all versions of a list agree on the order of elements | shared texts |
//! | [`CausalOrder`] | nobody sees an effect before its cause | broadcasts, replicated writes |
//! | [`HappenedBefore`] | timestamps reflect causality | logical clocks |
//! | [`Linearizable`] | operations seem to take effect at one instant | services and clients |
//! | [`LinearizableRequests`] | the same, and a retried request takes effect at most once | clients that retry |
//! | [`linearize`] | the same, for a complete [`History`] | records of real systems |
//! | [`Isolated`] | transactions are serializable, or have a weaker [`Isolation`] | databases |
//! | [`serialize`] | the same, for a complete history | records of real databases |
//!
//! [`Linearizable`] and [`linearize`] check against a sequential [`Specification`]: a [`Register`],
//! a [`CasRegister`], a [`VersionedRegister`], a [`KeyValue`] store, an appendable [`Document`], a
//! [`Lock`], a [`FencedLock`], a [`FencedRegister`], a [`Mutex`], a [`Counter`], a [`Sum`], a
//! [`Queue`], an [`UnorderedQueue`], a [`Set`], a [`Bank`], one of these per key ([`Keyed`]), or
//! your own.
//!
//! ```
//! use splitbrain_invariants::{Agreement, InvariantResult, Monotonic};
//!
//! /// The safety properties of elections.
//! #[derive(Default)]
//! struct Elections {
//!     leaders: Agreement<u64, &'static str>,
//!     terms: Monotonic<&'static str, u64>,
//! }
//!
//! impl Elections {
//!     fn elected(&mut self, node: &'static str, term: u64) -> InvariantResult {
//!         self.terms.observe_strictly(node, term)?;
//!         self.leaders.agree_named("term", "leader", term, node)
//!     }
//! }
//!
//! let mut elections = Elections::default();
//! elections.elected("n0", 2)?;
//! let broken = elections.elected("n2", 2).unwrap_err();
//! assert_eq!(broken.reason(), "term 2 has two leaders: n0, then n2");
//! # Ok::<(), splitbrain_invariants::InvariantError>(())
//! ```
//!
//! # Writing your own monitor
//!
//! A model checker stores a monitor with every state, and a simulator updates it at every event. A
//! monitor should therefore be:
//!
//! - **Canonical.** Histories that no future event can distinguish give equal monitors. Keep only
//!   what a later event can contradict, in a fixed order. Any other detail multiplies the number of
//!   states.
//! - **Compact.** It is cloned, compared and hashed far more often than searched, so prefer a
//!   sorted vector to a tree.
//! - **Derived.** Derive `Clone`, `Eq`, `Ord`, `Hash` and `Debug`, so that no field is left out.
//!   Use [`Value`] as the bound for its contents.
//! - **Able to fail.** Its errors name the offending values, and its tests include bad histories.
//!
//! ```
//! use splitbrain_invariants::{violated, InvariantResult, Value};
//!
//! /// Each thing happens at most once (integrity of a broadcast: no duplication).
//! #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
//! struct AtMostOnce<T> {
//!     happened: Vec<T>, // in order
//! }
//!
//! impl<T: Value> AtMostOnce<T> {
//!     fn happen(&mut self, thing: T) -> InvariantResult {
//!         match self.happened.binary_search(&thing) {
//!             Ok(_) => violated(format!("{thing:?} happened twice")),
//!             Err(at) => {
//!                 self.happened.insert(at, thing);
//!                 Ok(())
//!             }
//!         }
//!     }
//! }
//!
//! let mut delivered = AtMostOnce::default();
//! delivered.happen(7)?;
//! assert_eq!(delivered.happen(7).unwrap_err().reason(), "7 happened twice");
//! # Ok::<(), splitbrain_invariants::InvariantError>(())
//! ```
//!
//! A condition on a single state needs no monitor. A function that returns [`InvariantResult`] is enough; see
//! [`prefix_order`].

#![warn(missing_docs)]

mod agreement;
mod causal_order;
mod durability;
mod happened_before;
pub mod interrupt;
mod isolation;
mod leader_completeness;
mod linearizable;
mod list_order;
mod monotonic;
mod mutual_exclusion;
mod prefix_order;
mod replica_history;
mod result;
mod sorted;
mod table;
mod validity;

pub use agreement::Agreement;
#[doc(hidden)]
pub use agreement::plural;
pub use causal_order::CausalOrder;
pub use durability::Durability;
pub use happened_before::HappenedBefore;
pub use isolation::{
    Access, Anomaly, Dependency, InvalidHistory, Isolated, Isolation, IsolationChecker, Phenomenon,
    Serialization, Timing, Transaction, TransactionOutcome, serialize,
};
pub use leader_completeness::LeaderCompleteness;
pub use linearizable::{
    Append, Bank, BankOperation, BankOutput, CasRegister, CasRegisterOperation, CasRegisterOutput,
    Counter, CounterOperation, Document, DocumentOperation, DocumentOutput, Fence, FencedLock,
    FencedLockOutput, FencedOperation, FencedOutput, FencedRegister, History, KeyValue,
    KeyValueOperation, KeyValueOutput, Keyed, Linearizable, LinearizableRequests, Linearization,
    Lock, LockOperation, LockOutput, Mutex, MutexOperation, OperationRef, Origins, Outcome, Part,
    Placement, Product, Queue, QueueOperation, QueueOutput, Recorded, Register, RegisterOperation,
    RegisterOutput, Set, SetOperation, SetOutput, Specification, Sum, SumOperation, Token,
    UnorderedQueue, UnorderedQueueOperation, UnorderedQueueOutput, Unplaceable, VersionedRegister,
    VersionedRegisterOperation, VersionedRegisterOutput, linearize, linearize_parts,
    linearize_together,
};
#[doc(hidden)]
pub use linearizable::{completed_operations, conflict};
pub use list_order::ListOrder;
pub use monotonic::Monotonic;
pub use mutual_exclusion::MutualExclusion;
pub use prefix_order::{common_prefix, compatible, is_prefix, prefix_order};
pub use replica_history::{check_durable, check_prefix};
#[doc(hidden)]
pub use result::ErrorKind;
pub use result::{InvariantError, InvariantResult, Value, violated};
pub use validity::Validity;

/// Whether this crate was compiled with optimisation.
#[doc(hidden)]
pub const IS_OPTIMISED: bool = option_env!("SPLITBRAIN_INVARIANTS_UNOPTIMISED").is_none();
