//! The searches, and the properties that only they check.

mod large;
mod reductions;
mod refinement;
mod temporal;
