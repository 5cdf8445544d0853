//! The assertions for `cargo test`.

mod assertions;
mod edits;
mod regressions;
pub mod ring;
