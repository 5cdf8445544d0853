//! The common core of types with removal: a dot store and its causal context.

use splitbrain::data;
use std::collections::BTreeMap;

use crate::parts::dots::{Dot, DotContext, ReplicaId};

/// Entries keyed by dots, with the context of all dots ever seen.
///
/// A dot that is in the context but has no entry was removed, so a removal needs no tombstone.
/// Merging keeps an entry if both sides have it, or if one has it and the other never saw it.
/// (Almeida et al. 2018, §7.4: the lattice `DotFun⟨V⟩ × CausalContext`.)
#[data(Saved)]
pub(crate) struct DotKernel<V> {
    pub(crate) me: ReplicaId,
    pub(crate) entries: BTreeMap<Dot, V>,
    pub(crate) context: DotContext,
}

impl<V: Clone> DotKernel<V> {
    /// Creates an empty kernel at replica `me`.
    pub(crate) fn new(me: ReplicaId) -> Self {
        DotKernel { me, entries: BTreeMap::new(), context: DotContext::new() }
    }

    /// Returns a copy for another replica.
    pub(crate) fn fork(&self, me: ReplicaId) -> Self {
        DotKernel { me, ..self.clone() }
    }

    /// Removes the entries that match `should_remove` and inserts the new one, if any. Returns the
    /// delta: the new entry, with a context of its dot and the removed dots.
    pub(crate) fn replace(&mut self, should_remove: impl Fn(&V) -> bool, new: Option<V>) -> Self {
        let mut delta = DotKernel::new(self.me);
        self.entries.retain(|dot, entry| {
            let removed = should_remove(entry);
            if removed {
                delta.context.insert(*dot);
            }
            !removed
        });
        if let Some(entry) = new {
            let dot = self.context.next(self.me);
            self.context.insert(dot);
            self.entries.insert(dot, entry.clone());
            delta.context.insert(dot);
            delta.entries.insert(dot, entry);
        }
        delta
    }

    /// Merges `other` into this value.
    pub(crate) fn merge(&mut self, other: &Self) {
        let removed = |dot: &Dot| other.context.contains(*dot) && !other.entries.contains_key(dot);
        self.entries.retain(|dot, _| !removed(dot));
        for (dot, entry) in &other.entries {
            if !self.context.contains(*dot) {
                self.entries.insert(*dot, entry.clone());
            }
        }
        self.context.merge(&other.context);
    }

    /// Returns the dots whose entries were removed.
    pub(crate) fn removed(&self) -> Vec<Dot> {
        self.context.dots().filter(|dot| !self.entries.contains_key(dot)).collect()
    }
}
