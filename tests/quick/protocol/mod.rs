//! What a node can do, and the wrappers of protocols.

mod byzantine;
mod data;
mod deferring;
mod starts;
