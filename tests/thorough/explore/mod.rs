//! The searches, and the properties that only they check.

mod commit;
mod exploration;
mod from_stateright;
mod like_tlc;
mod outlines;
mod packed;
mod parallel_transitions;
mod reductions;
mod refinement;
mod specifications;
mod start_events;
mod state_keys;
mod symmetry;
