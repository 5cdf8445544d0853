//! The sequential objects that protocols most often implement.

use super::{OperationRef, Origins, Product, Specification, ValueAccess};
use crate::Value;
use crate::table::Table;

/// A cell that holds one value.
///
/// *Source.* Lamport, *On Interprocess Communication, Part II* (1986), §1: an atomic register.
///
/// ```
/// use splitbrain_invariants::{Register, RegisterOperation, RegisterOutput, Specification};
///
/// let mut register = Register::new('a');
/// assert_eq!(register.apply(&RegisterOperation::Write('b')), RegisterOutput::Written);
/// assert_eq!(register.apply(&RegisterOperation::Read), RegisterOutput::Holds('b'));
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Register<V> {
    value: V,
}

impl<V> Register<V> {
    /// Creates a register with the given initial value.
    pub const fn new(value: V) -> Self {
        Register { value }
    }
}

/// An operation on a [`Register`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum RegisterOperation<V> {
    /// Returns the value.
    Read,
    /// Replaces the value.
    Write(V),
}

/// The result of an operation on a [`Register`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum RegisterOutput<V> {
    /// The value that a read found.
    Holds(V),
    /// A write completed.
    Written,
}

impl<V: Value> Specification for Register<V> {
    type Operation = RegisterOperation<V>;
    type Output = RegisterOutput<V>;

    fn apply(&mut self, operation: &Self::Operation) -> Self::Output {
        match operation {
            RegisterOperation::Read => RegisterOutput::Holds(self.value.clone()),
            RegisterOperation::Write(value) => {
                self.value = value.clone();
                RegisterOutput::Written
            }
        }
    }

    fn reads_only(operation: &Self::Operation) -> bool {
        matches!(operation, RegisterOperation::Read)
    }

    fn reveals_state(_operation: &Self::Operation, _output: &Self::Output) -> bool {
        true
    }

    fn origins(&self, history: &[OperationRef<'_, Self>]) -> Option<Origins> {
        Origins::new(Some(&self.value), history, &|_, _| None, |op, output| match (op, output) {
            (RegisterOperation::Read, None) => Some(ValueAccess::UnknownRead),
            (RegisterOperation::Read, Some(RegisterOutput::Holds(value))) => {
                Some(ValueAccess::Read(Some(value)))
            }
            (RegisterOperation::Write(value), None | Some(RegisterOutput::Written)) => {
                Some(ValueAccess::Write(Some(value)))
            }
            _ => None,
        })
    }
}

/// A map from keys to values, with a conditional write.
///
/// A compare-and-swap writes only if the key has the expected value; expecting `None` is "if there
/// is none yet". Operations on different keys are unrelated.
///
/// *Source.* The interface etcd and Jepsen's linearizability tests share; for compare-and-swap,
/// Herlihy, *Wait-Free Synchronization* (1991), §3.
///
/// ```
/// use splitbrain_invariants::{KeyValue, KeyValueOperation, KeyValueOutput, Specification};
///
/// let mut store = KeyValue::default();
/// assert_eq!(store.apply(&KeyValueOperation::Get("x")), KeyValueOutput::Found(None));
/// assert_eq!(store.apply(&KeyValueOperation::Put("x", 1)), KeyValueOutput::Written);
/// let swap = KeyValueOperation::CompareAndSwap { key: "x", expected: Some(1), new: 2 };
/// assert_eq!(store.apply(&swap), KeyValueOutput::Swapped);
/// assert_eq!(store.apply(&swap), KeyValueOutput::Differs(Some(2)));
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(
    feature = "serde",
    serde(bound(deserialize = "K: Ord + serde::Deserialize<'de>, V: serde::Deserialize<'de>"))
)]
pub struct KeyValue<K, V> {
    values: Table<K, V>,
}

impl<K, V> KeyValue<K, V> {
    /// Creates an empty store.
    pub const fn new() -> Self {
        KeyValue { values: Table::new() }
    }
}

impl<K, V> Default for KeyValue<K, V> {
    fn default() -> Self {
        KeyValue::new()
    }
}

/// An operation on a [`KeyValue`] store.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum KeyValueOperation<K, V> {
    /// Returns the value of a key.
    Get(K),
    /// Sets the value of a key.
    Put(K, V),
    /// Sets the value of a key if it equals `expected`.
    CompareAndSwap {
        /// The key to write.
        key: K,
        /// The required current value, or `None` if the key must be absent.
        expected: Option<V>,
        /// The value to write.
        new: V,
    },
}

impl<K, V> KeyValueOperation<K, V> {
    /// Returns the key that the operation accesses.
    pub const fn key(&self) -> &K {
        match self {
            KeyValueOperation::Get(key)
            | KeyValueOperation::Put(key, _)
            | KeyValueOperation::CompareAndSwap { key, .. } => key,
        }
    }
}

/// The result of an operation on a [`KeyValue`] store.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum KeyValueOutput<V> {
    /// The value that a get found, if any.
    Found(Option<V>),
    /// A put completed.
    Written,
    /// A compare-and-swap succeeded.
    Swapped,
    /// A compare-and-swap found this value instead of the expected one.
    Differs(Option<V>),
}

impl<K: Value, V: Value> KeyValue<K, V> {
    fn put(&mut self, key: &K, value: &V) {
        if let Some((_, current, value)) = self.values.insert_new(key.clone(), value.clone()) {
            *current = value;
        }
    }
}

impl<K: Value, V: Value> Specification for KeyValue<K, V> {
    type Operation = KeyValueOperation<K, V>;
    type Output = KeyValueOutput<V>;

    fn apply(&mut self, operation: &Self::Operation) -> Self::Output {
        let current = self.values.get(operation.key());
        match operation {
            KeyValueOperation::Get(_) => KeyValueOutput::Found(current.cloned()),
            KeyValueOperation::Put(key, value) => {
                self.put(key, value);
                KeyValueOutput::Written
            }
            KeyValueOperation::CompareAndSwap { key, expected, new } => {
                if current != expected.as_ref() {
                    return KeyValueOutput::Differs(current.cloned());
                }
                self.put(key, new);
                KeyValueOutput::Swapped
            }
        }
    }

    fn reads_only(operation: &Self::Operation) -> bool {
        matches!(operation, KeyValueOperation::Get(_))
    }

    fn observes(_operation: &Self::Operation, output: &Self::Output) -> bool {
        matches!(output, KeyValueOutput::Found(_) | KeyValueOutput::Differs(_))
    }

    fn reveals_state(_operation: &Self::Operation, _output: &Self::Output) -> bool {
        true
    }

    fn related(one: &Self::Operation, other: &Self::Operation) -> bool {
        one.key() == other.key()
    }

    fn origins(&self, history: &[OperationRef<'_, Self>]) -> Option<Origins> {
        let key = history.first()?.operation.key();
        Origins::new(self.values.get(key), history, &|_, _| None, |op, output| match (op, output) {
            _ if op.key() != key => None,
            (KeyValueOperation::Get(_), None) => Some(ValueAccess::UnknownRead),
            (KeyValueOperation::Get(_), Some(KeyValueOutput::Found(value))) => {
                Some(ValueAccess::Read(value.as_ref()))
            }
            (KeyValueOperation::Put(_, value), None | Some(KeyValueOutput::Written)) => {
                Some(ValueAccess::Write(Some(value)))
            }
            _ => None,
        })
    }
}

impl<K: Value, V: Value> Product for KeyValue<K, V> {
    type Key = K;

    fn key(operation: &Self::Operation) -> K {
        operation.key().clone()
    }
}

/// A lock with at most one holder.
///
/// An acquire by the current holder is granted again, so requests can be retried. Model a blocking
/// acquire as a late `Granted` response, and the expiry of a lease as a release by the environment.
///
/// *Source.* Burrows, *The Chubby Lock Service* (2006), §2.4.
///
/// ```
/// use splitbrain_invariants::{Lock, LockOperation, LockOutput, Specification};
///
/// let mut lock = Lock::default();
/// assert_eq!(lock.apply(&LockOperation::Acquire("c0")), LockOutput::Granted);
/// assert_eq!(lock.apply(&LockOperation::Acquire("c1")), LockOutput::Refused);
/// assert_eq!(lock.apply(&LockOperation::Release("c0")), LockOutput::Released);
/// assert_eq!(lock.apply(&LockOperation::Release("c0")), LockOutput::NotHeld);
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Lock<H> {
    holder: Option<H>,
}

impl<H> Default for Lock<H> {
    fn default() -> Self {
        Lock { holder: None }
    }
}

/// An operation on a [`Lock`] or a [`FencedLock`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum LockOperation<H> {
    /// Acquires the lock for this holder, if it is free.
    Acquire(H),
    /// Releases the lock, if this holder has it.
    Release(H),
}

/// The result of an operation on a [`Lock`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum LockOutput {
    /// An acquire succeeded.
    Granted,
    /// An acquire failed because another holder has the lock.
    Refused,
    /// A release succeeded.
    Released,
    /// A release failed because the caller does not hold the lock.
    NotHeld,
}

impl<H: Value> Specification for Lock<H> {
    type Operation = LockOperation<H>;
    type Output = LockOutput;

    fn apply(&mut self, operation: &Self::Operation) -> Self::Output {
        match (operation, &self.holder) {
            (LockOperation::Acquire(holder), None) => {
                self.holder = Some(holder.clone());
                LockOutput::Granted
            }
            (LockOperation::Acquire(holder), Some(current)) if holder == current => {
                LockOutput::Granted
            }
            (LockOperation::Acquire(_), Some(_)) => LockOutput::Refused,
            (LockOperation::Release(holder), Some(current)) if holder == current => {
                self.holder = None;
                LockOutput::Released
            }
            (LockOperation::Release(_), _) => LockOutput::NotHeld,
        }
    }

    fn observes(_operation: &Self::Operation, output: &LockOutput) -> bool {
        matches!(output, LockOutput::Refused | LockOutput::NotHeld)
    }

    fn reveals_state(_operation: &Self::Operation, output: &Self::Output) -> bool {
        matches!(output, LockOutput::Granted | LockOutput::Released)
    }
}

/// A [`Lock`] that numbers its grants: each new holder gets the next fencing token, from 1.
///
/// The number of grants is part of the state, so the state space is finite only if the grants are
/// bounded.
///
/// *Source.* Burrows, *The Chubby Lock Service* (2006), §2.4 (sequencers and lock generation
/// numbers).
///
/// ```
/// use splitbrain_invariants::{FencedLock, FencedLockOutput, LockOperation, Specification};
///
/// let mut lock = FencedLock::default();
/// assert_eq!(lock.apply(&LockOperation::Acquire("c0")), FencedLockOutput::Granted { token: 1 });
/// assert_eq!(lock.apply(&LockOperation::Release("c0")), FencedLockOutput::Released);
/// assert_eq!(lock.apply(&LockOperation::Acquire("c1")), FencedLockOutput::Granted { token: 2 });
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct FencedLock<H> {
    lock: Lock<H>,
    granted: u64,
}

impl<H> Default for FencedLock<H> {
    fn default() -> Self {
        FencedLock { lock: Lock::default(), granted: 0 }
    }
}

/// The result of an operation on a [`FencedLock`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum FencedLockOutput {
    /// An acquire succeeded.
    Granted {
        /// The fencing token: the number of grants to a new holder, including this one.
        token: u64,
    },
    /// An acquire failed because another holder has the lock.
    Refused,
    /// A release succeeded.
    Released,
    /// A release failed because the caller does not hold the lock.
    NotHeld,
}

impl<H: Value> Specification for FencedLock<H> {
    type Operation = LockOperation<H>;
    type Output = FencedLockOutput;

    fn apply(&mut self, operation: &Self::Operation) -> Self::Output {
        let free = self.lock.holder.is_none();
        match self.lock.apply(operation) {
            LockOutput::Granted => {
                self.granted += u64::from(free);
                FencedLockOutput::Granted { token: self.granted }
            }
            LockOutput::Refused => FencedLockOutput::Refused,
            LockOutput::Released => FencedLockOutput::Released,
            LockOutput::NotHeld => FencedLockOutput::NotHeld,
        }
    }

    fn observes(_operation: &Self::Operation, output: &FencedLockOutput) -> bool {
        matches!(output, FencedLockOutput::Refused | FencedLockOutput::NotHeld)
    }

    fn reveals_state(_operation: &Self::Operation, output: &Self::Output) -> bool {
        matches!(output, FencedLockOutput::Granted { .. })
    }
}

/// A counter that increments by one. Both operations return the resulting count.
///
/// *Source.* Fetch-and-increment, as in Herlihy, *Wait-Free Synchronization* (1991), §3.
///
/// ```
/// use splitbrain_invariants::{Counter, CounterOperation, Specification};
///
/// let mut counter = Counter::default();
/// assert_eq!(counter.apply(&CounterOperation::Increment), 1);
/// assert_eq!(counter.apply(&CounterOperation::Read), 1);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Counter {
    count: u64,
}

/// An operation on a [`Counter`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum CounterOperation {
    /// Adds one.
    Increment,
    /// Returns the count.
    Read,
}

impl Specification for Counter {
    type Operation = CounterOperation;
    type Output = u64;

    fn apply(&mut self, operation: &CounterOperation) -> u64 {
        if *operation == CounterOperation::Increment {
            self.count += 1;
        }
        self.count
    }

    fn reads_only(operation: &CounterOperation) -> bool {
        *operation == CounterOperation::Read
    }

    fn reveals_state(_operation: &Self::Operation, _output: &Self::Output) -> bool {
        true
    }
}
