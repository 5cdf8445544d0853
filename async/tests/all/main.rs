//! Services as people write them, checked.

mod bounds;
mod crashes;
mod differential;
mod exercise;
mod made_tests;
mod merging;
mod mistakes;
mod order;
mod real;
mod recheck;
mod saved;
mod slips;
mod tasks;
mod tickets;
mod tokio_names;
mod transport;
