//! Delivers obsolete messages ([`Protocol::ignores`]) at once, instead of in every order.
//!
//! Such a delivery is checked to have no effect, so a counterexample is a real run whatever the
//! protocol claims. A pass also needs the message to have no effect at any later time, which
//! `stay_obsolete` proves.

use std::collections::btree_map::{BTreeMap, Entry};

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use crate::protocol::Protocol;
use crate::protocol::mail::Links;
use crate::system::calm::numbered::{InFlightPayload, Key, NumberedParts, RecoveryAction};

pub(super) struct Obsolete {
    /// Whether obsolete messages are delivered at once. On FIFO links they wait their turn.
    pub(super) are_flushed: bool,
    /// By node and message: whether it is delivered at once.
    pub(super) known: IndexMap<(u32, u32), bool, FxBuildHasher>,
}

impl Obsolete {
    pub(super) fn new(links: Links) -> Obsolete {
        Obsolete { are_flushed: links != Links::Fifo, known: IndexMap::default() }
    }
}

impl NumberedParts<'_> {
    /// Whether the protocol claims that the node ignores the message.
    pub(super) fn is_obsolete(&self, node: u32, letter: u32) -> bool {
        let (me, node) = self.node_of(node);
        let InFlightPayload::Message { from, message } = &self.letters[letter as usize].what else {
            return false;
        };
        self.scenario.protocol.ignores(*me, &node.state, *from, message)
    }

    fn can_take(&self, node: u32, letter: u32) -> bool {
        self.node_of(node).1.up && !self.defers(node, letter)
    }

    fn does_nothing(&mut self, node: u32, letter: u32) -> bool {
        self.call(node, RecoveryAction::Arrives(letter)).iter().all(|outcome| {
            outcome.node == node
                && outcome.choices.is_empty()
                && outcome.letters.is_empty()
                && outcome.panicked.is_none()
                && outcome.kept.iter().all(Option::is_some)
        })
    }

    /// Whether the message is delivered to the node at once.
    pub(crate) fn is_flushed(&mut self, node: u32, letter: u32) -> bool {
        if let Some(known) = self.obsolete.known.get(&(node, letter)) {
            return *known;
        }
        let flushed = self.is_obsolete(node, letter)
            && self.can_take(node, letter)
            && self.does_nothing(node, letter);
        self.obsolete.known.insert((node, letter), flushed);
        flushed
    }

    /// Removes the obsolete messages from a state and returns them. Considers only those that
    /// `may_be_new` accepts, given the receiver's index and the message.
    pub(super) fn flush(
        &mut self,
        key: &mut Key,
        may_be_new: impl Fn(usize, u32) -> bool,
    ) -> Vec<u32> {
        let (mut flushed, mut at) = (Vec::new(), key.len() - self.mail(key).len());
        while self.obsolete.are_flushed && at < key.len() {
            let to = self.receiver(key[at]).index();
            if may_be_new(to, key[at]) && self.is_flushed(key[to], key[at]) {
                flushed.push(key.remove(at));
            } else {
                at += 1;
            }
        }
        flushed
    }

    /// Like [`flush`](Self::flush), but returns `None` if a message was never tried on its node.
    pub(super) fn cached_flush(
        &self,
        key: &mut Key,
        may_be_new: impl Fn(usize, u32) -> bool,
    ) -> Option<()> {
        let mut at = key.len() - self.mail(key).len();
        while self.obsolete.are_flushed && at < key.len() {
            let to = self.receiver(key[at]).index();
            if may_be_new(to, key[at]) && *self.obsolete.known.get(&(key[to], key[at]))? {
                key.remove(at);
            } else {
                at += 1;
            }
        }
        Some(())
    }

    /// Returns each node with each message that was delivered to it at once.
    pub(crate) fn flushed(&self) -> Vec<(u32, u32)> {
        self.obsolete.known.iter().filter(|(_, flushed)| **flushed).map(|(pair, _)| *pair).collect()
    }

    /// Proves that, in every local state of the search, each of these messages has no effect if it
    /// is claimed obsolete, and that every handler call keeps the claim.
    ///
    /// # Errors
    /// Describes the claim that fails.
    pub(crate) fn stay_obsolete(&mut self, letters: &[u32]) -> Result<(), String> {
        let mut by_receiver = vec![Vec::new(); self.scenario.nodes];
        for &letter in letters {
            by_receiver[self.receiver(letter).index()].push(letter);
        }
        for letters in &mut by_receiver {
            letters.sort_unstable();
            letters.dedup();
        }
        // By local state: a bit for each message to its node, set if that is claimed obsolete.
        let mut claims: BTreeMap<u32, Vec<u64>> = BTreeMap::new();
        for (before, action) in self.calls() {
            let letters = &by_receiver[self.node_of(before).0.index()];
            for outcome in self.outcomes(before, action).iter().filter(|it| it.panicked.is_none()) {
                for node in [before, outcome.node] {
                    if let Entry::Vacant(unknown) = claims.entry(node) {
                        unknown.insert(self.claimed(node, letters)?);
                    }
                }
                let mut words = claims[&before].iter().zip(&claims[&outcome.node]);
                if words.any(|(old, new)| old & !new != 0) {
                    let ((me, old), (_, new)) = (self.node_of(before), self.node_of(outcome.node));
                    let (old, new) = (&old.state, &new.state);
                    return Err(format!(
                        "{me} ignores a message in {old:?}, but no longer in {new:?}"
                    ));
                }
            }
        }
        Ok(())
    }

    fn claimed(&mut self, node: u32, letters: &[u32]) -> Result<Vec<u64>, String> {
        let mut claimed = vec![0; letters.len().div_ceil(64)];
        for (at, &letter) in letters.iter().enumerate() {
            if !self.is_obsolete(node, letter) {
                continue;
            }
            claimed[at / 64] |= 1 << (at % 64);
            if self.can_take(node, letter) && !self.does_nothing(node, letter) {
                let step = self.step_of(node, RecoveryAction::Arrives(letter)).expect("a delivery");
                return Err(format!("`{step}` has an effect in {:?}", self.node_of(node).1.state));
            }
        }
        Ok(claimed)
    }
}
