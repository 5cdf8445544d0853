//! The messages in flight to a node, and the delivery guarantees of links.

use serde::{Deserialize, Serialize};

use crate::protocol::{Data, NodeId};
use crate::util::lists::map_vec;

/// The delivery guarantees of the network. They are printed with every verdict.
#[doc(alias = "Network")]
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum Links {
    /// Messages arrive in any order, each at most once. A message may be delayed forever, so safety
    /// checks cover message loss without a budget of drops.
    #[doc(alias = "unordered_nonduplicating")]
    #[default]
    Unordered,
    /// Messages from one node to another arrive in the order sent. Losing one requires a budget of
    /// [`drops`](crate::Faults::drops), and the next one then still arrives. For TCP, use
    /// [`Scenario::with_tcp`](crate::Scenario::with_tcp).
    #[doc(alias = "ordered")]
    Fifo,
    /// A sent message can be delivered at any later time, any number of times, like the message set
    /// of a TLA+ specification. Loss, duplication and reordering need no budget.
    #[doc(alias = "unordered_duplicating")]
    Set,
}

impl Links {
    /// Describes the guarantees for a report.
    pub fn in_words(self) -> &'static str {
        match self {
            Links::Unordered => "unordered links: any order, any delay, each message at most once",
            Links::Fifo => "FIFO links: in order between two nodes, none lost unless dropped",
            Links::Set => "set links: any order, any loss, any number of copies",
        }
    }
}

/// A message in flight and its sender.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Envelope<M> {
    /// The sender.
    pub from: NodeId,
    /// The message.
    pub message: M,
}

/// The messages in flight to one node, in a canonical form: two mailboxes that allow the same
/// deliveries are equal.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Mailbox<M> {
    /// Sorted by sender, then by content or, on FIFO links, in the order sent.
    envelopes: Vec<Envelope<M>>,
}

impl<M> Default for Mailbox<M> {
    fn default() -> Self {
        Mailbox { envelopes: Vec::new() }
    }
}

impl<M: Data> Mailbox<M> {
    /// Returns all messages, including duplicates.
    pub fn envelopes(&self) -> &[Envelope<M>] {
        &self.envelopes
    }

    /// Returns the sender and the content of each message.
    pub(crate) fn messages(&self) -> impl Iterator<Item = (NodeId, &M)> {
        self.envelopes.iter().map(|envelope| (envelope.from, &envelope.message))
    }

    /// Converts each message, and keeps the order.
    pub(crate) fn map<N>(&self, message: impl Fn(&M) -> N) -> Mailbox<N> {
        let envelope =
            |old: &Envelope<M>| Envelope { from: old.from, message: message(&old.message) };
        Mailbox { envelopes: map_vec(&self.envelopes, envelope) }
    }

    /// Returns whether no message is in flight.
    pub fn is_empty(&self) -> bool {
        self.envelopes.is_empty()
    }

    /// Removes all but the first `count` messages.
    pub(crate) fn truncate(&mut self, count: usize) {
        self.envelopes.truncate(count);
    }

    /// Adds a message. On set links, a duplicate changes nothing.
    pub(crate) fn insert(&mut self, links: Links, from: NodeId, message: M) {
        let envelope = Envelope { from, message };
        let index = match links {
            Links::Fifo => self.envelopes.partition_point(|other| other.from <= from),
            Links::Unordered => self.envelopes.partition_point(|other| *other < envelope),
            Links::Set => match self.envelopes.binary_search(&envelope) {
                Ok(_) => return,
                Err(index) => index,
            },
        };
        self.envelopes.insert(index, envelope);
    }

    /// Returns the distinct messages that can be delivered now, in order.
    pub(crate) fn deliverable(&self, links: Links) -> impl Iterator<Item = &Envelope<M>> {
        let mut last: Option<&Envelope<M>> = None;
        self.envelopes.iter().filter(move |envelope| {
            let is_new = match links {
                Links::Fifo => last.is_none_or(|last| last.from != envelope.from),
                Links::Unordered | Links::Set => last != Some(*envelope),
            };
            last = Some(envelope);
            is_new
        })
    }

    /// Returns the stored message that equals `message`, if it can be delivered now. The argument
    /// may come from a file and lack the original's contents.
    pub(crate) fn get_deliverable(&self, links: Links, from: NodeId, message: &M) -> Option<&M> {
        self.position(links, from, message).map(|index| &self.envelopes[index].message)
    }

    /// Removes one copy of a deliverable message, except on set links. Returns whether it was
    /// there.
    pub(crate) fn take(&mut self, links: Links, from: NodeId, message: &M) -> bool {
        match (self.position(links, from, message), links) {
            (Some(index), Links::Unordered | Links::Fifo) => {
                self.envelopes.remove(index);
                true
            }
            (found, Links::Set) => found.is_some(),
            (None, Links::Unordered | Links::Fifo) => false,
        }
    }

    /// Removes one copy of a message, whatever the links allow.
    pub(crate) fn remove(&mut self, from: NodeId, message: &M) {
        let index = self.messages().position(|other| other == (from, message));
        if let Some(index) = index {
            self.envelopes.remove(index);
        }
    }

    /// Duplicates a deliverable message. On FIFO links, the copy directly follows the original.
    pub(crate) fn duplicate(&mut self, links: Links, from: NodeId, message: &M) -> bool {
        match (self.position(links, from, message), links) {
            (Some(index), Links::Unordered | Links::Fifo) => {
                self.envelopes.insert(index + 1, self.envelopes[index].clone());
                true
            }
            (found, Links::Set) => found.is_some(),
            (None, Links::Unordered | Links::Fifo) => false,
        }
    }

    fn position(&self, links: Links, from: NodeId, message: &M) -> Option<usize> {
        match links {
            Links::Fifo => {
                let head = self.envelopes.partition_point(|other| other.from < from);
                let envelope = self.envelopes.get(head)?;
                (envelope.from == from && envelope.message == *message).then_some(head)
            }
            Links::Unordered | Links::Set => self
                .envelopes
                .binary_search_by(|other| {
                    other.from.cmp(&from).then_with(|| other.message.cmp(message))
                })
                .ok(),
        }
    }
}

/// Messages that their receivers have [deferred](crate::Protocol::defers), in order of arrival.
#[derive(Debug)]
pub(crate) struct Deferred<T> {
    links: Links,
    /// Receiver, sender and message.
    envelopes: Vec<(NodeId, NodeId, T)>,
}

impl<T> Deferred<T> {
    pub(crate) fn new(links: Links) -> Deferred<T> {
        Deferred { links, envelopes: Vec::new() }
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.envelopes.is_empty()
    }

    /// Whether a new message must wait for an earlier one on the same link.
    #[inline]
    pub(crate) fn is_blocked(&self, to: NodeId, from: NodeId) -> bool {
        let mut before = self.envelopes.iter();
        self.links == Links::Fifo && before.any(|other| (other.0, other.1) == (to, from))
    }

    pub(crate) fn insert(&mut self, to: NodeId, from: NodeId, message: T) {
        self.envelopes.push((to, from, message));
    }

    /// Returns the index of the first message that its receiver takes now, respecting FIFO order.
    pub(crate) fn first_ready(
        &self,
        accepts: impl Fn(NodeId, NodeId, &T) -> bool,
    ) -> Option<usize> {
        let mut blocked = Vec::new();
        self.envelopes.iter().position(|(to, from, message)| {
            if blocked.contains(&(*to, *from)) {
                return false;
            }
            let accepts = accepts(*to, *from, message);
            if !accepts && self.links == Links::Fifo {
                blocked.push((*to, *from));
            }
            accepts
        })
    }

    /// Returns receiver, sender and message of each, the oldest first.
    pub(crate) fn envelopes(&self) -> &[(NodeId, NodeId, T)] {
        &self.envelopes
    }

    pub(crate) fn take(&mut self, index: usize) -> (NodeId, NodeId, T) {
        self.envelopes.remove(index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: NodeId = NodeId(0);
    const B: NodeId = NodeId(1);

    fn filled(links: Links) -> Mailbox<&'static str> {
        let mut mailbox = Mailbox::default();
        for (from, message) in [(B, "y"), (A, "z"), (A, "x"), (A, "z")] {
            mailbox.insert(links, from, message);
        }
        mailbox
    }

    #[test]
    fn deliverable_messages_depend_on_the_links() {
        for (links, expected) in [
            (Links::Unordered, vec![(A, "x"), (A, "z"), (B, "y")]),
            (Links::Fifo, vec![(A, "z"), (B, "y")]),
            (Links::Set, vec![(A, "x"), (A, "z"), (B, "y")]),
        ] {
            let mailbox = filled(links);
            let found: Vec<_> = mailbox
                .deliverable(links)
                .map(|envelope| (envelope.from, envelope.message))
                .collect();
            assert_eq!(found, expected, "{links:?}");
        }
    }

    #[test]
    fn each_copy_is_delivered_once_except_on_set_links() {
        for (links, times) in [(Links::Unordered, 2), (Links::Fifo, 1), (Links::Set, 5)] {
            let mut mailbox = filled(links);
            let taken = (0..5).take_while(|_| mailbox.take(links, A, &"z")).count();
            assert_eq!(taken, times, "{links:?}");
        }
    }

    #[test]
    fn deferred_message_blocks_later_ones_only_on_fifo_links() {
        for (links, blocked, first) in [(Links::Unordered, false, 1), (Links::Fifo, true, 3)] {
            let mut deferred = Deferred::new(links);
            for (to, from, message) in [(A, B, "no"), (A, B, "x"), (B, B, "no"), (A, A, "y")] {
                deferred.insert(to, from, message);
            }
            assert_eq!(deferred.is_blocked(A, B), blocked, "{links:?}");
            assert!(!deferred.is_blocked(B, A), "{links:?}");
            assert_eq!(
                deferred.first_ready(|_, _, message| *message != "no"),
                Some(first),
                "{links:?}"
            );
            assert_eq!(deferred.first_ready(|_, _, _| false), None);
            assert_eq!(deferred.take(1), (A, B, "x"));
        }
    }

    #[test]
    fn send_order_matters_only_on_fifo_links() {
        for (links, equal) in [(Links::Unordered, true), (Links::Set, true), (Links::Fifo, false)] {
            let (mut one, mut other) = (Mailbox::default(), Mailbox::default());
            for message in ["p", "q"] {
                one.insert(links, A, message);
            }
            for message in ["q", "p"] {
                other.insert(links, A, message);
            }
            assert_eq!(one == other, equal, "{links:?}");
        }
    }
}
