//! Invariants, bounds, and the evidence for a verdict.

mod closures;
mod counting;
mod evidence;
mod incremental;
mod input_guards;
mod rules;
mod settings;
