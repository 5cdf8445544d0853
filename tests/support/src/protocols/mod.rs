//! Small protocols that several test programs use.

pub mod beacon;
pub mod counter;
pub mod executed;
pub mod mirror;
pub mod puppet;
pub mod table;
