//! A value that is either shared between global states or owned by one run.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;

/// A smart pointer that is compared, ordered and hashed by its value.
///
/// Exploration keeps millions of global states, which share their unchanged nodes. A simulated run
/// has one state and changes it at every step. There, checking a reference count would double the
/// cost of a cheap step, so the value is owned instead.
#[derive(Clone)]
pub struct Shared<T>(Ownership<T>);

#[derive(Clone)]
enum Ownership<T> {
    Counted(Arc<T>),
    Owned(Box<T>),
}

impl<T> Shared<T> {
    /// Creates a shared value. Cloning it copies only the pointer.
    pub fn new(value: T) -> Shared<T> {
        Shared(Ownership::Counted(Arc::new(value)))
    }
}

impl<T> From<Arc<T>> for Shared<T> {
    fn from(value: Arc<T>) -> Shared<T> {
        Shared(Ownership::Counted(value))
    }
}

impl<T: Clone> Shared<T> {
    /// Converts to an owned value, which is changed in place and cloned deeply.
    pub(crate) fn into_owned(self) -> Shared<T> {
        match self.0 {
            Ownership::Counted(value) => {
                Shared(Ownership::Owned(Box::new(Arc::unwrap_or_clone(value))))
            }
            owned @ Ownership::Owned(_) => Shared(owned),
        }
    }

    /// Returns the value mutably, after cloning it if it is shared.
    #[inline]
    pub(crate) fn make_mut(&mut self) -> &mut T {
        match &mut self.0 {
            Ownership::Counted(value) => Arc::make_mut(value),
            Ownership::Owned(value) => value,
        }
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        match &self.0 {
            Ownership::Counted(value) => value,
            Ownership::Owned(value) => value,
        }
    }
}

impl<T: Eq> PartialEq for Shared<T> {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(&raw const **self, &raw const **other) || **self == **other
    }
}

impl<T> Borrow<T> for Shared<T> {
    fn borrow(&self) -> &T {
        self
    }
}

impl<T: Eq> Eq for Shared<T> {}

impl<T: Ord> PartialOrd for Shared<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T: Ord> Ord for Shared<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        (**self).cmp(&**other)
    }
}

impl<T: Hash> Hash for Shared<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (**self).hash(state);
    }
}

impl<T: Debug> Debug for Shared<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compares_by_value_whether_shared_or_owned() {
        let shared = Shared::new(vec![1, 2]);
        let owned = Shared::new(vec![1, 2]).into_owned();
        assert_eq!(shared, owned);
        assert_eq!(shared.cmp(&owned), Ordering::Equal);
        assert!(Shared::new(vec![1]) < owned);
        assert_eq!(format!("{owned:?}"), "[1, 2]");
    }

    #[test]
    fn clone_is_unaffected_by_later_changes() {
        for mut value in [Shared::new(1), Shared::new(1).into_owned()] {
            let copy = value.clone();
            *value.make_mut() = 2;
            assert_eq!((*copy, *value), (1, 2));
        }
    }
}
