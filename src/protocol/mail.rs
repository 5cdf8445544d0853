//! The messages in flight to a node, and the delivery guarantees of links.

use serde::{Deserialize, Serialize};

use crate::lists::each;
use crate::protocol::{Data, NodeId};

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
    /// [`drops`](crate::Faults::drops).
    #[doc(alias("ordered", "TCP"))]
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
pub struct Letter<M> {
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
    letters: Vec<Letter<M>>,
}

impl<M> Default for Mailbox<M> {
    fn default() -> Self {
        Mailbox { letters: Vec::new() }
    }
}

impl<M: Data> Mailbox<M> {
    /// Returns all messages, including duplicates.
    pub fn letters(&self) -> &[Letter<M>] {
        &self.letters
    }

    /// Converts each message, and keeps the order.
    pub(crate) fn map<N>(&self, message: impl Fn(&M) -> N) -> Mailbox<N> {
        let letter = |it: &Letter<M>| Letter { from: it.from, message: message(&it.message) };
        Mailbox { letters: each(&self.letters, letter) }
    }

    /// Returns whether no message is in flight.
    pub fn is_empty(&self) -> bool {
        self.letters.is_empty()
    }

    /// Adds a message. On set links, a duplicate changes nothing.
    pub(crate) fn put(&mut self, links: Links, from: NodeId, message: M) {
        let letter = Letter { from, message };
        let at = match links {
            Links::Fifo => self.letters.partition_point(|other| other.from <= from),
            Links::Unordered => self.letters.partition_point(|other| *other < letter),
            Links::Set => match self.letters.binary_search(&letter) {
                Ok(_) => return,
                Err(at) => at,
            },
        };
        self.letters.insert(at, letter);
    }

    /// Returns the distinct messages that can be delivered now, in order.
    pub(crate) fn deliverable(&self, links: Links) -> impl Iterator<Item = &Letter<M>> {
        let mut last: Option<&Letter<M>> = None;
        self.letters.iter().filter(move |letter| {
            let new = match links {
                Links::Fifo => last.is_none_or(|last| last.from != letter.from),
                Links::Unordered | Links::Set => last != Some(*letter),
            };
            last = Some(letter);
            new
        })
    }

    /// Returns the stored message that equals `message`, if it can be delivered now. The argument
    /// may come from a file and lack the original's contents.
    pub(crate) fn ready(&self, links: Links, from: NodeId, message: &M) -> Option<&M> {
        self.position(links, from, message).map(|at| &self.letters[at].message)
    }

    /// Removes one copy of a deliverable message, except on set links. Returns whether it was
    /// there.
    pub(crate) fn take(&mut self, links: Links, from: NodeId, message: &M) -> bool {
        match (self.position(links, from, message), links) {
            (Some(at), Links::Unordered | Links::Fifo) => {
                self.letters.remove(at);
                true
            }
            (found, Links::Set) => found.is_some(),
            (None, Links::Unordered | Links::Fifo) => false,
        }
    }

    /// Duplicates a deliverable message. On FIFO links, the copy directly follows the original.
    pub(crate) fn copy(&mut self, links: Links, from: NodeId, message: &M) -> bool {
        match (self.position(links, from, message), links) {
            (Some(at), Links::Unordered | Links::Fifo) => {
                self.letters.insert(at + 1, self.letters[at].clone());
                true
            }
            (found, Links::Set) => found.is_some(),
            (None, Links::Unordered | Links::Fifo) => false,
        }
    }

    fn position(&self, links: Links, from: NodeId, message: &M) -> Option<usize> {
        match links {
            Links::Fifo => {
                let head = self.letters.partition_point(|other| other.from < from);
                let letter = self.letters.get(head)?;
                (letter.from == from && letter.message == *message).then_some(head)
            }
            Links::Unordered | Links::Set => self
                .letters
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
    letters: Vec<(NodeId, NodeId, T)>,
}

impl<T> Deferred<T> {
    pub(crate) fn none(links: Links) -> Deferred<T> {
        Deferred { links, letters: Vec::new() }
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.letters.is_empty()
    }

    /// Whether a new message must wait for an earlier one on the same link.
    #[inline]
    pub(crate) fn hold_back(&self, to: NodeId, from: NodeId) -> bool {
        let mut before = self.letters.iter();
        self.links == Links::Fifo && before.any(|other| (other.0, other.1) == (to, from))
    }

    pub(crate) fn put(&mut self, to: NodeId, from: NodeId, what: T) {
        self.letters.push((to, from, what));
    }

    /// Returns the index of the first message that its receiver takes now, respecting FIFO order.
    pub(crate) fn first(&self, taken: impl Fn(NodeId, NodeId, &T) -> bool) -> Option<usize> {
        let mut held = Vec::new();
        self.letters.iter().position(|(to, from, what)| {
            if held.contains(&(*to, *from)) {
                return false;
            }
            let taken = taken(*to, *from, what);
            if !taken && self.links == Links::Fifo {
                held.push((*to, *from));
            }
            taken
        })
    }

    /// Returns receiver, sender and message of each, the oldest first.
    pub(crate) fn letters(&self) -> &[(NodeId, NodeId, T)] {
        &self.letters
    }

    pub(crate) fn take(&mut self, place: usize) -> (NodeId, NodeId, T) {
        self.letters.remove(place)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: NodeId = NodeId(0);
    const B: NodeId = NodeId(1);

    fn filled(links: Links) -> Mailbox<&'static str> {
        let mut mail = Mailbox::default();
        for (from, message) in [(B, "y"), (A, "z"), (A, "x"), (A, "z")] {
            mail.put(links, from, message);
        }
        mail
    }

    #[test]
    fn what_can_be_delivered_depends_on_the_links() {
        for (links, expected) in [
            (Links::Unordered, vec![(A, "x"), (A, "z"), (B, "y")]),
            (Links::Fifo, vec![(A, "z"), (B, "y")]),
            (Links::Set, vec![(A, "x"), (A, "z"), (B, "y")]),
        ] {
            let mail = filled(links);
            let found: Vec<_> =
                mail.deliverable(links).map(|letter| (letter.from, letter.message)).collect();
            assert_eq!(found, expected, "{links:?}");
        }
    }

    #[test]
    fn a_letter_is_consumed_once_a_copy_except_on_set_links() {
        for (links, times) in [(Links::Unordered, 2), (Links::Fifo, 1), (Links::Set, 5)] {
            let mut mail = filled(links);
            let taken = (0..5).take_while(|_| mail.take(links, A, &"z")).count();
            assert_eq!(taken, times, "{links:?}");
        }
    }

    #[test]
    fn a_deferred_message_holds_back_those_behind_it_on_fifo_links_alone() {
        for (links, held, first) in [(Links::Unordered, false, 1), (Links::Fifo, true, 3)] {
            let mut deferred = Deferred::none(links);
            for (to, from, what) in [(A, B, "no"), (A, B, "x"), (B, B, "no"), (A, A, "y")] {
                deferred.put(to, from, what);
            }
            assert_eq!(deferred.hold_back(A, B), held, "{links:?}");
            assert!(!deferred.hold_back(B, A), "{links:?}");
            assert_eq!(deferred.first(|_, _, what| *what != "no"), Some(first), "{links:?}");
            assert_eq!(deferred.first(|_, _, _| false), None);
            assert_eq!(deferred.take(1), (A, B, "x"));
        }
    }

    #[test]
    fn the_order_of_sending_shows_only_on_fifo_links() {
        for (links, equal) in [(Links::Unordered, true), (Links::Set, true), (Links::Fifo, false)] {
            let (mut one, mut other) = (Mailbox::default(), Mailbox::default());
            for message in ["p", "q"] {
                one.put(links, A, message);
            }
            for message in ["q", "p"] {
                other.put(links, A, message);
            }
            assert_eq!(one == other, equal, "{links:?}");
        }
    }
}
