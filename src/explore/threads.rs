//! Decides when a search is large enough for several threads.

use crate::explore::Limits;

/// The threads that a search uses at its current size.
#[derive(Clone, Copy)]
pub(crate) struct Threads {
    pub(crate) count: usize,
    /// Whether even the smallest work is divided; see [`Limits::force_parallel`].
    forced: bool,
}

impl Threads {
    pub(crate) const ONE: Threads = Threads { count: 1, forced: false };

    /// The number of states from which a search gains from several threads.
    const MIN_STATES: usize = 1 << 12;

    /// Returns the threads for a search that has found `states` states.
    pub(crate) fn new(limits: &Limits, states: usize) -> Threads {
        let all = Threads { count: limits.threads.max(1), forced: limits.force_parallel };
        // Symmetry is sought only once a search has turned out to be large.
        let is_large = !limits.symmetries.is_empty() && limits.symmetric.is_empty();
        let min_items = if is_large { 0 } else { Threads::MIN_STATES };
        Threads { count: all.for_items(states, min_items), ..all }
    }

    /// Returns the number of threads for `items` items, of which fewer than `min_items` are not worth
    /// waking a thread.
    pub(crate) fn for_items(self, items: usize, min_items: usize) -> usize {
        if items >= min_items || self.forced { self.count } else { 1 }
    }
}
