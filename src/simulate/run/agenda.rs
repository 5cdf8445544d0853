//! What is due in a run, and when.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::protocol::{ClientId, NodeId};

/// Everything that is due, the next thing first.
///
/// A few things are due soon, and most that is put on the agenda (messages) is due among those: they
/// are kept in a list, where little has to move. The others wait in a heap.
pub(in crate::simulate) struct Agenda {
    /// What is due before anything in `later`, the next thing last.
    soon: Vec<AgendaEntry>,
    later: BinaryHeap<Reverse<AgendaEntry>>,
    order: u64,
}

/// Something that is due: when, and what.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct AgendaEntry {
    /// Its moment in the upper half, and in the lower its order among what is due then. No two are the
    /// same, and one comparison tells which comes first.
    when: u128,
    due: Due,
}

/// The most things that are kept in a list.
const SOON: usize = 64;

impl Agenda {
    pub(in crate::simulate) fn new() -> Agenda {
        Agenda { soon: Vec::new(), later: BinaryHeap::new(), order: 0 }
    }

    /// Puts something on it. What is due at one moment goes in the order in which it was put.
    #[inline]
    pub(in crate::simulate) fn put(&mut self, at: u64, due: Due) {
        let order = self.take_number();
        self.put_as(at, order, due);
    }

    /// Puts something on it whose number was taken before.
    #[inline(always)]
    pub(in crate::simulate) fn put_as(&mut self, at: u64, order: u64, due: Due) {
        let when = u128::from(at) << 64 | u128::from(order);
        let entry = AgendaEntry { when, due };
        let is_later = self.soon.first().is_some_and(|last| last.when < when);
        if is_later && !self.later.is_empty() {
            return self.later.push(Reverse(entry));
        }
        let before = self.soon.iter().rposition(|other| other.when >= when);
        self.soon.insert(before.map_or(0, |at| at + 1), entry);
        if self.soon.len() > SOON {
            // The later half waits.
            self.later.extend(self.soon.drain(..SOON / 2).map(Reverse));
        }
    }

    /// Takes the number of something that is put on it now or later.
    #[inline]
    pub(in crate::simulate) fn take_number(&mut self) -> u64 {
        self.order += 1;
        self.order
    }

    /// Returns everything that is due, in order.
    pub(in crate::simulate) fn all(&self) -> impl Iterator<Item = Due> {
        let mut entries = self.soon.clone();
        entries.extend(self.later.iter().map(|Reverse(entry)| entry));
        entries.sort_unstable();
        entries.into_iter().map(|entry| entry.due)
    }

    /// Takes the next thing off that is due by then: when it is, its number, and what it is.
    #[inline]
    pub(in crate::simulate) fn pop(&mut self, end: u64) -> Option<(u64, u64, Due)> {
        let AgendaEntry { when, due } = *self.soon.last()?;
        let (at, order) = ((when >> 64) as u64, when as u64);
        if at > end {
            return None;
        }
        self.soon.pop();
        if self.soon.is_empty() {
            let next = (0..SOON / 2).map_while(|_| self.later.pop());
            self.soon.extend(next.map(|Reverse(entry)| entry));
            self.soon.reverse();
        }
        Some((at, order, due))
    }
}

/// What is on a run's agenda.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::simulate) enum Due {
    /// A message arrives, or turns out lost.
    Arrive { to: NodeId, from: NodeId, delivery: Delivery, slot: u32 },
    /// A timer fires, if the setting of that number is in force.
    Fire { node: NodeId, timer: u32 },
    /// A client asks its next request, if it has not thought of asking at another time since.
    Ask(ClientId),
    /// The plan's fault with this index begins.
    Begin(u32),
    /// The plan's fault with this index ends.
    End(u32),
    /// The stormy phase is over.
    Heal,
}

/// What becomes of a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::simulate) enum Delivery {
    Arrives,
    Lost,
    Cut,
}

#[cfg(test)]
mod tests {
    use rand::rand_core::Rng;

    use super::*;
    use crate::random::{Purpose, below, stream};

    #[test]
    fn what_is_due_comes_by_its_moment_and_then_in_the_order_in_which_it_was_put() {
        let mut draws = stream(8, 0, Purpose::Run);
        for most in [1, 3, 64, 65, 200, 2_000] {
            let mut agenda = Agenda::new();
            let (mut now, mut put, mut waiting) = (0, 0, std::collections::BTreeSet::new());
            for _ in 0..20_000 {
                if waiting.len() < most && draws.next_u64() % 9 < 5 {
                    let at = now + below(&mut draws, [2, 50, 10_000][put % 3]);
                    agenda.put(at, Due::Begin(put as u32));
                    waiting.insert((at, put));
                    put += 1;
                } else {
                    let expected = waiting.pop_first();
                    let next = agenda.pop(u64::MAX).map(|(at, _, due)| match due {
                        Due::Begin(number) => (at, number as usize),
                        _ => unreachable!("nothing else was put"),
                    });
                    assert_eq!(next, expected);
                    now = expected.map_or(now, |(at, _)| at);
                }
            }
        }
    }
}
