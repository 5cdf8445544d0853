//! Data for the states that are not expanded yet: the rest of the current level, and the next
//! level.

use std::ops::Range;

/// A value for each state of the current and the next level.
#[derive(Debug)]
pub(super) struct Frontier<T> {
    /// The number of the first state in `current`.
    first: usize,
    current: Vec<T>,
    next: Vec<T>,
}

impl<T: Copy> Frontier<T> {
    /// Returns the value of a state.
    #[inline]
    pub(super) fn get(&self, state: usize) -> T {
        let index = state - self.first;
        self.current.get(index).copied().unwrap_or_else(|| self.next[index - self.current.len()])
    }

    /// Appends the value of the next new state.
    #[inline]
    pub(super) fn push(&mut self, value: T) {
        self.next.push(value);
    }

    /// Advances to the next state to expand, and frees the levels before it.
    pub(super) fn advance_to(&mut self, state: usize) {
        if state >= self.first + self.current.len() && !self.next.is_empty() {
            self.first += self.current.len();
            self.current = std::mem::take(&mut self.next);
        }
    }

    /// Removes the states from number `states` on, which must be in the next level.
    pub(super) fn truncate(&mut self, states: usize) {
        self.next.truncate(states.saturating_sub(self.first + self.current.len()));
    }

    /// Creates it for these states, from a function of the state number.
    pub(super) fn new(states: Range<usize>, value: impl Fn(usize) -> T) -> Frontier<T> {
        Frontier { first: states.start, current: states.map(value).collect(), next: Vec::new() }
    }

    /// Maps every value.
    pub(super) fn map<V>(self, f: impl Fn(T) -> V) -> Frontier<V> {
        let current = self.current.into_iter().map(&f).collect();
        Frontier { first: self.first, current, next: self.next.into_iter().map(&f).collect() }
    }

    /// Returns the size in bytes.
    pub(super) fn bytes(&self) -> usize {
        (self.current.capacity() + self.next.capacity()) * size_of::<T>()
    }
}
