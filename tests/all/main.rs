//! The quick tests of the engine, the models, the examples and the docs. They are one program, so
//! that generic code is compiled once and the tests share all cores.
//!
//! Put a new test in a module of `thorough.rs` unless it is the only one of its feature: each
//! protocol type adds about a second to the build of plain `cargo test`.

mod architecture;
mod bugs;
mod counterexamples;
mod determinism;
mod each;
mod effort;
mod engine;
mod example;
mod examples;
mod features;
mod files;
mod golden;
mod large;
mod manual;
mod models;
mod random_protocols {
    pub mod table;
}
mod recovery {
    mod compare;
    mod random;
}
mod reductions;
mod refinement;
mod released;
#[expect(dead_code, reason = "the thorough tests use the rest")]
mod support;
mod temporal;
mod threads;

use effort::{by_size, cases, deep, max_states, thorough};
use splitbrain_cli::inside::catalog;

/// The root of the repository.
const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// The page that lists the catalog's bugs, and the folder with their counterexamples.
const BUGS: &str = include_str!("tables/bugs.md");
const COUNTEREXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../counterexamples");
