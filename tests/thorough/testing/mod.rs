//! The assertions for `cargo test`.

mod assertions;
mod early_timeouts;
mod edits;
mod folder;
mod regressions;
pub mod ring;
mod setters;
