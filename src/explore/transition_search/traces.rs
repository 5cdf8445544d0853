//! Turns the paths of the search into steps. It stores no actions, so each step is taken again.

use crate::explore::error::Fallback;
use crate::explore::findings::Parent;
use crate::explore::transition_search::TransitionSearch;
use crate::explore::transition_worker::IMPURE;
use crate::protocol::node::try_user_code;
use crate::protocol::{NodeId, StoredStates};
use crate::system::untyped::{AnyAct, AnyState, AnyStep};

/// How often a loop of keys is repeated to close it on real states. Each round may permute them, and
/// no permutation of up to 13 items has a higher order.
const MAX_ROUNDS: usize = 60;

/// A step between stored states, and the number of its target.
type Edge = (Parent, usize);

impl TransitionSearch<'_> {
    /// Returns the steps to a state. Fails if one of them now leads to a different state.
    pub(super) fn checked_trace(&self, state: usize) -> Result<Vec<AnyStep>, Fallback> {
        let (start, path) = Parent::path(&self.parents, state);
        let targets = path.iter().skip(1).map(|next| next.state as usize).chain([state]);
        self.trace_of(start, path.iter().copied().zip(targets).collect())
    }

    /// Returns the trace of a path through the graph. Each step is an index among the steps that
    /// were recorded for its state.
    pub(super) fn trace_along(
        &mut self,
        start: usize,
        steps: &[usize],
    ) -> Result<Vec<AnyStep>, Fallback> {
        let edges = self.edges_along(start, steps)?;
        self.trace_of(start, edges)
    }

    /// Follows a lasso of keys on real states, until one of those repeats or that fails. The caller
    /// must check that the result is a counterexample.
    pub(super) fn real_lasso(
        &mut self,
        start: usize,
        steps: &[usize],
        prefix: usize,
    ) -> Result<Vec<AnyStep>, Fallback> {
        let edges = self.edges_along(start, steps)?;
        let (mut part, cycle) = edges.split_at(prefix);
        let mut trace = self.steps_to_start(start);
        let mut state = self.state(start);
        let mut round_starts = Vec::new();
        while round_starts.len() <= MAX_ROUNDS {
            for &edge in part {
                let Some(step) = self.follow(&mut state, edge)? else { return Ok(trace) };
                trace.push(step);
            }
            if round_starts.contains(&state) {
                break;
            }
            round_starts.push(state.clone());
            part = cycle;
        }
        Ok(trace)
    }

    /// Moves `state` to a successor that has the key of the edge's target, if there is one.
    fn follow(
        &mut self,
        state: &mut AnyState,
        (parent, to): Edge,
    ) -> Result<Option<AnyStep>, Fallback> {
        let mut alone = StoredStates::new(&*self.worker.expander, false);
        self.worker.expander.begin_with(&mut alone, state.as_any());
        let successors = self.worker.expand(&alone, 0)?;
        let matching = (0..successors).filter(|nth| self.target(*nth) == Some(to));
        let Some(successor) = matching.min_by_key(|nth| *nth != parent.successor as usize) else {
            return Ok(None);
        };

        let from = state.clone();
        self.worker.expander.read_successor(successor, state.as_any_mut());
        self.step_from(&from, successor, state).map(Some)
    }

    fn edges_along(&mut self, start: usize, steps: &[usize]) -> Result<Vec<Edge>, Fallback> {
        let mut edges = Vec::new();
        let mut index = start;
        for &step in steps {
            let successors = self.worker.expand(&self.stored, index)?;
            let targets = (0..successors).filter_map(|nth| Some((nth as u32, self.target(nth)?)));
            let (successor, to) = targets
                .filter(|(_, to)| *to != index)
                .nth(step)
                .ok_or_else(|| Fallback::unsupported(IMPURE))?;
            edges.push((Parent { state: index as u32, successor }, to));
            index = to;
        }
        Ok(edges)
    }

    fn trace_of(&self, start: usize, edges: Vec<Edge>) -> Result<Vec<AnyStep>, Fallback> {
        let mut trace = self.steps_to_start(start);
        for (parent, to) in edges {
            trace.push(self.step(parent, &self.state(to))?);
        }
        Ok(trace)
    }

    /// Returns the step from a stored state to its successor `to`.
    pub(super) fn step(&self, parent: Parent, to: &AnyState) -> Result<AnyStep, Fallback> {
        self.step_from(&self.state(parent.state as usize), parent.successor as usize, to)
    }

    /// Repeats a step in a separate state space to find its action.
    fn step_from(
        &self,
        from: &AnyState,
        successor: usize,
        to: &AnyState,
    ) -> Result<AnyStep, Fallback> {
        let rerun = || {
            let mut node = self.system.node(from);
            let mut expander = self.system.expander(&node.state);
            let mut stored = StoredStates::new(&*expander, false);
            expander.begin_with(&mut stored, node.state.as_any());
            let all = 0..expander.expand(&stored, 0)?;

            // If the search has skipped the names of actions, their order may differ.
            let mut candidates =
                all.contains(&successor).then_some(successor).into_iter().chain(all);
            let successor = candidates.find(|candidate| {
                expander.read_successor(*candidate, node.state.as_any_mut());
                node.state == *to
            })?;
            // A panic of `next` in that state would be part of this step.
            expander.set_timers(node.state.as_any_mut());
            let (action, choices) = expander.step_to(successor);
            let act = AnyAct::Timeout(node.timers.get(action)?.0.clone());
            Some(AnyStep { choices, ..AnyStep::new(NodeId(0), act) })
        };
        try_user_code(rerun).ok().flatten().ok_or_else(|| Fallback::unsupported(IMPURE))
    }
}
