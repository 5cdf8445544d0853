//! Comparisons of searches that must agree.

pub mod modes;
pub mod recovery;
pub mod reductions;
pub mod refinement;
pub mod threads;
