//! A member's state, messages, timers, inputs and events.

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::{NodeId, data};

use crate::parts::membership::{Incarnation, Record, Status};

/// The state of one node.
#[data]
pub struct State {
    /// Whether it is a member of the group.
    pub standing: Standing,
    /// Its own incarnation, the one thing that survives a crash.
    pub incarnation: Incarnation,
    /// Its record of each node, by id. `None` for unknown nodes and for itself.
    pub members: Vec<Option<Member>>,
    /// The remaining transmissions of its own record.
    pub tells: u8,
    /// The current or last probe.
    pub probe: Probe,
}

/// Whether a node is a member of the group.
#[data(Copy)]
pub enum Standing {
    /// It has not joined, or has left.
    Outside,
    /// It has announced itself, and repeats that until it is welcomed.
    Joining,
    /// It has the membership list.
    Inside,
}

/// A node's entry for another member.
#[data(Copy)]
pub struct Member {
    /// The newest record.
    pub record: Record,
    /// While it is suspected, the number of this node's periods that remain for a refutation.
    pub suspicion: u8,
    /// The remaining transmissions of the record.
    pub tells: u8,
}

/// A probe of another member.
#[data(Copy)]
pub struct Probe {
    /// The probed member.
    pub target: NodeId,
    /// The probe's progress.
    pub phase: Phase,
}

/// The progress of a probe.
#[data(Copy)]
pub enum Phase {
    /// The target was pinged.
    Direct,
    /// Others were asked to ping it.
    Indirect,
    /// The target has answered, or there was no probe yet.
    Over,
}

/// A membership update, piggybacked on other messages.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Rumor(pub NodeId, pub Record);

impl fmt::Debug for Rumor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.0, self.1)
    }
}

/// The messages between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Message {
    /// The kind of message.
    pub purpose: Purpose,
    /// The piggybacked updates.
    pub rumors: Vec<Rumor>,
}

/// Formats as `Ping for n0 [n1 suspect@1]`.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.purpose.fmt(f)?;
        if self.rumors.is_empty() { Ok(()) } else { write!(f, " {:?}", self.rumors) }
    }
}

/// The kind of message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Purpose {
    /// A ping.
    Ping {
        /// The member that started the probe.
        asker: NodeId,
    },
    /// The response to a ping.
    Ack {
        /// The member that responded.
        target: NodeId,
        /// The member that started the probe.
        asker: NodeId,
    },
    /// A ping-req: asks the receiver to ping `target` and relay its ack.
    PingRequest {
        /// The probed member.
        target: NodeId,
    },
    /// Announces a new member, and requests the membership list.
    Join,
    /// The response to `Join`, with the membership list.
    Welcome,
    /// Carries only piggybacked updates.
    Tell,
}

impl fmt::Debug for Purpose {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Purpose::Ping { asker } => write!(f, "Ping for {asker}"),
            Purpose::Ack { target, asker } => write!(f, "Ack of {target} for {asker}"),
            Purpose::PingRequest { target } => write!(f, "PingRequest {target}"),
            Purpose::Join => f.write_str("Join"),
            Purpose::Welcome => f.write_str("Welcome"),
            Purpose::Tell => f.write_str("Tell"),
        }
    }
}

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// The ack timeout, which continues the probe or starts the next one.
    Probe,
}

/// An external request to a node.
#[data(Copy, Saved)]
pub enum Input {
    /// Join the group.
    Join,
    /// Leave the group.
    Leave,
}

/// The events emitted by a node.
#[data(Copy)]
pub enum Event {
    /// The member learned this about another, directly or by gossip.
    News(NodeId, Record),
    /// The member refuted an accusation with this incarnation.
    Refutes(Incarnation),
}

impl State {
    /// Creates a node with the given membership list.
    pub(super) fn new(standing: Standing, members: Vec<Option<Member>>, me: NodeId) -> State {
        State {
            standing,
            incarnation: Incarnation(1),
            members,
            tells: 0,
            probe: Probe { target: me, phase: Phase::Over },
        }
    }

    /// Returns the node's own record.
    pub fn own(&self) -> Record {
        let alive = Record::alive(self.incarnation);
        match self.standing {
            Standing::Joining | Standing::Inside => alive,
            Standing::Outside => alive.with_status(Status::Left),
        }
    }

    /// Returns whether it is a member, welcomed or not.
    pub fn is_member(&self) -> bool {
        self.standing != Standing::Outside
    }

    /// Returns the node's record of `other`, if any.
    pub fn knows(&self, other: NodeId) -> Option<Record> {
        self.members[other.index()].map(|member| member.record)
    }

    /// Returns the other members whose records satisfy `predicate`, in order.
    pub(super) fn others(&self, predicate: impl Fn(Record) -> bool) -> Vec<NodeId> {
        let mut others = Vec::new();
        for (index, member) in self.members.iter().enumerate() {
            if member.is_some_and(|member| predicate(member.record)) {
                others.push(NodeId::at(index));
            }
        }
        others
    }
}
