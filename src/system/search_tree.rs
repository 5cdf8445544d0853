//! The visited states of a small search over whole states, with the path to each.

use indexmap::IndexMap;
use indexmap::map::Entry;
use rustc_hash::FxBuildHasher;

use crate::system::SearchState;
use crate::system::untyped::AnyStep;

/// How a state was first reached.
pub(crate) enum ReachedBy {
    /// The search started there, after these steps.
    Prefix(Vec<AnyStep>),
    /// By a step from the state with this number.
    Step(usize, AnyStep),
}

/// States, numbered in order of discovery. Expanding them in that order is a breadth-first search.
#[derive(Default)]
pub(crate) struct SearchTree(IndexMap<SearchState, ReachedBy, FxBuildHasher>);

impl SearchTree {
    /// Adds a state, and returns its number if it is new.
    pub(crate) fn add(&mut self, state: SearchState, reached_by: ReachedBy) -> Option<usize> {
        let Entry::Vacant(entry) = self.0.entry(state) else { return None };
        entry.insert(reached_by);
        Some(self.len() - 1)
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn state(&self, number: usize) -> &SearchState {
        self.0.get_index(number).expect("a visited state").0
    }

    /// Returns the steps that lead to a state, including the prefix.
    pub(crate) fn path_to(&self, mut number: usize) -> Vec<AnyStep> {
        let mut steps = Vec::new();
        loop {
            match &self.0[number] {
                ReachedBy::Step(parent, step) => {
                    steps.push(step);
                    number = *parent;
                }
                ReachedBy::Prefix(prefix) => {
                    return prefix.iter().chain(steps.into_iter().rev()).cloned().collect();
                }
            }
        }
    }
}
