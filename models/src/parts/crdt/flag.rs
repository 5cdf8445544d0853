//! The enable-wins flag.

use super::kernel::DotKernel;
use crate::parts::dots::ReplicaId;
use splitbrain::data;

/// A flag for which an enable wins over a concurrent disable.
///
/// ```
/// use splitbrain_models::parts::crdt::EnableWinsFlag;
/// use splitbrain_models::parts::dots::ReplicaId;
///
/// let mut alice = EnableWinsFlag::new(ReplicaId::new(0));
/// alice.enable();
/// let mut bob = alice.fork(ReplicaId::new(1));
/// bob.disable();
/// assert!(!bob.value());
/// alice.enable();
/// bob.merge(&alice);
/// assert!(bob.value());
/// ```
///
/// Source: Almeida et al. 2018, §7.4 (a `DotSet` with a context).
#[data(Saved)]
pub struct EnableWinsFlag {
    pub(crate) kernel: DotKernel<()>,
}

impl EnableWinsFlag {
    /// Creates a disabled flag at replica `me`.
    pub fn new(me: impl Into<ReplicaId>) -> EnableWinsFlag {
        EnableWinsFlag { kernel: DotKernel::new(me.into()) }
    }

    /// Returns a copy of the flag for another replica.
    pub fn fork(&self, me: impl Into<ReplicaId>) -> EnableWinsFlag {
        EnableWinsFlag { kernel: self.kernel.fork(me.into()) }
    }

    /// Enables the flag; returns the delta.
    pub fn enable(&mut self) -> EnableWinsFlag {
        EnableWinsFlag { kernel: self.kernel.replace(|()| true, Some(())) }
    }

    /// Disables the flag by cancelling the observed enables; returns the delta.
    pub fn disable(&mut self) -> EnableWinsFlag {
        EnableWinsFlag { kernel: self.kernel.replace(|()| true, None) }
    }

    /// Returns whether it is enabled.
    pub fn value(&self) -> bool {
        !self.kernel.entries.is_empty()
    }

    /// Merges `other` into this value.
    pub fn merge(&mut self, other: &EnableWinsFlag) {
        self.kernel.merge(&other.kernel);
    }
}
