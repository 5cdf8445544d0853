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
    /// Where it happened.
    pub node: NodeId,
    /// Which event of that process it is, from 1.
    pub number: u32,
}

/// `n0#2`: the second event of n0.
impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.node, self.number)
    }
}

/// As it is written, because events are named everywhere.
impl fmt::Debug for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The state of one node.
#[data]
pub enum State {
    /// A process that stamps its events.
    Process(Process),
    /// A member of a causal broadcast.
    Member(Member),
}

/// A process that stamps its events.
#[data]
pub struct Process {
    /// How many events it had.
    pub events: u32,
    /// Its clock.
    pub clock: Clock,
}

/// A clock of one of the kinds.
#[data]
pub enum Clock {
    /// Lamport's.
    Lamport(LamportClock),
    /// A vector.
    Vector(VectorClock),
    /// A hybrid of logical and physical time.
    Hybrid(HybridLogicalClock),
}

/// The time of an event.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stamp {
    /// By Lamport's clock.
    Lamport(LamportStamp),
    /// By a vector.
    Vector(VersionVector),
    /// By a hybrid clock.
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
            (one, other) => unreachable!("one kind of clock runs: {one:?} and {other:?}"),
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

/// The messages between nodes. What is said makes no difference to clocks.
#[data(Saved)]
pub enum Message {
    /// Process to process: something, with the time of its sending.
    Stamped {
        /// The event that sent it.
        event: EventId,
        /// The message's timestamp.
        stamp: Stamp,
    },
    /// Member to all others: a broadcast.
    Broadcast {
        /// Which of its sender's it is, from 1. Nobody reads it but the monitor.
        number: u32,
        /// How many broadcasts of each member its sender had sent or been delivered, this one
        /// included.
        stamp: VersionVector,
    },
}

/// What the outside asks of a node.
#[data(Copy, Saved)]
pub enum Input {
    /// Let something happen that no other process hears of.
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
        /// Which.
        event: EventId,
        /// The event that sent the message it received, if it received one.
        received: Option<EventId>,
        /// The message's timestamp.
        stamp: Stamp,
    },
    /// A hybrid clock gave an event its time.
    Dates {
        /// Which.
        event: EventId,
        /// The message's timestamp.
        time: HybridStamp,
        /// What the physical clock of the process showed then.
        physical: u64,
    },
    /// A process judged by their times how the sending of a message is related to its own last
    /// event.
    Judges {
        /// The event that sent the message.
        sent: EventId,
        /// Its own last event.
        own: EventId,
        /// How `sent` is related to `own`.
        found: Causality,
    },
    /// A clock refused a message from the future.
    Refuses(EventId),
    /// A member sent its next broadcast.
    Broadcasts(EventId),
    /// A broadcast came before its cause, and waits.
    Holds(EventId),
    /// A broadcast was delivered.
    Delivers(EventId),
}
