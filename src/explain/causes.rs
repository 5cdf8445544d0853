//! The happens-before relation between the steps of a trace.

use std::collections::BTreeSet;

use crate::explain::story::{Moment, StepKind};

/// Returns whether a step delivered a message that had no effect.
fn is_idle(moment: &Moment) -> bool {
    let came = !(moment.changes.is_empty() && moment.sends.is_empty() && moment.events.is_empty());
    moment.kind == StepKind::Deliver && !came
}

/// Returns the numbers of each step's direct causes: the last step with an effect on the same node,
/// and the step that sent the message.
pub(crate) fn causes(steps: &[&Moment]) -> Vec<Vec<usize>> {
    let mut last: Vec<(usize, usize)> = Vec::new();
    let direct = |moment: &Moment| {
        let before = last.iter().find(|(node, _)| *node == moment.node).map(|(_, number)| *number);
        let sent = moment.sent_at.filter(|number| *number > 0);
        let found = before.into_iter().chain(sent.filter(|sent| Some(*sent) != before)).collect();
        if !is_idle(moment) {
            last.retain(|(node, _)| *node != moment.node);
            last.push((moment.node, moment.number));
        }
        found
    };
    steps.iter().copied().map(direct).collect()
}

/// Returns the given steps and all their transitive causes.
pub(crate) fn led_to(
    causes: &[Vec<usize>],
    these: impl IntoIterator<Item = usize>,
) -> BTreeSet<usize> {
    let (mut led, mut open) = (BTreeSet::new(), Vec::from_iter(these));
    while let Some(step) = open.pop() {
        if led.insert(step) {
            open.extend(step.checked_sub(1).and_then(|at| causes.get(at)).into_iter().flatten());
        }
    }
    led
}

/// Returns the steps that conflict in a violation: for each node named in `reason`, the last step
/// in which it emitted an event.
pub(crate) fn contradicting(steps: &[&Moment], nodes: &[String], reason: &str) -> Vec<usize> {
    let is_part = |letter: char| letter.is_alphanumeric() || "_-".contains(letter);
    let named: Vec<&str> = reason.split(|letter| !is_part(letter)).collect();
    let spoke = |node: usize| {
        let has_told = |moment: &&&Moment| moment.node == node && !moment.events.is_empty();
        steps.iter().rev().find(has_told).map(|moment| moment.number)
    };
    let nodes = nodes.iter().enumerate().filter(|(_, name)| named.contains(&name.as_str()));
    nodes.filter_map(|(node, _)| spoke(node)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::tell;
    use crate::explain::toy::{scenario, two_leaders};

    #[test]
    fn what_led_to_a_step_are_those_before_at_its_node_and_the_senders() {
        let story = tell(&scenario(3), &two_leaders(), None);
        let moments: Vec<&Moment> = story.steps.iter().collect();
        let causes = causes(&moments);
        let led = |step| Vec::from_iter(led_to(&causes, [step]));
        assert_eq!(led(4), [1, 3, 4]);
        assert_eq!(led(7), [1, 3, 4, 5, 7], "nothing came of the greeting in step 2");
        assert_eq!(contradicting(&moments, &story.nodes, "n0 leads, then n2"), [7, 14]);
        assert_eq!(contradicting(&moments, &story.nodes, "n1 leads"), [0; 0], "it told nothing");
    }
}
