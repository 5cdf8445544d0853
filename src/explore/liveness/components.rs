//! Finds the strongly connected components in which a behaviour can stay forever and be fair.
//!
//! A behaviour that visits all of a component is fair unless it neglects some fair action. If that
//! action is weakly fair, it is enabled throughout, so no part of the component is fair either. If
//! it is strongly fair, a fair behaviour must avoid the states that enable it, so those are removed
//! and the rest is split again. A single state is a component too, because a behaviour may stutter.

use crate::explore::liveness::Poll;
use crate::explore::liveness::state_graph::StateGraph;
use crate::system::labels::{LoopLabels, has_bit};
use crate::system::{ClaimLabels, Labeller};
use crate::util::errors::Stopped;
use crate::util::graph::Tarjan;

/// The component of a state that is in no fair one.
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

/// The components of the part of a graph that has no response to a claim.
pub(super) struct FairComponents<'a> {
    graph: &'a StateGraph,
    labeller: &'a Labeller<'a>,
    /// `None` to find the fair components of the whole graph.
    claim: Option<&'a ClaimLabels>,
    /// The component of each state.
    components: Vec<u32>,
    /// The kind of each component.
    kinds: Vec<ComponentKind>,
    /// The remaining states of each component that must be split again.
    unsplit: Vec<Vec<u32>>,
    /// Whether some component is fair. The claim is then violated.
    pub(super) has_fair: bool,
    /// Whether some component would violate the claim if it were fair, and no step of the graph
    /// leaves it.
    pub(super) has_dead_end: bool,
    labels: LoopLabels,
    neglected: Vec<usize>,
}

impl<'a> FairComponents<'a> {
    /// Finds the components that a request reaches without a response. A request is pending in the
    /// first `pending` states.
    ///
    /// # Errors
    /// Returns the reason that `poll` gives to stop.
    pub(super) fn find(
        graph: &'a StateGraph,
        labeller: &'a Labeller<'a>,
        claim: Option<&'a ClaimLabels>,
        pending: usize,
        poll: &mut Poll<'_>,
    ) -> Result<FairComponents<'a>, Stopped> {
        let mut found = FairComponents {
            graph,
            labeller,
            claim,
            components: vec![NO_COMPONENT; graph.states()],
            kinds: Vec::new(),
            unsplit: Vec::new(),
            has_fair: false,
            has_dead_end: false,
            labels: labeller.empty_loop(),
            neglected: Vec::new(),
        };
        let mut tarjan = Tarjan::new(graph.states(), |state| {
            !claim.is_some_and(|claim| claim.responds(graph.state(state)))
        });
        let targets = |state: u32, taken: usize| {
            let steps = graph.steps(state as usize);
            (steps.start + taken..steps.end).map(move |step| {
                let responds = claim.is_some_and(|claim| claim.step_responds(graph.step(step)));
                (!responds).then(|| graph.target(step) as u32)
            })
        };
        let mut visited = 0_usize;
        let mut poll = || {
            visited += 1;
            if visited.is_multiple_of(POLL_INTERVAL) { poll() } else { Ok(()) }
        };
        for root in 0..graph.states() {
            if root < pending || claim.is_none_or(|claim| claim.requests(graph.state(root))) {
                tarjan.search(root as u32, targets, &mut poll, |states| {
                    found.classify(states, true)
                })?;
            }
        }
        while let Some(rest) = found.unsplit.pop() {
            tarjan.reopen(&rest);
            for root in rest {
                tarjan.search(root, targets, &mut poll, |states| found.classify(states, false))?;
            }
        }
        Ok(found)
    }

    pub(super) fn component_of(&self, state: usize) -> u32 {
        self.components[state]
    }

    pub(super) fn kind_at(&self, state: usize) -> ComponentKind {
        let kind = self.kinds.get(self.component_of(state) as usize);
        kind.copied().unwrap_or(ComponentKind::Harmless)
    }

    /// Whether a step leads into `component`, and is no response.
    #[inline]
    pub(super) fn stays_in(&self, component: u32, step: usize) -> bool {
        self.components.get(self.graph.target(step)) == Some(&component)
            && !self.claim.is_some_and(|claim| claim.step_responds(self.graph.step(step)))
    }

    /// Numbers a new component and decides its kind. It `is_maximal` unless states were removed.
    fn classify(&mut self, states: &[u32], is_maximal: bool) {
        let graph = self.graph;
        let fair = &self.labeller.fair;
        let component = self.kinds.len() as u32;
        self.labels.clear();
        for &state in states {
            self.components[state as usize] = component;
            self.labels.add_state(graph.state(state as usize));
        }
        let mut has_exit = false;
        for &state in states {
            for step in graph.steps(state as usize) {
                if states.len() > 1 && self.stays_in(component, step) {
                    self.labels.add_step(graph.step(step));
                } else {
                    has_exit = true;
                }
            }
        }
        let has_request = self.claim.is_none_or(|claim| claim.requests(&self.labels.in_any));
        let matters =
            has_request || self.claim.is_some_and(|tracked| tracked.claim.kind.tracks_pending());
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
            self.components[state as usize] = NO_COMPONENT;
            if may_have_fair_part && !self.neglected.iter().any(enables) {
                rest.push(state);
            }
        }
        if !rest.is_empty() {
            self.unsplit.push(rest);
        }
    }
}
