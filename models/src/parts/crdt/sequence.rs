//! The replicated sequence.

use splitbrain::data;
use std::collections::{BTreeMap, BTreeSet};

use super::Stamp;
use crate::parts::dots::ReplicaId;

/// A sequence into which elements are inserted and from which they are removed, such as a text.
///
/// An element is identified as coming *after* another element, not by its index, which differs
/// between replicas. The elements form a tree under the head of the sequence, read depth first,
/// with the latest sibling first. A removed element stays as a tombstone, because others may come
/// after it.
///
/// ```
/// use splitbrain_models::parts::crdt::Sequence;
/// use splitbrain_models::parts::dots::ReplicaId;
///
/// let mut alice = Sequence::new(ReplicaId::new(0));
/// "ct".chars().enumerate().for_each(|(at, letter)| drop(alice.insert(at, letter)));
/// let mut bob = alice.fork(ReplicaId::new(1));
/// alice.insert(1, 'a');
/// bob.insert(2, 's');
/// bob.merge(&alice);
/// assert_eq!(bob.value().into_iter().collect::<String>(), "cats");
/// ```
///
/// Sources: the replicated growable array of Roh, Jeon, Kim, Lee, *Replicated abstract data types:
/// Building blocks for collaborative applications*, Journal of Parallel and Distributed Computing
/// 71(3) (2011), as the timestamped insertion tree of Attiya et al., *Specification and Complexity
/// of Collaborative Text Editing* (PODC 2016).
#[data(Saved)]
pub struct Sequence<E> {
    pub(crate) me: ReplicaId,
    /// Every element ever inserted, with its predecessor. `None` is the head.
    pub(crate) inserted: Vec<Inserted<E>>,
    /// The stamps of the removed elements.
    pub(crate) removed: BTreeSet<Stamp>,
}

/// An element, inserted after another one.
#[data(Saved)]
pub(crate) struct Inserted<E> {
    pub(crate) stamp: Stamp,
    pub(crate) after: Option<Stamp>,
    pub(crate) element: E,
}

impl<E: Ord + Clone> Sequence<E> {
    /// Creates an empty sequence at replica `me`.
    pub fn new(me: impl Into<ReplicaId>) -> Sequence<E> {
        Sequence { me: me.into(), inserted: Vec::new(), removed: BTreeSet::new() }
    }

    /// Returns a copy of the sequence for another replica.
    pub fn fork(&self, me: impl Into<ReplicaId>) -> Sequence<E> {
        Sequence { me: me.into(), ..self.clone() }
    }

    /// Inserts an element at `index`; returns the delta.
    ///
    /// # Panics
    /// Panics if `index` is greater than the length.
    pub fn insert(&mut self, index: usize, element: E) -> Sequence<E> {
        let visible = self.visible();
        assert!(index <= visible.len(), "no element has index {index} in one of {}", visible.len());
        let after = index.checked_sub(1).map(|before| visible[before].stamp);
        let latest = self.inserted.last().map_or(0, |last| last.stamp.at);
        let stamp = Stamp { at: latest + 1, by: self.me };
        let mut delta = Sequence::new(self.me);
        delta.inserted.push(Inserted { stamp, after, element });
        self.merge(&delta);
        delta
    }

    /// Removes the element at `index`; returns the delta.
    ///
    /// # Panics
    /// Panics if `index` is out of bounds.
    pub fn remove(&mut self, index: usize) -> Sequence<E> {
        let stamp = self.visible()[index].stamp;
        self.removed.insert(stamp);
        Sequence { me: self.me, inserted: Vec::new(), removed: BTreeSet::from([stamp]) }
    }

    /// Returns the elements, in order.
    pub fn value(&self) -> Vec<E> {
        self.visible().into_iter().map(|visible| visible.element.clone()).collect()
    }

    /// Returns the number of elements.
    pub fn len(&self) -> usize {
        self.visible().len()
    }

    /// Returns whether the sequence is empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Merges `other` into this value.
    pub fn merge(&mut self, other: &Sequence<E>) {
        for theirs in &other.inserted {
            let position = self.inserted.binary_search_by(|mine| mine.stamp.cmp(&theirs.stamp));
            if let Err(index) = position {
                self.inserted.insert(index, theirs.clone());
            }
        }
        self.removed.extend(&other.removed);
    }

    /// Returns the visible elements, omitting those whose predecessor has not arrived.
    fn visible(&self) -> Vec<&Inserted<E>> {
        let mut after: BTreeMap<Option<Stamp>, Vec<&Inserted<E>>> = BTreeMap::new();
        for inserted in &self.inserted {
            after.entry(inserted.after).or_default().push(inserted);
        }
        // Depth-first search: the latest sibling is on top of the stack, and children go above it.
        let mut stack = after.remove(&None).unwrap_or_default();
        let mut visible = Vec::new();
        while let Some(next) = stack.pop() {
            if !self.removed.contains(&next.stamp) {
                visible.push(next);
            }
            stack.extend(after.remove(&Some(next.stamp)).unwrap_or_default());
        }
        visible
    }
}
