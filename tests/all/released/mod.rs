//! Compile-only tests that name the items of every release, hidden or not. `.ci/programs semver`
//! ignores hidden items, but covers what is left out here: public fields, associated types and
//! generic methods that are not hidden.
//!
//! Each published crate that is not listed below has a `released.rs` among its own tests.

mod engine;
mod invariants;
mod macros;
mod models;
mod raft;
