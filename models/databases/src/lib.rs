//! Checkable models of the protocols behind databases and queues, each with its known bugs. They
//! follow the style of [`splitbrain_models`], and are a separate crate so that building them is
//! optional.

#![warn(missing_docs)]

pub mod atomic_commit;
pub mod byzantine_broadcast;
pub mod epaxos;
pub mod kafka;
pub mod paxos_commit;
pub mod percolator;
pub mod three_phase_commit;
pub mod viewstamped;

use splitbrain::catalog::Catalog;

/// Returns a catalog of all models in this crate.
#[inline]
pub fn catalog() -> Catalog {
    added_to(Catalog::new())
}

/// Appends the models of this crate to `catalog`.
// Inlined so that the caller compiles the models' cold code (see `Adapter`).
#[inline]
pub fn added_to(catalog: Catalog) -> Catalog {
    catalog
        .with(viewstamped::ViewstampedModel)
        .with(kafka::KafkaModel)
        .with(percolator::PercolatorModel)
        .with(epaxos::EPaxosModel)
        .with(three_phase_commit::ThreePhaseCommitModel)
        .with(paxos_commit::PaxosCommitModel)
        .with(byzantine_broadcast::ByzantineBroadcastModel)
}
