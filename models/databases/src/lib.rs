//! The protocols under databases and queues as readable, checkable models, each with its known bugs.
//! They read like those of [`splitbrain_models`], and stand apart so that nobody has to build them who
//! does not want them.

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

/// Every model of this crate.
pub fn catalog() -> Catalog {
    added_to(Catalog::new())
}

/// That catalog, with the models of this crate behind its own.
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
