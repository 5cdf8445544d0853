//! omnipaxos 0.2.2, in which a new leader keeps unchosen entries in the decided prefix.

use crate::Adapter;

/// The catalog entry.
pub const ADAPTER: Adapter<adapter::OmniPaxosCrate> = Adapter {
    name: "omnipaxos-0.2.2",
    about: "A new leader keeps unchosen entries in the decided prefix.",
    explored: None,
    simulated: adapter::simulated,
};

type Slot = u64;
type Appended = u64;

fn appended(length: usize) -> Appended {
    length as u64
}

macro_rules! atomically {
    () => {};
}

#[path = "adapter.rs"]
pub mod adapter;

fn outgoing(node: &mut adapter::Node) -> Vec<adapter::Message> {
    node.outgoing_messages()
}
