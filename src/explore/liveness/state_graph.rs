//! The labelled graph of the states that a search has expanded.

use std::ops::Range;

use crate::system::labels::{LabelRows, Labeller};

/// States have the numbers of the search. The graph omits steps that leave the state unchanged,
/// because every state may stutter anyway, and steps that leave the bounds.
pub(super) struct StateGraph {
    /// A zero, and then where the steps of each state end.
    ends: Vec<usize>,
    /// By step: the next state. If the search stopped early, it may not be in the graph.
    targets: Vec<u32>,
    state_labels: LabelRows,
    step_labels: LabelRows,
}

impl StateGraph {
    pub(super) fn new(labeller: &Labeller<'_>) -> StateGraph {
        let (state_labels, step_labels) = (labeller.state.empty(), labeller.steps.empty());
        StateGraph { ends: vec![0], targets: Vec::new(), state_labels, step_labels }
    }

    /// Adds a step of the state that will be added next.
    #[inline]
    pub(super) fn add_step(&mut self, target: usize, labels: &[u8]) {
        self.targets.push(target as u32);
        self.step_labels.push(labels);
    }

    pub(super) fn add_state(&mut self, labels: &[u8]) {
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

    pub(super) fn bytes(&self) -> usize {
        let labels = self.state_labels.bytes() + self.step_labels.bytes();
        size_of_val(&*self.ends) + size_of_val(&*self.targets) + labels
    }
}
