//! A reduced search reaches the node states, goals and verdicts of the full search.

mod random;
