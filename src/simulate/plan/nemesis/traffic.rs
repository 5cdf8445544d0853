//! Infers from the steps of a run which server leads, and which messages are updates.

use std::collections::{BTreeMap, VecDeque};

use crate::protocol::pacing::{Shape, StepSummary};
use crate::protocol::{NodeId, Span};

/// The number of recent messages that determine the busiest server.
const RECENT_SENDS: usize = 16;
/// A message begins a new round if its two nodes have been silent for this long.
const ROUND_GAP: Span = Span::millis(40);

/// A step or a message, on which a fault may follow.
#[derive(Clone, Copy)]
pub(super) struct Occasion {
    /// The node that takes the step, or that gets the message.
    pub(super) node: NodeId,
    pub(super) shape: Shape,
    pub(super) at: Span,
    /// Whether it is a message between servers.
    pub(super) is_internal: bool,
    /// Whether it is a message after which the receiver usually changes a file.
    pub(super) is_update: bool,
    /// Whether a server answers a client for the first time since a file has changed.
    pub(super) is_acknowledgement: bool,
    /// If it is an answer, the number of rounds in a row that its receiver has begun.
    pub(super) rounds: u64,
}

#[derive(Default)]
pub(super) struct Traffic {
    pub(super) servers: Vec<NodeId>,
    /// The servers that have sent the latest messages.
    senders: VecDeque<NodeId>,
    /// The receiver of each node's last message.
    last_peers: BTreeMap<NodeId, NodeId>,
    /// The last message to each node, until the node changes a file.
    last_messages: BTreeMap<NodeId, Shape>,
    /// For each shape, the number of messages, and of those that such a change has followed.
    writes: BTreeMap<Shape, (u64, u64)>,
    has_unacknowledged_write: bool,
    /// By pair of servers.
    rounds: BTreeMap<[NodeId; 2], Rounds>,
}

#[derive(Default)]
struct Rounds {
    initiator: Option<NodeId>,
    answered: u64,
    is_open: bool,
    last: Span,
}

impl Traffic {
    pub(super) fn new(servers: Vec<NodeId>) -> Traffic {
        Traffic { servers, ..Traffic::default() }
    }

    pub(super) fn is_server(&self, node: NodeId) -> bool {
        self.servers.contains(&node)
    }

    pub(super) fn busiest(&self) -> Option<NodeId> {
        let sent = |server: &NodeId| self.senders.iter().filter(|it| *it == server).count();
        self.servers.iter().copied().max_by_key(sent)
    }

    pub(super) fn last_peer(&self, node: NodeId) -> Option<NodeId> {
        self.last_peers.get(&node).copied()
    }

    pub(super) fn forget_rounds(&mut self) {
        self.rounds.clear();
    }

    /// Records a step. Returns it and its messages, unless it has had no effect.
    pub(super) fn observe(
        &mut self,
        node: NodeId,
        at: Span,
        step: &StepSummary,
    ) -> Option<(Occasion, Vec<Occasion>)> {
        let (shape, is_server) = (step.shape?, self.is_server(node));
        if step.has_written && is_server {
            self.has_unacknowledged_write = true;
            if let Some(cause) = self.last_messages.remove(&node) {
                self.writes.entry(cause).or_default().1 += 1;
            }
        }
        // Without client hosts, an answer is an event.
        let answers = step.has_succeeded || step.sends.iter().any(|(to, _)| !self.is_server(*to));
        let is_acknowledgement =
            is_server && answers && std::mem::take(&mut self.has_unacknowledged_write);
        let own = Occasion {
            node,
            shape,
            at,
            is_internal: false,
            is_update: false,
            is_acknowledgement,
            rounds: 0,
        };
        let sends = step.sends.iter().filter(|(to, _)| *to != node);
        Some((own, sends.map(|&(to, shape)| self.observe_message(own, to, shape)).collect()))
    }

    fn observe_message(&mut self, step: Occasion, to: NodeId, shape: Shape) -> Occasion {
        let from = step.node;
        if self.is_server(from) {
            self.senders.push_front(from);
            self.senders.truncate(RECENT_SENDS);
        }
        self.last_peers.insert(from, to);
        self.last_messages.insert(to, shape);
        let (sent, written) = self.writes.entry(shape).or_default();
        let is_update = *written * 2 > *sent;
        *sent += 1;
        let is_internal = self.is_server(from) && self.is_server(to);
        let rounds = if is_internal { self.count_round(from, to, step.at) } else { 0 };
        Occasion { node: to, shape, is_internal, is_update, rounds, ..step }
    }

    fn count_round(&mut self, from: NodeId, to: NodeId, at: Span) -> u64 {
        let rounds = self.rounds.entry([from.min(to), from.max(to)]).or_default();
        if std::mem::replace(&mut rounds.last, at) + ROUND_GAP < at {
            rounds.is_open = true;
            if rounds.initiator.replace(from) != Some(from) {
                rounds.answered = 0;
            }
        }
        if rounds.initiator != Some(to) {
            return 0;
        }
        rounds.answered += u64::from(std::mem::take(&mut rounds.is_open));
        rounds.answered
    }
}
