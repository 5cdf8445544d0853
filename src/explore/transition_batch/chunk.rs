//! What a thread does with one chunk of a batch.

use std::ops::Range;
use std::sync::atomic::AtomicU32;

use splitbrain_invariants::interrupt::Interrupt;

use super::{BatchContext, INDEX_BITS, MIN_BATCH, NEXT_CANDIDATE, chunk_and_index, id_of};
use crate::explore::error::Fallback;
use crate::explore::findings::Parent;
use crate::explore::liveness::state_graph::StateGraph;
use crate::explore::mapped_steps::MappedSteps;
use crate::explore::transition_worker::TransitionWorker;
use crate::protocol::node::try_user_code;
use crate::protocol::{NodeId, StateList};
use crate::system::{Labeller, LastStep, SearchState};
use crate::util::offset_index::OffsetIndex;

/// A successor that was not stored when the batch began.
pub(super) struct BatchCandidate {
    pub(super) hash: u32,
    /// Where it is in the list of its chunk.
    pub(super) range: Range<u32>,
    /// How many of those places identify it: all, unless states have keys.
    key_len: u32,
    parent: Parent,
    /// The cell that it shares with all equal candidates.
    pub(super) cell: AtomicU32,
    /// It is set when its chunk is checked.
    pub(super) selection: Selection,
}

/// What becomes of a candidate.
#[derive(Clone, Copy)]
pub(super) enum Selection {
    /// It has this index among the new states of its chunk.
    New(u32),
    /// It is outside the state constraint.
    Outside,
    /// It equals the earlier candidate with this id.
    Repeats(u32),
}

/// A state that a chunk adds to the search.
pub(in crate::explore) struct NewState {
    pub(super) hash: u32,
    /// Its place in the list of its chunk.
    pub(in crate::explore) position: u32,
    pub(in crate::explore) parent: Parent,
}

/// Consecutive states of a batch, and what expanding them adds to the search. The alignment keeps
/// threads from writing to the same cache line.
#[repr(align(128))]
pub(in crate::explore) struct StateChunk {
    /// Its position in the batch.
    index: usize,
    pub(in crate::explore) states: Range<usize>,
    /// The candidates. After they are checked, only the new states.
    pub(in crate::explore) list: StateList,
    pub(super) candidates: Vec<BatchCandidate>,
    /// For each step to a state that is not stored: its candidate, in this chunk or an earlier one.
    pub(super) targets: Vec<u32>,
    pub(in crate::explore) new: Vec<NewState>,
    pub(in crate::explore) transitions: u64,
    /// Whether the depth limit excludes a step, and whether it excludes one from the graph.
    pub(in crate::explore) is_cut_by_depth: bool,
    pub(in crate::explore) has_cut_step: bool,
    pub(in crate::explore) is_cut_by_constraint: bool,
    pub(in crate::explore) graph: Option<StateGraph>,
    /// The amount by which the places of the new states grew when they were stored.
    pub(in crate::explore) offset: u32,
    /// Why the search must expand these states itself.
    pub(super) bailout: Option<ChunkBailout>,
}

pub(super) enum ChunkBailout {
    /// The states have a finding, or too many successors.
    Finding,
    /// `next` panicked or was nondeterministic when the state with this number was expanded.
    Failure(usize, Fallback),
}

/// The candidates that one thread has found in a batch.
pub(super) struct FoundCandidates<'c> {
    ids: OffsetIndex,
    count: usize,
    /// By index: the chunks that the thread has finished.
    chunks: Vec<Option<&'c StateChunk>>,
}

impl<'c> FoundCandidates<'c> {
    pub(super) fn new(chunks: usize) -> Self {
        let ids = OffsetIndex::with_capacity(2 * MIN_BATCH);
        FoundCandidates { ids, count: 0, chunks: vec![None; chunks] }
    }

    pub(super) fn keep(&mut self, chunk: &'c StateChunk) {
        self.chunks[chunk.index] = Some(chunk);
    }

    fn insert(&mut self, hash: u32, id: u32) {
        self.count += 1;
        self.ids.ensure_capacity(self.count, 1);
        self.ids.insert_alone(hash, id);
    }
}

impl BatchCandidate {
    fn range(&self) -> Range<usize> {
        self.range.start as usize..self.range.end as usize
    }

    pub(super) fn key(&self) -> Range<usize> {
        self.range.start as usize..(self.range.start + self.key_len) as usize
    }
}

impl StateChunk {
    pub(super) fn new(index: usize, list: StateList) -> StateChunk {
        StateChunk {
            index,
            states: 0..0,
            list,
            candidates: Vec::new(),
            targets: Vec::new(),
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
    pub(super) fn attempt(&mut self, phase: &mut dyn FnMut(&mut Self) -> Result<(), ChunkBailout>) {
        let result = Interrupt::default().run(|| phase(self));
        self.bailout = result.unwrap_or(Err(ChunkBailout::Finding)).err();
    }

    /// Expands the states, and keeps the successors that are not stored as candidates.
    pub(super) fn expand(
        &mut self,
        context: &BatchContext<'_>,
        worker: &mut TransitionWorker<'_>,
        mut labeller: Option<&mut Labeller<'_>>,
        steps: &mut MappedSteps,
        found: &mut FoundCandidates<'_>,
    ) -> Result<(), ChunkBailout> {
        let &BatchContext { scenario, stored, findings, outside, at_max_depth, .. } = context;
        self.list.truncate(0);
        self.candidates.clear();
        self.targets.clear();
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
                self.record_steps(context, worker, labeller, found, index, successors)?;
            } else if !at_max_depth {
                for successor in 0..successors {
                    if stored.contains(&*worker.expander, successor, outside) {
                        self.transitions += 1;
                    } else {
                        self.add_target(worker, found, index, successor)?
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
        found: &mut FoundCandidates<'_>,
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
                    self.add_target(worker, found, index, successor)?;
                    graph.add_step(NEXT_CANDIDATE as usize, labels);
                }
            }
        }
        graph.add_state(labeller.state.row(0));
        self.graph = Some(graph);
        Ok(())
    }

    /// Records a step to a state that is not stored. A duplicate stays with the expander, which
    /// reuses its memory.
    fn add_target(
        &mut self,
        worker: &mut TransitionWorker<'_>,
        found: &mut FoundCandidates<'_>,
        index: usize,
        successor: usize,
    ) -> Result<(), ChunkBailout> {
        // A thread may have expanded later chunks first, but the earliest of equal states must win.
        let is_earlier_copy = |id| {
            let (chunk, candidate) = chunk_and_index(id);
            let holder = found.chunks[chunk].unwrap_or(self);
            let position = holder.candidates[candidate].range.start;
            chunk <= self.index && worker.expander.is_at(successor, &holder.list, position)
        };
        if let Some(id) = found.ids.find(worker.expander.hash_of(successor), is_earlier_copy) {
            self.targets.push(id);
            return Ok(());
        }

        let start = self.list.next_offset() as u32;
        let (hash, key_len) = worker.expander.move_to(successor, &mut self.list);
        let fits = self.candidates.len() + 1 < 1 << INDEX_BITS;
        let end = u32::try_from(self.list.next_offset()).ok().filter(|_| fits);
        let range = start..end.ok_or(ChunkBailout::Finding)?;
        let parent = Parent { state: index as u32, successor: successor as u32 };
        let (key_len, cell) = (key_len as u32, AtomicU32::new(0));
        let (id, selection) = (id_of(self.index, self.candidates.len()), Selection::Outside);
        found.insert(hash, id);
        self.targets.push(id);
        self.candidates.push(BatchCandidate { hash, range, key_len, parent, cell, selection });
        Ok(())
    }

    /// Checks the candidates that were selected, and keeps those within the state constraint.
    pub(super) fn check(
        &mut self,
        context: &BatchContext<'_>,
        worker: &mut TransitionWorker<'_>,
        firsts: &OffsetIndex,
    ) -> Result<(), ChunkBailout> {
        self.new.clear();
        self.is_cut_by_constraint = false;
        let mut position = 0;
        for (index, candidate) in self.candidates.iter_mut().enumerate() {
            let BatchCandidate { hash, parent, .. } = *candidate;
            let first = firsts.offset_in(*candidate.cell.get_mut() as usize);
            if first != id_of(self.index, index) {
                candidate.selection = Selection::Repeats(first);
                continue;
            }
            let is_within = worker
                .inspect(&mut self.list, candidate.range.start, |state| is_within(context, state))
                .map_err(|reason| ChunkBailout::Failure(parent.state as usize, reason))??;
            if !is_within {
                self.is_cut_by_constraint = true;
                candidate.selection = Selection::Outside;
                continue;
            }
            candidate.selection = Selection::New(self.new.len() as u32);
            self.new.push(NewState { hash, position: position as u32, parent });
            self.list.move_down(candidate.range(), position);
            position += candidate.range.len();
        }
        self.list.truncate(position);
        Ok(())
    }
}

/// Checks a new state, and returns whether it is within the state constraint.
fn is_within(
    &BatchContext { scenario, findings, .. }: &BatchContext<'_>,
    state: &SearchState,
) -> Result<bool, ChunkBailout> {
    let violations = state.failures(scenario, LastStep::at(NodeId(0), None));
    if violations.iter().any(|violation| findings.is_new(violation)) {
        return Err(ChunkBailout::Finding);
    }
    let is_within =
        try_user_code(|| scenario.includes(&state.world)).map_err(|_| ChunkBailout::Finding)?;
    if is_within && findings.has_new_goal(scenario, state) {
        return Err(ChunkBailout::Finding);
    }
    Ok(is_within)
}
