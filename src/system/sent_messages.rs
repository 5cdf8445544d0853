//! Matches each delivery, loss or duplication of a message with the step that sent it.

use std::collections::BTreeMap;

use crate::protocol::NodeId;
use crate::system::untyped::{AnyAct, AnyOutbox, AnyStep, Value};

/// Where a message was sent.
#[derive(Clone, Copy)]
pub(crate) struct SendOrigin {
    /// The number of the sending step, or 0 for a node's start.
    pub(crate) step: usize,
    /// The message's index among the sends of that step.
    pub(crate) index: usize,
}

/// Equal messages on one link, in send order.
#[derive(Clone, Default)]
struct Copies {
    origins: Vec<Option<SendOrigin>>,
    /// The number of leading copies that have been delivered or dropped.
    ended: usize,
}

/// All messages that a trace has sent, by sender, receiver and content.
#[derive(Clone, Default)]
pub(crate) struct SentMessages(BTreeMap<(NodeId, NodeId, Value), Copies>);

impl SentMessages {
    /// Records a message in flight. Its origin is `None` if it was sent before the recorded steps.
    pub(crate) fn add(
        &mut self,
        from: NodeId,
        to: NodeId,
        message: &Value,
        origin: Option<SendOrigin>,
    ) {
        self.0.entry((from, to, message.clone())).or_default().origins.push(origin);
    }

    /// Records the sends of a handler.
    pub(crate) fn add_sends(&mut self, from: NodeId, step: usize, out: &AnyOutbox) {
        for (index, (to, message)) in out.sends.iter().enumerate() {
            self.add(from, *to, message, Some(SendOrigin { step, index }));
        }
    }

    /// Records what a step does to its message, if it has one. Returns the origin of the oldest copy
    /// in flight or, if links keep delivered messages, of the last delivered copy.
    pub(crate) fn take(&mut self, step: &AnyStep) -> Option<SendOrigin> {
        let (AnyAct::Deliver { from, message }
        | AnyAct::Drop { from, message }
        | AnyAct::Duplicate { from, message }) = &step.act
        else {
            return None;
        };
        let copies = self.0.get_mut(&(*from, step.node, message.clone()))?;
        let index = copies.ended.min(copies.origins.len() - 1);
        let origin = copies.origins[index];
        match step.act {
            AnyAct::Duplicate { .. } => copies.origins.insert(index + 1, origin),
            _ => copies.ended = index + 1,
        }
        origin
    }

    /// Returns the sender, receiver and content of each message in flight.
    pub(crate) fn in_flight(&self) -> impl Iterator<Item = (NodeId, NodeId, &Value)> {
        let open = self.0.iter().filter(|(_, copies)| copies.ended < copies.origins.len());
        open.map(|((from, to, message), _)| (*from, *to, message))
    }
}
