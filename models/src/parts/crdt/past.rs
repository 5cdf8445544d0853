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
#[serde(from = "Written", into = "Written")]
pub struct Past {
    /// Sorted by dot. Replicas share storage for the updates that they have in common.
    updates: Arc<Vec<(Dot, Arc<Update>)>>,
}

/// The serialized form of a past.
#[derive(Serialize, Deserialize)]
struct Written {
    updates: BTreeMap<Dot, Arc<Update>>,
}

impl From<Past> for Written {
    fn from(past: Past) -> Written {
        Written { updates: Arc::unwrap_or_clone(past.updates).into_iter().collect() }
    }
}

impl From<Written> for Past {
    fn from(Written { updates }: Written) -> Past {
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
            Ok(at) => updates[at].1 = update,
            Err(at) => updates.insert(at, (dot, update)),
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
        for one in self.updates.iter() {
            while let Some(earlier) = theirs.next_if(|(dot, _)| *dot < one.0) {
                all.push(earlier.clone());
            }
            theirs.next_if(|(dot, _)| *dot == one.0);
            all.push(one.clone());
        }
        all.extend(theirs.cloned());
        self.updates = Arc::new(all);
    }

    /// Returns whether this past extends `other` with further updates.
    fn extends(&self, other: &Past) -> bool {
        let mut mine = self.updates.iter();
        other.updates.len() <= self.updates.len()
            && other.updates.iter().all(|theirs| {
                mine.find(|one| one.0.place() >= theirs.0.place()).is_some_and(|one| one == theirs)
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
                mine.find(|(one, _)| one.place() >= dot.place()).is_some_and(|(one, _)| one == dot)
            })
    }

    /// Returns whether this past has the update `dot`.
    pub fn contains(&self, dot: Dot) -> bool {
        self.at(dot).is_some()
    }

    fn at(&self, dot: Dot) -> Option<&(Dot, Arc<Update>)> {
        let place = self.updates.binary_search_by_key(&dot, |(dot, _)| *dot);
        place.ok().map(|at| &self.updates[at])
    }

    /// Returns the updates, sorted by dot.
    pub fn updates(&self) -> impl DoubleEndedIterator<Item = (&Dot, &Update)> + ExactSizeIterator {
        self.updates.iter().map(|(dot, update)| (dot, &**update))
    }

    /// Returns a past with only the update `dot`, including the record of what it saw.
    pub fn only(&self, dot: Dot) -> Past {
        Past { updates: Arc::new(self.at(dot).cloned().into_iter().collect()) }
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
                let latest = self.unseen_by(|_, _| true).filter_map(written);
                Reading::Values(sorted(latest))
            }
            Kind::Flag => {
                let by_disable = |_: &Update, other: &Update| other.change == Change::Disable;
                let stands = |update: &Update| update.change == Change::Enable;
                Reading::Flag(self.unseen_by(by_disable).any(stands))
            }
            Kind::OrSet => Reading::Values(self.elements()),
            Kind::LwwMap => Reading::Map(self.map()),
            Kind::Sequence => Reading::Text(self.text()),
        }
    }

    /// Returns the number of increments minus the number of decrements.
    fn count(&self) -> i64 {
        let each = self.updates.iter().map(|(_, update)| match update.change {
            Change::Increment => 1,
            Change::Decrement => -1,
            other => unreachable!("{other:?} is no update of a counter"),
        });
        each.sum()
    }

    /// Returns the elements with an addition that no removal of the same element saw.
    fn elements(&self) -> Vec<u8> {
        let takes = |added: &Update, by: &Update| match (added.change, by.change) {
            (Change::Add(element), Change::Remove(removed)) => element == removed,
            _ => false,
        };
        sorted(self.unseen_by(takes).filter_map(|update| match update.change {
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
        let mut letters: Vec<(Dot, char)> = Vec::new();
        let mut erased: BTreeMap<Dot, Dot> = BTreeMap::new();
        for (&dot, update) in self.in_order() {
            let was_erased = |letter: Dot| {
                erased.iter().any(|(by, gone)| *gone == letter && update.saw.contains(*by))
            };
            let seen = letters.iter().map(|(letter, _)| *letter);
            let seen: Vec<Dot> = seen
                .filter(|letter| update.saw.contains(*letter) && !was_erased(*letter))
                .collect();
            match update.change {
                Change::Insert(0, letter) => letters.insert(0, (dot, letter)),
                Change::Insert(at, letter) => {
                    // Its predecessor has not arrived, so it cannot be placed yet.
                    let Some(before) = seen.get(usize::from(at) - 1) else { continue };
                    let place = letters.iter().position(|(there, _)| there == before);
                    letters.insert(place.map_or(0, |place| place + 1), (dot, letter));
                }
                Change::Erase(at) => {
                    if let Some(gone) = seen.get(usize::from(at)) {
                        erased.insert(dot, *gone);
                    }
                }
                other => unreachable!("{other:?} is no update of a sequence"),
            }
        }
        let gone: BTreeSet<Dot> = erased.into_values().collect();
        letters.iter().filter(|(dot, _)| !gone.contains(dot)).map(|(_, letter)| *letter).collect()
    }

    /// Returns the updates in the order of arbitration.
    fn in_order(&self) -> Vec<(&Dot, &Update)> {
        let mut all: Vec<_> = self.updates().collect();
        // Among erasures after the same insertion, one that saw another has a larger context.
        let saw = |update: &Update| match is_erasure(update.change) {
            true => 1 + update.saw.dots().count(),
            false => 0,
        };
        all.sort_by_key(|(dot, update)| (update.order, saw(update), dot.by));
        all
    }

    /// Returns the updates that were not seen by any update that cancels them, as `takes` decides.
    fn unseen_by(&self, takes: impl Fn(&Update, &Update) -> bool) -> impl Iterator<Item = &Update> {
        self.updates().filter_map(move |(dot, update)| {
            let gone = self.updates().any(|(_, by)| by.saw.contains(*dot) && takes(update, by));
            (!gone).then_some(update)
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
