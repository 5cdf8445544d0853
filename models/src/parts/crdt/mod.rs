//! Replicated data types that converge by merging: plain values, without any network.
//!
//! Each replica updates its own copy without coordination, and occasionally sends it to the others,
//! which *merge* it. States form a semilattice: an update only moves a state upward, and a merge is
//! the join, the least state that includes both. Merging is commutative, associative and
//! idempotent, so order and duplicates do not matter, and replicas that have seen the same updates
//! are equal. This needs no consensus, and assumes only that some messages eventually arrive.
//!
//! | type | concurrent updates | metadata |
//! |---|---|---|
//! | [`GCounter`], [`PnCounter`] | all count | a number for each replica |
//! | [`LwwRegister`], [`LwwMap`] | the latest stamp wins | stamps, tombstones |
//! | [`MvRegister`] | all values are kept | dots |
//! | [`EnableWinsFlag`], [`OrSet`] | enabling and adding win | dots |
//! | [`Sequence`] | ordered the same at every replica | stamps, tombstones |
//!
//! An update also returns its *delta*: the least state that conveys it. Deltas are merged like any
//! other state; a [`DeltaBuffer`] keeps them until all peers have acknowledged them.
//!
//! A value belongs to the replica whose id it carries. To start from another replica's copy, fork
//! it ([`GCounter::fork`] and so on): two replicas that update under one id are mistaken for one.
//!
//! [`AnyCrdt`] wraps any of the types, and [`Past`] specifies what its value must be.
//!
//! Sources: M. Shapiro, N. Preguiça, C. Baquero, M. Zawirski, *A comprehensive study of Convergent
//! and Commutative Replicated Data Types*, INRIA RR-7506 (2011); P. S. Almeida, A. Shoker,
//! C. Baquero, *Delta State Replicated Data Types* (2018), arXiv 1603.01529.

mod any;
mod deltas;
mod flag;
mod gcounter;
mod kernel;
mod lwwmap;
mod lwwregister;
mod mvregister;
mod orset;
mod past;
mod pncounter;
mod sequence;
mod view;

pub use any::{AnyCrdt, Change, Kind, Reading};
pub use deltas::{DeltaBuffer, Due};
pub use flag::EnableWinsFlag;
pub use gcounter::GCounter;
pub use lwwmap::LwwMap;
pub use lwwregister::{LwwRegister, Stamp};
pub use mvregister::MvRegister;
pub use orset::OrSet;
pub use past::{Past, Update};
pub use pncounter::PnCounter;
pub use sequence::Sequence;
