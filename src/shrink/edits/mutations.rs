//! The random edits of a trace. None adds a request, a fault or a tick.

use std::collections::BTreeSet;

use rand_chacha::ChaCha8Rng;

use crate::protocol::NodeId;
use crate::shrink::edits::linked::{LinkedTrace, Slot};
use crate::shrink::edits::{index_below, one_in, pick};
use crate::system::untyped::AnyAct;

/// A trace that is being edited.
pub(super) struct Mutator<'a> {
    pub(super) trace: &'a LinkedTrace,
    pub(super) slots: Vec<Slot>,
    pub(super) nodes: usize,
    pub(super) stream: &'a mut ChaCha8Rng,
}

impl<'a> Mutator<'a> {
    /// Applies one random edit, at a step that is not a tick.
    pub(super) fn mutate(&mut self) {
        let places = (0..self.slots.len()).filter(|at| self.act(*at) != Some(&AnyAct::Tick));
        let places: Vec<usize> = places.collect();
        let Some(at) = pick(self.stream, &places) else { return };
        match index_below(self.stream, 16) {
            0..3 => _ = self.slots.remove(at),
            3..5 => self.remove_range(at),
            5 if places.len() < self.slots.len() && one_in(self.stream, 2) => {
                self.remove_round(at, Some(&AnyAct::Tick));
            }
            5 => self.remove_round(at, self.act(at)),
            6..9 => self.shift(at),
            9..12 => self.replace(at),
            12..14 => self.swap_nodes(at),
            _ => self.insert(at),
        }
    }

    fn act(&self, at: usize) -> Option<&'a AnyAct> {
        match self.slots[at] {
            Slot::Step(index, _) | Slot::OtherChoice(index) => Some(&self.trace.steps[index].act),
            Slot::Random(_) => None,
        }
    }

    fn remove_range(&mut self, at: usize) {
        let max = self.slots.len().div_ceil(1 << index_below(self.stream, 4));
        let end = at + 2 + index_below(self.stream, max);
        self.slots.drain(at..end.min(self.slots.len()));
    }

    /// Removes the next `act` of every node, so that their terms or clocks stay level.
    fn remove_round(&mut self, at: usize, act: Option<&AnyAct>) {
        let mut seen = BTreeSet::new();
        let is_removed = |slot: &mut Slot| {
            matches!(*slot, Slot::Step(index, node)
                if Some(&self.trace.steps[index].act) == act && seen.insert(node))
        };
        self.slots.extract_if(at.., is_removed).for_each(drop);
    }

    /// Moves a step, with the deliveries that it causes or the steps that cause it.
    fn shift(&mut self, at: usize) {
        let Slot::Step(first, _) = self.slots[at] else { return };
        let to = index_below(self.stream, self.slots.len());
        let trace = self.trace;
        let causes = |cause: usize, effect: usize| {
            std::iter::successors(Some(effect), |step| trace.source(*step))
                .any(|step| step == cause)
        };
        let moves = |slot: &mut Slot| matches!(*slot, Slot::Step(index, _) if causes(first, index) || causes(index, first));
        let moved: Vec<Slot> = self.slots.extract_if(at.min(to)..=at.max(to), moves).collect();
        let start = if to < at { to } else { to + 1 - moved.len() };
        self.slots.splice(start..start, moved);
    }

    fn replace(&mut self, at: usize) {
        let Slot::Step(index, _) = self.slots[at] else { return };
        self.slots[at] = if self.trace.has_choices(index) && one_in(self.stream, 2) {
            Slot::OtherChoice(index)
        } else if one_in(self.stream, 3) {
            Slot::Step(index, self.random_node())
        } else {
            Slot::Random(Some(index))
        };
    }

    /// Exchanges the roles of two nodes from `at` on, for some steps or for all.
    fn swap_nodes(&mut self, at: usize) {
        let one = self.random_node();
        let offset = 1 + index_below(self.stream, self.nodes.max(2) - 1);
        let other = NodeId::at((one.index() + offset) % self.nodes);
        let count = 2 + index_below(self.stream, self.slots.len());
        for slot in self.slots[at..].iter_mut().take(count) {
            if let Slot::Step(index, node) = slot
                && self.trace.steps[*index].act != AnyAct::Tick
                && [one, other].contains(node)
            {
                *node = if *node == one { other } else { one };
            }
        }
    }

    fn insert(&mut self, at: usize) {
        for _ in 0..=index_below(self.stream, 3) {
            self.slots.insert(at, Slot::Random(None));
        }
    }

    fn random_node(&mut self) -> NodeId {
        NodeId::at(index_below(self.stream, self.nodes))
    }
}
