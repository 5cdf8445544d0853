//! The helpers that the tests of the workspace share. A helper that only one test program needs
//! belongs in that program, because plain `cargo test` compiles all of this crate.

#[cfg(feature = "catalog")]
pub mod catalog;
pub mod child;
#[cfg(feature = "engine")]
pub mod compare;
pub mod deadline;
pub mod disk_errors;
pub mod each;
pub mod effort;
#[cfg(feature = "engine")]
pub mod engine;
pub mod files;
pub mod golden;
#[cfg(feature = "engine")]
pub mod live;
#[cfg(feature = "engine")]
pub mod protocols;
pub mod random;
#[cfg(feature = "engine")]
pub mod schedules;
pub mod skipped;
mod unproduced;
