//! The specification of a replicated value, as a function of its updates.
//!
//! Concurrent updates have no sequential specification. Instead a type is defined as a function of
//! the *operation context*: the updates seen, which of them saw which (visibility), and a total
//! order that extends this (arbitration). This module is independent of the implementations: it
//! uses no merges or stamps, and dots only as names.
//!
//! Source: S. Burckhardt, A. Gotsman, H. Yang, M. Zawirski, *Replicated Data Types: Specification,
//! Verification, Optimality* (POPL 2014).

use splitbrain::data;
use splitbrain::properties::convergence::Updates;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Change, Kind, Reading};
use crate::parts::dots::{Dot, DotContext, ReplicaId};

/// The set of updates that a value reflects.
///
/// ```
/// use splitbrain_models::parts::crdt::{Change, Kind, Past, Reading};
/// use splitbrain_models::parts::dots::ReplicaId;
///
/// let mut alice = Past::default();
/// alice.record(ReplicaId::new(0), Change::Add(1));
/// let mut bob = alice.clone();
/// bob.record(ReplicaId::new(1), Change::Add(1));
/// alice.record(ReplicaId::new(0), Change::Remove(1));
/// assert_eq!(alice.meaning(Kind::OrSet), Reading::Values(vec![]));
/// alice.merge(&bob);
/// assert_eq!(alice.meaning(Kind::OrSet), Reading::Values(vec![1]), "add wins");
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(from = "PastRepr", into = "PastRepr")]
pub struct Past {
    /// Sorted by dot. Replicas share storage for the updates that they have in common.
    updates: Arc<Vec<(Dot, Arc<Update>)>>,
}

/// The serialized form of a past.
#[derive(Serialize, Deserialize)]
struct PastRepr {
    updates: BTreeMap<Dot, Arc<Update>>,
}

impl From<Past> for PastRepr {
    fn from(past: Past) -> PastRepr {
        PastRepr { updates: Arc::unwrap_or_clone(past.updates).into_iter().collect() }
    }
}

impl From<PastRepr> for Past {
    fn from(PastRepr { updates }: PastRepr) -> Past {
        Past { updates: Arc::new(updates.into_iter().collect()) }
    }
}

/// One update.
#[data(Saved)]
pub struct Update {
    /// The operation.
    pub change: Change,
    /// The updates that were visible to it.
    pub saw: DotContext,
    /// The position in arbitration order, greater than that of every update seen; the replica id
    /// breaks ties. An erasure comes directly after the last update seen, because only insertions
    /// need arbitration.
    pub order: u32,
}

impl std::fmt::Debug for Past {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let changes = self.updates.iter().map(|(dot, update)| (dot, update.change));
        f.debug_map().entries(changes).finish()
    }
}

/// Formats as `(n0.1: Add(1), n1.1: Remove(1))`, or `(none)`.
impl std::fmt::Display for Past {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(if self.updates.is_empty() { "(none" } else { "(" })?;
        for (index, (dot, update)) in self.updates.iter().enumerate() {
            write!(f, "{}{dot:?}: {:?}", if index == 0 { "" } else { ", " }, update.change)?;
        }
        f.write_str(")")
    }
}

impl Updates for Past {
    fn includes(&self, other: &Self) -> bool {
        Past::includes(self, other)
    }

    fn describe(&self) -> String {
        self.to_string()
    }

    fn describe_missing(&self, all: &Self) -> String {
        let missing = all.updates().map(|(dot, _)| *dot).filter(|dot| !self.contains(*dot));
        missing.collect::<DotContext>().to_string()
    }

    fn regains(&self, before: &Self, erased: &Self) -> bool {
        erased.updates().any(|(dot, _)| self.contains(*dot) && !before.contains(*dot))
    }
}

impl Past {
    /// Records a new update by replica `by` that has seen this whole past.
    pub fn record(&mut self, by: ReplicaId, change: Change) -> Dot {
        let dot = self.seen().next(by);
        self.record_as(dot, change);
        dot
    }

    /// Like `record`, with a unique dot chosen by the caller.
    pub fn record_as(&mut self, dot: Dot, change: Change) {
        let last = self.updates.iter().map(|(_, update)| update.order).max().unwrap_or(0);
        let order = if is_erasure(change) { last } else { last + 1 };
        let update = Arc::new(Update { change, saw: self.seen(), order });
        let updates = Arc::make_mut(&mut self.updates);
        match updates.binary_search_by_key(&dot, |(dot, _)| *dot) {
            Ok(index) => updates[index].1 = update,
            Err(index) => updates.insert(index, (dot, update)),
        }
    }

    /// Returns the dots of all updates.
    pub fn seen(&self) -> DotContext {
        self.updates.iter().map(|(dot, _)| *dot).collect()
    }

    /// Adds all updates of `other`.
    pub fn merge(&mut self, other: &Past) {
        if self.includes(other) {
            return;
        }
        if other.extends(self) {
            return self.clone_from(other);
        }
        let mut all = Vec::with_capacity(self.updates.len() + other.updates.len());
        let mut theirs = other.updates.iter().peekable();
        for entry in self.updates.iter() {
            while let Some(earlier) = theirs.next_if(|(dot, _)| *dot < entry.0) {
                all.push(earlier.clone());
            }
            theirs.next_if(|(dot, _)| *dot == entry.0);
            all.push(entry.clone());
        }
        all.extend(theirs.cloned());
        self.updates = Arc::new(all);
    }

    /// Returns whether this past extends `other` with further updates.
    fn extends(&self, other: &Past) -> bool {
        let mut mine = self.updates.iter();
        other.updates.len() <= self.updates.len()
            && other.updates.iter().all(|theirs| {
                mine.find(|entry| entry.0.sort_key() >= theirs.0.sort_key())
                    .is_some_and(|entry| entry == theirs)
            })
    }

    /// Returns whether this past has all updates of `other`.
    pub fn includes(&self, other: &Past) -> bool {
        if Arc::ptr_eq(&self.updates, &other.updates) {
            return true;
        }
        let mut mine = self.updates.iter();
        other.updates.len() <= self.updates.len()
            && other.updates.iter().all(|(dot, _)| {
                mine.find(|(own, _)| own.sort_key() >= dot.sort_key())
                    .is_some_and(|(own, _)| own == dot)
            })
    }

    /// Returns whether this past has the update `dot`.
    pub fn contains(&self, dot: Dot) -> bool {
        self.find(dot).is_some()
    }

    fn find(&self, dot: Dot) -> Option<&(Dot, Arc<Update>)> {
        let position = self.updates.binary_search_by_key(&dot, |(dot, _)| *dot);
        position.ok().map(|index| &self.updates[index])
    }

    /// Returns the updates, sorted by dot.
    pub fn updates(&self) -> impl DoubleEndedIterator<Item = (&Dot, &Update)> + ExactSizeIterator {
        self.updates.iter().map(|(dot, update)| (dot, &**update))
    }

    /// Returns a past with only the update `dot`, including the record of what it saw.
    pub fn only(&self, dot: Dot) -> Past {
        Past { updates: Arc::new(self.find(dot).cloned().into_iter().collect()) }
    }

    /// Returns the pairs of concurrent updates.
    pub fn concurrent(&self) -> impl Iterator<Item = (&Update, &Update)> {
        let unseen = |dot: &Dot, by: &Update| !by.saw.contains(*dot);
        self.updates.iter().flat_map(move |(one, first)| {
            let later = self.updates.iter().skip_while(move |(other, _)| other <= one);
            later
                .filter(move |(other, second)| unseen(one, second) && unseen(other, first))
                .map(move |(_, second)| (&**first, &**second))
        })
    }

    /// Returns whether any two updates are concurrent.
    pub fn is_concurrent(&self) -> bool {
        self.concurrent().next().is_some()
    }

    /// Returns the value that the specification of `kind` prescribes for this past.
    pub fn meaning(&self, kind: Kind) -> Reading {
        match kind {
            Kind::GCounter | Kind::PnCounter => Reading::Number(self.count()),
            Kind::LwwRegister => {
                let last = self.in_order().into_iter().rev();
                let last = last.filter_map(|(_, update)| written(update));
                Reading::Values(last.take(1).collect())
            }
            Kind::MvRegister => {
                let latest = self.uncancelled(|_, _| true).filter_map(written);
                Reading::Values(sorted(latest))
            }
            Kind::Flag => {
                let by_disable = |_: &Update, other: &Update| other.change == Change::Disable;
                let is_enable = |update: &Update| update.change == Change::Enable;
                Reading::Flag(self.uncancelled(by_disable).any(is_enable))
            }
            Kind::OrSet => Reading::Values(self.elements()),
            Kind::LwwMap => Reading::Map(self.map()),
            Kind::Sequence => Reading::Text(self.text()),
        }
    }

    /// Returns the number of increments minus the number of decrements.
    fn count(&self) -> i64 {
        let deltas = self.updates.iter().map(|(_, update)| match update.change {
            Change::Increment => 1,
            Change::Decrement => -1,
            other => unreachable!("{other:?} is no update of a counter"),
        });
        deltas.sum()
    }

    /// Returns the elements with an addition that no removal of the same element saw.
    fn elements(&self) -> Vec<u8> {
        let cancels = |added: &Update, by: &Update| match (added.change, by.change) {
            (Change::Add(element), Change::Remove(removed)) => element == removed,
            _ => false,
        };
        sorted(self.uncancelled(cancels).filter_map(|update| match update.change {
            Change::Add(element) => Some(element),
            _ => None,
        }))
    }

    /// Returns the last value written to each key, unless it was deleted afterwards.
    fn map(&self) -> BTreeMap<u8, u8> {
        let mut map = BTreeMap::new();
        for (_, update) in self.in_order() {
            match update.change {
                Change::Put(key, value) => drop(map.insert(key, value)),
                Change::Delete(key) => drop(map.remove(&key)),
                other => unreachable!("{other:?} is no update of a map"),
            }
        }
        map
    }

    /// Applies insertions in arbitration order, each directly after its predecessor, and hides
    /// erased characters.
    fn text(&self) -> String {
        // The inserted characters in reading order, and the character that each erasure removed.
        let mut chars: Vec<(Dot, char)> = Vec::new();
        let mut erased: BTreeMap<Dot, Dot> = BTreeMap::new();
        for (&dot, update) in self.in_order() {
            let was_erased = |ch: Dot| {
                erased.iter().any(|(by, removed)| *removed == ch && update.saw.contains(*by))
            };
            let seen = chars.iter().map(|(ch, _)| *ch);
            let seen: Vec<Dot> =
                seen.filter(|ch| update.saw.contains(*ch) && !was_erased(*ch)).collect();
            match update.change {
                Change::Insert(0, ch) => chars.insert(0, (dot, ch)),
                Change::Insert(index, ch) => {
                    // Its predecessor has not arrived, so it cannot be placed yet.
                    let Some(before) = seen.get(usize::from(index) - 1) else { continue };
                    let position = chars.iter().position(|(id, _)| id == before);
                    chars.insert(position.map_or(0, |position| position + 1), (dot, ch));
                }
                Change::Erase(index) => {
                    if let Some(removed) = seen.get(usize::from(index)) {
                        erased.insert(dot, *removed);
                    }
                }
                other => unreachable!("{other:?} is no update of a sequence"),
            }
        }
        let removed: BTreeSet<Dot> = erased.into_values().collect();
        chars.iter().filter(|(dot, _)| !removed.contains(dot)).map(|(_, ch)| *ch).collect()
    }

    /// Returns the updates in the order of arbitration.
    fn in_order(&self) -> Vec<(&Dot, &Update)> {
        let mut all: Vec<_> = self.updates().collect();
        // Among erasures after the same insertion, one that saw another has a larger context.
        let rank = |update: &Update| {
            if is_erasure(update.change) { 1 + update.saw.dots().count() } else { 0 }
        };
        all.sort_by_key(|(dot, update)| (update.order, rank(update), dot.by));
        all
    }

    /// Returns the updates that were not seen by any update that cancels them, as `cancels`
    /// decides.
    fn uncancelled(
        &self,
        cancels: impl Fn(&Update, &Update) -> bool,
    ) -> impl Iterator<Item = &Update> {
        self.updates().filter_map(move |(dot, update)| {
            let removed =
                self.updates().any(|(_, by)| by.saw.contains(*dot) && cancels(update, by));
            (!removed).then_some(update)
        })
    }
}

/// Returns whether an update erases a character.
fn is_erasure(change: Change) -> bool {
    matches!(change, Change::Erase(_))
}

/// Returns the value that an update wrote into a register.
fn written(update: &Update) -> Option<u8> {
    match update.change {
        Change::Write(value) => Some(value),
        _ => None,
    }
}

/// Sorts the values and removes duplicates.
fn sorted(values: impl Iterator<Item = u8>) -> Vec<u8> {
    values.collect::<BTreeSet<u8>>().into_iter().collect()
}
