//! Searches more states than fit in memory, one **window** at a time.
//!
//! A window starts with the next states of one level, read from the archive. The in-memory search
//! expands them as if there were no other states, so it treats some known successors as new;
//! checking those again is harmless. When the window closes, the known successors are filtered out,
//! and the others are appended to the archive in order. States therefore get the same numbers as in
//! a search in memory.

use std::io;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::explore::findings::SearchEnd;
use crate::explore::packed::found_states::{FoundStates, in_any_width};
use crate::explore::packed::key::Word;
use crate::explore::packed::large::archive::Archive;
use crate::explore::packed::large::block::{BLOCK_LEN, StateBlock};
use crate::explore::packed::large::encoding::read_keys;
use crate::explore::packed::level::{BatchScratch, Core, Halt};
use crate::explore::packed::parents::Parents;
use crate::explore::packed::trace::PackedStep;
use crate::explore::packed::values::Values;
use crate::explore::packed::visited::Visited;
use crate::explore::threads::Threads;
use crate::observer::Observer;
use crate::scenario::Violation;
use crate::scenario::facts::StopReason;

/// The current window. While it is open, the search numbers its states from 0.
pub(crate) struct OpenWindow {
    /// The numbers in the archive of the states that it started with.
    pub(crate) states: Range<usize>,
    pub(crate) untraced: Vec<UntracedViolation>,
    /// The successors in which the system became quiescent. They count only if they turn out to be
    /// new.
    pub(crate) quiescent: Vec<usize>,
}

/// A violation whose trace is not rebuilt yet, except for its last step.
#[derive(Serialize, Deserialize)]
pub(crate) struct UntracedViolation {
    pub(crate) violation: Violation,
    /// The number in the archive of the state before that step.
    pub(crate) from: usize,
    pub(crate) step: PackedStep,
}

/// A window starts with one part in this many of the states that fit in memory.
const WINDOW_DIVISOR: usize = 3;

impl Core<'_> {
    /// Searches to the end, window by window.
    pub(super) fn run_on_disk(
        &mut self,
        values: &mut Values<'_>,
        observer: &mut dyn Observer,
    ) -> Result<SearchEnd, Halt> {
        let mut stop = None;
        loop {
            if let Some(ended) = self.between_windows(values, observer, stop)? {
                return Ok(ended);
            }
            let capacity = self.state_capacity(values);
            if capacity == 0 {
                return Ok(SearchEnd::Stopped(self.out_of_memory(), self.cursor));
            }
            let before = self.len();
            let first = self.cursor;
            let states =
                first..self.level_end(first, before).min(first + capacity.div_ceil(WINDOW_DIVISOR));
            self.with_archive(|core, archive| {
                core.open_window(states.clone(), &mut archive.blocks(states, true))
            })?;
            stop = self.with_repacking(values, Some(before), &mut |core, states, values| {
                in_any_width!(states, visited => core.fill_window(visited, values, observer))
            })?;
            let untraced = self.take_untraced();
            self.rebuild_traces(untraced)?;
            let known = in_any_width!(&self.states, visited => self.known_on_disk(visited))?;
            let depth = self.depth + 1;
            let unreduced = self.with_archive(|core, archive| {
                core.close_window(&known, &mut |block| archive.add(block, depth))
            })?;
            self.count_states(before..self.len(), unreduced);
        }
    }

    /// Returns how the search ends, if it ends here. Otherwise writes a checkpoint if one is due.
    pub(super) fn between_windows(
        &mut self,
        values: &mut Values<'_>,
        observer: &mut dyn Observer,
        stop: Option<String>,
    ) -> io::Result<Option<SearchEnd>> {
        if self.findings.is_done(self.limits) {
            return Ok(Some(SearchEnd::Found));
        }
        if self.cursor == self.len() {
            return Ok(Some(SearchEnd::Exhausted));
        }
        self.depth = self.findings.depth_of(self.cursor);
        let stop = stop.map(StopReason::Other).or(self.limits.out_of_states(self.len()));
        if let Some(reason) = stop.or_else(|| {
            self.report_progress(observer, self.cursor..self.len()).map(StopReason::Other)
        }) {
            return Ok(Some(SearchEnd::Stopped(reason, self.cursor)));
        }
        if self.checkpoint_is_due(values, observer) {
            self.save(values, observer)?;
        }
        Ok(None)
    }

    /// Runs `work` with the archive borrowed separately from the rest of the search.
    pub(super) fn with_archive<T>(&mut self, work: impl FnOnce(&mut Self, &mut Archive) -> T) -> T {
        let mut archive = self.archive.take().expect("an archive");
        let result = work(self, &mut archive);
        self.archive = Some(archive);
        result
    }

    /// Opens a window with these states, read from `blocks`.
    pub(super) fn open_window(
        &mut self,
        states: Range<usize>,
        blocks: &mut dyn Iterator<Item = io::Result<(usize, StateBlock)>>,
    ) -> io::Result<()> {
        self.states.clear();
        for block in blocks {
            let (first, block) = block?;
            in_any_width!(&mut self.states, visited => block.load(first, &states, 0, visited));
        }
        in_any_width!(&mut self.states, visited => {
            visited.index_all(Threads::new(self.limits, visited.len()).count)
        });
        self.cursor = 0;
        self.parents = Parents::new(states.len());
        self.window = Some(OpenWindow { states, untraced: Vec::new(), quiescent: Vec::new() });
        Ok(())
    }

    /// Returns the numbers in the archive of the states that the window started with.
    pub(super) fn window_range(&self) -> Range<usize> {
        self.window.as_ref().expect("a window is open").states.clone()
    }

    /// Expands states until the window must close, and returns the observer's reason to stop, if
    /// any. The outer `None` means that the ids have outgrown the layout.
    fn fill_window<W: Word + std::hash::Hash>(
        &mut self,
        visited: &mut Visited<W>,
        values: &mut Values<'_>,
        observer: &mut dyn Observer,
    ) -> Result<Option<Option<String>>, Halt> {
        let range = self.window_range();
        let archived = self.len();
        let max = self.limits.states.map(|max| max - archived + range.len());
        let mut scratch = BatchScratch::new(max, None);
        loop {
            let end = range.len().min(self.cursor + self.work.batch_len());
            if !self.process_batch(visited, values, end, &mut scratch)? {
                return Ok(None);
            }
            self.report_work(values, observer, archived);
            let stop = self.report_progress(observer, range.start + self.cursor..archived);
            if stop.is_some()
                || self.cursor == range.len()
                || self.findings.is_done(self.limits)
                || max.is_some_and(|max| visited.len() >= max)
                || self.is_full(visited, values)
                || values.miss_log.is_some() && observer.wants_checkpoint(false)
            {
                return Ok(Some(stop));
            }
        }
    }

    /// Takes the violations of the window out of the findings, until their traces are rebuilt.
    pub(super) fn take_untraced(&mut self) -> Vec<UntracedViolation> {
        let untraced = self.window.as_mut().map(|window| std::mem::take(&mut window.untraced));
        let untraced = untraced.unwrap_or_default();
        self.findings.found.truncate(self.findings.found.len() - untraced.len());
        untraced
    }

    /// Rebuilds the traces of these violations, and records them.
    pub(super) fn rebuild_traces(&mut self, untraced: Vec<UntracedViolation>) -> io::Result<()> {
        for UntracedViolation { violation, from, step } in untraced {
            if self.findings.is_new(&violation) {
                let (mut trace, renaming) = self.path_on_disk(from).map_err(|error| {
                    let Violation { invariant, reason, .. } = &violation;
                    io::Error::other(format!("`{invariant}` is violated ({reason}), but {error}"))
                })?;
                trace.push(PackedStep { by: renaming, ..step });
                self.findings.found.push((violation, trace));
            }
        }
        Ok(())
    }

    /// Returns, for each successor in the window, whether the archive has it. This reads the whole
    /// archive.
    fn known_on_disk<W: Word>(&self, visited: &Visited<W>) -> io::Result<Vec<bool>> {
        let successors = self.window_range().len()..visited.len();
        let mut known = vec![false; successors.len()];
        if known.is_empty() {
            return Ok(known);
        }
        let mut filter = BloomFilter::for_keys(successors.len());
        successors.clone().for_each(|index| filter.add(visited.keys.get(index).hash()));
        for block in self.archive().blocks(0..self.len(), false) {
            let keys: Vec<W> = read_keys(&block?.1.keys, &visited.layout);
            let hashes: Vec<u64> = keys.iter().map(|key| Word::hash(*key)).collect();
            for index in filter.possible_matches(&hashes) {
                if let Some(state) =
                    visited.find(keys[index]).filter(|state| successors.contains(state))
                {
                    known[state - successors.start] = true;
                }
            }
        }
        Ok(known)
    }

    /// Passes the successors that were not `known` to `sink`. With symmetry reduction, returns
    /// the number of states that they represent.
    pub(super) fn close_window(
        &mut self,
        known: &[bool],
        sink: &mut dyn FnMut(StateBlock) -> io::Result<()>,
    ) -> io::Result<usize> {
        let range = self.window_range();
        let is_new = |state: usize| !known[state - range.len()];
        let all_parents = std::mem::take(&mut self.parents);
        let successors = (range.len()..).zip(all_parents.starting_at(range.len()));
        let new = successors.filter(|(state, _)| is_new(*state));
        let mut new = new.map(|(state, parent)| (state, range.start + parent)).peekable();
        let is_frontier = !self.is_max_depth(self.depth + 1);
        while new.peek().is_some() {
            let (states, parents): (Vec<usize>, Vec<usize>) = new.by_ref().take(BLOCK_LEN).unzip();
            sink(in_any_width!(&self.states, visited => {
                StateBlock::from_visited(visited, &states, &parents, is_frontier)
            }))?;
        }
        let window = self.window.take().expect("a window is open");
        self.checked_parts.became_quiescent |= window.quiescent.into_iter().any(is_new);
        self.cursor += range.start;
        self.free_memory();
        let orbit_sizes = std::mem::take(&mut self.orbit_sizes).into_iter().zip(known);
        Ok(orbit_sizes.filter(|(_, known)| !**known).map(|(weight, _)| usize::from(weight)).sum())
    }
}

/// A Bloom filter that rules out most absent keys with one memory read. Matches are checked
/// exactly.
struct BloomFilter(Vec<u64>);

impl BloomFilter {
    fn for_keys(keys: usize) -> BloomFilter {
        BloomFilter(vec![0; keys.div_ceil(4)])
    }

    fn word(&self, hash: u64) -> usize {
        ((u128::from(hash) * self.0.len() as u128) >> 64) as usize
    }

    fn bits(hash: u64) -> u64 {
        1 << (hash & 63) | 1 << (hash >> 6 & 63) | 1 << (hash >> 12 & 63) | 1 << (hash >> 18 & 63)
    }

    fn add(&mut self, hash: u64) {
        let word = self.word(hash);
        self.0[word] |= BloomFilter::bits(hash);
    }

    /// Returns the indices of the hashes that may have been added.
    fn possible_matches(&self, hashes: &[u64]) -> Vec<usize> {
        // Read all words first, so that the cache misses overlap.
        let words: Vec<u64> = hashes.iter().map(|hash| self.0[self.word(*hash)]).collect();
        (0..hashes.len())
            .filter(|&index| BloomFilter::bits(hashes[index]) & !words[index] == 0)
            .collect()
    }
}
