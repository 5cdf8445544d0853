//! Runs the checks that all models share on the models in `models/databases/`. This is a separate
//! program so that `cargo test` does not build them: `cargo test --features databases --test
//! databases`.

mod byzantine_broadcast;
mod catalog;
mod epaxos;
mod kafka;
mod paxos_commit;
mod percolator;
mod three_phase_commit;
mod viewstamped;

use splitbrain_databases::catalog;
