//! A reduced search reaches the node states, goals and verdicts of the full search.

#[expect(dead_code, reason = "the thorough tests use the rest")]
mod compare;
mod random;
