//! The assertions for `cargo test`.

mod assertions;
mod early_timeouts;
mod edits;
mod election;
mod environment;
mod folder;
pub mod half_fixes;
mod peers;
mod regressions;
pub mod ring;
mod setters;
