//! A segmented list whose copies and slices share storage.
//!
//! A leader sends overlapping parts of its log: with each new entry, every follower gets all
//! entries that it lacks. Without sharing, each new entry of a thousand-entry log would cost a
//! thousand copies.

use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The length of a segment.
const SEGMENT_LEN: usize = 32;

/// A list that compares by its values, because equal lists may be split into segments differently.
#[derive(Clone)]
pub struct Segments<T> {
    /// The immutable segments, each [`SEGMENT_LEN`] long. The list itself is shared too, so that
    /// cloning takes constant time. `None` spares short lists an allocation.
    full: Option<Arc<Vec<Arc<[T]>>>>,
    /// The number of leading values of the first segment that are not in this list; less than a
    /// segment.
    skipped: usize,
    /// The values after the full segments; fewer than a segment.
    tail: Vec<T>,
}

impl<T> Segments<T> {
    /// Creates an empty list.
    pub fn new() -> Segments<T> {
        Segments { full: None, skipped: 0, tail: Vec::new() }
    }

    fn full(&self) -> &[Arc<[T]>] {
        self.full.as_deref().map_or(&[], Vec::as_slice)
    }

    /// Returns how many of the first values are in segments that `other` shares, and so are equal.
    pub fn shared_with(&self, other: &Segments<T>) -> usize {
        let (own, others) = (self.full(), other.full());
        let segments = if std::ptr::eq(own, others) {
            own.len()
        } else {
            own.iter().zip(others).take_while(|(a, b)| Arc::ptr_eq(a, b)).count()
        };
        if self.skipped == other.skipped {
            (segments * SEGMENT_LEN).saturating_sub(self.skipped)
        } else {
            0
        }
    }

    /// Returns the number of values.
    pub fn len(&self) -> usize {
        self.full().len() * SEGMENT_LEN - self.skipped + self.tail.len()
    }

    /// Returns whether the list is empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the value at an index, from 0.
    pub fn get(&self, index: usize) -> Option<&T> {
        let index = index + self.skipped;
        match self.full().get(index / SEGMENT_LEN) {
            Some(segment) => segment.get(index % SEGMENT_LEN),
            None => self.tail.get(index - self.full().len() * SEGMENT_LEN),
        }
    }

    /// Returns the last value.
    pub fn last(&self) -> Option<&T> {
        self.tail.last().or_else(|| self.full().last()?.last())
    }

    /// Returns the values, in order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &T> + Clone {
        self.range(0, self.len())
    }

    /// Returns the values at the indexes `from..to`, in order.
    ///
    /// # Panics
    /// Panics if `from` is greater than `to`, or `to` is greater than the length.
    pub fn range(&self, from: usize, to: usize) -> impl DoubleEndedIterator<Item = &T> + Clone {
        let (from, to) = (from + self.skipped, to + self.skipped);
        let first = from / SEGMENT_LEN;
        let end = to.div_ceil(SEGMENT_LEN).min(self.full().len());
        let full = self.full().get(first..end).unwrap_or_default();
        let in_full = full.iter().enumerate().flat_map(move |(index, segment)| {
            let start = (first + index) * SEGMENT_LEN;
            &segment[from.saturating_sub(start)..(to - start).min(SEGMENT_LEN)]
        });
        let start = self.full().len() * SEGMENT_LEN;
        let (from, to) = (from.saturating_sub(start), to.saturating_sub(start));
        in_full.chain(&self.tail[from..to])
    }

    /// Returns how many consecutive values from an index match the start of another list.
    pub fn agreeing(
        &self,
        index: usize,
        others: &Segments<T>,
        matches: impl Fn(&T, &T) -> bool,
    ) -> usize {
        let mut count = 0;
        loop {
            let (these, others) = (self.chunk_at(index + count), others.chunk_at(count));
            let shorter = these.len().min(others.len());
            let mismatch = (0..shorter).position(|i| !matches(&these[i], &others[i]));
            count += mismatch.unwrap_or(shorter);
            if mismatch.is_some() || shorter == 0 {
                return count;
            }
        }
    }

    /// Returns the contiguous values from an index on; empty past the end.
    fn chunk_at(&self, index: usize) -> &[T] {
        let index = index + self.skipped;
        match self.full().get(index / SEGMENT_LEN) {
            Some(segment) => &segment[index % SEGMENT_LEN..],
            None => self.tail.get(index - self.full().len() * SEGMENT_LEN..).unwrap_or_default(),
        }
    }

    /// Adds a value at the end.
    pub fn push(&mut self, value: T) {
        self.tail.push(value);
        if self.tail.len() == SEGMENT_LEN {
            Arc::make_mut(self.full.get_or_insert_default())
                .push(Arc::from(std::mem::take(&mut self.tail)));
        }
    }
}

impl<T: Clone> Segments<T> {
    /// Returns the list without its first `count` values. Full segments are shared.
    pub fn skip(&self, count: usize) -> Segments<T> {
        let index = count.min(self.len()) + self.skipped;
        match self.full().get(index / SEGMENT_LEN..) {
            Some(full) if !full.is_empty() => {
                let full = Some(Arc::new(full.to_vec()));
                let skipped = index % SEGMENT_LEN;
                Segments { full, skipped, tail: self.tail.clone() }
            }
            _ => {
                let tail = self.tail[index - self.full().len() * SEGMENT_LEN..].to_vec();
                Segments { full: None, skipped: 0, tail }
            }
        }
    }

    /// Removes all but the first `count` values.
    pub fn truncate(&mut self, count: usize) {
        if count >= self.len() {
            return;
        }
        let index = count + self.skipped;
        if let Some(segment) = self.full().get(index / SEGMENT_LEN) {
            let skipped = if index < SEGMENT_LEN { self.skipped } else { 0 };
            self.tail = segment[skipped.min(index % SEGMENT_LEN)..index % SEGMENT_LEN].to_vec();
            Arc::make_mut(self.full.get_or_insert_default()).truncate(index / SEGMENT_LEN);
            self.skipped = if self.full().is_empty() { 0 } else { self.skipped };
        } else {
            self.tail.truncate(index - self.full().len() * SEGMENT_LEN);
        }
    }
}

impl<T> Default for Segments<T> {
    fn default() -> Self {
        Segments::new()
    }
}

impl<T> FromIterator<T> for Segments<T> {
    fn from_iter<I: IntoIterator<Item = T>>(values: I) -> Self {
        let mut segments = Segments::new();
        values.into_iter().for_each(|value| segments.push(value));
        segments
    }
}

impl<T: PartialEq> PartialEq for Segments<T> {
    fn eq(&self, other: &Self) -> bool {
        let shared = self.shared_with(other);
        let end = self.len();
        end == other.len()
            && if shared + self.tail.len() == end && self.tail.len() == other.tail.len() {
                self.tail == other.tail
            } else {
                self.range(shared, end).eq(other.range(shared, end))
            }
    }
}

impl<T: Eq> Eq for Segments<T> {}

impl<T: PartialOrd> PartialOrd for Segments<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        self.iter().partial_cmp(other.iter())
    }
}

impl<T: Ord> Ord for Segments<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.iter().cmp(other.iter())
    }
}

impl<T: Hash> Hash for Segments<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_usize(self.len());
        self.iter().for_each(|value| value.hash(state));
    }
}

impl<T: Debug> Debug for Segments<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl<T: Serialize> Serialize for Segments<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Segments<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Vec::deserialize(deserializer).map(Segments::from_iter)
    }
}
