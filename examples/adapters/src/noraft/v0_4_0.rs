//! noraft 0.4.0, whose voters compare log lengths instead of terms.

use noraft_0_4_0 as noraft;

use crate::{Adapter, Explored};

#[path = "adapter.rs"]
pub mod adapter;

/// The catalog entry.
pub const ADAPTER: Adapter<adapter::Noraft> = Adapter {
    name: "noraft-0.4.0",
    about: "Voters compare log lengths instead of terms.",
    explored: Some(Explored::Within(adapter::explored)),
    simulated: adapter::simulated,
};

fn handle(node: &mut noraft::Node, message: &noraft::Message) {
    node.handle_message(message);
}

fn restart(me: noraft::NodeId, starts: u64, disk: adapter::Disk) -> noraft::Node {
    let generation = noraft::NodeGeneration::new(starts);
    noraft::Node::restart(me, generation, disk.term, disk.vote, disk.log)
}
