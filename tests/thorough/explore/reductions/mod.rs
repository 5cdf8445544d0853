//! A reduced search reaches the node states, goals and verdicts of the full search.

mod bundled;
mod conditions;
mod cost;
mod soundness;
mod traces;
