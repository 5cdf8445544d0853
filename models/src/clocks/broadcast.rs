//! Causal broadcast: every member delivers every message, and never an effect before its cause.
//!
//! Birman, Schiper & Stephenson, *Lightweight Causal and Atomic Group Multicast*, ACM Transactions
//! on Computer Systems 9(3), 1991 (CBCAST). Each member counts, per sender, the broadcasts that it
//! has sent or delivered. A broadcast carries these counts, including itself. A receiver *delivers*
//! it once it is its sender's next broadcast and everything else that the sender had delivered has
//! been delivered locally, and buffers it until then. Messages may be reordered and duplicated.
//!
//! Not modelled: member failures and the resulting view changes, because the survivors must then
//! agree on what to deliver; and message loss, because the paper assumes reliable links. A missing
//! message blocks everything that depends on it.

use splitbrain::{NodeId, Outbox, data};

use super::{Bug, Clocks, Event, EventId, Message};
use crate::parts::version_vector::VersionVector;

/// A member of the group.
#[data(Default)]
pub struct Member {
    /// The number of each member's broadcasts that were sent or delivered here.
    pub delivered: VersionVector,
    /// The buffered broadcasts, which arrived before their causes. Sorted.
    pub held: Vec<Held>,
}

/// A received broadcast.
#[data]
pub struct Held {
    /// The sender.
    pub from: NodeId,
    /// Its sequence number at the sender.
    pub number: u32,
    /// The sender's vector of broadcast counts, including this broadcast.
    pub stamp: VersionVector,
}

type Out = Outbox<Clocks>;

impl Member {
    /// Sends a broadcast, and delivers it locally at once.
    pub(super) fn broadcast(&mut self, out: &mut Out) {
        let number = self.delivered.increment(out.me());
        out.emit(Event::Broadcasts(EventId { node: out.me(), number }));
        out.broadcast(Message::Broadcast { number, stamp: self.delivered.clone() });
    }

    /// Delivers a received broadcast and those waiting for it, or buffers it.
    pub(super) fn receive(&mut self, protocol: &Clocks, broadcast: Held, out: &mut Out) {
        if self.is_delivered(&broadcast) && protocol.bug != Some(Bug::DeliversAgain) {
            return;
        }
        if !self.may_deliver(protocol, &broadcast, out) {
            if let Err(index) = self.held.binary_search(&broadcast) {
                out.emit(Event::Holds(broadcast.event()));
                self.held.insert(index, broadcast);
            }
            return;
        }
        self.deliver(&broadcast, out);
        while let Some(index) = self.held.iter().position(|buffered| self.is_deliverable(buffered))
        {
            if out.triggers(protocol.bug, Bug::NoRecheck, Bug::name) {
                return;
            }
            let next = self.held.remove(index);
            self.deliver(&next, out);
        }
    }

    fn deliver(&mut self, broadcast: &Held, out: &mut Out) {
        self.delivered.raise(broadcast.from, broadcast.stamp.get(broadcast.from));
        out.emit(Event::Delivers(broadcast.event()));
    }

    /// Returns whether the broadcast was already delivered.
    fn is_delivered(&self, broadcast: &Held) -> bool {
        broadcast.stamp.get(broadcast.from) <= self.delivered.get(broadcast.from)
    }

    /// Returns whether the broadcast is its sender's next one, and all of its causes were
    /// delivered.
    fn is_deliverable(&self, broadcast: &Held) -> bool {
        let is_ready = |(node, sent): (NodeId, u32)| {
            if node == broadcast.from {
                sent == self.delivered.get(node) + 1
            } else {
                sent <= self.delivered.get(node)
            }
        };
        broadcast.stamp.iter().all(is_ready)
    }

    /// Like `is_deliverable`, but with the enabled bug applied.
    fn may_deliver(&self, protocol: &Clocks, broadcast: &Held, out: &mut Out) -> bool {
        if self.is_deliverable(broadcast) {
            return true;
        }
        let mut stamp = broadcast.stamp.iter();
        let is_seen = |(node, sent)| node == broadcast.from || sent <= self.delivered.get(node);
        let is_next_of_sender =
            broadcast.stamp.get(broadcast.from) == self.delivered.get(broadcast.from) + 1;
        let buggy = match protocol.bug {
            Some(Bug::VectorGap) => stamp.all(is_seen) && !self.is_delivered(broadcast),
            Some(Bug::FifoOnly) => is_next_of_sender,
            Some(Bug::DeliversAgain) => self.is_delivered(broadcast),
            _ => false,
        };
        if let Some(bug) = protocol.bug.filter(|_| buggy) {
            out.mark(bug.name());
        }
        buggy
    }
}

impl Held {
    /// Returns the id of its send event.
    fn event(&self) -> EventId {
        EventId { node: self.from, number: self.number }
    }
}
