//! The semantics of a system, shared by all engines.
//!
//! - `apply` defines what a step does to nodes and messages. `search_state` adds budget usage and
//!   monitors, giving the state that exploration compares. `starts` lists the initial states.
//! - `disabled` says why a step cannot happen.
//! - `waiting` decides when a client that awaits its answers may send its next request.
//! - `monitors` passes steps to monitors and goals, and `checks` evaluates invariants.
//! - `timer_order` tracks which timers of a node are due before which.
//! - `convergence` checks convergence on one fault-free run.
//! - `labels` evaluates the fairness and liveness predicates of a transition system, and `behaviour`
//!   decides whether a trace is a lasso that violates a liveness property.
//! - `handler_result` compares the results of two calls of a handler.
//! - `real_loops` repeats a loop on machines that a search has compared by their keys.
//! - `growth` names what keeps growing along a run.
//! - `subjects`, `requests` and `quiescence` track what has not occurred, and `caveats` has the notes
//!   that qualify a pass.
//! - `search_tree` stores the states of a small search.
//! - `replay` replays traces. `sent_messages` and `causality` find the causes of their steps.
//! - `untyped` erases the protocol's type, so that the engines are compiled once. `explicit`
//!   serializes the values that plain JSON loses.

pub(crate) mod apply;
pub(crate) mod behaviour;
pub(crate) mod causality;
pub(crate) mod caveats;
pub(crate) mod checks;
pub(crate) mod convergence;
mod disabled;
pub mod explicit;
pub(crate) mod growth;
pub(crate) mod handler_result;
pub(crate) mod labels;
pub(crate) mod monitors;
pub(crate) mod quiescence;
pub(crate) mod real_loops;
pub(crate) mod refinement;
pub(crate) mod replay;
pub(crate) mod requests;
pub(crate) mod search_state;
pub(crate) mod search_tree;
pub(crate) mod sent_messages;
pub(crate) mod starts;
pub(crate) mod subjects;
pub(crate) mod timer_order;
pub(crate) mod untyped;
pub(crate) mod waiting;

pub(crate) use behaviour::LivenessViolation;
pub use disabled::ImpossibleStep;
pub(crate) use handler_result::Answer;
pub(crate) use labels::{ClaimLabels, Labeller};
pub(crate) use monitors::{Dispatcher, Observations};
pub(crate) use refinement::{CheckedBy, MappedStates};
pub(crate) use replay::Replay;
pub(crate) use requests::Unaccepted;
pub(crate) use search_state::{CheckScope, LastStep, MessageAction, SearchState};
pub(crate) use search_tree::{ReachedBy, SearchTree};
pub(crate) use starts::Start;
pub(crate) use subjects::UnchangedMonitors;
