//! The observed-remove set.

use splitbrain::data;
use std::collections::BTreeSet;

use super::kernel::DotKernel;
use crate::parts::dots::ReplicaId;

/// A set whose elements can be added and removed any number of times. Each addition has its own
/// dot, and a removal cancels only the additions that it has observed, so a concurrent *add wins*.
///
/// ```
/// use splitbrain_models::parts::crdt::OrSet;
/// use splitbrain_models::parts::dots::ReplicaId;
///
/// let mut alice = OrSet::new(ReplicaId::new(0));
/// alice.add("milk");
/// let mut bob = alice.fork(ReplicaId::new(1));
/// alice.remove(&"milk");
/// bob.add("milk");
/// alice.merge(&bob);
/// assert!(alice.contains(&"milk"), "bob's addition was not seen by the removal");
/// ```
///
/// Sources: Shapiro et al., INRIA RR-7506 (2011); without tombstones as in Bieniusa et al., *An
/// optimized conflict-free replicated set* (INRIA RR-8083, 2012), and Almeida et al. 2018, §7.4.
#[data(Saved)]
pub struct OrSet<E> {
    pub(crate) kernel: DotKernel<E>,
}

impl<E: Ord + Clone> OrSet<E> {
    /// Creates an empty set at replica `me`.
    pub fn new(me: impl Into<ReplicaId>) -> OrSet<E> {
        OrSet { kernel: DotKernel::new(me.into()) }
    }

    /// Returns a copy of the set for another replica.
    pub fn fork(&self, me: impl Into<ReplicaId>) -> OrSet<E> {
        OrSet { kernel: self.kernel.fork(me.into()) }
    }

    /// Adds an element; returns the delta. The new dot replaces the element's observed ones.
    pub fn add(&mut self, element: E) -> OrSet<E> {
        let kernel = self.kernel.replace(|entry| *entry == element, Some(element.clone()));
        OrSet { kernel }
    }

    /// Removes the observed additions of an element; returns the delta.
    pub fn remove(&mut self, element: &E) -> OrSet<E> {
        OrSet { kernel: self.kernel.replace(|entry| entry == element, None) }
    }

    /// Returns whether the element is in the set.
    pub fn contains(&self, element: &E) -> bool {
        self.kernel.entries.values().any(|entry| entry == element)
    }

    /// Returns the elements.
    pub fn value(&self) -> BTreeSet<E> {
        self.kernel.entries.values().cloned().collect()
    }

    /// Merges `other` into this value.
    pub fn merge(&mut self, other: &OrSet<E>) {
        self.kernel.merge(&other.kernel);
    }
}
