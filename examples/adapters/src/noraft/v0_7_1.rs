//! The newest version.

use noraft_0_7_1 as noraft;

use crate::{Adapter, Explored};

#[path = "adapter.rs"]
pub mod adapter;

/// How it is checked.
pub const ADAPTER: Adapter<adapter::Noraft> = Adapter {
    name: "noraft-0.7.1",
    about: "The newest version.",
    explored: Some(Explored::Within(adapter::explored)),
    simulated: adapter::simulated,
};

fn handle(node: &mut noraft::Node, message: &noraft::Message) {
    node.handle_message(message).expect("nothing is wrong with the message");
}

fn restart(me: noraft::NodeId, _: u64, disk: adapter::Disk) -> noraft::Node {
    noraft::Node::restart(me, disk.term, disk.vote, disk.log)
}
