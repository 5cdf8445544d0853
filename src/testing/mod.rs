//! Checking a scenario in `cargo test`.
//!
//! [`Scenario::check`](crate::Scenario::check), [`Scenario::explore`](crate::Scenario::explore) and
//! [`Scenario::simulate`](crate::Scenario::simulate) return a [`Checked`] to assert on.
//! [`assert_reproduces`] and [`assert_fixed`] turn a folder of saved counterexamples into a
//! regression test.
//!
//! A long check prints its progress. It ends as inconclusive before the machine runs out of memory,
//! or at the limit of [`CheckOptions::time`], [`SimulationOptions::time`] or
//! [`ExploreOptions::time`](crate::explore::ExploreOptions::time).
//!
#![doc = include_str!("details.md")]

// `check` and `engines` build a request from their options, and `settings` runs it or returns an `error`.
// `checked` asserts on its report. `text`, `failure`, `warnings` and `coverage` word that, and `files`
// saves a counterexample. `undecided` saves an undecided run, and `goal_trace` finds a run to a goal.
// `progress` observes the work, within the limits of `watch` and `memory`.
// `regression` replays saved files, `recheck` does so for a catalog, and `real_system` compares a scenario with an implementation.
// `features` makes the compiler name the feature that a method needs.

mod check;
mod checked;
mod coverage;
mod engines;
mod environment;
mod error;
mod failure;
mod features;
mod files;
mod goal_trace;
mod keys;
pub(crate) mod memory;
mod options;
pub(crate) mod profile;
mod progress;
#[cfg(feature = "conformance")]
mod real_system;
#[cfg(feature = "catalog")]
mod recheck;
mod regression;
mod settings;
mod text;
mod undecided;
mod warnings;
pub(crate) mod watch;

pub use check::CheckOptions;
pub use checked::Checked;
pub use options::SimulationOptions;
pub use regression::{assert_fixed, assert_fixed_with, assert_reproduces};

pub use crate::check::report::CheckSize;
pub use crate::check::warnings::{Warning, WarningKind};
pub(crate) use crate::observer::LimitReached;
