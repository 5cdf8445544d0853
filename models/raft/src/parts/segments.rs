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
const SEGMENT: usize = 32;

/// A list that compares by its values, because equal lists may be split into segments differently.
#[derive(Clone)]
pub struct Segments<T> {
    /// The immutable segments, each [`SEGMENT`] long. The list itself is shared too, so that
    /// cloning takes constant time. `None` spares short lists an allocation.
    full: Option<Arc<Vec<Arc<[T]>>>>,
    /// The number of leading values of the first segment that are not in this list; less than a
    /// segment.
    skipped: usize,
    /// The values after the full segments; fewer than a segment.
    open: Vec<T>,
}

impl<T> Segments<T> {
    /// Creates an empty list.
    pub fn new() -> Segments<T> {
        Segments { full: None, skipped: 0, open: Vec::new() }
    }

    fn full(&self) -> &[Arc<[T]>] {
        self.full.as_deref().map_or(&[], Vec::as_slice)
    }

    /// Returns how many of the first values are in segments that `other` shares, and so are equal.
    pub fn shared_with(&self, other: &Segments<T>) -> usize {
        let (own, others) = (self.full(), other.full());
        let segments = match std::ptr::eq(own, others) {
            true => own.len(),
            false => own.iter().zip(others).take_while(|(one, two)| Arc::ptr_eq(one, two)).count(),
        };
        if self.skipped == other.skipped {
            (segments * SEGMENT).saturating_sub(self.skipped)
        } else {
            0
        }
    }

    /// Returns the number of values.
    pub fn len(&self) -> usize {
        self.full().len() * SEGMENT - self.skipped + self.open.len()
    }

    /// Returns whether the list is empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the value at an index, from 0.
    pub fn get(&self, place: usize) -> Option<&T> {
        let place = place + self.skipped;
        match self.full().get(place / SEGMENT) {
            Some(segment) => segment.get(place % SEGMENT),
            None => self.open.get(place - self.full().len() * SEGMENT),
        }
    }

    /// Returns the last value.
    pub fn last(&self) -> Option<&T> {
        self.open.last().or_else(|| self.full().last()?.last())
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
        let (first, behind) = (from / SEGMENT, to.div_ceil(SEGMENT).min(self.full().len()));
        let full = self.full().get(first..behind).unwrap_or_default();
        let in_full = full.iter().enumerate().flat_map(move |(at, segment)| {
            let begins = (first + at) * SEGMENT;
            &segment[from.saturating_sub(begins)..(to - begins).min(SEGMENT)]
        });
        let begins = self.full().len() * SEGMENT;
        let (from, to) = (from.saturating_sub(begins), to.saturating_sub(begins));
        in_full.chain(&self.open[from..to])
    }

    /// Returns how many consecutive values from an index match the start of another list.
    pub fn agreeing(
        &self,
        place: usize,
        others: &Segments<T>,
        alike: impl Fn(&T, &T) -> bool,
    ) -> usize {
        let mut agreeing = 0;
        loop {
            let (these, others) = (self.piece(place + agreeing), others.piece(agreeing));
            let shorter = these.len().min(others.len());
            let differs = (0..shorter).position(|at| !alike(&these[at], &others[at]));
            agreeing += differs.unwrap_or(shorter);
            if differs.is_some() || shorter == 0 {
                return agreeing;
            }
        }
    }

    /// Returns the contiguous values from an index on; empty past the end.
    fn piece(&self, place: usize) -> &[T] {
        let place = place + self.skipped;
        match self.full().get(place / SEGMENT) {
            Some(segment) => &segment[place % SEGMENT..],
            None => self.open.get(place - self.full().len() * SEGMENT..).unwrap_or_default(),
        }
    }

    /// Adds a value at the end.
    pub fn push(&mut self, value: T) {
        self.open.push(value);
        if self.open.len() == SEGMENT {
            Arc::make_mut(self.full.get_or_insert_default())
                .push(Arc::from(std::mem::take(&mut self.open)));
        }
    }
}

impl<T: Clone> Segments<T> {
    /// Returns the list without its first `many` values. Full segments are shared.
    pub fn behind(&self, many: usize) -> Segments<T> {
        let place = many.min(self.len()) + self.skipped;
        match self.full().get(place / SEGMENT..) {
            Some(full) if !full.is_empty() => {
                let (full, skipped) = (Some(Arc::new(full.to_vec())), place % SEGMENT);
                Segments { full, skipped, open: self.open.clone() }
            }
            _ => {
                let open = self.open[place - self.full().len() * SEGMENT..].to_vec();
                Segments { full: None, skipped: 0, open }
            }
        }
    }

    /// Removes all but the first `many` values.
    pub fn truncate(&mut self, many: usize) {
        if many >= self.len() {
            return;
        }
        let place = many + self.skipped;
        if let Some(cut) = self.full().get(place / SEGMENT) {
            let left_out = if place < SEGMENT { self.skipped } else { 0 };
            self.open = cut[left_out.min(place % SEGMENT)..place % SEGMENT].to_vec();
            Arc::make_mut(self.full.get_or_insert_default()).truncate(place / SEGMENT);
            self.skipped = if self.full().is_empty() { 0 } else { self.skipped };
        } else {
            self.open.truncate(place - self.full().len() * SEGMENT);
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
        let (shared, end) = (self.shared_with(other), self.len());
        end == other.len()
            && if shared + self.open.len() == end && self.open.len() == other.open.len() {
                self.open == other.open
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
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(self.iter())
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Segments<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Vec::deserialize(from).map(Segments::from_iter)
    }
}
