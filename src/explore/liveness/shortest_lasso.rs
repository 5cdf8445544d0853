//! Builds a counterexample from the fair components: a shortest prefix, and a short fair loop.

use crate::explore::liveness::components::{ComponentKind, FairComponents};
use crate::explore::liveness::state_graph::StateGraph;
use crate::system::labels::has_bit;
use crate::system::{ClaimLabels, Labeller};
use crate::util::graph::{BreadthFirst, shortest_path};

/// The number of loops that are compared, among those with an equally short prefix.
const MAX_LOOP_CANDIDATES: usize = 8;

/// A path through the graph that ends with one round of a loop.
pub(super) struct GraphLasso {
    /// The state in which it starts.
    pub(super) start: usize,
    pub(super) steps: Vec<usize>,
    /// The number of steps before the loop. The loop is empty if the behaviour stutters.
    pub(super) prefix: usize,
}

/// A state and whether a request is pending in it, as `2 * state + pending`.
type PendingState = usize;

pub(super) struct LassoSearch<'a> {
    pub(super) graph: &'a StateGraph,
    pub(super) labeller: &'a Labeller<'a>,
    pub(super) claim: &'a ClaimLabels,
    pub(super) components: &'a FairComponents<'a>,
}

impl LassoSearch<'_> {
    /// Returns a lasso from one of the first `starts` states. Some component must be fair.
    pub(super) fn shortest(&self, starts: usize, was_pending: bool) -> GraphLasso {
        let lassos = self.prefixes(starts, was_pending).into_iter().map(|(mut lasso, entry)| {
            lasso.steps.extend(self.fair_loop(entry));
            lasso
        });
        lassos.min_by_key(|lasso| lasso.steps.len()).expect("there is a prefix")
    }

    /// Returns a few shortest paths to a state in which a loop can start, each with that state.
    fn prefixes(&self, starts: usize, was_pending: bool) -> Vec<(GraphLasso, PendingState)> {
        let edges = |from: PendingState| {
            self.graph
                .steps(from / 2)
                .filter_map(move |step| Some((step, self.successor(from, step)?)))
        };
        let starts = 0..starts.min(self.graph.states());
        let mut search =
            BreadthFirst::from_roots(starts.map(|start| self.enter(was_pending, start)));
        let mut level = 0..search.len();
        while !level.clone().any(|index| self.starts_loop(search.vertex(index))) {
            assert!(!level.is_empty(), "a fair component is reachable");
            for index in level.clone() {
                for (_, target) in edges(search.vertex(index)) {
                    search.add(index, target);
                }
            }
            level = level.end..search.len();
        }
        let prefix = |index| {
            let (start, steps) = search.path_to(index, edges);
            (GraphLasso { start: start / 2, prefix: steps.len(), steps }, search.vertex(index))
        };
        let entries = level.filter(|&index| self.starts_loop(search.vertex(index)));
        match entries.clone().find(|&index| self.can_stutter(search.vertex(index))) {
            Some(index) => vec![prefix(index)],
            None => entries.take(MAX_LOOP_CANDIDATES).map(prefix).collect(),
        }
    }

    fn enter(&self, was_pending: bool, state: usize) -> PendingState {
        2 * state + usize::from(self.claim.is_pending(was_pending, self.graph.state(state)))
    }

    fn successor(&self, from: PendingState, step: usize) -> Option<PendingState> {
        let target = self.graph.target(step);
        (target < self.graph.states()).then(|| self.enter(from % 2 == 1, target))
    }

    fn starts_loop(&self, current: PendingState) -> bool {
        match self.components.kind_at(current / 2) {
            ComponentKind::Harmless => false,
            ComponentKind::Fair => current % 2 == 1,
            ComponentKind::FairWithRequest => true,
        }
    }

    /// Whether staying in `entry` forever is fair and violates the claim, so that its loop is empty.
    fn can_stutter(&self, entry: PendingState) -> bool {
        let labels = self.graph.state(entry / 2);
        (entry % 2 == 1 || self.claim.requests(labels))
            && !(0..self.labeller.fair.len()).any(|fair| has_bit(labels, fair))
    }

    /// Builds a loop greedily: it goes to the nearest state or step that it still lacks, and then
    /// back. The path back may enable a strongly fair action, and the loop then goes on.
    fn fair_loop(&self, entry: PendingState) -> Vec<usize> {
        let graph = self.graph;
        let fair = &self.labeller.fair;
        let first = entry / 2;
        let mut labels = self.labeller.empty_loop();
        let mut neglected = Vec::new();
        let mut cycle = Vec::new();
        let mut current = first;
        let component = self.components.component_of(first);
        let edges = |state| {
            let inner =
                graph.steps(state).filter(|&step| self.components.stays_in(component, step));
            inner.map(|step| (step, graph.target(step)))
        };
        labels.add_state(graph.state(first));
        loop {
            labels.list_neglected(fair, &mut neglected);
            let lacks_request = entry.is_multiple_of(2) && !self.claim.requests(&labels.in_any);
            let is_complete = neglected.is_empty() && !lacks_request;
            if is_complete && current == first {
                return cycle;
            }
            let helps = |&step: &usize, target| {
                let taken = graph.step(step);
                let state = graph.state(target);
                let satisfies = |&action: &usize| {
                    has_bit(taken, action) || !fair[action].is_strong && !has_bit(state, action)
                };
                is_complete && target == first
                    || lacks_request && self.claim.requests(state)
                    || neglected.iter().any(satisfies)
            };
            for step in shortest_path(current, edges, helps).expect("the component is fair") {
                current = graph.target(step);
                labels.add_state(graph.state(current));
                labels.add_step(graph.step(step));
                cycle.push(step);
            }
        }
    }
}
