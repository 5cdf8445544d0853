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

use crate::explore::findings::Ended;
use crate::explore::packed::found_states::{FoundStates, in_any_width};
use crate::explore::packed::key::Word;
use crate::explore::packed::large::archive::Archive;
use crate::explore::packed::large::block::{BLOCK, StateBlock};
use crate::explore::packed::large::encoding::read_keys;
use crate::explore::packed::level::{BATCH, BatchRoom, Core, Halt};
use crate::explore::packed::parents::Parents;
use crate::explore::packed::trace::StepNumbers;
use crate::explore::packed::values::Values;
use crate::explore::packed::visited::Visited;
use crate::explore::threads::Threads;
use crate::observer::Observer;
use crate::scenario::invariant::Violation;

/// The current window. While it is open, the search numbers its states from 0.
pub(crate) struct OpenWindow {
    /// The numbers in the archive of the states that it started with.
    pub(crate) states: Range<usize>,
    pub(crate) untraced: Vec<Untraced>,
    /// The successors in which the system became quiescent. They count only if they turn out to be
    /// new.
    pub(crate) at_rest: Vec<usize>,
}

/// A violation whose trace is not rebuilt yet, except for its last step.
#[derive(Serialize, Deserialize)]
pub(crate) struct Untraced {
    pub(crate) invariant: String,
    pub(crate) reason: String,
    /// The number in the archive of the state before that step.
    pub(crate) from: usize,
    pub(crate) step: StepNumbers,
}

/// A window starts with one part in this many of the states that fit in memory.
const PARTS: usize = 3;

impl Core<'_> {
    /// Searches to the end, window by window.
    pub(super) fn run_on_disk(
        &mut self,
        values: &mut Values<'_>,
        observer: &mut dyn Observer,
    ) -> Result<Ended, Halt> {
        let mut stop = None;
        loop {
            if let Some(ended) = self.between_windows(values, observer, stop)? {
                return Ok(ended);
            }
            let fit = self.states_that_fit(values);
            if fit == 0 {
                return Ok(Ended::Stopped(self.out_of_memory(), self.at));
            }
            let (before, first) = (self.len(), self.at);
            let states = first..self.level_end(first, before).min(first + fit.div_ceil(PARTS));
            self.with_archive(|core, archive| {
                core.open_window(states.clone(), &mut archive.blocks(states, true))
            })?;
            stop = self.in_widths(values, Some(before), &mut |core, states, values| {
                in_any_width!(states, visited => core.fill_window(visited, values, observer))
            })?;
            let untraced = self.take_untraced();
            self.trace_all(untraced)?;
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
    ) -> io::Result<Option<Ended>> {
        if self.findings.done(self.limits) {
            return Ok(Some(Ended::Found));
        }
        if self.at == self.len() {
            return Ok(Some(Ended::Exhausted));
        }
        self.depth = self.findings.depth_of(self.at);
        let stop = stop.or_else(|| self.out_of_room(self.len()));
        if let Some(why) = stop.or_else(|| self.show(observer, self.at..self.len())) {
            return Ok(Some(Ended::Stopped(why, self.at)));
        }
        if self.checkpoint_is_due(values, observer) {
            self.save(values, observer)?;
        }
        Ok(None)
    }

    /// Runs `work` with the archive borrowed separately from the rest of the search.
    pub(super) fn with_archive<T>(&mut self, work: impl FnOnce(&mut Self, &mut Archive) -> T) -> T {
        let mut archive = self.archive.take().expect("an archive");
        let done = work(self, &mut archive);
        self.archive = Some(archive);
        done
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
        in_any_width!(&mut self.states, visited => visited.index_all(Threads::of(self.limits, visited.len()).count));
        (self.at, self.parents) = (0, Parents::of_search(states.len()));
        self.window = Some(OpenWindow { states, untraced: Vec::new(), at_rest: Vec::new() });
        Ok(())
    }

    /// Returns the numbers in the archive of the states that the window started with.
    pub(super) fn opened_with(&self) -> Range<usize> {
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
        let (opened, archived) = (self.opened_with(), self.len());
        let most = self.limits.states.map(|most| most - archived + opened.len());
        let mut room = BatchRoom::new(most, None);
        loop {
            let end = opened.len().min(self.at + BATCH);
            if !self.take_batch(visited, values, end, &mut room)? {
                return Ok(None);
            }
            let stop = self.show(observer, opened.start + self.at..archived);
            if stop.is_some()
                || self.at == opened.len()
                || self.findings.done(self.limits)
                || most.is_some_and(|most| visited.len() >= most)
                || self.is_full(visited, values)
                || values.miss_log.is_some() && observer.wants_checkpoint(false)
            {
                return Ok(Some(stop));
            }
        }
    }

    /// Takes the violations of the window out of the findings, until their traces are rebuilt.
    pub(super) fn take_untraced(&mut self) -> Vec<Untraced> {
        let untraced = self.window.as_mut().map(|window| std::mem::take(&mut window.untraced));
        let untraced = untraced.unwrap_or_default();
        self.findings.found.truncate(self.findings.found.len() - untraced.len());
        untraced
    }

    /// Rebuilds the traces of these violations, and records them.
    pub(super) fn trace_all(&mut self, untraced: Vec<Untraced>) -> io::Result<()> {
        for Untraced { invariant, reason, from, step } in untraced {
            let violation = Violation { invariant, reason };
            if self.findings.is_new(&violation) {
                let (mut trace, by) = self.path_on_disk(from).map_err(|error| {
                    let Violation { invariant, reason } = &violation;
                    io::Error::other(format!("`{invariant}` is violated ({reason}), but {error}"))
                })?;
                trace.push(StepNumbers { by, ..step });
                self.findings.found.push((violation, trace));
            }
        }
        Ok(())
    }

    /// Returns, for each successor in the window, whether the archive has it. This reads the whole
    /// archive.
    fn known_on_disk<W: Word>(&self, visited: &Visited<W>) -> io::Result<Vec<bool>> {
        let successors = self.opened_with().len()..visited.len();
        let mut known = vec![false; successors.len()];
        if known.is_empty() {
            return Ok(known);
        }
        let mut filter = BloomFilter::for_keys(successors.len());
        successors.clone().for_each(|at| filter.add(visited.keys.get(at).hash()));
        for block in self.archive().blocks(0..self.len(), false) {
            let keys: Vec<W> = read_keys(&block?.1.keys, &visited.layout);
            let hashes: Vec<u64> = keys.iter().map(|key| Word::hash(*key)).collect();
            for at in filter.may_have(&hashes) {
                if let Some(state) = visited.find(keys[at]).filter(|it| successors.contains(it)) {
                    known[state - successors.start] = true;
                }
            }
        }
        Ok(known)
    }

    /// Passes the successors that were not `known` to `hand_on`. With symmetry reduction, returns
    /// the number of states that they represent.
    pub(super) fn close_window(
        &mut self,
        known: &[bool],
        hand_on: &mut dyn FnMut(StateBlock) -> io::Result<()>,
    ) -> io::Result<usize> {
        let opened = self.opened_with();
        let is_new = |state: usize| !known[state - opened.len()];
        let all_parents = std::mem::take(&mut self.parents);
        let successors = (opened.len()..).zip(all_parents.starting_at(opened.len()));
        let new = successors.filter(|(state, _)| is_new(*state));
        let mut new = new.map(|(state, parent)| (state, opened.start + parent)).peekable();
        let waits = !self.is_bottom(self.depth + 1);
        while new.peek().is_some() {
            let (states, parents): (Vec<usize>, Vec<usize>) = new.by_ref().take(BLOCK).unzip();
            hand_on(
                in_any_width!(&self.states, it => StateBlock::of(it, &states, &parents, waits)),
            )?;
        }
        let window = self.window.take().expect("a window is open");
        self.checked_parts.came_to_rest |= window.at_rest.into_iter().any(is_new);
        self.at += opened.start;
        self.free_memory();
        let stand_for = std::mem::take(&mut self.stand_for).into_iter().zip(known);
        Ok(stand_for.filter(|(_, known)| !**known).map(|(many, _)| usize::from(many)).sum())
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
    fn may_have(&self, hashes: &[u64]) -> Vec<usize> {
        // Read all words first, so that the cache misses overlap.
        let words: Vec<u64> = hashes.iter().map(|hash| self.0[self.word(*hash)]).collect();
        (0..hashes.len()).filter(|&at| BloomFilter::bits(hashes[at]) & !words[at] == 0).collect()
    }
}
