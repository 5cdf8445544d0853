//! The messages in flight on one link, in a run that may have a million steps.
//!
//! The semantics are those of `Mailbox`, with two differences. Clones share structure. And a
//! message is lost or duplicated only when a delivery requires it; `witness` inserts those steps.

use std::rc::Rc;

use super::chain::Chain;
use crate::protocol::Links;
use crate::system::untyped::{AnyScenario, Value};

/// Links that differ in more messages than this count as different. That costs time, but does not
/// affect the result.
const MAX_COMPARED: usize = 256;

/// The link faults that a scenario allows in exploration or simulation.
#[derive(Clone, Copy)]
pub(in crate::conformance) struct LinkFaults {
    pub(super) in_order: bool,
    pub(super) loses: bool,
    pub(in crate::conformance) duplicates: bool,
}

impl LinkFaults {
    pub(in crate::conformance) fn new(scenario: &AnyScenario) -> LinkFaults {
        let faults = scenario.faults;
        let kinds = scenario.simulated_faults();
        let in_order = scenario.links == Links::Fifo;
        LinkFaults {
            in_order,
            loses: !in_order
                || scenario.allows_loss()
                || scenario.has_explicit_kinds() && kinds.crashes,
            duplicates: scenario.links == Links::Set || faults.duplicates > 0 || kinds.duplication,
        }
    }

    pub(super) fn describe(self) -> String {
        format!(
            "messages arrive {}, {}, {}",
            if self.in_order { "in order" } else { "in any order" },
            if self.loses { "may be lost" } else { "are never lost" },
            if self.duplicates { "and may be duplicated" } else { "and are never duplicated" }
        )
    }
}

/// A message in flight, with cached properties.
pub(super) struct Payload {
    pub(super) message: Value,
    pub(super) digest: u64,
    /// Its key for each form of line that may match it.
    pub(super) keys: Vec<u64>,
    /// Whether its delivery always has a line.
    pub(super) delivery_logged: bool,
}

impl Payload {
    pub(super) fn same_message(&self, other: &Payload) -> bool {
        self.digest == other.digest && self.message == other.message
    }
}

/// A message with its sequence number on the link, from 1.
#[derive(Clone)]
pub(super) struct QueueEntry {
    pub(super) payload: Rc<Payload>,
    pub(super) seq: u32,
}

#[derive(Clone, Default)]
pub(super) struct Channel {
    /// The messages that may arrive unlogged, and those that may not. FIFO links use only the
    /// first.
    pub(super) queues: [Chain<QueueEntry>; 2],
    /// How many were sent.
    pub(super) sent: u32,
    /// The latest stamp that has arrived.
    pub(super) last_delivered: u32,
}

impl Channel {
    /// Sends a message. No equal message has a stamp below `earliest`.
    pub(super) fn send(
        &mut self,
        faults: LinkFaults,
        payload: Rc<Payload>,
        queue: usize,
        earliest: u32,
    ) {
        let queue = &mut self.queues[queue];
        if faults.duplicates && !faults.in_order {
            let mut recent = queue.iter().take_while(|entry| entry.seq >= earliest);
            let same = recent.position(|entry| entry.payload.same_message(&payload));
            drop(recent);
            same.into_iter().for_each(|newer| queue.splice(newer, 1));
        }
        self.sent += 1;
        queue.push(QueueEntry { payload, seq: self.sent });
    }

    /// Returns whether the message with `seq` can arrive next.
    pub(super) fn is_ready(&self, faults: LinkFaults, seq: u32) -> bool {
        faults.loses || seq <= self.last_delivered + 1
    }

    /// Delivers the message with `seq`.
    pub(super) fn deliver(&mut self, faults: LinkFaults, queue: usize, seq: u32) {
        self.last_delivered = self.last_delivered.max(seq);
        let queue = &mut self.queues[queue];
        if faults.duplicates && !faults.in_order {
            return;
        }
        let newer = queue.iter().take_while(|entry| entry.seq > seq).count();
        if faults.in_order {
            queue.splice(newer + usize::from(faults.duplicates), usize::MAX)
        } else {
            queue.splice(newer, 1)
        }
    }

    /// Returns whether this link can deliver everything that `other` can.
    pub(super) fn covers(&self, other: &Channel, faults: LinkFaults) -> bool {
        if faults.in_order {
            let [ours, theirs] = [self, other].map(|link| &link.queues[0]);
            let same = |(left, right): (&QueueEntry, &QueueEntry)| {
                left.payload.same_message(&right.payload)
                    && (left.seq > self.last_delivered) == (right.seq > other.last_delivered)
            };
            return ours.len() == theirs.len() && ours.iter().zip(theirs.iter()).all(same);
        }
        let queues = || self.queues.iter().zip(&other.queues);
        queues().all(|(ours, theirs)| ours.len() >= theirs.len())
            && queues().all(|(ours, theirs)| {
                ours.unshared_prefixes(theirs, MAX_COMPARED).is_some_and(|[mut ours, theirs]| {
                    theirs.iter().all(|wanted| {
                        let found = ours
                            .iter()
                            .position(|entry| entry.payload.same_message(&wanted.payload));
                        found.map(|at| ours.remove(at)).is_some()
                    })
                })
            })
    }
}
