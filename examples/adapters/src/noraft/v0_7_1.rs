//! noraft 0.7.1, in which the voting bug is fixed.

use noraft_0_7_1 as noraft;

use crate::{Adapter, Explored};

#[path = "adapter.rs"]
pub mod adapter;

/// The catalog entry.
pub const ADAPTER: Adapter<adapter::Noraft> = Adapter {
    name: "noraft-0.7.1",
    about: "The voting bug of 0.4.0 is fixed.",
    explored: Some(Explored::Within(adapter::explored)),
    simulated: adapter::simulated,
};

fn handle(node: &mut noraft::Node, message: &noraft::Message) {
    node.handle_message(message).expect("a valid message");
}

fn restart(me: noraft::NodeId, _: u64, disk: adapter::Disk) -> noraft::Node {
    noraft::Node::restart(me, disk.term, disk.vote, disk.log)
}
