//! A list of whole states that threads can fill, join and drop without sharing an allocation.

use std::hint::black_box;
use std::ops::{Index, IndexMut};
use std::sync::{Mutex, PoisonError};
use std::thread::{self, ThreadId};

use crate::util::parallel::on_threads;

/// The number of places in a page.
const PAGE: usize = 128;
/// A size in bytes that allocators do not serve from a thread's cache.
const LARGE_BLOCK: usize = 2_048;

/// States in pages, so that joining two lists moves no state. The places of a list are consecutive,
/// except where another has been appended.
pub(super) struct Pages<S> {
    pages: Vec<Page<S>>,
    len: usize,
}

struct Page<S> {
    states: Vec<S>,
    /// The thread that has allocated the states.
    owner: ThreadId,
}

impl<S> Pages<S> {
    pub(super) fn new() -> Self {
        Pages { pages: Vec::new(), len: 0 }
    }

    /// Returns the number of states.
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Returns the place that the next state will have.
    pub(super) fn end(&self) -> usize {
        self.pages.last().map_or(0, |last| (self.pages.len() - 1) * PAGE + last.states.len())
    }

    pub(super) fn push(&mut self, state: S) {
        if self.pages.last().is_none_or(|last| last.states.len() == PAGE) {
            let owner = thread::current().id();
            self.pages.push(Page { states: Vec::with_capacity(PAGE), owner });
        }
        self.pages.last_mut().expect("a page with room").states.push(state);
        self.len += 1;
    }

    pub(super) fn swap(&mut self, one: usize, other: usize) {
        match self.pages.get_disjoint_mut([one / PAGE, other / PAGE]) {
            Ok([first, second]) => {
                std::mem::swap(&mut first.states[one % PAGE], &mut second.states[other % PAGE]);
            }
            Err(_) => self.pages[one / PAGE].states.swap(one % PAGE, other % PAGE),
        }
    }

    /// Removes the states from the place `end` on, and frees the room for them.
    pub(super) fn truncate(&mut self, end: usize) {
        self.pages.truncate(end.div_ceil(PAGE));
        if let Some(last) = self.pages.get_mut(end / PAGE) {
            last.states.truncate(end % PAGE);
            // Shrinking in place would leave a gap that is too small for another page.
            let mut exact = Vec::with_capacity(last.states.len());
            exact.append(&mut last.states);
            last.states = exact;
        }
        self.len = self.pages.iter().map(|page| page.states.len()).sum();
    }

    /// Takes all states of `other`, and returns the amount by which their places grow.
    pub(super) fn append(&mut self, other: &mut Pages<S>) -> usize {
        let base = self.pages.len() * PAGE;
        self.pages.append(&mut other.pages);
        self.len += std::mem::take(&mut other.len);
        base
    }
}

impl<S: Send> Pages<S> {
    /// Drops all states. Each thread begins with its own, because threads that free memory into the
    /// same arena of the allocator wait for each other.
    pub(super) fn clear(&mut self, threads: usize) {
        let mut shares: Vec<(ThreadId, Vec<Vec<S>>)> = Vec::new();
        self.len = 0;
        for Page { states, owner } in self.pages.drain(..) {
            match shares.iter_mut().find(|(thread, _)| *thread == owner) {
                Some((_, pages)) => pages.push(states),
                None => shares.push((owner, vec![states])),
            }
        }

        let threads = threads.min(shares.len());
        let shares = Mutex::new(shares);
        let take = || {
            let mut shares = shares.lock().unwrap_or_else(PoisonError::into_inner);
            let own = shares.iter().position(|(owner, _)| *owner == thread::current().id());
            (!shares.is_empty()).then(|| shares.swap_remove(own.unwrap_or(0)))
        };
        on_threads("drop", threads, &|| {
            for page in std::iter::from_fn(take).flat_map(|(_, pages)| pages) {
                drop(page);
                // glibc merges small free blocks when a large one is requested. Now they are still
                // in the cache, and otherwise one thread would merge them all at the end.
                black_box(Vec::<u8>::with_capacity(LARGE_BLOCK));
            }
        });
    }
}

impl<S> Index<usize> for Pages<S> {
    type Output = S;

    #[inline]
    fn index(&self, place: usize) -> &S {
        &self.pages[place / PAGE].states[place % PAGE]
    }
}

impl<S> IndexMut<usize> for Pages<S> {
    #[inline]
    fn index_mut(&mut self, place: usize) -> &mut S {
        &mut self.pages[place / PAGE].states[place % PAGE]
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    fn pages_of<S>(states: impl IntoIterator<Item = S>) -> Pages<S> {
        let mut pages = Pages::new();
        states.into_iter().for_each(|state| pages.push(state));
        pages
    }

    #[test]
    fn states_keep_their_places_when_lists_are_cut_and_joined() {
        let mut all = Pages::new();
        let mut expected = Vec::new();
        for len in [3, 0, PAGE, 1, 2 * PAGE + 1, PAGE - 1] {
            let mut part = pages_of(0..3 * PAGE);
            (0..len).for_each(|place| part.swap(place, place + 1));
            part.truncate(len);
            assert_eq!((part.len(), part.end()), (len, len));

            let base = all.append(&mut part);
            assert_eq!((part.len(), part.end()), (0, 0));
            expected.extend((0..len).map(|place| (base + place, place + 1)));
            expected.push((all.end(), len));
            all.push(len);
        }
        assert_eq!(all.len(), expected.len());
        assert!(expected.is_sorted_by(|one, next| one.0 < next.0));
        assert!(expected.iter().all(|(place, state)| all[*place] == *state));
    }

    #[test]
    fn states_are_dropped_even_if_their_thread_has_ended() {
        for threads in [1, 2, 8] {
            let state = Arc::new(());
            let fill = || pages_of(vec![Arc::clone(&state); 2 * PAGE]);
            let mut all = fill();
            for _ in 0..3 {
                all.append(&mut thread::scope(|scope| scope.spawn(fill).join().expect("no panic")));
            }
            all.clear(threads);
            assert_eq!((Arc::strong_count(&state), all.len()), (1, 0));
        }
    }
}
