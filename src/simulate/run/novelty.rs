//! Tells a run that is stuck from one that is slow: its nodes and messages take no new values.

use rustc_hash::FxHashSet;

use crate::protocol::{NodeId, Shared};
use crate::simulate::run::Run;
use crate::system::untyped::{AnyNode, Value};

/// The most values that are kept. With more, a run counts as changing until its recovery phase grows
/// again. That bounds the copies of a state that grows.
const MAX_VALUES: usize = 4_096;

#[derive(Default)]
pub(super) struct Novelty {
    nodes: FxHashSet<(NodeId, Shared<AnyNode>)>,
    /// The sender, receiver and content of each message.
    messages: FxHashSet<(NodeId, NodeId, Value)>,
    /// When the last value was added.
    last_new: u64,
}

impl Novelty {
    fn is_full(&self) -> bool {
        self.nodes.len() + self.messages.len() >= MAX_VALUES
    }

    /// Starts again if there were too many values.
    pub(super) fn resume(&mut self, now: u64) {
        if self.is_full() {
            *self = Novelty { last_new: now, ..Novelty::default() };
        }
    }

    pub(super) fn has_new_value_since(&self, time: u64) -> bool {
        self.is_full() || self.last_new > time
    }
}

impl Run<'_> {
    /// Adds the node that has just taken a step, and the messages that it is about to send.
    #[cold]
    pub(super) fn note_values(&mut self, me: NodeId) {
        let Some(novelty) = self.deadline.novelty.as_mut().filter(|it| !it.is_full()) else {
            return;
        };
        let mut is_new = novelty.nodes.insert((me, self.cluster.node_without_clock(me)));
        for &(to, slot) in &self.output.sends {
            is_new |= novelty.messages.insert((me, to, self.cluster.message(slot)));
        }
        if is_new {
            novelty.last_new = self.now;
        }
    }
}
