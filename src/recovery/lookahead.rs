//! Computes the steps from a batch of states and looks up their targets, before the recovery search
//! adds them. That lets cache misses overlap, and threads share the work.
//!
//! The threads only read the tables, and call no handler. A state that needs a missing entry is
//! left to the search, which then adds the same edges and states as it would have on one thread.

use std::ops::Range;

use crate::protocol::node::try_user_code;
use crate::recovery::FIRST_ANALYSIS;
use crate::recovery::graph::{Graph, QueuedWorld};
use crate::recovery::interned::{InternedParts, Key, NodeAction};
use crate::recovery::tables::{KeySet, PackedKey};
use crate::scenario::Reason;
use crate::util::parallel::for_each;

/// The number of states in a batch, and in the part of it that a thread takes at a time.
const BATCH: usize = 2_048;
const CHUNK: usize = 32;
/// The same sizes when tests force small batches.
const FORCED_BATCH: usize = 16;
const FORCED_CHUNK: usize = 2;
/// The fewest states for which waking the threads pays off.
const MIN_BATCH: usize = 128;

/// How a recovery search uses threads.
#[derive(Clone, Copy)]
pub(crate) struct Batching {
    pub(crate) threads: usize,
    /// Whether small batches are used from the start, for tests.
    pub(crate) is_forced: bool,
}

impl Batching {
    /// Returns the size of the batch after `expanded` states. It must not depend on `threads`.
    pub(super) fn size(self, expanded: usize) -> usize {
        if self.is_forced {
            FORCED_BATCH
        } else if expanded >= FIRST_ANALYSIS {
            BATCH
        } else {
            1
        }
    }
}

/// Keys that are looked up together, each with a label.
pub(super) struct Lookups<T> {
    ids: Vec<u32>,
    words: Vec<u32>,
    pub(super) entries: Vec<Lookup<T>>,
}

pub(super) struct Lookup<T> {
    pub(super) label: T,
    /// The value of the key, if it was stored when the keys were looked up.
    pub(super) stored: Option<u32>,
    ids: Range<usize>,
    words: Range<usize>,
    hash: u32,
}

impl<T> Default for Lookups<T> {
    fn default() -> Self {
        Lookups { ids: Vec::new(), words: Vec::new(), entries: Vec::new() }
    }
}

impl<T> Lookups<T> {
    /// Keeps only the first `len` keys.
    #[inline]
    pub(super) fn truncate(&mut self, len: usize) {
        if let Some(first) = self.entries.get(len) {
            self.ids.truncate(first.ids.start);
            self.words.truncate(first.words.start);
            self.entries.truncate(len);
        }
    }

    #[inline]
    pub(super) fn push(&mut self, set: &KeySet, key: &[u32], label: T) {
        let ids = self.ids.len()..self.ids.len() + key.len();
        self.ids.extend_from_slice(key);
        let first = self.words.len();
        let hash = set.pack(key, &mut self.words).hash;
        self.entries.push(Lookup {
            label,
            stored: None,
            ids,
            words: first..self.words.len(),
            hash,
        });
    }

    /// Looks up the keys from index `first` on.
    pub(super) fn look_up(&mut self, set: &KeySet, first: usize) {
        set.prefetch(self.entries[first..].iter().map(|entry| entry.hash));
        for Lookup { stored, words, hash, .. } in &mut self.entries[first..] {
            *stored = set.find(PackedKey { words: &self.words[words.clone()], hash: *hash });
        }
    }

    /// Returns the key of an entry in both forms.
    #[inline]
    pub(super) fn key(&self, entry: &Lookup<T>) -> (&[u32], PackedKey<'_>) {
        (
            &self.ids[entry.ids.clone()],
            PackedKey { words: &self.words[entry.words.clone()], hash: entry.hash },
        )
    }
}

/// What the graph records of a step besides its target.
#[derive(Clone, Copy, Default)]
pub(super) struct StepLabel {
    pub(super) fires: bool,
    /// Whether the step depends on the absolute values of terms.
    pub(super) is_absolute: bool,
}

impl Lookups<StepLabel> {
    /// Adds the steps from a state if the tables have all that they need, and returns whether so.
    pub(super) fn push_cached(
        &mut self,
        parts: &InternedParts<'_>,
        set: &KeySet,
        key: &[u32],
        buffers: &mut (Vec<NodeAction>, Key),
    ) -> bool {
        let first = self.entries.len();
        let done = parts.cached_steps(key, buffers, |(node, action), next| {
            let is_absolute = parts.terms.is_absolute(key[node], action);
            self.push(set, next, StepLabel { fires: action.fires(), is_absolute });
        });
        if done.is_none() {
            self.truncate(first);
        }
        done.is_some()
    }

    /// Adds the steps from a state, and fills the tables. If handlers panic, returns the first
    /// panic, and whether any of those steps depends on the absolute values of terms.
    pub(super) fn push_taken(
        &mut self,
        parts: &mut InternedParts<'_>,
        set: &KeySet,
        key: &[u32],
    ) -> Option<(Reason, bool)> {
        let mut reached = Vec::new();
        parts.steps(key, |taken, next| reached.push((taken, next)));
        let mut panic = None;
        for (taken, next) in reached {
            let is_absolute = parts.terms.is_absolute(taken.before, taken.action);
            match taken.panicked {
                Some(message) => panic.get_or_insert((message, false)).1 |= is_absolute,
                None => self.push(set, &next, StepLabel { fires: taken.fires(), is_absolute }),
            }
        }
        panic
    }
}

/// The steps from consecutive states of the batch. The alignment keeps threads from writing to the
/// same cache line.
#[derive(Default)]
#[repr(align(128))]
struct LookaheadChunk {
    steps: Lookups<StepLabel>,
    /// By state: the range of its steps, unless it is left to the search.
    ranges: Vec<Option<Range<usize>>>,
    key: Key,
    buffers: (Vec<NodeAction>, Key),
}

impl LookaheadChunk {
    fn compute(&mut self, graph: &Graph<'_, '_>, states: &[QueuedWorld]) {
        let LookaheadChunk { steps, ranges, key, buffers } = self;
        steps.truncate(0);
        ranges.clear();
        graph.worlds.prefetch_keys(states.iter().map(|state| state.world));
        // After a panic, the search takes the steps again and reports it.
        let _ = try_user_code(|| {
            for state in states {
                let first = steps.entries.len();
                graph.worlds.unpack(state.world, key);
                let is_cached = steps.push_cached(graph.parts, &graph.worlds, key, buffers);
                ranges.push(is_cached.then_some(first..steps.entries.len()));
            }
        });
        ranges.resize(states.len(), None);
        steps.look_up(&graph.worlds, 0);
    }
}

/// The steps from the first states of a batch.
#[derive(Default)]
pub(super) struct Lookahead {
    chunks: Vec<LookaheadChunk>,
    chunk_size: usize,
}

impl Lookahead {
    /// Computes the steps from the first states of `batch`, and returns the number of those states.
    /// A single thread takes only one chunk, which is then still in its cache when it is added.
    pub(super) fn compute(&mut self, graph: &Graph<'_, '_>, batch: &[QueuedWorld]) -> usize {
        let Batching { threads, is_forced } =
            graph.batching.unwrap_or(Batching { threads: 1, is_forced: false });
        self.chunk_size = if is_forced { FORCED_CHUNK } else { CHUNK };
        let parts = batch.chunks(self.chunk_size);
        self.chunks.resize_with(parts.len().max(self.chunks.len()), LookaheadChunk::default);
        if threads < 2 || batch.len() < MIN_BATCH && !is_forced {
            let count = batch.len().min(self.chunk_size);
            self.chunks[0].compute(graph, &batch[..count]);
            return count;
        }
        for_each("recovery", threads, parts.zip(&mut self.chunks), &|_, (states, chunk)| {
            chunk.compute(graph, states)
        });
        batch.len()
    }

    /// Returns the steps from the state with this index in the batch, if they are known.
    #[inline]
    pub(super) fn steps_of(&self, index: usize) -> Option<(&Lookups<StepLabel>, Range<usize>)> {
        let chunk = &self.chunks[index / self.chunk_size];
        Some((&chunk.steps, chunk.ranges[index % self.chunk_size].clone()?))
    }
}
