//! The last-writer-wins register.

use serde::{Deserialize, Serialize};
use splitbrain::data;

use crate::parts::dots::ReplicaId;

/// The timestamp of a write: a logical time, and the writer to break ties.
///
/// Times are Lamport times, greater than any that the writer has seen. So the order of stamps is
/// total and extends causal order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Stamp {
    /// The logical time.
    pub at: u32,
    /// The writer.
    pub by: ReplicaId,
}

/// Formats as `3@n0`.
impl std::fmt::Debug for Stamp {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}@{}", self.at, self.by)
    }
}

/// A register in which the write with the greatest stamp wins. Of two concurrent writes, every
/// replica discards the same one.
///
/// ```
/// use splitbrain_models::parts::crdt::LwwRegister;
/// use splitbrain_models::parts::dots::ReplicaId;
///
/// let mut alice = LwwRegister::new(ReplicaId::new(0));
/// let mut bob = LwwRegister::new(ReplicaId::new(1));
/// alice.write("tea");
/// bob.write("coffee");
/// let unmerged = alice.clone();
/// alice.merge(&bob);
/// bob.merge(&unmerged);
/// assert_eq!((alice.value(), bob.value()), (Some(&"coffee"), Some(&"coffee")));
/// ```
///
/// Source: Shapiro et al., INRIA RR-7506 (2011).
#[data(Saved)]
pub struct LwwRegister<V> {
    pub(crate) me: ReplicaId,
    pub(crate) written: Option<(Stamp, V)>,
}

impl<V: Clone> LwwRegister<V> {
    /// Creates an unwritten register at replica `me`.
    pub fn new(me: impl Into<ReplicaId>) -> LwwRegister<V> {
        LwwRegister { me: me.into(), written: None }
    }

    /// Returns a copy of the register for another replica.
    pub fn fork(&self, me: impl Into<ReplicaId>) -> LwwRegister<V> {
        LwwRegister { me: me.into(), written: self.written.clone() }
    }

    /// Returns a time for a local write, later than any known.
    pub fn next_time(&self) -> u32 {
        self.written.as_ref().map_or(0, |(stamp, _)| stamp.at) + 1
    }

    /// Writes a value; returns the delta.
    pub fn write(&mut self, value: V) -> LwwRegister<V> {
        self.write_at(self.next_time(), value)
    }

    /// Writes a value with a time from the caller's clock; returns the delta. A write that is not
    /// later than the stored one has no effect.
    pub fn write_at(&mut self, at: u32, value: V) -> LwwRegister<V> {
        let written = Some((Stamp { at, by: self.me }, value));
        let delta = LwwRegister { me: self.me, written };
        self.merge(&delta);
        delta
    }

    /// Returns the winning value, if any was written.
    pub fn value(&self) -> Option<&V> {
        self.written.as_ref().map(|(_, value)| value)
    }

    /// Merges `other` into this value.
    pub fn merge(&mut self, other: &LwwRegister<V>) {
        let stamp = |register: &LwwRegister<V>| register.written.as_ref().map(|(stamp, _)| *stamp);
        if stamp(other) > stamp(self) {
            self.written.clone_from(&other.written);
        }
    }
}
