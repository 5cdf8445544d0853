//! Invariants, bounds, and the evidence for a verdict.

mod facts;
