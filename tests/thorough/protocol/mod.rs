//! What a node can do, and the wrappers of protocols.

mod aborts;
mod adapters;
mod connections;
mod disks;
mod slips;
mod transitions;
