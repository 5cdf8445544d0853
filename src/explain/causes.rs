//! The happens-before relation between the steps of a trace.

use std::collections::BTreeSet;

use crate::explain::rendered::{RenderedStep, StepKind};

/// Returns whether a step delivered a message that had no effect.
fn is_idle(step: &RenderedStep) -> bool {
    let has_effect = !(step.changes.is_empty() && step.sends.is_empty() && step.events.is_empty());
    step.kind == StepKind::Deliver && !has_effect
}

/// Returns the numbers of each step's direct causes: the last step with an effect on the same node,
/// and the step that sent the message.
pub(crate) fn causes(steps: &[&RenderedStep]) -> Vec<Vec<usize>> {
    let mut last: Vec<(usize, usize)> = Vec::new();
    let direct = |step: &RenderedStep| {
        let before = last.iter().find(|(node, _)| *node == step.node).map(|(_, number)| *number);
        let sent = step.sent_at.filter(|number| *number > 0);
        let found = before.into_iter().chain(sent.filter(|sent| Some(*sent) != before)).collect();
        if !is_idle(step) {
            last.retain(|(node, _)| *node != step.node);
            last.push((step.node, step.number));
        }
        found
    };
    steps.iter().copied().map(direct).collect()
}

/// Returns the given steps and all their transitive causes.
pub(crate) fn causal_past(
    causes: &[Vec<usize>],
    steps: impl IntoIterator<Item = usize>,
) -> BTreeSet<usize> {
    let (mut past, mut stack) = (BTreeSet::new(), Vec::from_iter(steps));
    while let Some(step) = stack.pop() {
        if past.insert(step) {
            stack.extend(step.checked_sub(1).and_then(|at| causes.get(at)).into_iter().flatten());
        }
    }
    past
}

/// Returns the steps that conflict in a violation: for each node named in `reason`, the last step
/// in which it emitted an event.
pub(crate) fn conflicting_steps(
    steps: &[&RenderedStep],
    nodes: &[String],
    reason: &str,
) -> Vec<usize> {
    let is_name_char = |ch: char| ch.is_alphanumeric() || "_-".contains(ch);
    let named: Vec<&str> = reason.split(|ch| !is_name_char(ch)).collect();
    let last_emit = |node: usize| {
        let emitted = |step: &&&RenderedStep| step.node == node && !step.events.is_empty();
        steps.iter().rev().find(emitted).map(|step| step.number)
    };
    let nodes = nodes.iter().enumerate().filter(|(_, name)| named.contains(&name.as_str()));
    nodes.filter_map(|(node, _)| last_emit(node)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::render;
    use crate::explain::toy::{scenario, two_leaders};

    #[test]
    fn causes_are_earlier_local_steps_and_senders() {
        let trace = render(&scenario(3), &two_leaders(), None);
        let steps: Vec<&RenderedStep> = trace.steps.iter().collect();
        let causes = causes(&steps);
        let past = |step| Vec::from_iter(causal_past(&causes, [step]));
        assert_eq!(past(4), [1, 3, 4]);
        assert_eq!(past(7), [1, 3, 4, 5, 7], "nothing came of the greeting in step 2");
        assert_eq!(conflicting_steps(&steps, &trace.nodes, "n0 leads, then n2"), [7, 14]);
        assert_eq!(conflicting_steps(&steps, &trace.nodes, "n1 leads"), [0; 0], "it told nothing");
    }
}
