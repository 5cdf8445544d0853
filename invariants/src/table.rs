//! The one container of this crate: a table in a sorted vector.
//!
//! Monitors hold a handful of entries and are cloned, compared and hashed far more often than they
//! are searched. One allocation in key order does all of that faster than a tree, and equal
//! contents are equal bytes of state, whatever order they came in.

use std::cmp::Ordering;

/// Keys with their values, in key order, each key once.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Table<K, V> {
    entries: Vec<(K, V)>,
}

impl<K, V> Table<K, V> {
    pub(crate) const fn new() -> Self {
        Table { entries: Vec::new() }
    }

    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &V)> + ExactSizeIterator {
        self.entries.iter().map(|(key, value)| (key, value))
    }

    pub(crate) fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + ExactSizeIterator {
        self.entries.iter().map(|(key, _)| key)
    }

    pub(crate) fn for_each_value(&mut self, change: impl FnMut(&mut V)) {
        self.entries.iter_mut().map(|(_, value)| value).for_each(change);
    }

    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&K, &V) -> bool) {
        self.entries.retain(|(key, value)| keep(key, value));
    }
}

impl<K: Ord, V> Table<K, V> {
    /// Returns the index of `key`, or its insertion point. Keys mostly grow (terms, indices,
    /// tokens) and lookups are mostly recent, so this gallops backward from the end.
    fn search(&self, key: &K) -> Result<usize, usize> {
        let mut end = self.entries.len();
        let mut step = 1;
        let begin = loop {
            if end == 0 {
                return Err(0);
            }
            let probe = end.saturating_sub(step);
            match self.entries[probe].0.cmp(key) {
                Ordering::Less => break probe + 1,
                Ordering::Equal => return Ok(probe),
                Ordering::Greater => {
                    end = probe;
                    step *= 2;
                }
            }
        };
        let found = self.entries[begin..end].binary_search_by(|(at, _)| at.cmp(key));
        found.map(|at| begin + at).map_err(|at| begin + at)
    }

    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.search(key).ok().map(|at| &self.entries[at].1)
    }

    /// Inserts a new key and returns `None`. If the key exists, returns it with the stored and the
    /// rejected value.
    pub(crate) fn insert_new(&mut self, key: K, value: V) -> Option<(&K, &mut V, V)> {
        match self.search(&key) {
            Ok(at) => {
                let (key, stored) = &mut self.entries[at];
                Some((key, stored, value))
            }
            Err(at) => {
                self.entries.insert(at, (key, value));
                None
            }
        }
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        self.search(key).ok().map(|at| self.entries.remove(at).1)
    }
}

/// Saves a map as a list of pairs, because the keys of a JSON object can only be text.
#[cfg(feature = "serde")]
pub(crate) mod pairs {
    use std::collections::BTreeMap;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::Table;

    pub(crate) fn serialize<K: Serialize, V: Serialize, S: Serializer>(
        map: &BTreeMap<K, V>,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        to.collect_seq(map)
    }

    pub(crate) fn deserialize<'de, K, V, D>(from: D) -> Result<BTreeMap<K, V>, D::Error>
    where
        K: Ord + Deserialize<'de>,
        V: Deserialize<'de>,
        D: Deserializer<'de>,
    {
        Vec::<(K, V)>::deserialize(from).map(BTreeMap::from_iter)
    }

    impl<K: Serialize, V: Serialize> Serialize for Table<K, V> {
        fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
            self.entries.serialize(to)
        }
    }

    impl<'de, K: Ord + Deserialize<'de>, V: Deserialize<'de>> Deserialize<'de> for Table<K, V> {
        fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
            deserialize(from).map(|map| Table { entries: Vec::from_iter(map) })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equality_ignores_insertion_order() {
        let mut ascending = Table::new();
        let mut descending = Table::new();
        for key in 0..5 {
            assert!(ascending.insert_new(key, key * 10).is_none());
            assert!(descending.insert_new(4 - key, (4 - key) * 10).is_none());
        }
        assert_eq!(ascending, descending);
        assert_eq!(ascending.keys().len(), 5);
        assert_eq!(descending.remove(&2), Some(20));
        assert_eq!(descending.remove(&2), None);
        assert_ne!(ascending, descending);
    }

    #[test]
    fn search_returns_index_or_insertion_point() {
        for len in [0, 1, 2, 3, 7, 8, 100] {
            let mut table = Table::new();
            (0..len).for_each(|key| assert!(table.insert_new(2 * key, ()).is_none()));
            for key in 0..len {
                assert_eq!(table.search(&(2 * key)), Ok(key), "of {len}");
                assert_eq!(table.search(&(2 * key + 1)), Err(key + 1), "of {len}");
            }
            assert_eq!(Table { entries: vec![(5, ()); len.min(1)] }.search(&4), Err(0));
        }
    }

    #[test]
    fn insert_new_keeps_existing_value() {
        let mut table = Table::new();
        assert!(table.insert_new("a", 1).is_none());
        assert_eq!(table.insert_new("a", 2), Some((&"a", &mut 1, 2)));
        assert_eq!(table.get(&"a"), Some(&1));
        assert_eq!(table.get(&"b"), None);
    }
}
