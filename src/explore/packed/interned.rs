//! Interning: gives each distinct value a number, so that the search compares and hashes numbers
//! instead of values.
//!
//! The hash table holds only hashes and numbers, so it is compiled once for all types.

use std::borrow::Borrow;
use std::hash::{BuildHasher, Hash};

use hashbrown::HashTable;
use rustc_hash::FxBuildHasher;

/// Distinct values, numbered in insertion order.
#[derive(Clone, Debug)]
pub(super) struct Interned<T> {
    values: Vec<T>,
    ids: IdTable,
}

/// The number of a value, or its hash and the value if it was not interned when it was looked up.
pub(super) enum Lookup<T> {
    Known(u32),
    New(u64, T),
}

/// A hash table from the hashes of values to their numbers.
#[derive(Clone, Debug, Default)]
struct IdTable {
    /// Each number with its hash, so that growing the table hashes no value again.
    table: HashTable<(u64, u32)>,
}

impl IdTable {
    /// Returns the first number with this hash that `matches` accepts.
    fn find(&self, hash: u64, matches: &dyn Fn(u32) -> bool) -> Option<u32> {
        let found = self.table.find(hash, |&(other, id)| other == hash && matches(id));
        found.map(|(_, id)| *id)
    }

    fn add(&mut self, hash: u64, id: u32) {
        self.table.insert_unique(hash, (hash, id), |(hash, _)| *hash);
    }
}

impl<T> Default for Interned<T> {
    fn default() -> Self {
        Interned { values: Vec::new(), ids: IdTable::default() }
    }
}

impl<T: Hash + Eq> Interned<T> {
    /// Returns the number of a value, if it is interned.
    pub(super) fn find<Q: Hash + Eq + ?Sized>(&self, value: &Q) -> Option<u32>
    where
        T: Borrow<Q>,
    {
        let matches = |id: u32| self.values[id as usize].borrow() == value;
        self.ids.find(FxBuildHasher.hash_one(value), &matches)
    }

    /// Does the part of interning a value that needs no write access.
    pub(super) fn look_up(&self, value: T) -> Lookup<T> {
        let hash = FxBuildHasher.hash_one(&value);
        let matches = |id: u32| self.values[id as usize] == value;
        match self.ids.find(hash, &matches) {
            Some(known) => Lookup::Known(known),
            None => Lookup::New(hash, value),
        }
    }

    /// Interns a value that was looked up, and returns its number and whether it is new.
    pub(super) fn resolve(&mut self, lookup: Lookup<T>) -> (u32, bool) {
        match lookup {
            Lookup::Known(id) => (id, false),
            Lookup::New(hash, value) => self.add_hashed(hash, value),
        }
    }

    /// Interns a value, and returns its number and whether it is new.
    pub(super) fn add(&mut self, value: T) -> (u32, bool) {
        self.add_hashed(FxBuildHasher.hash_one(&value), value)
    }

    fn add_hashed(&mut self, hash: u64, value: T) -> (u32, bool) {
        let matches = |id: u32| self.values[id as usize] == value;
        if let Some(known) = self.ids.find(hash, &matches) {
            return (known, false);
        }
        let id = u32::try_from(self.values.len()).expect("fewer than 2^32 values");
        self.ids.add(hash, id);
        self.values.push(value);
        (id, true)
    }

    /// Interns a value, and returns its number.
    pub(super) fn intern(&mut self, value: T) -> u32 {
        self.add(value).0
    }
}

impl<T> Interned<T> {
    /// Returns the number of values.
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.values.len()
    }

    /// Returns whether there are no values.
    pub(super) fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Returns the number of values that fit without reallocation.
    pub(super) fn capacity(&self) -> usize {
        self.values.capacity()
    }

    /// Iterates over the values in the order of their numbers.
    pub(super) fn iter(&self) -> std::slice::Iter<'_, T> {
        self.values.iter()
    }
}

/// Returns the value with a number.
impl<T> std::ops::Index<u32> for Interned<T> {
    type Output = T;

    #[inline]
    fn index(&self, id: u32) -> &T {
        &self.values[id as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_unique_despite_hash_collisions() {
        /// A value with many hash collisions.
        #[derive(PartialEq, Eq, Debug)]
        struct Value(u32);
        impl Hash for Value {
            fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
                (self.0 % 7).hash(state);
            }
        }
        let mut values = Interned::default();
        for is_new in [true, false] {
            for id in 0..500 {
                assert_eq!(values.find(&Value(id)).is_none(), is_new);
                assert_eq!(values.add(Value(id)), (id, is_new));
                assert_eq!(values[id], Value(id));
            }
        }
        assert_eq!((values.len(), values.iter().count()), (500, 500));
    }
}
