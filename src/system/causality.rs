//! The happens-before relation between the steps of a trace.

use std::collections::BTreeSet;

use crate::system::Start;
use crate::system::replay::{step_in_place, without_monitors};
use crate::system::sent_messages::SentMessages;
use crate::system::starts::{initial_choices, initial_step_count};
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep, AnyWorld};

/// The facts about a step that determine its causes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct CausalStep {
    /// The step's number, from 1.
    pub(crate) number: usize,
    pub(crate) node: usize,
    /// The number of the step that sent its message, or 0 for a node's start.
    pub(crate) sent_at: Option<usize>,
    /// Whether it delivered a message that had no effect.
    pub(crate) is_idle: bool,
    /// Whether it emitted an event.
    pub(crate) emits: bool,
}

/// Replays a trace, up to the first step that is impossible.
pub(crate) fn causal_steps(scenario: &AnyScenario, trace: &[AnyStep]) -> Vec<CausalStep> {
    let scenario = &without_monitors(scenario);
    let mut state = Start::of_trace(scenario, trace).state;
    let mut messages = SentMessages::default();
    // If a node panics at its start, no step is possible.
    let _ = AnyWorld::initial(
        scenario,
        initial_choices(trace),
        &mut scenario.outbox(),
        |me, _, out| messages.add_sends(me, 0, out),
    );
    let starts = initial_step_count(trace);
    let take = |(number, step): (usize, &AnyStep)| {
        let node = step.node.index();
        if number <= starts {
            return Some(CausalStep { number, node, ..CausalStep::default() });
        }
        let before = state.world.nodes.get(node)?.clone();
        let mut out = scenario.outbox();
        step_in_place(scenario, &mut state, step, &mut out).ok()?;
        if state.panicked.is_some() {
            // A handler that panics sends and emits nothing.
            out = scenario.outbox();
        }
        let sent_at = messages.take(step).map(|origin| origin.step);
        messages.add_sends(step.node, number, &out);
        let delivers = match &step.act {
            AnyAct::Timeout(timer) => scenario.forgery_in(timer).is_some(),
            act => matches!(act, AnyAct::Deliver { .. }),
        };
        let emits = !out.events.is_empty();
        let is_idle =
            delivers && !emits && out.sends.is_empty() && *before == *state.world.nodes[node];
        Some(CausalStep { number, node, sent_at, is_idle, emits })
    };
    (1..).zip(trace).map_while(take).collect()
}

/// Returns the numbers of each step's direct causes: the last step with an effect on the same node,
/// and the step that sent the message.
pub(crate) fn causes(steps: &[CausalStep]) -> Vec<Vec<usize>> {
    let mut last: Vec<(usize, usize)> = Vec::new();
    let direct = |step: &CausalStep| {
        let before = last.iter().find(|(node, _)| *node == step.node).map(|(_, number)| *number);
        let sent = step.sent_at.filter(|number| *number > 0);
        let found = before.into_iter().chain(sent.filter(|sent| Some(*sent) != before)).collect();
        if !step.is_idle {
            last.retain(|(node, _)| *node != step.node);
            last.push((step.node, step.number));
        }
        found
    };
    steps.iter().map(direct).collect()
}

/// Returns the given steps and all their transitive causes.
pub(crate) fn causal_past(
    causes: &[Vec<usize>],
    steps: impl IntoIterator<Item = usize>,
) -> BTreeSet<usize> {
    let mut past = BTreeSet::new();
    let mut stack = Vec::from_iter(steps);
    while let Some(step) = stack.pop() {
        if past.insert(step) {
            stack.extend(step.checked_sub(1).and_then(|at| causes.get(at)).into_iter().flatten());
        }
    }
    past
}

/// Guesses the steps that conflict in a violation: for each node named in `reason`, the last step
/// in which it emitted an event.
///
/// This is a heuristic. The reason is free text from the user's invariant, which has no other means
/// of naming nodes. No verdict depends on the guess: diagrams highlight these steps, and the shrinker
/// replays their causal past as one candidate.
pub(crate) fn conflicting_steps(
    steps: &[CausalStep],
    nodes: &[String],
    reason: &str,
) -> Vec<usize> {
    let last_emit = |node: usize| {
        steps.iter().rfind(|step| step.node == node && step.emits).map(|step| step.number)
    };
    named_nodes(nodes, reason).into_iter().filter_map(last_emit).collect()
}

/// Returns the indices of the `nodes` whose names occur in `reason`. Only pictures depend on it.
pub(crate) fn named_nodes(nodes: &[String], reason: &str) -> Vec<usize> {
    let is_name_char = |ch: char| ch.is_alphanumeric() || "_-".contains(ch);
    let named: Vec<&str> = reason.split(|ch| !is_name_char(ch)).collect();
    (0..nodes.len()).filter(|node| named.contains(&nodes[*node].as_str())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::render;
    use crate::explain::toy::{scenario, two_leaders};
    use crate::system::untyped::untyped_steps;

    #[test]
    fn causes_are_earlier_local_steps_and_senders() {
        let trace = render(&scenario(3), &two_leaders(), None);
        let steps = causal_steps(&scenario(3).erased(), &untyped_steps(&two_leaders()));
        assert_eq!(steps, Vec::from_iter(trace.steps.iter().map(|step| step.causality())));
        let causes = causes(&steps);
        let past = |step| Vec::from_iter(causal_past(&causes, [step]));
        assert_eq!(past(4), [1, 3, 4]);
        assert_eq!(past(7), [1, 3, 4, 5, 7], "the delivery in step 2 has no effect");
        assert_eq!(conflicting_steps(&steps, &trace.nodes, "n0 leads, then n2"), [7, 14]);
        assert_eq!(conflicting_steps(&steps, &trace.nodes, "n1 leads"), [0; 0], "it emits nothing");
    }
}
