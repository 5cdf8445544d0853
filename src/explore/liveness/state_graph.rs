//! The labelled graph of the states that a search has expanded.

use std::ops::Range;

use crate::system::Labeller;
use crate::system::labels::LabelRows;

/// The most memory that checking a claim adds, in bytes per state.
const CHECK_BYTES: usize = 40;

/// States have the numbers of the search. The graph omits steps that leave the state unchanged,
/// because every state may stutter anyway, and steps that leave the bounds.
pub(in crate::explore) struct StateGraph {
    /// A zero, and then where the steps of each state end.
    ends: Vec<usize>,
    /// By step: the next state. If the search stopped early, it may not be in the graph.
    targets: Vec<u32>,
    state_labels: LabelRows,
    step_labels: LabelRows,
}

impl StateGraph {
    pub(in crate::explore) fn new(labeller: &Labeller<'_>) -> StateGraph {
        let state_labels = labeller.state.empty();
        let step_labels = labeller.steps.empty();
        StateGraph { ends: vec![0], targets: Vec::new(), state_labels, step_labels }
    }

    /// Adds a step of the state that will be added next.
    #[inline]
    pub(in crate::explore) fn add_step(&mut self, target: usize, labels: &[u8]) {
        self.targets.push(target as u32);
        self.step_labels.push(labels);
    }

    pub(in crate::explore) fn add_state(&mut self, labels: &[u8]) {
        self.ends.push(self.targets.len());
        self.state_labels.push(labels);
    }

    #[inline]
    pub(super) fn states(&self) -> usize {
        self.ends.len() - 1
    }

    #[inline]
    pub(super) fn steps(&self, state: usize) -> Range<usize> {
        self.ends[state]..self.ends[state + 1]
    }

    #[inline]
    pub(super) fn target(&self, step: usize) -> usize {
        self.targets[step] as usize
    }

    #[inline]
    pub(super) fn state(&self, state: usize) -> &[u8] {
        self.state_labels.row(state)
    }

    #[inline]
    pub(super) fn step(&self, step: usize) -> &[u8] {
        self.step_labels.row(step)
    }

    /// Replaces the target of each step in order, and removes the steps for which `resolve` returns
    /// `None`.
    pub(in crate::explore) fn resolve_targets(
        &mut self,
        mut resolve: impl FnMut(u32) -> Option<u32>,
    ) {
        let mut first = 0;
        let mut kept = 0;
        for end in &mut self.ends[1..] {
            for step in first..*end {
                let Some(target) = resolve(self.targets[step]) else { continue };
                self.targets[kept] = target;
                if kept < step {
                    self.step_labels.copy_row(step, kept);
                }
                kept += 1;
            }
            first = std::mem::replace(end, kept);
        }
        self.targets.truncate(kept);
        self.step_labels.truncate(kept);
    }

    /// Appends the states of `part`, with their steps.
    pub(super) fn append(&mut self, part: &StateGraph) {
        let first = self.targets.len();
        self.ends.extend(part.ends[1..].iter().map(|end| first + end));
        self.targets.extend_from_slice(&part.targets);
        self.state_labels.append(&part.state_labels);
        self.step_labels.append(&part.step_labels);
    }

    /// Returns the peak memory of the graph and its check.
    pub(in crate::explore) fn peak_bytes(&self) -> usize {
        let labels = self.state_labels.bytes() + self.step_labels.bytes();
        size_of_val(&*self.ends)
            + size_of_val(&*self.targets)
            + labels
            + CHECK_BYTES * self.states()
    }
}
