//! A set of values.

use super::Specification;
use crate::Value;
use std::collections::BTreeSet;

/// A set that is read whole.
///
/// ```
/// use splitbrain_invariants::{Set, SetOperation, SetOutput, Specification};
///
/// let mut set = Set::default();
/// assert_eq!(set.apply(&SetOperation::Add('a')), SetOutput::Done);
/// assert_eq!(set.apply(&SetOperation::Add('b')), SetOutput::Done);
/// assert_eq!(set.apply(&SetOperation::Remove('a')), SetOutput::Done);
/// assert_eq!(set.apply(&SetOperation::Read), SetOutput::Members(['b'].into()));
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(bound(deserialize = "V: Ord + serde::Deserialize<'de>")))]
pub struct Set<V> {
    members: BTreeSet<V>,
}

impl<V> Set<V> {
    /// Returns the members.
    pub const fn members(&self) -> &BTreeSet<V> {
        &self.members
    }
}

impl<V> Default for Set<V> {
    fn default() -> Self {
        Set { members: BTreeSet::new() }
    }
}

/// An operation on a [`Set`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum SetOperation<V> {
    /// Inserts a value.
    Add(V),
    /// Removes a value, if present.
    Remove(V),
    /// Returns all members.
    Read,
}

/// The result of an operation on a [`Set`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(bound(deserialize = "V: Ord + serde::Deserialize<'de>")))]
pub enum SetOutput<V> {
    /// An add or a remove completed.
    Done,
    /// The members that a read found.
    Members(BTreeSet<V>),
}

impl<V: Value> Specification for Set<V> {
    type Operation = SetOperation<V>;
    type Output = SetOutput<V>;

    fn apply(&mut self, operation: &Self::Operation) -> Self::Output {
        match operation {
            SetOperation::Add(value) => {
                self.members.insert(value.clone());
            }
            SetOperation::Remove(value) => {
                self.members.remove(value);
            }
            SetOperation::Read => return SetOutput::Members(self.members.clone()),
        }
        SetOutput::Done
    }

    fn reads_only(operation: &Self::Operation) -> bool {
        matches!(operation, SetOperation::Read)
    }

    fn reveals_state(operation: &Self::Operation, _output: &Self::Output) -> bool {
        matches!(operation, SetOperation::Read)
    }

    /// A read has every value that was added and never removed, and none that was never added.
    fn rules_out(
        &self,
        certain: &[&Self::Operation],
        possible: &[&Self::Operation],
        _operation: &Self::Operation,
        output: &Self::Output,
    ) -> bool {
        let SetOutput::Members(members) = output else { return false };
        let mut required = BTreeSet::from_iter(&self.members);
        for operation in certain {
            if let SetOperation::Add(value) = operation {
                required.insert(value);
            }
        }
        let mut allowed = required.clone();
        for operation in certain.iter().chain(possible) {
            match operation {
                SetOperation::Add(value) => drop(allowed.insert(value)),
                SetOperation::Remove(value) => drop(required.remove(value)),
                SetOperation::Read => {}
            }
        }
        let members = BTreeSet::from_iter(members);
        !required.is_subset(&members) || !members.is_subset(&allowed)
    }
}
