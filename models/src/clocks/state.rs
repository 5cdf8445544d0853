//! The state and messages of processes.

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::{NodeId, data};

use super::broadcast::Member;
use crate::parts::clocks::{
    HybridLogicalClock, HybridStamp, LamportClock, LamportStamp, VectorClock,
};
use crate::parts::version_vector::{Causality, VersionVector};

/// An event's identity: its process and sequence number, from 1. No clock reads it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EventId {
    /// The process.
    pub node: NodeId,
    /// The sequence number at that process, from 1.
    pub number: u32,
}

/// Formats the second event of n0 as `n0#2`.
impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.node, self.number)
    }
}

debug_as_display!(EventId);

/// The state of one node.
#[data]
pub enum State {
    /// A process that timestamps its events.
    Process(Process),
    /// A member of a causal broadcast.
    Member(Member),
}

/// A process that timestamps its events.
#[data]
pub struct Process {
    /// The number of its events so far.
    pub events: u32,
    /// Its clock.
    pub clock: Clock,
}

/// A clock of any kind.
#[data]
pub enum Clock {
    /// A Lamport clock.
    Lamport(LamportClock),
    /// A vector clock.
    Vector(VectorClock),
    /// A hybrid of logical and physical time.
    Hybrid(HybridLogicalClock),
}

/// The timestamp of an event.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stamp {
    /// A Lamport timestamp.
    Lamport(LamportStamp),
    /// A vector timestamp.
    Vector(VersionVector),
    /// A hybrid timestamp.
    Hybrid(HybridStamp),
}

impl Stamp {
    /// Returns whether this time is earlier than `other`'s. Vectors may be incomparable. Equal
    /// Lamport times are ordered by process, which says nothing about causality.
    pub fn is_before(&self, other: &Stamp) -> bool {
        match (self, other) {
            (Stamp::Lamport(one), Stamp::Lamport(other)) => one.time < other.time,
            (Stamp::Vector(one), Stamp::Vector(other)) => one.happened_before(other),
            (Stamp::Hybrid(one), Stamp::Hybrid(other)) => one < other,
            (one, other) => unreachable!("mixed kinds of clock: {one:?} and {other:?}"),
        }
    }
}

/// Formats as the inner timestamp, because a trace has only one kind of clock.
impl fmt::Debug for Stamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Stamp::Lamport(stamp) => stamp.fmt(f),
            Stamp::Vector(stamp) => stamp.fmt(f),
            Stamp::Hybrid(stamp) => stamp.fmt(f),
        }
    }
}

/// The messages between nodes. They have no payload, because it does not affect clocks.
#[data(Saved)]
pub enum Message {
    /// Process to process: a timestamped message.
    Stamped {
        /// The event that sent it.
        event: EventId,
        /// The message's timestamp.
        stamp: Stamp,
    },
    /// Member to all others: a broadcast.
    Broadcast {
        /// Its sequence number at the sender, from 1. Only the monitor reads it.
        number: u32,
        /// The number of each member's broadcasts that the sender had sent or delivered, including
        /// this one.
        stamp: VersionVector,
    },
}

/// An external request to a node.
#[data(Copy, Saved)]
pub enum Input {
    /// Perform a local event.
    Work,
    /// Send a message to that process.
    Send(NodeId),
    /// Send a broadcast.
    Broadcast,
}

/// The events emitted by nodes.
#[data]
pub enum Event {
    /// An event happened.
    Happens {
        /// The event's id.
        event: EventId,
        /// The event that sent the message it received, if it received one.
        received: Option<EventId>,
        /// The event's timestamp.
        stamp: Stamp,
    },
    /// A hybrid clock timestamped an event.
    Dates {
        /// The event's id.
        event: EventId,
        /// The event's timestamp.
        time: HybridStamp,
        /// The process's physical clock at that moment.
        physical: u64,
    },
    /// A process compared a message's send event with its own last event by their vectors.
    Judges {
        /// The event that sent the message.
        sent: EventId,
        /// Its own last event.
        own: EventId,
        /// How `sent` is related to `own`.
        found: Causality,
    },
    /// A clock rejected a message from the future.
    Refuses(EventId),
    /// A member sent its next broadcast.
    Broadcasts(EventId),
    /// A broadcast arrived before its cause, and was buffered.
    Holds(EventId),
    /// A broadcast was delivered.
    Delivers(EventId),
}
