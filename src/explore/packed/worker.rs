//! The work on one part of a batch. The parts run in parallel, and change no shared table.
//!
//! A part is a range of states, and its results are in the order of those states. Joining the parts
//! in order therefore gives the same result however the batch was split.

use std::ops::Range;

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::explore::error::Asymmetry;
use crate::explore::packed::candidates::{Candidates, SuccessorOrigin};
use crate::explore::packed::commit::NewStates;
use crate::explore::packed::expand::{Expander, ExpansionResult};
use crate::explore::packed::key::{Layout, Word};
use crate::explore::packed::reduced::eager::Saturator;
use crate::explore::packed::sleep::SleepSet;
use crate::explore::packed::symmetry::canonical::CanonicalState;
use crate::explore::packed::tables::Tables;
use crate::explore::packed::visited::Visited;

/// One part of a batch, with buffers that are reused from batch to batch.
// Different threads write to different workers, which must not share a cache line.
#[derive(Default)]
#[repr(align(128))]
pub(super) struct Worker<W> {
    pub(super) states: Range<usize>,
    pub(super) expander: Expander,
    /// The successors of its states. Once all are expanded, they are in the order of the states.
    pub(super) candidates: Candidates<W>,
    /// By state: the range of its successors.
    pub(super) spans: Vec<(u32, u32)>,
    /// The states that wait for table entries, or later the successors that do.
    pending: Vec<u32>,
    /// Whether a state was expanded after a later one.
    unordered: bool,
    /// Scratch space for ordering the successors.
    ordered: Candidates<W>,
    /// Whether a state at the depth bound has an enabled step.
    pub(super) has_enabled_step: bool,
    /// The states in which a nondeterministic handler ran.
    pub(super) impure: Vec<usize>,
    /// By successor: whether it is outside the state constraint. It may be empty if none is.
    pub(super) outside: Vec<bool>,
    /// A cache of successors that are outside a constraint on global states.
    pub(super) outside_cache: IndexSet<W, FxBuildHasher>,
    /// Why the constraint is not symmetric, if it is not.
    pub(super) asymmetry: Option<Asymmetry>,
    pub(super) new: NewStates,
}

impl<W: Word> Worker<W> {
    /// Creates a worker. Unless `keeps_duplicates` is set, it may leave out repeated successors.
    pub(super) fn new(keeps_duplicates: bool) -> Worker<W> {
        if keeps_duplicates {
            Worker::default()
        } else {
            Worker { candidates: Candidates::without_recent_duplicates(), ..Worker::default() }
        }
    }

    /// Starts on these states.
    pub(super) fn begin(&mut self, states: Range<usize>) {
        self.candidates.clear();
        self.spans.clear();
        self.spans.resize(states.len(), (0, 0));
        self.pending.clear();
        self.pending.extend(0..states.len() as u32);
        self.impure.clear();
        self.outside.clear();
        self.expander.take_counts();
        self.states = states;
        self.unordered = false;
        self.has_enabled_step = false;
        self.expander.emitted_outside = false;
    }

    /// Returns the number of states or successors that are not finished.
    pub(super) fn unfinished(&self) -> usize {
        self.pending.len() + self.candidates.holes.len()
    }

    /// Expands as many states as the tables allow, and records the entries that are missing. At the
    /// depth bound, which `at_max_depth` indicates, it only looks for enabled steps.
    pub(super) fn expand(&mut self, tables: &Tables, visited: &Visited<W>, at_max_depth: bool) {
        let Worker { expander, candidates, pending, .. } = self;
        let layout = &visited.layout;
        expander.misses.clear();
        candidates.patch(tables, layout);
        let mut still_pending = 0;
        let mut sleep_sets = visited.sleep_sets.reader();
        for nth in 0..pending.len() {
            let state = pending[nth];
            let first = candidates.keys.len();
            let index = self.states.start + state as usize;
            let sleep = if at_max_depth { SleepSet::none() } else { sleep_sets.get(index) };
            candidates.state = index as u32;
            match expander.expand(
                tables,
                layout,
                (visited.keys.get(index), sleep),
                at_max_depth,
                candidates,
            ) {
                ExpansionResult::Complete { enabled: has_enabled_step, impure } => {
                    self.spans[state as usize] = (first as u32, candidates.keys.len() as u32);
                    self.has_enabled_step |= has_enabled_step;
                    if impure {
                        self.impure.push(index);
                    }
                }
                ExpansionResult::Incomplete => {
                    candidates.truncate(first);
                    pending[still_pending] = state;
                    still_pending += 1;
                }
            }
        }
        pending.truncate(still_pending);
        self.unordered |= still_pending > 0;
        if self.unfinished() == 0 && std::mem::take(&mut self.unordered) {
            self.order_successors();
        }
    }

    /// Puts the successors in the order of their states.
    fn order_successors(&mut self) {
        let Worker { candidates, ordered, .. } = self;
        ordered.clear();
        for span in &mut self.spans {
            let first = ordered.keys.len() as u32;
            for index in span.0 as usize..span.1 as usize {
                ordered.keys.push(candidates.keys[index]);
                ordered.origins.push(candidates.origins[index]);
            }
            *span = (first, ordered.keys.len() as u32);
        }
        std::mem::swap(&mut candidates.keys, &mut ordered.keys);
        std::mem::swap(&mut candidates.origins, &mut ordered.origins);
    }

    /// Starts a phase that replaces each successor.
    pub(super) fn revisit_successors(&mut self) {
        self.pending.extend(0..self.candidates.keys.len() as u32);
    }

    /// Saturates as many successors as the tables allow, and records the entries that are missing.
    pub(super) fn saturate(&mut self, tables: &Tables, visited: &Visited<W>) {
        let misses = &mut self.expander.misses;
        misses.clear();
        let mut saturator = Saturator::default();
        let mut state = 0;
        self.pending.retain(|&index| {
            while self.spans[state].1 <= index {
                state += 1;
            }
            let parent = visited.keys.get(self.states.start + state);
            let key = &mut self.candidates.keys[index as usize];
            let saturated = saturator.saturate(tables, &visited.layout, parent, *key, misses);
            *key = saturated.unwrap_or(*key);
            saturated.is_none()
        });
    }

    /// Renames as many successors as the tables allow, and records the entries that are missing.
    pub(super) fn rename(&mut self, tables: &Tables, layout: &Layout) {
        let symmetry = tables.symmetry.as_ref().expect("symmetry reduction is in use");
        let Candidates { keys, origins, .. } = &mut self.candidates;
        let misses = &mut self.expander.misses;
        misses.clear();
        self.pending.retain(|&index| {
            let Some(CanonicalState { key, renaming, orbit_size }) =
                symmetry.canonical_form(layout, keys[index as usize], misses)
            else {
                return true;
            };
            let SuccessorOrigin { sleep, node, .. } = origins[index as usize];
            let node = symmetry.group.node(renaming, node.into()) as u8;
            let orbit_size = orbit_size as u8;
            keys[index as usize] = key;
            origins[index as usize] = SuccessorOrigin { sleep, node, orbit_size, renaming };
            false
        });
    }
}
