//! Mapping, sorting and collecting with less generated code than the standard library's versions.
//!
//! This crate is optimised even in a user's `dev` profile, so its size decides how long their first
//! test takes. `slice::sort` is compiled again for every element type and closure, and so is
//! `collect` into a `BTreeMap` or `BTreeSet`, which sorts. Outside hot loops, use [`SharedSort`],
//! [`distinct`] and [`collect_by_insert`].

use std::cmp::Ordering;

/// Maps a slice to a vector. `map` and `collect` generate several times as much code, which matters
/// in functions that are compiled for each protocol.
pub(crate) fn map_vec<T, U>(list: &[T], mut f: impl FnMut(&T) -> U) -> Vec<U> {
    let mut mapped = Vec::with_capacity(list.len());
    for item in list {
        mapped.push(f(item));
    }
    mapped
}

/// Collects a map or a set by inserting the items one by one.
pub(crate) fn collect_by_insert<C: Default + Extend<T>, T>(
    items: impl IntoIterator<Item = T>,
) -> C {
    let mut collection = C::default();
    collection.extend(items);
    collection
}

/// Returns the items in order, without duplicates.
pub(crate) fn distinct<T: Ord>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut list = Vec::new();
    for item in items {
        list.push(item);
    }
    list.shared_sort();
    list.dedup();
    list
}

/// Returns the first of each of a few items, in the given order.
pub(crate) fn without_repeats<T: PartialEq>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut list = Vec::new();
    for item in items {
        if !list.contains(&item) {
            list.push(item);
        }
    }
    list
}

/// The longest slice that is sorted by insertion, without allocating.
const MAX_INSERTION_SORT: usize = 20;

/// Stable sorts that share one instantiation of the standard sort.
pub(crate) trait SharedSort<T> {
    /// Like [`slice::sort_by`].
    fn shared_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering);

    /// Like [`slice::sort_by_key`].
    fn shared_sort_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.shared_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    /// Like [`slice::sort`].
    fn shared_sort(&mut self)
    where
        T: Ord,
    {
        self.shared_sort_by(T::cmp);
    }
}

impl<T> SharedSort<T> for [T] {
    fn shared_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        if self.len() > MAX_INSERTION_SORT {
            let swaps = sorting_swaps(self.len(), &|one, other| compare(&self[one], &self[other]));
            for (index, other) in swaps.into_iter().enumerate() {
                self.swap(index, other);
            }
            return;
        }
        for mut index in 1..self.len() {
            while index > 0 && compare(&self[index], &self[index - 1]).is_lt() {
                self.swap(index, index - 1);
                index -= 1;
            }
        }
    }
}

/// Returns, for each position in turn, the position to swap it with in order to sort a list.
fn sorting_swaps(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..len).collect();
    let mut item_at = order.clone();
    let mut position_of = order.clone();
    order.sort_by(|&one, &other| compare(one, other));
    for (index, entry) in order.iter_mut().enumerate() {
        let other = position_of[*entry];
        let displaced = item_at[index];
        item_at[other] = displaced;
        position_of[displaced] = other;
        *entry = other;
    }
    order
}

/// A binary search for the item with this key. That of the standard library is slow in an unoptimised crate.
#[inline]
pub(crate) fn find_sorted<T, K: Ord>(
    items: &[T],
    key_of: impl Fn(&T) -> &K,
    key: &K,
) -> Result<usize, usize> {
    let (mut start, mut end) = (0, items.len());
    while start < end {
        let middle = (start + end) / 2;
        match key_of(&items[middle]).cmp(key) {
            std::cmp::Ordering::Less => start = middle + 1,
            std::cmp::Ordering::Equal => return Ok(middle),
            std::cmp::Ordering::Greater => end = middle,
        }
    }
    Err(start)
}

/// Empties a list, and passes its items to `take` in order. In an unoptimised crate, `drain` costs as
/// much as a small handler.
#[inline(always)]
pub(crate) fn move_each<T>(items: &mut Vec<T>, mut take: impl FnMut(T)) {
    fn pop_all<T>(items: &mut Vec<T>, count: usize, take: &mut impl FnMut(T)) {
        let Some(last) = items.pop() else { return };
        if count > 1 {
            pop_all(items, count - 1, take);
        }
        take(last);
    }

    match items.len() {
        0 => {}
        // The recursion takes stack space for each item.
        count @ 1..=8 => pop_all(items, count, &mut take),
        _ => items.drain(..).for_each(take),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shared_sort_is_stable_and_agrees_with_the_standard_sort() {
        for len in (0..=2 * MAX_INSERTION_SORT).chain([1_000]) {
            for keys in [1, 3, 17, 1_009] {
                let mut list: Vec<_> =
                    (0..len).map(|index| ((index * index + 7) * 31 % keys, index)).collect();
                let mut expected = list.clone();
                expected.sort_by_key(|(key, _)| *key);
                list.shared_sort_by_key(|(key, _)| *key);
                assert_eq!(list, expected, "{len} items with {keys} keys");
            }
        }
    }

    #[test]
    fn distinct_items_are_sorted() {
        assert_eq!(distinct([3, 1, 3, 2, 1]), [1, 2, 3]);
    }
}
