//! Services as people write them, checked.

mod crashes;
mod exercise;
mod made_tests;
mod merging;
mod mistakes;
mod order;
mod real;
mod slips;
mod tasks;
mod tickets;
mod tokio_names;
mod transport;
