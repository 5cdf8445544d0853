//! The quick tests of the engine, the models, the examples and the docs. They are one program, so
//! that generic code is compiled once and the tests share all cores.
//!
//! Put a new test in `tests/thorough/` unless it is the only one of its feature: each
//! protocol type adds about a second to the build of plain `cargo test`.

mod architecture;
mod breaks;
mod catalog;
mod check;
mod counterexample;
mod examples;
mod explain;
mod explore;
mod features;
mod manual;
mod protocol;
mod recovery;
mod scenario;
mod simulate;
mod system;
mod testing;

use splitbrain_cli::inside::catalog;

/// The root of the repository.
const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
