//! Expands a batch of a transition system's states on several threads.
//!
//! A batch is part of one level, and is divided into chunks of consecutive states. It takes five
//! parallel phases:
//!
//! 1. Expand each chunk. Successors that are not stored become its *candidates*.
//! 2. Among equal candidates, select the one that a search on one thread would find first.
//! 3. Check the selected candidates: invariants, state constraint and goals.
//! 4. Give the new states their numbers, and count the transitions to them.
//! 5. After the search has appended the chunks in order, add their states to the index.
//!
//! The first four change nothing in the search, and they handle only the common case. The batch
//! ends before the first chunk with a *finding*, such as a new violation or goal, or a panic. The
//! search then expands that chunk state by state. So results do not depend on where batches end.

use std::ops::Range;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicUsize};
use std::sync::{Mutex, PoisonError};

use splitbrain_invariants::interrupt::Interrupt;

use crate::explore::Limits;
use crate::explore::findings::{Findings, POLL_INTERVAL, Parent};
use crate::explore::liveness::state_graph::StateGraph;
use crate::explore::mapped_steps::MappedSteps;
use crate::explore::transition_worker::TransitionWorker;
use crate::protocol::node::try_user_code;
use crate::protocol::{NodeId, StateList, StoredStates};
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::system::{Labeller, LastStep, SearchState};
use crate::util::offset_index::OffsetIndex;
use crate::util::parallel::{WorkQueue, for_each, on_threads};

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

/// An id of a candidate or a new state has the index of its chunk, followed by this many bits for
/// its index in the chunk. So ids are in the order of the search.
const INDEX_BITS: u32 = 22;
/// In place of an id: a state outside the state constraint.
const OUTSIDE: u32 = u32::MAX;
/// In place of the target of a step: the next candidate of the chunk.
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

/// A successor that was not stored when the batch began.
struct BatchCandidate {
    hash: u32,
    /// Where it is in the list of its chunk.
    range: Range<u32>,
    /// How many of those places identify it: all, unless states have keys.
    key_len: u32,
    parent: Parent,
    /// The cell that it shares with all equal candidates.
    cell: AtomicU32,
}

/// A state that a chunk adds to the search.
pub(super) struct NewState {
    hash: u32,
    /// Its place in the list of its chunk.
    pub(super) position: u32,
    pub(super) parent: Parent,
}

/// Consecutive states of a batch, and what expanding them adds to the search. The alignment keeps
/// threads from writing to the same cache line.
#[repr(align(128))]
pub(super) struct StateChunk {
    pub(super) states: Range<usize>,
    /// The candidates. After they are checked, only the new states.
    pub(super) list: StateList,
    candidates: Vec<BatchCandidate>,
    pub(super) new: Vec<NewState>,
    pub(super) transitions: u64,
    /// Whether the depth limit excludes a step, and whether it excludes one from the graph.
    pub(super) is_cut_by_depth: bool,
    pub(super) has_cut_step: bool,
    pub(super) is_cut_by_constraint: bool,
    pub(super) graph: Option<StateGraph>,
    /// The amount by which the places of the new states grew when they were stored.
    pub(super) offset: u32,
    /// Why the search must expand these states itself.
    bailout: Option<ChunkBailout>,
}

enum ChunkBailout {
    /// The states have a finding, or too many successors.
    Finding,
    /// `next` panicked or was nondeterministic when the state with this number was expanded.
    Failure(usize, String),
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
    /// By cell of `firsts`: the id of the new state, or `OUTSIDE`.
    new_ids: Vec<AtomicU32>,
    /// The caches of the threads. They hold only steps without findings.
    mapped_steps: Mutex<Vec<MappedSteps>>,
    /// No batch starts before this state.
    serial_until: usize,
    /// The first state in which a thread saw `next` fail, and why. It may not fail again.
    failure: Option<(usize, String)>,
}

impl TransitionBatch {
    pub(super) fn new(limits: &Limits) -> TransitionBatch {
        TransitionBatch {
            threads: limits.threads,
            is_forced: limits.force_parallel,
            chunks: Vec::new(),
            ready: 0..0,
            firsts: OffsetIndex::with_capacity(0),
            new_ids: Vec::new(),
            mapped_steps: Mutex::default(),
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
            (states / 64).clamp(MIN_BATCH, MAX_BATCH.min(self.threads * BATCH_PER_THREAD))
        } else {
            return None;
        };
        let end = if level.len() < size + size / 2 { level.end } else { level.start + size };
        let end = self.failure.as_ref().map_or(end, |(state, _)| end.min(*state));
        (level.start < end).then_some(level.start..end)
    }

    /// Fails if a thread saw `next` fail in this state.
    pub(super) fn check_failure(&self, index: usize) -> Result<(), String> {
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
        self.end_at_bailout();
        self.select();
        self.check(context);
        self.end_at_bailout();
        self.assign_numbers(context.states);
    }

    fn divide(&mut self, context: &BatchContext<'_>, mut states: Range<usize>) {
        let size = if self.is_forced { FORCED_CHUNK } else { CHUNK };
        let worker = TransitionWorker::new(context.scenario, context.any_state);
        while !states.is_empty() {
            if self.chunks.len() == self.ready.end {
                self.chunks.push(StateChunk::new(worker.expander.new_list()));
            }
            let end = (states.start + 1).next_multiple_of(size).min(states.end);
            self.chunks[self.ready.end].states = states.start..end;
            states.start = end;
            self.ready.end += 1;
        }
    }

    fn expand(&mut self, context: &BatchContext<'_>) {
        let caches = || self.mapped_steps.lock().unwrap_or_else(PoisonError::into_inner);
        let queue = WorkQueue::new(self.chunks[self.ready.clone()].iter_mut());
        let taken = AtomicUsize::new(0);
        let candidates = AtomicUsize::new(0);
        let stop = AtomicBool::new(false);
        on_threads("expand", self.threads.min(self.ready.end), &|| {
            let mut worker = TransitionWorker::new(context.scenario, context.any_state);
            let mut labeller = context.properties.map(|names| {
                try_user_code(|| Labeller::new(context.scenario, names, &mut *worker.expander)).ok()
            });
            let mut steps = caches().pop().unwrap_or_default();
            while !stop.load(Relaxed)
                && let Some(chunk) = queue.take()
            {
                taken.fetch_add(1, Relaxed);
                chunk.attempt(&mut |chunk| {
                    let labeller =
                        labeller.as_mut().map(|slot| slot.as_mut().ok_or(ChunkBailout::Finding));
                    chunk.expand(context, &mut worker, labeller.transpose()?, &mut steps)
                });
                if chunk.bailout.is_some() {
                    stop.store(true, Relaxed);
                    // The cache would hide this finding from a later batch.
                    return;
                }
                if candidates.fetch_add(chunk.candidates.len(), Relaxed) > MAX_CANDIDATES
                    || context.overdue.reason().is_some()
                {
                    stop.store(true, Relaxed);
                }
            }
            caches().push(steps);
        });
        self.ready.end = taken.into_inner();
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
        self.new_ids.resize_with(self.firsts.cells().max(self.new_ids.len()), AtomicU32::default);
        let queue = WorkQueue::new(self.chunks[self.ready.clone()].iter_mut().enumerate());
        let taken = AtomicUsize::new(0);
        let stop = AtomicBool::new(false);
        on_threads("invariants", self.threads.min(self.ready.end), &|| {
            let mut worker = TransitionWorker::new(context.scenario, context.any_state);
            while !stop.load(Relaxed)
                && let Some((index, chunk)) = queue.take()
            {
                taken.fetch_add(1, Relaxed);
                chunk.attempt(&mut |chunk| {
                    chunk.check(context, &mut worker, index, &self.firsts, &self.new_ids)
                });
                if chunk.bailout.is_some() || context.overdue.reason().is_some() {
                    stop.store(true, Relaxed);
                }
            }
        });
        self.ready.end = taken.into_inner();
    }

    fn assign_numbers(&mut self, mut states: usize) {
        let chunks = &mut self.chunks[self.ready.clone()];
        let mut first_numbers = Vec::with_capacity(chunks.len());
        for chunk in &*chunks {
            first_numbers.push(states);
            states += chunk.new.len();
        }
        let number_of = |candidate: &BatchCandidate| {
            let id = self.new_ids[candidate.cell()].load(Relaxed);
            let (chunk, index) = chunk_and_index(id);
            (id != OUTSIDE).then(|| (first_numbers[chunk] + index) as u32)
        };
        for_each("numbering", self.threads, chunks.iter_mut(), &|_, chunk| {
            let mut numbers = chunk.candidates.iter().map(number_of);
            chunk.transitions += numbers.clone().flatten().count() as u64;
            if let Some(graph) = &mut chunk.graph {
                graph.resolve_targets(|target| match target {
                    NEXT_CANDIDATE => numbers.next().expect("a candidate for each such step"),
                    known => Some(known),
                });
            }
        });
    }
}

impl BatchCandidate {
    fn range(&self) -> Range<usize> {
        self.range.start as usize..self.range.end as usize
    }

    fn key(&self) -> Range<usize> {
        self.range.start as usize..(self.range.start + self.key_len) as usize
    }

    fn cell(&self) -> usize {
        self.cell.load(Relaxed) as usize
    }
}

impl StateChunk {
    fn new(list: StateList) -> StateChunk {
        StateChunk {
            states: 0..0,
            list,
            candidates: Vec::new(),
            new: Vec::new(),
            transitions: 0,
            is_cut_by_depth: false,
            has_cut_step: false,
            is_cut_by_constraint: false,
            graph: None,
            offset: 0,
            bailout: None,
        }
    }

    /// Runs a phase and records its setback. User code that abandons the check counts as a finding,
    /// because the search may end before it gets that far.
    fn attempt(&mut self, phase: &mut dyn FnMut(&mut Self) -> Result<(), ChunkBailout>) {
        let result = Interrupt::default().run(|| phase(self));
        self.bailout = result.unwrap_or(Err(ChunkBailout::Finding)).err();
    }

    /// Expands the states, and keeps the successors that are not stored as candidates.
    fn expand(
        &mut self,
        context: &BatchContext<'_>,
        worker: &mut TransitionWorker<'_>,
        mut labeller: Option<&mut Labeller<'_>>,
        steps: &mut MappedSteps,
    ) -> Result<(), ChunkBailout> {
        let &BatchContext { scenario, stored, findings, outside, at_max_depth, .. } = context;
        self.list.truncate(0);
        self.candidates.clear();
        self.transitions = 0;
        self.is_cut_by_depth = false;
        self.has_cut_step = false;
        self.graph = labeller.as_deref().map(StateGraph::new);
        let checks_steps = scenario.maps_states() && (!at_max_depth || labeller.is_some());
        let mut unchanged = findings.unchanged_monitors.clone();
        for index in self.states.clone() {
            let successors = worker
                .expand(stored, index)
                .map_err(|reason| ChunkBailout::Failure(index, reason))?;
            self.is_cut_by_depth |= at_max_depth && successors > 0;
            if checks_steps {
                let from = at_max_depth.then_some(outside);
                let violations =
                    worker.check_steps(stored, index, successors, from, steps, &mut unchanged);
                if violations.iter().any(|(violation, _)| findings.is_new(violation))
                    || unchanged != findings.unchanged_monitors
                {
                    return Err(ChunkBailout::Finding);
                }
            }
            if let Some(labeller) = labeller.as_deref_mut() {
                self.record_steps(context, worker, labeller, index, successors)?;
            } else if !at_max_depth {
                for successor in 0..successors {
                    if stored.contains(&*worker.expander, successor, outside) {
                        self.transitions += 1;
                    } else {
                        self.add_candidate(worker, index, successor)?
                    }
                }
            }
        }
        Ok(())
    }

    /// Takes the steps of an expanded state, and adds it to the graph.
    fn record_steps(
        &mut self,
        &BatchContext { stored, outside, at_max_depth, .. }: &BatchContext<'_>,
        worker: &mut TransitionWorker<'_>,
        labeller: &mut Labeller<'_>,
        index: usize,
        successors: usize,
    ) -> Result<(), ChunkBailout> {
        try_user_code(|| labeller.label(&mut *worker.expander, stored, successors))
            .map_err(|_| ChunkBailout::Finding)?;
        let mut graph = self.graph.take().expect("a graph for the labeller");
        for successor in 0..successors {
            let labels = labeller.steps.row(successor);
            match worker.target(stored, successor, outside) {
                Some(target) => {
                    self.transitions += u64::from(!at_max_depth);
                    if target != index {
                        graph.add_step(target, labels);
                    }
                }
                None if at_max_depth => self.has_cut_step = true,
                None => {
                    self.add_candidate(worker, index, successor)?;
                    graph.add_step(NEXT_CANDIDATE as usize, labels);
                }
            }
        }
        graph.add_state(labeller.state.row(0));
        self.graph = Some(graph);
        Ok(())
    }

    fn add_candidate(
        &mut self,
        worker: &mut TransitionWorker<'_>,
        index: usize,
        successor: usize,
    ) -> Result<(), ChunkBailout> {
        let start = self.list.next_offset() as u32;
        let (hash, key_len) = worker.expander.move_to(successor, &mut self.list);
        let fits = self.candidates.len() + 1 < 1 << INDEX_BITS;
        let end = u32::try_from(self.list.next_offset()).ok().filter(|_| fits);
        let range = start..end.ok_or(ChunkBailout::Finding)?;
        let parent = Parent { state: index as u32, successor: successor as u32 };
        let (key_len, cell) = (key_len as u32, AtomicU32::new(0));
        self.candidates.push(BatchCandidate { hash, range, key_len, parent, cell });
        Ok(())
    }

    /// Checks the candidates that were selected, and keeps those within the state constraint. `id`
    /// is the index of this chunk.
    fn check(
        &mut self,
        &BatchContext { scenario, findings, .. }: &BatchContext<'_>,
        worker: &mut TransitionWorker<'_>,
        id: usize,
        firsts: &OffsetIndex,
        new_ids: &[AtomicU32],
    ) -> Result<(), ChunkBailout> {
        self.new.clear();
        self.is_cut_by_constraint = false;
        let mut position = 0;
        for (index, candidate) in self.candidates.iter().enumerate() {
            let &BatchCandidate { hash, parent, .. } = candidate;
            if firsts.offset_in(candidate.cell()) != id_of(id, index) {
                continue;
            }
            (worker.enter(&self.list, candidate.range.start))
                .map_err(|reason| ChunkBailout::Failure(parent.state as usize, reason))?;
            let state = &worker.current;
            let violations = state.failures(scenario, LastStep::at(NodeId(0), None));
            if violations.iter().any(|violation| findings.is_new(violation)) {
                return Err(ChunkBailout::Finding);
            }
            if !try_user_code(|| scenario.includes(&state.world))
                .map_err(|_| ChunkBailout::Finding)?
            {
                self.is_cut_by_constraint = true;
                new_ids[candidate.cell()].store(OUTSIDE, Relaxed);
                continue;
            }
            if findings.has_new_goal(scenario, state) {
                return Err(ChunkBailout::Finding);
            }
            new_ids[candidate.cell()].store(id_of(id, self.new.len()), Relaxed);
            self.new.push(NewState { hash, position: position as u32, parent });
            self.list.move_down(candidate.range(), position);
            position += candidate.range.len();
        }
        self.list.truncate(position);
        Ok(())
    }
}
