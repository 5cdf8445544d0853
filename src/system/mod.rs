//! The semantics of a system, shared by all engines.
//!
//! - `apply` defines what a step does to nodes and messages. `situation` adds budget usage and
//!   monitors, giving the state that exploration compares. `starts` lists the initial states.
//! - `monitors` passes steps to monitors and goals, and `checks` evaluates invariants.
//! - `settle` checks convergence on one fault-free run, and `calm` checks recovery on every
//!   schedule after faults stop.
//! - `labels` evaluates the fairness and liveness predicates of a transition system, and `behaviour`
//!   decides whether a trace is a lasso that violates a liveness property.
//! - `answer` compares the results of two calls of a handler.
//! - `untested` reports invariants that may hold vacuously.
//! - `replay` replays traces.
//! - `untyped` erases the protocol's type, so that the engines are compiled once.

pub(crate) mod answer;
pub(crate) mod apply;
pub(crate) mod behaviour;
pub(crate) mod calm;
pub(crate) mod checks;
pub(crate) mod labels;
pub(crate) mod monitors;
pub(crate) mod refinement;
pub(crate) mod replay;
pub(crate) mod settle;
pub(crate) mod situation;
pub(crate) mod starts;
pub(crate) mod untested;
pub(crate) mod untyped;
