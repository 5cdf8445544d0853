//! Delivers obsolete messages ([`Protocol::ignores`]) at once, instead of in every order.
//!
//! Such a delivery is checked to have no effect, so a counterexample is a real run whatever the
//! protocol claims. A pass also needs the message to have no effect at any later time, which
//! `verify_obsolete` proves.

use std::collections::btree_map::{BTreeMap, Entry};

use crate::protocol::{Links, Protocol};
use crate::recovery::interned::{InFlightPayload, InternedParts, Key, RecoveryAction};
use crate::recovery::tables::PairMap;

pub(super) struct ObsoleteCache {
    /// Whether obsolete messages are delivered at once. On FIFO links they wait their turn.
    pub(super) are_flushed: bool,
    /// By node and message: 1 if it is delivered at once, and 0 if not.
    pub(super) known: PairMap,
}

impl ObsoleteCache {
    pub(super) fn new(links: Links) -> ObsoleteCache {
        ObsoleteCache { are_flushed: links != Links::Fifo, known: PairMap::default() }
    }
}

impl InternedParts<'_> {
    /// Whether the protocol claims that the node ignores the message.
    pub(super) fn is_obsolete(&self, node: u32, message_id: u32) -> bool {
        let (me, node) = self.node_of(node);
        let InFlightPayload::Message { from, message } =
            &self.messages[message_id as usize].payload
        else {
            return false;
        };
        self.scenario.protocol.ignores(*me, &node.state, *from, message)
    }

    fn can_receive(&self, node: u32, message: u32) -> bool {
        self.node_of(node).1.up && !self.defers(node, message)
    }

    fn does_nothing(&mut self, node: u32, message: u32) -> bool {
        self.call(node, RecoveryAction::Deliver(message)).iter().all(|outcome| {
            outcome.only_sends(node) && outcome.choices.is_empty() && outcome.messages.is_empty()
        })
    }

    /// Whether the message is claimed obsolete, and its delivery now has no effect.
    pub(super) fn can_flush(&mut self, node: u32, message: u32) -> bool {
        self.is_obsolete(node, message)
            && self.can_receive(node, message)
            && self.does_nothing(node, message)
    }

    /// Whether the message is delivered to the node at once.
    pub(crate) fn is_flushed(&mut self, node: u32, message: u32) -> bool {
        if let Some(known) = self.obsolete.known.get(node, message) {
            return known == 1;
        }
        let flushed = self.obsolete.are_flushed && self.can_flush(node, message);
        self.obsolete.known.insert(node, message, u32::from(flushed));
        flushed
    }

    /// Removes the obsolete messages from a state and returns them. Considers only those that
    /// `may_be_new` accepts, given the receiver's index and the message.
    pub(super) fn flush(
        &mut self,
        key: &mut Key,
        may_be_new: impl Fn(usize, u32) -> bool,
    ) -> Vec<u32> {
        let mut flushed = Vec::new();
        let mut index = key.len() - self.in_flight(key).len();
        while self.obsolete.are_flushed && index < key.len() {
            let to = self.receiver(key[index]).index();
            if may_be_new(to, key[index]) && self.is_flushed(key[to], key[index]) {
                flushed.push(key.remove(index));
            } else {
                index += 1;
            }
        }
        flushed
    }

    /// Like [`flush`](Self::flush), but returns `None` if a message was never tried on its node.
    /// Considers only the messages that were just `sent`, and those to a node that has `changed`.
    #[inline]
    pub(super) fn cached_flush(
        &self,
        key: &mut Key,
        changed: Option<usize>,
        sent: &[u32],
    ) -> Option<()> {
        let first = key.len() - self.in_flight(key).len();
        for &message in sent {
            let known = self.obsolete.known.get(key[self.receiver(message).index()], message);
            if known != Some(0)
                && let Some(index) = key[first..].iter().position(|&other| other == message)
            {
                known?;
                key.remove(first + index);
            }
        }
        let Some(to) = changed else { return Some(()) };
        for index in (first..key.len()).rev() {
            if self.receiver(key[index]).index() == to
                && self.obsolete.known.get(key[to], key[index])? == 1
            {
                key.remove(index);
            }
        }
        Some(())
    }

    /// Returns each node with each message that was delivered to it at once.
    pub(crate) fn flushed(&self) -> Vec<(u32, u32)> {
        self.obsolete
            .known
            .entries()
            .filter(|(_, flushed)| *flushed == 1)
            .map(|(pair, _)| pair)
            .collect()
    }

    /// Proves that the messages which were delivered at once could have had no effect later. If
    /// that fails, returns false, and replaces the tables with ones that deliver them in every order.
    pub(crate) fn flushed_soundly(&mut self) -> bool {
        let flushed: Vec<u32> = self.flushed().into_iter().map(|(_, message)| message).collect();
        let is_sound = flushed.is_empty() || self.verify_obsolete(&flushed).is_ok();
        if !is_sound {
            *self = InternedParts::new(self.scenario, self.invariant, self.cuts);
            self.obsolete.are_flushed = false;
        }
        is_sound
    }

    /// Proves that, in every local state of the search, each of these messages has no effect if it
    /// is claimed obsolete, and that every handler call keeps the claim.
    ///
    /// # Errors
    /// Describes the claim that fails.
    pub(crate) fn verify_obsolete(&mut self, messages: &[u32]) -> Result<(), String> {
        let mut by_receiver = vec![Vec::new(); self.scenario.nodes];
        for &message in messages {
            by_receiver[self.receiver(message).index()].push(message);
        }
        for messages in &mut by_receiver {
            messages.sort_unstable();
            messages.dedup();
        }
        // By local state: a bit for each message to its node, set if that is claimed obsolete.
        let mut claims: BTreeMap<u32, Vec<u64>> = BTreeMap::new();
        for (before, action) in self.calls() {
            let messages = &by_receiver[self.node_of(before).0.index()];
            for outcome in
                self.outcomes(before, action).iter().filter(|outcome| outcome.panicked.is_none())
            {
                for node in [before, outcome.node] {
                    if let Entry::Vacant(unknown) = claims.entry(node) {
                        unknown.insert(self.claimed(node, messages)?);
                    }
                }
                let mut words = claims[&before].iter().zip(&claims[&outcome.node]);
                if words.any(|(old, new)| old & !new != 0) {
                    let (me, old) = self.node_of(before);
                    let (_, new) = self.node_of(outcome.node);
                    let (old, new) = (&old.state, &new.state);
                    return Err(format!(
                        "{me} ignores a message in {old:?}, but no longer in {new:?}"
                    ));
                }
            }
        }
        Ok(())
    }

    fn claimed(&mut self, node: u32, messages: &[u32]) -> Result<Vec<u64>, String> {
        let mut claimed = vec![0; messages.len().div_ceil(64)];
        for (index, &message) in messages.iter().enumerate() {
            if !self.is_obsolete(node, message) {
                continue;
            }
            claimed[index / 64] |= 1 << (index % 64);
            if self.can_receive(node, message) && !self.does_nothing(node, message) {
                let step =
                    self.step_of(node, RecoveryAction::Deliver(message)).expect("a delivery");
                return Err(format!("`{step}` has an effect in {:?}", self.node_of(node).1.state));
            }
        }
        Ok(claimed)
    }
}
