//! The counter that goes up and down.

use super::GCounter;
use crate::parts::dots::ReplicaId;
use splitbrain::data;

/// A PN-counter: one grow-only counter for increments and one for decrements. Their difference is
/// not monotone, so it could not be merged by taking the maximum.
///
/// ```
/// use splitbrain_models::parts::crdt::PnCounter;
/// use splitbrain_models::parts::dots::ReplicaId;
///
/// let mut alice = PnCounter::new(ReplicaId::new(0));
/// let mut bob = alice.fork(ReplicaId::new(1));
/// alice.increment(2);
/// bob.decrement(3);
/// bob.merge(&alice);
/// assert_eq!(bob.value(), -1);
/// ```
///
/// Sources: Shapiro et al., INRIA RR-7506 (2011); Almeida et al. 2018, §7.3.
#[data(Saved)]
pub struct PnCounter {
    pub(crate) up: GCounter,
    pub(crate) down: GCounter,
}

impl PnCounter {
    /// Creates a zero counter at replica `me`.
    pub fn new(me: impl Into<ReplicaId>) -> PnCounter {
        let me = me.into();
        PnCounter { up: GCounter::new(me), down: GCounter::new(me) }
    }

    /// Returns a copy of the counter for another replica.
    pub fn fork(&self, me: impl Into<ReplicaId>) -> PnCounter {
        let me = me.into();
        PnCounter { up: self.up.fork(me), down: self.down.fork(me) }
    }

    /// Increments the counter; returns the delta.
    pub fn increment(&mut self, by: u64) -> PnCounter {
        PnCounter { up: self.up.increment(by), down: GCounter::new(self.down.me) }
    }

    /// Decrements the counter; returns the delta.
    pub fn decrement(&mut self, by: u64) -> PnCounter {
        PnCounter { up: GCounter::new(self.up.me), down: self.down.increment(by) }
    }

    /// Merges `other` into this value.
    pub fn merge(&mut self, other: &PnCounter) {
        self.up.merge(&other.up);
        self.down.merge(&other.down);
    }

    /// Returns the count as known at this replica.
    pub fn value(&self) -> i64 {
        self.up.value() as i64 - self.down.value() as i64
    }
}
