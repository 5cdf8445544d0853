//! Builds a counterexample from the fair components: a shortest prefix, and a short fair loop.

use crate::explore::liveness::components::{ComponentKind, FairComponents};
use crate::explore::liveness::state_graph::StateGraph;
use crate::system::labels::{ClaimLabels, Labeller, has_bit};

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

const UNREACHED: usize = usize::MAX;

pub(super) struct LassoSearch<'a> {
    pub(super) graph: &'a StateGraph,
    pub(super) labeller: &'a Labeller<'a>,
    pub(super) claim: &'a ClaimLabels,
    pub(super) components: &'a FairComponents<'a>,
}

impl LassoSearch<'_> {
    /// Returns a lasso from one of the first `starts` states. Some component must be fair.
    pub(super) fn shortest(&self, starts: usize, was_pending: bool) -> GraphLasso {
        let graph = self.graph;
        // The predecessor of a start is the start itself.
        let mut parent = vec![UNREACHED; 2 * graph.states()];
        let starts = 0..starts.min(graph.states());
        let mut level: Vec<PendingState> = starts.map(|it| self.enter(was_pending, it)).collect();
        level.iter().for_each(|&start| parent[start] = start);
        while !level.iter().any(|&current| self.starts_loop(current)) {
            assert!(!level.is_empty(), "a fair component is reachable");
            for from in std::mem::take(&mut level) {
                for to in graph.steps(from / 2).filter_map(|step| self.successor(from, step)) {
                    if parent[to] == UNREACHED {
                        parent[to] = from;
                        level.push(to);
                    }
                }
            }
        }
        level.retain(|&current| self.starts_loop(current));
        let (mut current, cycle) = self.shortest_loop(&level);
        let mut steps = Vec::new();
        while parent[current] != current {
            let from = parent[current];
            steps.extend(
                graph.steps(from / 2).find(|&step| self.successor(from, step) == Some(current)),
            );
            current = from;
        }
        steps.reverse();
        let prefix = steps.len();
        steps.extend(cycle);
        GraphLasso { start: current / 2, steps, prefix }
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

    /// Returns the entry with the shortest loop that is found, and that loop.
    fn shortest_loop(&self, entries: &[PendingState]) -> (PendingState, Vec<usize>) {
        for &entry in entries {
            let labels = self.graph.state(entry / 2);
            if (entry % 2 == 1 || self.claim.requests(labels))
                && !(0..self.labeller.fair.len()).any(|fair| has_bit(labels, fair))
            {
                return (entry, Vec::new());
            }
        }
        let mut reached = vec![UNREACHED; self.graph.states()];
        let loops = entries.iter().take(MAX_LOOP_CANDIDATES);
        let loops = loops.map(|&entry| (entry, self.fair_loop(entry, &mut reached)));
        loops.min_by_key(|(_, cycle)| cycle.len()).expect("there is an entry")
    }

    /// Builds a loop greedily: it goes to the nearest state or step that it still lacks, and then
    /// back. The way back may enable a strongly fair action, and the loop then goes on.
    fn fair_loop(&self, entry: PendingState, reached: &mut [usize]) -> Vec<usize> {
        let (graph, fair, first) = (self.graph, &self.labeller.fair, entry / 2);
        let (mut labels, mut neglected) = (self.labeller.empty_loop(), Vec::new());
        let (mut cycle, mut current) = (Vec::new(), first);
        labels.add_state(graph.state(first));
        loop {
            labels.list_neglected(fair, &mut neglected);
            let lacks_request = entry.is_multiple_of(2) && !self.claim.requests(&labels.in_any);
            let is_complete = neglected.is_empty() && !lacks_request;
            if is_complete && current == first {
                return cycle;
            }
            let helps = |step: usize| {
                let (target, taken) = (graph.target(step), graph.step(step));
                let state = graph.state(target);
                let satisfies = |&action: &usize| {
                    has_bit(taken, action) || !fair[action].is_strong && !has_bit(state, action)
                };
                is_complete && target == first
                    || lacks_request && self.claim.requests(state)
                    || neglected.iter().any(satisfies)
            };
            for step in self.path_to(current, &helps, reached) {
                current = graph.target(step);
                labels.add_state(graph.state(current));
                labels.add_step(graph.step(step));
                cycle.push(step);
            }
        }
    }

    /// Returns a shortest path within the component of `from` whose last step `is_wanted`.
    /// `reached` is scratch space, which is all [`UNREACHED`] before and after.
    fn path_to(
        &self,
        from: usize,
        is_wanted: &dyn Fn(usize) -> bool,
        reached: &mut [usize],
    ) -> Vec<usize> {
        let (graph, component) = (self.graph, self.components.component_of(from));
        let inner =
            |state| graph.steps(state).filter(|&it| self.components.stays_in(component, it));
        let (mut queue, mut next) = (vec![from as u32], 0);
        reached[from] = from;
        let (mut current, last) = loop {
            let state = *queue.get(next).expect("the component is fair") as usize;
            if let Some(step) = inner(state).find(|&step| is_wanted(step)) {
                break (state, step);
            }
            for target in inner(state).map(|step| graph.target(step)) {
                if reached[target] == UNREACHED {
                    reached[target] = state;
                    queue.push(target as u32);
                }
            }
            next += 1;
        };
        let mut path = vec![last];
        while current != from {
            path.extend(inner(reached[current]).find(|&step| graph.target(step) == current));
            current = reached[current];
        }
        queue.into_iter().for_each(|state| reached[state as usize] = UNREACHED);
        path.reverse();
        path
    }
}
