//! The grow-only counter.

use crate::parts::dots::ReplicaId;
use crate::parts::table::Table;
use splitbrain::data;

/// A grow-only counter, with one count per replica that only that replica increments. The value is
/// their sum. Merging takes the maximum of each count, so nothing is counted twice.
///
/// ```
/// use splitbrain_models::parts::crdt::GCounter;
/// use splitbrain_models::parts::dots::ReplicaId;
///
/// let mut alice = GCounter::new(ReplicaId::new(0));
/// let mut bob = GCounter::new(ReplicaId::new(1));
/// alice.increment(2);
/// bob.increment(3);
/// alice.merge(&bob);
/// alice.merge(&bob);
/// assert_eq!(alice.value(), 5);
/// ```
///
/// Source: Shapiro, Preguiça, Baquero, Zawirski, *A comprehensive study of Convergent and
/// Commutative Replicated Data Types* (INRIA RR-7506, 2011); Almeida et al. 2018, §3.
#[data(Saved)]
pub struct GCounter {
    pub(crate) me: ReplicaId,
    pub(crate) counts: Table<ReplicaId, u64>,
}

impl GCounter {
    /// Creates a zero counter at replica `me`.
    pub fn new(me: impl Into<ReplicaId>) -> GCounter {
        GCounter { me: me.into(), counts: Table::new() }
    }

    /// Returns a copy for replica `me`. Increments made by two copies under one id would be
    /// mistaken for each other.
    pub fn fork(&self, me: impl Into<ReplicaId>) -> GCounter {
        GCounter { me: me.into(), counts: self.counts.clone() }
    }

    /// Increments the counter and returns the delta: the least state that conveys the increment.
    pub fn increment(&mut self, by: u64) -> GCounter {
        let mine = self.counts.get_or_insert_with(self.me, || 0);
        *mine += by;
        GCounter { me: self.me, counts: [(self.me, *mine)].into_iter().collect() }
    }

    /// Merges `other` into this value.
    pub fn merge(&mut self, other: &GCounter) {
        for (&replica, &count) in &other.counts {
            let mine = self.counts.get_or_insert_with(replica, || 0);
            *mine = count.max(*mine);
        }
    }

    /// Returns whether merging `other` would change nothing.
    pub(super) fn includes(&self, other: &GCounter) -> bool {
        other
            .counts
            .iter()
            .all(|(replica, count)| self.counts.get(replica).is_some_and(|mine| mine >= count))
    }

    /// Returns the sum of the increments known at this replica.
    pub fn value(&self) -> u64 {
        self.counts.values().sum()
    }
}
