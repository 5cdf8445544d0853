//! The multi-value register.

use splitbrain::data;
use std::collections::BTreeSet;

use super::kernel::DotKernel;
use crate::parts::dots::ReplicaId;

/// A register that keeps all concurrently written values until a later write replaces them.
///
/// ```
/// use splitbrain_models::parts::crdt::MvRegister;
/// use splitbrain_models::parts::dots::ReplicaId;
///
/// let mut alice = MvRegister::new(ReplicaId::new(0));
/// let mut bob = MvRegister::new(ReplicaId::new(1));
/// alice.write("tea");
/// bob.write("coffee");
/// alice.merge(&bob);
/// assert_eq!(alice.value().len(), 2, "neither write saw the other");
/// alice.write("water");
/// bob.merge(&alice);
/// assert_eq!(bob.value(), ["water"].into());
/// ```
///
/// Sources: Shapiro et al., INRIA RR-7506 (2011); with dots as in Almeida et al. 2018, §7.4.
#[data(Saved)]
pub struct MvRegister<V> {
    pub(crate) kernel: DotKernel<V>,
}

impl<V: Ord + Clone> MvRegister<V> {
    /// Creates an unwritten register at replica `me`.
    pub fn new(me: impl Into<ReplicaId>) -> MvRegister<V> {
        MvRegister { kernel: DotKernel::new(me.into()) }
    }

    /// Returns a copy of the register for another replica.
    pub fn fork(&self, me: impl Into<ReplicaId>) -> MvRegister<V> {
        MvRegister { kernel: self.kernel.fork(me.into()) }
    }

    /// Writes a value that replaces all observed ones; returns the delta.
    pub fn write(&mut self, value: V) -> MvRegister<V> {
        MvRegister { kernel: self.kernel.replace(|_| true, Some(value)) }
    }

    /// Returns the values of the latest writes, which are mutually concurrent.
    pub fn value(&self) -> BTreeSet<V> {
        self.kernel.entries.values().cloned().collect()
    }

    /// Merges `other` into this value.
    pub fn merge(&mut self, other: &MvRegister<V>) {
        self.kernel.merge(&other.kernel);
    }
}
