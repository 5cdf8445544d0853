//! The event queue of a run.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::protocol::{ClientId, NodeId};

/// The scheduled events, ordered by time.
///
/// Most new events (messages) are due soon. The earliest events are therefore kept in a short
/// sorted list, where insertion is cheap, and the rest in a heap.
pub(in crate::simulate) struct EventQueue {
    /// The events due before everything in `later`, with the next one last.
    soon: Vec<QueueEntry>,
    later: BinaryHeap<Reverse<QueueEntry>>,
    seq: u64,
}

/// An event and its time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct QueueEntry {
    /// The time in the upper half and a unique sequence number in the lower, so that one comparison
    /// orders two entries.
    key: u128,
    event: SimEvent,
}

/// The maximum length of `soon`.
const MAX_SOON: usize = 64;

impl EventQueue {
    pub(in crate::simulate) fn new() -> EventQueue {
        EventQueue { soon: Vec::new(), later: BinaryHeap::new(), seq: 0 }
    }

    /// Schedules an event. Events with the same time are processed in insertion order.
    #[inline]
    pub(in crate::simulate) fn push(&mut self, at: u64, event: SimEvent) {
        let seq = self.next_seq();
        self.push_with_seq(at, seq, event);
    }

    /// Schedules an event with a sequence number from an earlier call to `next_seq`.
    #[inline(always)]
    pub(in crate::simulate) fn push_with_seq(&mut self, at: u64, seq: u64, event: SimEvent) {
        let key = u128::from(at) << 64 | u128::from(seq);
        let entry = QueueEntry { key, event };
        let is_later = self.soon.first().is_some_and(|last| last.key < key);
        if is_later && !self.later.is_empty() {
            return self.later.push(Reverse(entry));
        }
        let before = self.soon.iter().rposition(|other| other.key >= key);
        self.soon.insert(before.map_or(0, |at| at + 1), entry);
        if self.soon.len() > MAX_SOON {
            // Move the later half to the heap.
            self.later.extend(self.soon.drain(..MAX_SOON / 2).map(Reverse));
        }
    }

    #[inline]
    pub(in crate::simulate) fn len(&self) -> usize {
        self.soon.len() + self.later.len()
    }

    /// Returns the next sequence number.
    #[inline]
    pub(in crate::simulate) fn next_seq(&mut self) -> u64 {
        self.seq += 1;
        self.seq
    }

    /// Reserves `count` sequence numbers, and returns the first.
    pub(in crate::simulate) fn reserve(&mut self, count: u64) -> u64 {
        self.seq += count;
        self.seq + 1 - count
    }

    /// Returns everything that is due, in order.
    pub(in crate::simulate) fn all(&self) -> impl Iterator<Item = SimEvent> {
        let mut entries = self.soon.clone();
        entries.extend(self.later.iter().map(|Reverse(entry)| entry));
        entries.sort_unstable();
        entries.into_iter().map(|entry| entry.event)
    }

    /// Moves the messages that arrive after `latest` to that time, in their order.
    pub(in crate::simulate) fn deliver_by(&mut self, latest: u64) {
        let entries = Vec::from_iter(std::iter::from_fn(|| self.pop(u64::MAX)));
        for (at, seq, event) in entries {
            match event {
                SimEvent::Arrive { .. } if at > latest => self.push(latest, event),
                _ => self.push_with_seq(at, seq, event),
            }
        }
    }

    /// Removes the next event if it is due by `end`. Returns its time, sequence number and content.
    #[inline]
    pub(in crate::simulate) fn pop(&mut self, end: u64) -> Option<(u64, u64, SimEvent)> {
        let QueueEntry { key, event } = *self.soon.last()?;
        let at = (key >> 64) as u64;
        let seq = key as u64;
        if at > end {
            return None;
        }
        self.soon.pop();
        if self.soon.is_empty() {
            let next = (0..MAX_SOON / 2).map_while(|_| self.later.pop());
            self.soon.extend(next.map(|Reverse(entry)| entry));
            self.soon.reverse();
        }
        Some((at, seq, event))
    }
}

/// A scheduled event.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::simulate) enum SimEvent {
    /// A message arrives or is dropped.
    Arrive { to: NodeId, from: NodeId, delivery: Delivery, slot: u32 },
    /// A timer fires, unless it has been reset or cancelled.
    Fire { node: NodeId, timer: u32 },
    /// A client sends its next request, unless it has been rescheduled.
    Request(ClientId),
    /// The plan's fault with this index begins.
    Begin(u32),
    /// The plan's fault with this index ends.
    End(u32),
    /// A node that the scenario's prefix has crashed restarts.
    Restart(NodeId),
    /// The fault phase ends.
    Heal,
    /// The segments of a TCP connection that has stalled arrive.
    Resume { from: NodeId, to: NodeId },
    /// A TCP connection fails, if its peer is still unreachable.
    GiveUp { from: NodeId, to: NodeId },
}

/// Whether a message arrives, is lost at random, or is cut by a partition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::simulate) enum Delivery {
    Arrives,
    /// It arrives, and is duplicated just before. On a FIFO link only the first message can be
    /// duplicated, so the step cannot be taken earlier. The copy is the next message on the link.
    Duplicated,
    Lost,
    Cut,
}

impl Delivery {
    /// Returns whether the message reaches its receiver.
    pub(in crate::simulate) fn arrives(self) -> bool {
        matches!(self, Delivery::Arrives | Delivery::Duplicated)
    }
}

#[cfg(test)]
mod tests {
    use rand::rand_core::Rng;

    use super::*;
    use crate::util::random::{Purpose, below, stream};

    #[test]
    fn events_pop_by_time_then_insertion_order() {
        let mut rng = stream(8, 0, Purpose::Run);
        for max in [1, 3, 64, 65, 200, 2_000] {
            let mut queue = EventQueue::new();
            let mut now = 0;
            let mut pushed = 0;
            let mut waiting = std::collections::BTreeSet::new();
            for _ in 0..20_000 {
                if waiting.len() < max && rng.next_u64() % 9 < 5 {
                    let at = now + below(&mut rng, [2, 50, 10_000][pushed % 3]);
                    queue.push(at, SimEvent::Begin(pushed as u32));
                    waiting.insert((at, pushed));
                    pushed += 1;
                } else {
                    let expected = waiting.pop_first();
                    let next = queue.pop(u64::MAX).map(|(at, _, event)| match event {
                        SimEvent::Begin(number) => (at, number as usize),
                        _ => unreachable!("nothing else was put"),
                    });
                    assert_eq!(next, expected);
                    now = expected.map_or(now, |(at, _)| at);
                }
            }
        }
    }
}
