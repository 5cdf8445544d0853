//! The successors of some states, before they are looked up in the visited set.

use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::misses::Miss;
use crate::explore::packed::sleep::SleepSet;
use crate::explore::packed::tables::Tables;

/// A list of successors. The default keeps every successor.
#[derive(Default)]
pub(super) struct Candidates<W> {
    pub(super) keys: Vec<W>,
    pub(super) origins: Vec<SuccessorOrigin<W>>,
    /// The node, the action and the index of the outcome that led to each, if they are recorded.
    pub(super) steps: Option<Vec<[u32; 3]>>,
    /// The fields that still have their value from before the step, because a table entry is
    /// missing: the index of the successor, and the entry.
    pub(super) holes: Vec<(u32, Miss)>,
    /// A cache of recent keys, indexed by hash, because many successors recur soon. Each has the
    /// number of the state that led to it. Unused cells hold zero, the key of the first state,
    /// which is always known. It is empty if duplicates are kept.
    recent: Vec<(W, u32)>,
    /// The number of the state that is being expanded.
    pub(super) state: u32,
}

/// How a successor was reached.
#[derive(Clone, Copy)]
pub(super) struct SuccessorOrigin<W> {
    /// Its sleep set, before any renaming.
    pub(super) sleep: SleepSet<W>,
    /// The node that took the step, after any renaming.
    pub(super) node: u8,
    /// The number of states that it represents.
    pub(super) orbit_size: u8,
    /// The renaming that made it canonical.
    pub(super) renaming: u16,
}

/// The size of the cache of recent keys.
const RECENT_KEYS: usize = 1 << 12;

impl<W: Word> Candidates<W> {
    /// Creates a list that may leave out a successor that the same or an earlier state has led to.
    pub(super) fn without_recent_duplicates() -> Candidates<W> {
        Candidates { recent: vec![(W::default(), 0); RECENT_KEYS], ..Candidates::default() }
    }

    /// Creates a list that keeps every successor, and the step to it.
    pub(super) fn with_steps() -> Candidates<W> {
        Candidates { steps: Some(Vec::new()), ..Candidates::default() }
    }

    pub(super) fn clear(&mut self) {
        self.keys.clear();
        self.origins.clear();
        self.holes.clear();
    }

    /// Records that a field of the next successor is not known yet.
    #[inline]
    pub(super) fn add_hole(&mut self, miss: Miss) {
        self.holes.push((self.keys.len() as u32, miss));
    }

    /// Returns whether the next successor has a hole.
    #[inline]
    fn next_has_hole(&self) -> bool {
        self.holes.last().is_some_and(|(index, _)| *index as usize == self.keys.len())
    }

    /// Adds a successor. `step` holds the node, the action and the index of the outcome.
    #[inline(always)]
    pub(super) fn add(&mut self, key: W, step: [u32; 3], sleep: SleepSet<W>) {
        if !self.next_has_hole()
            && let Some(recent) = self.recent.get_mut(key.hash() as usize % RECENT_KEYS)
        {
            if recent.0 == key && recent.1 <= self.state {
                return;
            }
            *recent = (key, self.state);
        }
        self.keys.push(key);
        self.origins.push(SuccessorOrigin {
            sleep,
            node: step[0] as u8,
            orbit_size: 1,
            renaming: 0,
        });
        if let Some(steps) = &mut self.steps {
            steps.push(step);
        }
    }

    /// Removes the successors from index `from` on.
    pub(super) fn truncate(&mut self, from: usize) {
        for key in &self.keys[from..] {
            if let Some(recent) = self.recent.get_mut(key.hash() as usize % RECENT_KEYS) {
                *recent = (W::default(), 0);
            }
        }
        self.keys.truncate(from);
        self.origins.truncate(from);
        while self.holes.last().is_some_and(|(index, _)| *index as usize >= from) {
            self.holes.pop();
        }
    }

    /// Completes the keys with holes, after the tables were filled.
    pub(super) fn patch(&mut self, tables: &Tables, layout: &Layout) {
        for &(index, miss) in &self.holes {
            let (field, changed) = tables.change(miss);
            let key = &mut self.keys[index as usize];
            *key = key.xor_field(layout.field(field), changed);
        }
        self.holes.clear();
    }
}
