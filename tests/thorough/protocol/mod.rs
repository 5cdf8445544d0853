//! What a node can do, and the wrappers of protocols.

mod connections;
mod disks;
mod slips;
mod transitions;
