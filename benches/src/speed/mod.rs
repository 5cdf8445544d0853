//! Measures the simulator's throughput: messages delivered per CPU second on one core, with all
//! invariants enabled.
//!
//! - `toys` has minimal protocols, `rafts` has clusters of the catalog's Raft, and `gossip` has
//!   the counter store and SWIM.
//! - `rows` lists the workloads.

mod gossip;
mod rafts;
mod rows;
mod toys;

pub use rows::{Row, once, table};
