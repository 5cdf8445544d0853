//! A node's mailbox: the messages on their way to it, and what its links promise.

use serde::{Deserialize, Serialize};

use crate::lists::each;
use crate::protocol::{Data, NodeId};

/// What the links between nodes promise. The verdict prints it.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum Links {
    /// Messages overtake each other; each is delivered at most once. Never delivering is allowed,
    /// so loss is free.
    #[default]
    Unordered,
    /// Messages from one node to another arrive in the order they were sent; losing one takes a
    /// `Drop`.
    Fifo,
    /// A message once sent can be delivered at any later time, any number of times: loss,
    /// duplication and reordering without a budget.
    Set,
}

impl Links {
    /// The promise in words, for verdicts.
    pub fn in_words(self) -> &'static str {
        match self {
            Links::Unordered => "unordered links: any order, any delay, each message at most once",
            Links::Fifo => "FIFO links: in order between two nodes, none lost unless dropped",
            Links::Set => "set links: any order, any loss, any number of copies",
        }
    }
}

/// A message on its way, and who sent it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Letter<M> {
    /// Who sent it.
    pub from: NodeId,
    /// What it says.
    pub message: M,
}

/// The messages on their way to one node, in a normal form: two mailboxes that allow the same
/// deliveries are equal.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Mailbox<M> {
    /// By sender and content; on FIFO links by sender and then in the order sent.
    letters: Vec<Letter<M>>,
}

impl<M> Default for Mailbox<M> {
    fn default() -> Self {
        Mailbox { letters: Vec::new() }
    }
}

impl<M: Data> Mailbox<M> {
    /// Every letter in it, copies included.
    pub fn letters(&self) -> &[Letter<M>] {
        &self.letters
    }

    /// The same letters with their messages converted, in the same order.
    pub(crate) fn map<N>(&self, message: impl Fn(&M) -> N) -> Mailbox<N> {
        let letter = |it: &Letter<M>| Letter { from: it.from, message: message(&it.message) };
        Mailbox { letters: each(&self.letters, letter) }
    }

    /// Whether nothing is on its way.
    pub fn is_empty(&self) -> bool {
        self.letters.is_empty()
    }

    /// Puts a letter in. On set links a second copy changes nothing.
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

    /// The letters that can be delivered now: each content once, in order.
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

    /// The message as it was sent, if it can be delivered now. Whoever asks may know it from a file.
    pub(crate) fn ready(&self, links: Links, from: NodeId, message: &M) -> Option<&M> {
        self.position(links, from, message).map(|at| &self.letters[at].message)
    }

    /// Takes one copy of a letter that can be delivered out of the box; on set links it stays.
    /// Says whether it was there.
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

    /// Adds a copy of a letter that can be delivered; on FIFO links right behind the head.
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

/// Messages that have arrived and that their nodes [defer](crate::Protocol::defers), in the order in
/// which they arrived.
#[derive(Debug)]
pub(crate) struct Deferred<T> {
    links: Links,
    /// To whom, from whom, and what.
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

    /// Whether a message that arrives has to wait for one before it.
    #[inline]
    pub(crate) fn hold_back(&self, to: NodeId, from: NodeId) -> bool {
        let mut before = self.letters.iter();
        self.links == Links::Fifo && before.any(|other| (other.0, other.1) == (to, from))
    }

    pub(crate) fn put(&mut self, to: NodeId, from: NodeId, what: T) {
        self.letters.push((to, from, what));
    }

    /// The place of the first that is taken now, if one is. On FIFO links none overtakes another.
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
