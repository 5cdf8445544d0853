//! A lock without an owner.

use super::{LockOutput, Specification};

/// A non-reentrant lock without an owner: any client may release it.
///
/// In contrast, a [`Lock`](super::Lock) tracks its holder and grants that holder's repeated
/// acquires.
///
/// *Source.* The mutex model of Jepsen's tests (`knossos.model/mutex`).
///
/// ```
/// use splitbrain_invariants::{LockOutput, Mutex, MutexOperation, Specification};
///
/// let mut mutex = Mutex::default();
/// assert_eq!(mutex.apply(&MutexOperation::Acquire), LockOutput::Granted);
/// assert_eq!(mutex.apply(&MutexOperation::Acquire), LockOutput::Refused);
/// assert_eq!(mutex.apply(&MutexOperation::Release), LockOutput::Released);
/// assert_eq!(mutex.apply(&MutexOperation::Release), LockOutput::NotHeld);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Mutex {
    held: bool,
}

impl Mutex {
    /// Returns whether the mutex is held.
    pub const fn is_held(&self) -> bool {
        self.held
    }
}

/// An operation on a [`Mutex`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum MutexOperation {
    /// Acquires the mutex if it is free.
    Acquire,
    /// Releases the mutex if it is held.
    Release,
}

impl Specification for Mutex {
    type Operation = MutexOperation;
    type Output = LockOutput;

    fn apply(&mut self, operation: &MutexOperation) -> LockOutput {
        let held = std::mem::replace(&mut self.held, *operation == MutexOperation::Acquire);
        match (operation, held) {
            (MutexOperation::Acquire, false) => LockOutput::Granted,
            (MutexOperation::Acquire, true) => LockOutput::Refused,
            (MutexOperation::Release, true) => LockOutput::Released,
            (MutexOperation::Release, false) => LockOutput::NotHeld,
        }
    }

    fn observes(_operation: &MutexOperation, output: &LockOutput) -> bool {
        matches!(output, LockOutput::Refused | LockOutput::NotHeld)
    }

    fn reveals_state(_operation: &Self::Operation, _output: &Self::Output) -> bool {
        true
    }
}
