//! An object for each key.

use super::{OperationRef, Origins, Product, Specification};
use crate::Value;
use crate::table::Table;

/// A map of independent objects of one type, one for each key.
///
/// ```
/// use splitbrain_invariants::{Keyed, Lock, LockOperation, LockOutput, Specification};
///
/// let mut locks: Keyed<&str, Lock<u32>> = Keyed::new(Lock::default());
/// assert_eq!(locks.apply(&("x", LockOperation::Acquire(0))), LockOutput::Granted);
/// assert_eq!(locks.apply(&("y", LockOperation::Acquire(1))), LockOutput::Granted);
/// assert_eq!(locks.apply(&("x", LockOperation::Acquire(1))), LockOutput::Refused);
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(
    feature = "serde",
    serde(bound(deserialize = "K: Ord + serde::Deserialize<'de>, S: serde::Deserialize<'de>"))
)]
pub struct Keyed<K, S> {
    initial: S,
    /// The objects that differ from `initial`.
    objects: Table<K, S>,
}

impl<K: Value, S: Specification> Keyed<K, S> {
    /// Creates a map in which every object starts as `initial`.
    pub const fn new(initial: S) -> Self {
        Keyed { initial, objects: Table::new() }
    }

    /// Returns the object for `key`.
    pub fn object(&self, key: &K) -> &S {
        self.objects.get(key).unwrap_or(&self.initial)
    }
}

impl<K: Value, S: Specification> Specification for Keyed<K, S> {
    type Operation = (K, S::Operation);
    type Output = S::Output;

    fn apply(&mut self, (key, operation): &Self::Operation) -> S::Output {
        let mut object = self.objects.remove(key).unwrap_or_else(|| self.initial.clone());
        let output = object.apply(operation);
        if object != self.initial {
            self.objects.insert_new(key.clone(), object);
        }
        output
    }

    fn reads_only((_, operation): &Self::Operation) -> bool {
        S::reads_only(operation)
    }

    fn observes((_, operation): &Self::Operation, output: &S::Output) -> bool {
        S::observes(operation, output)
    }

    fn reveals_state((_, operation): &Self::Operation, output: &Self::Output) -> bool {
        S::reveals_state(operation, output)
    }

    fn rules_out(
        &self,
        certain: &[&Self::Operation],
        possible: &[&Self::Operation],
        (key, operation): &Self::Operation,
        output: &Self::Output,
    ) -> bool {
        let [certain, possible] = [certain, possible].map(|operations| {
            let own = operations.iter().filter(|(other, _)| other == key);
            Vec::from_iter(own.map(|(_, operation)| operation))
        });
        self.object(key).rules_out(&certain, &possible, operation, output)
    }

    fn related((one_key, one): &Self::Operation, (other_key, other): &Self::Operation) -> bool {
        one_key == other_key && S::related(one, other)
    }

    fn origins(&self, history: &[OperationRef<'_, Self>]) -> Option<Origins> {
        let key = &history.first()?.operation.0;
        let projected = history.iter().map(|op| {
            let OperationRef { number, operation: (other, operation), invoked, outcome } = *op;
            (other == key).then_some(OperationRef { number, operation, invoked, outcome })
        });
        let projected = projected.collect::<Option<Vec<OperationRef<'_, S>>>>()?;
        self.object(key).origins(&projected)
    }
}

impl<K: Value, S: Specification> Product for Keyed<K, S> {
    type Key = K;

    fn key((key, _): &Self::Operation) -> K {
        key.clone()
    }
}
