//! Finds the strongly connected components in which a behaviour can stay forever and be fair.
//!
//! A behaviour that visits all of a component is fair unless it neglects some fair action. If that
//! action is weakly fair, it is enabled throughout, so no part of the component is fair either. If
//! it is strongly fair, a fair behaviour must avoid the states that enable it, so those are removed
//! and the rest is split again. A single state is a component too, because a behaviour may stutter.

use std::mem::take;

use crate::explore::liveness::Poll;
use crate::explore::liveness::state_graph::StateGraph;
use crate::system::labels::{ClaimLabels, Labeller, LoopLabels, has_bit};

/// The component of a state that is in none.
const NO_COMPONENT: u32 = u32::MAX;

/// The number of states that are visited between two polls.
const POLL_INTERVAL: usize = 1 << 16;

/// What a component means for a claim.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ComponentKind {
    /// It is unfair, or cannot violate the claim.
    Harmless,
    /// It is fair, and violates the claim if it is entered with a request pending.
    Fair,
    /// It is fair and has a request, so it violates the claim however it is entered.
    FairWithRequest,
}

#[derive(Clone, Copy)]
struct StateMark {
    component: u32,
    /// Tarjan's low link, as a position on the stack from 1. It is 0 until the state is visited.
    low: u32,
}

/// A state on the path of the depth-first search.
struct PathEntry {
    state: u32,
    /// Its position on the stack, from 1.
    position: u32,
    next_step: usize,
}

/// The components of the part of a graph that has no response to a claim.
pub(super) struct FairComponents<'a> {
    graph: &'a StateGraph,
    labeller: &'a Labeller<'a>,
    /// `None` to find the fair components of the whole graph.
    claim: Option<&'a ClaimLabels>,
    marks: Vec<StateMark>,
    /// By component. Component 0 holds the states that were not visited.
    kinds: Vec<ComponentKind>,
    /// The components that must be split again, each with its remaining states.
    unsplit: Vec<(u32, Vec<u32>)>,
    /// Whether some component is fair. The claim is then violated.
    pub(super) has_fair: bool,
    /// Whether some component would violate the claim if it were fair, and no step of the graph
    /// leaves it.
    pub(super) has_dead_end: bool,
    stack: Vec<u32>,
    labels: LoopLabels,
    neglected: Vec<usize>,
    visited: usize,
}

impl<'a> FairComponents<'a> {
    /// Finds the components that a request reaches without a response. A request is pending in the
    /// first `pending` states.
    ///
    /// # Errors
    /// Returns the reason that `poll` gives to stop.
    pub(super) fn find(
        (graph, labeller): (&'a StateGraph, &'a Labeller<'a>),
        claim: Option<&'a ClaimLabels>,
        pending: usize,
        poll: &mut Poll<'_>,
    ) -> Result<FairComponents<'a>, String> {
        let mark = |state| {
            let responds = claim.is_some_and(|claim| claim.responds(graph.state(state)));
            StateMark { component: if responds { NO_COMPONENT } else { 0 }, low: 0 }
        };
        let mut found = FairComponents {
            graph,
            labeller,
            claim,
            marks: (0..graph.states()).map(mark).collect(),
            kinds: vec![ComponentKind::Harmless],
            unsplit: Vec::new(),
            has_fair: false,
            has_dead_end: false,
            stack: Vec::new(),
            labels: labeller.empty_loop(),
            neglected: Vec::new(),
            visited: 0,
        };
        let mut path = Vec::new();
        for state in 0..graph.states() {
            if state < pending || claim.is_none_or(|claim| claim.requests(graph.state(state))) {
                found.split(0, state, &mut path, poll)?;
            }
        }
        while let Some((component, states)) = found.unsplit.pop() {
            for state in states {
                found.split(component, state as usize, &mut path, poll)?;
            }
        }
        found.stack = Vec::new();
        Ok(found)
    }

    pub(super) fn component_of(&self, state: usize) -> u32 {
        self.marks[state].component
    }

    pub(super) fn kind_at(&self, state: usize) -> ComponentKind {
        let kind = self.kinds.get(self.component_of(state) as usize);
        kind.copied().unwrap_or(ComponentKind::Harmless)
    }

    /// Whether a step leads into `component`, and is no response.
    #[inline]
    pub(super) fn stays_in(&self, component: u32, step: usize) -> bool {
        self.marks.get(self.graph.target(step)).is_some_and(|mark| mark.component == component)
            && !self.claim.is_some_and(|claim| claim.step_responds(self.graph.step(step)))
    }

    /// Runs Tarjan's algorithm from `root`, on the states that are still in `within`.
    fn split(
        &mut self,
        within: u32,
        root: usize,
        path: &mut Vec<PathEntry>,
        poll: &mut Poll<'_>,
    ) -> Result<(), String> {
        if self.marks[root].component == within {
            path.push(self.visit(root, poll)?);
        }
        while let Some(entry) = path.last_mut() {
            let (state, step) = (entry.state as usize, entry.next_step);
            let low = if step < self.graph.steps(state).end {
                entry.next_step += 1;
                if !self.stays_in(within, step) {
                    continue;
                }
                let target = self.graph.target(step);
                if self.marks[target].low == 0 {
                    path.push(self.visit(target, poll)?);
                    continue;
                }
                self.marks[target].low
            } else {
                let (position, low) = (entry.position, self.marks[state].low);
                path.pop();
                if low == position {
                    let mut stack = take(&mut self.stack);
                    self.classify(&stack[position as usize - 1..], within == 0);
                    stack.truncate(position as usize - 1);
                    self.stack = stack;
                    continue;
                }
                low
            };
            let last = path.last().expect("the root ends a component");
            let mark = &mut self.marks[last.state as usize];
            mark.low = mark.low.min(low);
        }
        Ok(())
    }

    #[inline]
    fn visit(&mut self, state: usize, poll: &mut Poll<'_>) -> Result<PathEntry, String> {
        self.visited += 1;
        if self.visited.is_multiple_of(POLL_INTERVAL) {
            poll()?;
        }
        self.stack.push(state as u32);
        let position = self.stack.len() as u32;
        self.marks[state].low = position;
        Ok(PathEntry { state: state as u32, position, next_step: self.graph.steps(state).start })
    }

    /// Numbers a new component and decides its kind. It `is_maximal` unless states were removed.
    fn classify(&mut self, states: &[u32], is_maximal: bool) {
        let (graph, fair) = (self.graph, &self.labeller.fair);
        let component = self.kinds.len() as u32;
        self.labels.clear();
        for &state in states {
            self.marks[state as usize] = StateMark { component, low: 0 };
            self.labels.add_state(graph.state(state as usize));
        }
        let mut has_exit = false;
        for &state in states {
            for step in graph.steps(state as usize) {
                match states.len() > 1 && self.stays_in(component, step) {
                    true => self.labels.add_step(graph.step(step)),
                    false => has_exit = true,
                }
            }
        }
        let has_request = self.claim.is_none_or(|claim| claim.requests(&self.labels.in_any));
        let matters = has_request || self.claim.is_some_and(|it| it.claim.kind.tracks_pending());
        self.has_dead_end |= matters && is_maximal && !has_exit;
        self.labels.list_neglected(fair, &mut self.neglected);
        if matters && self.neglected.is_empty() {
            self.has_fair = true;
            let kind =
                if has_request { ComponentKind::FairWithRequest } else { ComponentKind::Fair };
            return self.kinds.push(kind);
        }
        let may_have_fair_part =
            matters && self.neglected.iter().all(|&index| fair[index].is_strong);
        let mut rest = Vec::new();
        for &state in states {
            let enables = |&index: &usize| has_bit(graph.state(state as usize), index);
            match may_have_fair_part && !self.neglected.iter().any(enables) {
                true => rest.push(state),
                false => self.marks[state as usize].component = NO_COMPONENT,
            }
        }
        if !rest.is_empty() {
            self.kinds.push(ComponentKind::Harmless);
            self.unsplit.push((component, rest));
        }
    }
}
