//! A register that counts its writes.

use super::Specification;
use crate::Value;

/// A register whose outputs include a version: 0 initially, incremented by each write.
///
/// *Source.* The versions of a key in etcd, as Jepsen's tests of etcd check them
/// (`VersionedRegister`).
///
/// ```
/// use splitbrain_invariants::{
///     Specification, VersionedRegister, VersionedRegisterOperation as Asked,
///     VersionedRegisterOutput::{Differs, Holds, Written},
/// };
///
/// let mut register = VersionedRegister::default();
/// assert_eq!(register.apply(&Asked::Write('a')), Written { version: 1 });
/// let swap = Asked::CompareAndSwap { expected: Some('a'), new: 'b' };
/// assert_eq!(register.apply(&swap), Written { version: 2 });
/// assert_eq!(register.apply(&swap), Differs { version: 2, value: Some('b') });
/// assert_eq!(register.apply(&Asked::Read), Holds { version: 2, value: Some('b') });
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct VersionedRegister<V> {
    version: u64,
    value: Option<V>,
}

impl<V> VersionedRegister<V> {
    /// Creates a register that holds `value` at version 0.
    pub const fn new(value: Option<V>) -> Self {
        VersionedRegister { version: 0, value }
    }

    /// Returns the number of writes so far.
    pub const fn version(&self) -> u64 {
        self.version
    }

    /// Returns the current value.
    pub const fn value(&self) -> Option<&V> {
        self.value.as_ref()
    }
}

impl<V> Default for VersionedRegister<V> {
    fn default() -> Self {
        VersionedRegister::new(None)
    }
}

/// An operation on a [`VersionedRegister`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum VersionedRegisterOperation<V> {
    /// Returns the value and its version.
    Read,
    /// Replaces the value.
    Write(V),
    /// Replaces the value if it equals `expected`.
    CompareAndSwap {
        /// The value that the register must hold.
        expected: Option<V>,
        /// The value to write.
        new: V,
    },
}

/// The result of an operation on a [`VersionedRegister`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum VersionedRegisterOutput<V> {
    /// The result of a read.
    Holds {
        /// The current version.
        version: u64,
        /// The current value.
        value: Option<V>,
    },
    /// A write or a compare-and-swap succeeded.
    Written {
        /// The version that it created.
        version: u64,
    },
    /// A compare-and-swap failed.
    Differs {
        /// The current version.
        version: u64,
        /// The value found instead of the expected one.
        value: Option<V>,
    },
}

impl<V: Value> Specification for VersionedRegister<V> {
    type Operation = VersionedRegisterOperation<V>;
    type Output = VersionedRegisterOutput<V>;

    fn apply(&mut self, operation: &Self::Operation) -> Self::Output {
        let version = self.version;
        let value = self.value.clone();
        let new = match operation {
            VersionedRegisterOperation::Read => {
                return VersionedRegisterOutput::Holds { version, value };
            }
            VersionedRegisterOperation::CompareAndSwap { expected, .. } if *expected != value => {
                return VersionedRegisterOutput::Differs { version, value };
            }
            VersionedRegisterOperation::Write(new)
            | VersionedRegisterOperation::CompareAndSwap { new, .. } => new,
        };
        *self = VersionedRegister { version: version + 1, value: Some(new.clone()) };
        VersionedRegisterOutput::Written { version: self.version }
    }

    fn reads_only(operation: &Self::Operation) -> bool {
        matches!(operation, VersionedRegisterOperation::Read)
    }

    fn observes(_operation: &Self::Operation, output: &Self::Output) -> bool {
        !matches!(output, VersionedRegisterOutput::Written { .. })
    }

    fn reveals_state(_operation: &Self::Operation, _output: &Self::Output) -> bool {
        true
    }
}
