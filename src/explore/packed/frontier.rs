//! Data for the states that are not expanded yet: the rest of the current level, and the next
//! level.

use std::ops::Range;

/// A value for each state of the current and the next level.
#[derive(Debug)]
pub(super) struct Ahead<T> {
    /// The number of the first state in `now`.
    first: usize,
    now: Vec<T>,
    next: Vec<T>,
}

impl<T: Copy> Ahead<T> {
    /// Returns the value of a state.
    #[inline]
    pub(super) fn of(&self, state: usize) -> T {
        let at = state - self.first;
        self.now.get(at).copied().unwrap_or_else(|| self.next[at - self.now.len()])
    }

    /// Appends the value of the next new state.
    #[inline]
    pub(super) fn push(&mut self, thing: T) {
        self.next.push(thing);
    }

    /// Advances to the next state to expand, and frees the levels before it.
    pub(super) fn go_to(&mut self, state: usize) {
        if state >= self.first + self.now.len() && !self.next.is_empty() {
            self.first += self.now.len();
            self.now = std::mem::take(&mut self.next);
        }
    }

    /// Removes the states from number `states` on, which must be in the next level.
    pub(super) fn truncate(&mut self, states: usize) {
        self.next.truncate(states.saturating_sub(self.first + self.now.len()));
    }

    /// Creates it for these states, from a function of the state number.
    pub(super) fn new(states: Range<usize>, value: impl Fn(usize) -> T) -> Ahead<T> {
        Ahead { first: states.start, now: states.map(value).collect(), next: Vec::new() }
    }

    /// Maps every value.
    pub(super) fn changed<V>(self, again: impl Fn(T) -> V) -> Ahead<V> {
        let now = self.now.into_iter().map(&again).collect();
        Ahead { first: self.first, now, next: self.next.into_iter().map(&again).collect() }
    }

    /// Returns the size in bytes.
    pub(super) fn bytes(&self) -> usize {
        (self.now.capacity() + self.next.capacity()) * size_of::<T>()
    }
}
