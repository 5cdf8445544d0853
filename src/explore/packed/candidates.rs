//! The successors of a batch, and the other sinks for successors.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::explore::packed::expand::{Sink, Successors};
use crate::explore::packed::key::Word;
use crate::explore::packed::sleep::Sleep;

/// The successors of a batch, in order.
pub(super) struct Candidates<W> {
    pub(super) keys: Vec<W>,
    /// The node whose step led to each.
    pub(super) via: Vec<u8>,
    /// The sleep set of each.
    pub(super) sleep: Vec<Sleep<W>>,
    /// By state of the batch: where its successors end.
    pub(super) ends: Vec<usize>,
    /// The states of the batch in which a nondeterministic handler ran.
    pub(super) impure: Vec<usize>,
    /// A cache of recent keys, indexed by hash, because most successors recur soon. Empty cells
    /// hold zero, the key of the first state, which is always known.
    recent: Vec<W>,
}

/// The size of the cache of recent keys.
const RECENT_KEYS: usize = 1 << 14;

impl<W: Word> Candidates<W> {
    pub(super) fn new() -> Candidates<W> {
        Candidates {
            keys: Vec::new(),
            via: Vec::new(),
            sleep: Vec::new(),
            ends: Vec::new(),
            impure: Vec::new(),
            recent: vec![W::default(); RECENT_KEYS],
        }
    }

    /// Returns an empty placeholder that allocates nothing.
    pub(super) fn none() -> Candidates<W> {
        Candidates {
            keys: Vec::new(),
            via: Vec::new(),
            sleep: Vec::new(),
            ends: Vec::new(),
            impure: Vec::new(),
            recent: Vec::new(),
        }
    }

    /// Wraps keys without any other data.
    pub(super) fn of_keys(keys: Vec<W>) -> Candidates<W> {
        Candidates { keys, ..Candidates::none() }
    }

    pub(super) fn clear(&mut self) {
        self.keys.clear();
        self.via.clear();
        self.sleep.clear();
        self.ends.clear();
        self.impure.clear();
    }

    /// Removes the successors from index `from` on.
    pub(super) fn take_back(&mut self, from: usize) {
        for key in self.keys.drain(from..) {
            self.recent[key.hash() as usize % RECENT_KEYS] = W::default();
        }
        self.via.truncate(from);
        self.sleep.truncate(from);
    }

    /// Swaps the successors with those of `other`. Each keeps its cache of recent keys.
    pub(super) fn swap(&mut self, other: &mut Candidates<W>) {
        std::mem::swap(self, other);
        std::mem::swap(&mut self.recent, &mut other.recent);
    }

    /// Appends the successors of the state with index `state` in `other`.
    pub(super) fn add(&mut self, other: &Candidates<W>, state: usize) {
        let first = if state == 0 { 0 } else { other.ends[state - 1] };
        let theirs = first..other.ends[state];
        self.keys.extend_from_slice(&other.keys[theirs.clone()]);
        self.via.extend_from_slice(&other.via[theirs.clone()]);
        self.sleep.extend_from_slice(&other.sleep[theirs]);
        self.ends.push(self.keys.len());
    }
}

impl<W: Word> Sink<W> for Candidates<W> {
    #[inline]
    fn add(&mut self, key: W, [node, ..]: [u32; 3], sleep: Sleep<W>) {
        let place = &mut self.recent[key.hash() as usize % RECENT_KEYS];
        if *place != key {
            *place = key;
            self.keys.push(key);
            self.via.push(node as u8);
            self.sleep.push(sleep);
        }
    }
}

impl<W: Word> Successors<W> for Candidates<W> {
    fn count(&self) -> usize {
        self.keys.len()
    }

    fn take_back(&mut self, from: usize) {
        Candidates::take_back(self, from);
    }
}

impl<W: Word> Successors<W> for Every<'_, W> {
    fn count(&self) -> usize {
        self.0.keys.len()
    }

    fn take_back(&mut self, from: usize) {
        self.0.keys.truncate(from);
        self.0.via.truncate(from);
        self.0.sleep.truncate(from);
    }
}

/// A sink that keeps all successors, bypassing the cache of recent keys.
pub(super) struct Every<'a, W>(pub(super) &'a mut Candidates<W>);

impl<W: Word> Sink<W> for Every<'_, W> {
    fn add(&mut self, key: W, [node, ..]: [u32; 3], sleep: Sleep<W>) {
        self.0.keys.push(key);
        self.0.via.push(node as u8);
        self.0.sleep.push(sleep);
    }
}

/// A sink that finds the first wanted successor: its key, and the node, action and outcome that
/// lead to it.
pub(super) struct Finder<'a, W> {
    pub(super) wanted: &'a dyn Fn(W, [u32; 3]) -> bool,
    pub(super) found: Option<(W, [u32; 3])>,
}

impl<W> Finder<'_, W> {
    /// Returns a finder that accepts nothing.
    pub(super) fn idle() -> Self {
        Finder { wanted: &|_, _| false, found: None }
    }
}

impl<W: Word> Sink<W> for Finder<'_, W> {
    fn add(&mut self, key: W, step: [u32; 3], _: Sleep<W>) {
        if self.found.is_none() && (self.wanted)(key, step) {
            self.found = Some((key, step));
        }
    }
}

impl<W: Word> Successors<W> for Finder<'_, W> {
    fn count(&self) -> usize {
        0
    }

    fn take_back(&mut self, _: usize) {
        // A successor that was found is valid even if the expansion is incomplete.
    }
}

/// A cache of successors outside the state constraint.
pub(super) struct Outsiders<W> {
    pub(super) known: IndexSet<W, FxBuildHasher>,
}

impl<W> Default for Outsiders<W> {
    fn default() -> Self {
        Outsiders { known: IndexSet::default() }
    }
}

impl<W: Word + std::hash::Hash> Outsiders<W> {
    /// The size at which the cache is cleared. Evicted states are only checked again.
    const MOST: usize = 1 << 20;

    pub(super) fn note(&mut self, key: W) {
        if self.known.len() >= Self::MOST {
            self.known.clear();
        }
        self.known.insert(key);
    }
}
