//! Compile-only tests that name the items of every release, hidden or not. `.ci/run semver`
//! ignores hidden items, but covers what is left out here: public fields, associated types and
//! generic methods that are not hidden.
//!
//! Each published crate has a file in this folder. Those not listed below are modules of other
//! packages' tests.

mod engine;
mod invariants;
mod macros;
mod models;
mod raft;
