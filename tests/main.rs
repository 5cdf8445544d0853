//! Whole systems: the engine on small protocols that can be counted by hand and on random ones,
//! every model, every known bug and saved counterexample, the examples, and what the pages of the
//! repository say of them. One program, so that it is compiled once and uses all cores while it
//! runs.

mod architecture;
mod assertions;
mod bugs;
mod caspaxos;
mod conformance;
mod counterexamples;
mod determinism;
mod each;
mod effort;
mod engine;
mod example;
mod examples;
mod golden;
mod large;
mod models;
mod monitor_search;
mod packed;
mod parts;
mod protocols;
mod random_protocols;
mod readme;
mod recovery;
mod symmetry;
mod transitions;

use effort::{deep, most_states, thorough};
use splitbrain_models::catalog;

/// Where the files of the repository lie.
const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// The page that lists the catalog's bugs, and the folder with their counterexamples.
const BUGS: &str = include_str!("../docs/bugs.md");
const COUNTEREXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../counterexamples");

/// How many random cases are tried: as many as `PROPTEST_CASES` says, or `all` of them where the
/// tests are thorough, or else a third. They are the same in each run, and the first of a larger
/// number.
fn cases(all: u32) -> u32 {
    let asked = std::env::var("PROPTEST_CASES").ok().and_then(|cases| cases.parse().ok());
    asked.unwrap_or(if thorough() { all } else { all / 3 })
}
