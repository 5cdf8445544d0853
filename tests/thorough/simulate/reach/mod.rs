//! Simulation reaches the times and the partitions that bugs need.

mod election;
mod lengths;
mod splits;
mod waiting;
