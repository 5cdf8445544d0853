//! Expands a batch of a transition system's states on several threads.
//!
//! A batch is part of one level, and is divided into chunks of consecutive states. It takes five
//! parallel phases:
//!
//! 1. Expand each chunk. Successors that are not stored become its *candidates*, unless its thread
//!    has found them earlier in the batch.
//! 2. Among equal candidates, select the one that a search on one thread would find first.
//! 3. Check the selected candidates: invariants, state constraint and goals.
//! 4. Give the new states their numbers, and count the transitions to them.
//! 5. After the search has appended the chunks in order, add their states to the index.
//!
//! The first four change nothing in the search, and they handle only the common case. The batch
//! ends before the first chunk with a *finding*, such as a new violation or goal, or a panic. The
//! search then expands that chunk state by state. So results do not depend on where batches end.
//!
//! A thread works on the same consecutive chunks in each phase. So it finds most duplicates itself,
//! and frees the memory that it has allocated. [`chunk`] has the work on one chunk.

mod chunk;

use std::ops::Range;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, PoisonError};

use splitbrain_invariants::interrupt::Interrupt;

pub(super) use self::chunk::StateChunk;
use self::chunk::{ChunkBailout, FoundCandidates, Selection};
use crate::explore::Limits;
use crate::explore::error::Fallback;
use crate::explore::findings::{Findings, POLL_INTERVAL};
use crate::explore::mapped_steps::MappedSteps;
use crate::explore::transition_worker::TransitionWorker;
use crate::protocol::StoredStates;
use crate::protocol::node::try_user_code;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::system::{Labeller, SearchState};
use crate::util::offset_index::OffsetIndex;
use crate::util::parallel::{Shares, for_each, on_threads};

/// The number of stored states from which a search uses several threads.
const PARALLEL_THRESHOLD: usize = 1 << 14;
/// The number of states in a chunk, and in a chunk under [`Limits::force_parallel`].
const CHUNK: usize = 64;
const FORCED_CHUNK: usize = 2;
/// The fewest states for which waking the threads pays off.
const MIN_BATCH: usize = 1 << 10;
/// The number of states in a batch for each thread, and in total.
const BATCH_PER_THREAD: usize = 1 << 11;
const MAX_BATCH: usize = 1 << 15;
/// The number of candidates at which a batch ends early, to bound its memory.
const MAX_CANDIDATES: usize = 1 << 19;

/// The id of a candidate has the index of its chunk, followed by this many bits for
/// its index in the chunk. So ids are in the order of the search.
const INDEX_BITS: u32 = 22;
/// In place of the target of a step: the next of the chunk's `targets`.
const NEXT_CANDIDATE: u32 = u32::MAX;

// The observer is called between chunks, and the last batch of a level may be half as large again.
const _: () =
    assert!(POLL_INTERVAL.is_multiple_of(CHUNK) && POLL_INTERVAL.is_multiple_of(FORCED_CHUNK));
const _: () = assert!(2 * MAX_BATCH / CHUNK <= 1 << (32 - INDEX_BITS));

fn id_of(chunk: usize, index: usize) -> u32 {
    (chunk << INDEX_BITS | index) as u32
}

fn chunk_and_index(id: u32) -> (usize, usize) {
    ((id >> INDEX_BITS) as usize, (id & ((1 << INDEX_BITS) - 1)) as usize)
}

/// The parts of the search that the threads read.
pub(super) struct BatchContext<'s> {
    pub(super) scenario: &'s AnyScenario,
    pub(super) stored: &'s StoredStates,
    pub(super) findings: &'s Findings<AnyStep>,
    /// Any state of the scenario.
    pub(super) any_state: &'s SearchState,
    /// The number of stored states, and of the initial states outside the state constraint.
    pub(super) states: usize,
    pub(super) outside: usize,
    /// Whether the level is at the depth limit.
    pub(super) at_max_depth: bool,
    /// The liveness properties, if the search records their graph.
    pub(super) properties: Option<&'s [&'static str]>,
    /// Fires when the observer wants to stop, so that a slow batch ends early.
    pub(super) overdue: &'s Interrupt,
}

/// The chunks of the current batch, and buffers that are reused.
pub(super) struct TransitionBatch {
    threads: usize,
    is_forced: bool,
    chunks: Vec<StateChunk>,
    /// The indices of the chunks that are ready to be stored. Those before them are stored, but not
    /// yet in the index.
    ready: Range<usize>,
    /// The first id of each set of equal candidates.
    firsts: OffsetIndex,
    /// The caches of the threads. They hold only steps without findings.
    mapped_steps: Mutex<Vec<MappedSteps>>,
    /// The number of states that are expected to have half of [`MAX_CANDIDATES`].
    fitting_states: usize,
    /// No batch starts before this state.
    serial_until: usize,
    /// The first state in which a thread saw `next` fail, and why. It may not fail again.
    failure: Option<(usize, Fallback)>,
}

impl TransitionBatch {
    pub(super) fn new(limits: &Limits) -> TransitionBatch {
        TransitionBatch {
            threads: limits.threads,
            is_forced: limits.force_parallel,
            chunks: Vec::new(),
            ready: 0..0,
            firsts: OffsetIndex::with_capacity(0),
            mapped_steps: Mutex::default(),
            fitting_states: MAX_BATCH,
            serial_until: 0,
            failure: None,
        }
    }

    /// Returns the states to expand in parallel, if that pays off. `level` is the rest of the
    /// current level, in a search of `states` states.
    pub(super) fn plan(&self, level: Range<usize>, states: usize) -> Option<Range<usize>> {
        if self.threads <= 1 || level.start < self.serial_until {
            return None;
        }
        let size = if self.is_forced {
            (4 * FORCED_CHUNK * self.threads).min(MIN_BATCH)
        } else if states >= PARALLEL_THRESHOLD && level.len() >= MIN_BATCH {
            // The buffers stay small compared with the stored states.
            let size =
                (states / 64).clamp(MIN_BATCH, MAX_BATCH.min(self.threads * BATCH_PER_THREAD));
            size.min(self.fitting_states.max(self.threads * CHUNK))
        } else {
            return None;
        };
        let end = if level.len() < size + size / 2 { level.end } else { level.start + size };
        let end = self.failure.as_ref().map_or(end, |(state, _)| end.min(*state));
        (level.start < end).then_some(level.start..end)
    }

    /// Fails if a thread saw `next` fail in this state.
    pub(super) fn check_failure(&self, index: usize) -> Result<(), Fallback> {
        self.failure
            .iter()
            .find(|(state, _)| *state == index)
            .map_or(Ok(()), |failure| Err(failure.1.clone()))
    }

    /// Returns the next chunk to store.
    pub(super) fn peek(&self) -> Option<&StateChunk> {
        self.chunks[self.ready.clone()].first()
    }

    /// Returns the next chunk, which the caller must store.
    pub(super) fn pop(&mut self) -> Option<&mut StateChunk> {
        self.ready.next().map(|chunk| &mut self.chunks[chunk])
    }

    /// Adds the stored chunks to the index. The search must expand the others itself.
    pub(super) fn finish(&mut self, stored: &mut StoredStates) {
        if self.ready.end == 0 {
            return;
        }
        self.serial_until = self.serial_until.max(self.chunks[self.ready.end - 1].states.end);
        let index = stored.index(self.threads);
        for_each("insert", self.threads, self.chunks[..self.ready.start].iter(), &|_, chunk| {
            chunk.new.iter().for_each(|state| index.prefetch(state.hash));
            for state in &chunk.new {
                index.insert(state.hash, chunk.offset + state.position);
            }
        });
        self.ready = 0..0;
    }

    /// Prepares chunks for the first of these states, or for all.
    pub(super) fn prepare(&mut self, context: &BatchContext<'_>, states: Range<usize>) {
        self.divide(context, states);
        self.expand(context);
        self.select();
        self.check(context);
        self.assign_numbers(context.states);
    }

    fn divide(&mut self, context: &BatchContext<'_>, mut states: Range<usize>) {
        let size = if self.is_forced { FORCED_CHUNK } else { CHUNK };
        let worker = TransitionWorker::new(context.scenario, context.any_state);
        while !states.is_empty() {
            if self.chunks.len() == self.ready.end {
                self.chunks.push(StateChunk::new(self.ready.end, worker.expander.new_list()));
            }
            let end = (states.start + 1).next_multiple_of(size).min(states.end);
            self.chunks[self.ready.end].states = states.start..end;
            states.start = end;
            self.ready.end += 1;
        }
    }

    fn expand(&mut self, context: &BatchContext<'_>) {
        let caches = || self.mapped_steps.lock().unwrap_or_else(PoisonError::into_inner);
        let queue = ChunkQueue::new(&mut self.chunks[self.ready.clone()], self.threads);
        let states = AtomicUsize::new(0);
        let candidates = AtomicUsize::new(0);
        on_threads("expand", queue.threads, &|| {
            let mut worker = TransitionWorker::new(context.scenario, context.any_state);
            let mut labeller = context.properties.map(|names| {
                try_user_code(|| Labeller::new(context.scenario, names, &mut *worker.expander)).ok()
            });
            let mut steps = caches().pop().unwrap_or_default();
            let mut found = FoundCandidates::new(self.ready.end);
            for (index, chunk) in queue.claim() {
                chunk.attempt(&mut |chunk| {
                    let labeller =
                        labeller.as_mut().map(|slot| slot.as_mut().ok_or(ChunkBailout::Finding));
                    chunk.expand(
                        context,
                        &mut worker,
                        labeller.transpose()?,
                        &mut steps,
                        &mut found,
                    )
                });
                if chunk.bailout.is_some() {
                    queue.end_after(index);
                    // The cache would hide this finding from a later batch.
                    return;
                }
                states.fetch_add(chunk.states.len(), Relaxed);
                if candidates.fetch_add(chunk.candidates.len(), Relaxed) > MAX_CANDIDATES
                    || context.overdue.reason().is_some()
                {
                    queue.end_after(index);
                }
                found.keep(chunk);
            }
            caches().push(steps);
        });

        let taken = queue.taken();
        self.end_at_bailout();
        self.ready.end = self.ready.end.min(taken);
        let per_state = candidates.into_inner() / states.into_inner().max(1);
        self.fitting_states = MAX_CANDIDATES / 2 / per_state.max(1);
    }

    /// Drops the first chunk with a setback, and all after it.
    fn end_at_bailout(&mut self) {
        for index in self.ready.clone().rev() {
            let Some(bailout) = self.chunks[index].bailout.take() else { continue };
            self.ready.end = index;
            self.serial_until = self.chunks[index].states.end;
            // A batch ends before any failure that is known, so this one is the first.
            if let ChunkBailout::Failure(state, reason) = bailout {
                self.failure = Some((state, reason));
            }
        }
    }

    fn select(&mut self) {
        let chunks = &self.chunks[self.ready.clone()];
        self.firsts.reset(chunks.iter().map(|chunk| chunk.candidates.len()).sum());
        let firsts = &self.firsts;
        for_each("select", self.threads, chunks, &|at, chunk| {
            chunk.candidates.iter().for_each(|candidate| firsts.prefetch(candidate.hash));
            for (index, candidate) in chunk.candidates.iter().enumerate() {
                let is_equal = |id: u32| {
                    let (other, index) = chunk_and_index(id);
                    let position = chunks[other].candidates[index].range.start as usize;
                    chunk.list.are_equal(candidate.key(), &chunks[other].list, position)
                };
                let cell = firsts.insert_min(candidate.hash, id_of(at, index), is_equal);
                candidate.cell.store(cell as u32, Relaxed);
            }
        });
    }

    fn check(&mut self, context: &BatchContext<'_>) {
        let queue = ChunkQueue::new(&mut self.chunks[self.ready.clone()], self.threads);
        on_threads("invariants", queue.threads, &|| {
            let mut worker = TransitionWorker::new(context.scenario, context.any_state);
            for (index, chunk) in queue.claim() {
                chunk.attempt(&mut |chunk| chunk.check(context, &mut worker, &self.firsts));
                if chunk.bailout.is_some() || context.overdue.reason().is_some() {
                    queue.end_after(index);
                }
            }
        });

        let taken = queue.taken();
        self.end_at_bailout();
        self.ready.end = self.ready.end.min(taken);
    }

    fn assign_numbers(&mut self, mut states: usize) {
        let mut first_numbers = Vec::with_capacity(self.ready.end);
        let mut candidates = Vec::with_capacity(self.ready.end);
        let mut parts = Vec::with_capacity(self.ready.end);
        for chunk in &mut self.chunks[self.ready.clone()] {
            first_numbers.push(states);
            states += chunk.new.len();
            candidates.push(&*chunk.candidates);
            parts.push((&chunk.targets, &mut chunk.transitions, &mut chunk.graph));
        }
        let number_of = |&(mut id): &u32| loop {
            let (chunk, index) = chunk_and_index(id);
            match candidates[chunk][index].selection {
                Selection::New(index) => return Some(first_numbers[chunk] as u32 + index),
                Selection::Outside => return None,
                Selection::Repeats(first) => id = first,
            }
        };
        for_each("numbering", self.threads, parts, &|_, (targets, transitions, graph)| {
            let mut numbers = targets.iter().map(number_of);
            *transitions += numbers.clone().flatten().count() as u64;
            if let Some(graph) = graph {
                graph.resolve_targets(|target| match target {
                    NEXT_CANDIDATE => numbers.next().expect("a candidate for each such step"),
                    known => Some(known),
                });
            }
        });
    }
}

/// Hands out chunks to the threads of a phase that may end early.
struct ChunkQueue<'c> {
    chunks: Vec<Mutex<Option<&'c mut StateChunk>>>,
    threads: usize,
    shares: Shares,
    /// The chunks from this index on are not needed.
    end: AtomicUsize,
}

impl<'c> ChunkQueue<'c> {
    fn new(chunks: &'c mut [StateChunk], threads: usize) -> Self {
        let threads = threads.min(chunks.len()).max(1);
        let (shares, end) = (Shares::new(chunks.len(), threads), chunks.len().into());
        let chunks = chunks.iter_mut().map(|chunk| Mutex::new(Some(chunk))).collect();
        ChunkQueue { chunks, threads, shares, end }
    }

    fn claim(&self) -> impl Iterator<Item = (usize, &'c mut StateChunk)> {
        let needed = self.shares.claim().filter(|index| *index < self.end.load(Relaxed));
        needed.filter_map(|index| Some((index, self.chunks[index].lock().ok()?.take()?)))
    }

    fn end_after(&self, index: usize) {
        self.end.fetch_min(index + 1, Relaxed);
    }

    /// Returns the number of chunks before the first that no thread has taken.
    fn taken(self) -> usize {
        self.chunks.iter().take_while(|chunk| chunk.lock().is_ok_and(|it| it.is_none())).count()
    }
}
