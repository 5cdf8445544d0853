//! The tests that plain `cargo test` leaves out, because they take minutes to compile and run:
//! `cargo test --features thorough --test thorough`.
//!
//! They share folders and helpers with the quick tests of `main.rs`, but no test is in both.

mod assertions;
mod caspaxos;
mod check;
mod confirmation;
mod conformance;
mod drafts;
mod each;
mod effort;
mod engine {
    mod allowed;
    mod beacon;
    mod budgets;
    mod campaigns;
    mod closures;
    mod commit;
    mod connections;
    mod convergence;
    mod counting;
    mod crash_bugs;
    mod cuts;
    mod disks;
    mod edits;
    mod evidence;
    #[expect(dead_code, reason = "the quick tests use the rest")]
    mod executed;
    mod exploration;
    mod exposed;
    mod false_passes;
    mod guidance;
    mod incremental;
    mod injected;
    mod input_guards;
    mod interrupts;
    mod like_tlc;
    mod limitations;
    mod liveness_bounds;
    mod local_minima;
    mod measures;
    mod network_bugs;
    mod plans;
    mod puppet;
    mod regressions;
    mod ring;
    mod saved_values;
    mod shrinking;
    mod slips;
    mod stalling;
    mod tail;
    mod waiting_clients;
    mod workloads;
}
#[expect(dead_code, reason = "the quick tests use the rest")]
mod files;
mod golden;
mod large {
    pub mod modes;
}
mod manual {
    mod conformance;
    mod modelling;
    mod specifications;
}
mod models {
    mod expected;
    pub mod requests;
}
mod packed;
mod parallel_transitions;
mod parts;
mod protocols;
mod random_protocols;
mod reach;
mod recovery;
mod reductions {
    mod bundled;
    mod compare;
    mod conditions;
    mod cost;
    mod soundness;
    mod traces;
}
mod refinement {
    mod compare;
    mod random;
}
mod shrunk;
mod support;
mod symmetry;
mod threads;
mod transitions;

use effort::{by_size, cases, deep, max_states};
use splitbrain_cli::inside::catalog;

/// The folder with the counterexamples of the catalog's bugs.
const COUNTEREXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../counterexamples");

/// The expected figures of the catalog's models, and the golden file with their errors.
const EXPECTED: &str = include_str!("protocols/expected.toml");
const INVALID_SETTINGS: &str = "tests/protocols/invalid_settings.txt";
