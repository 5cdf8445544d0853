//! Finds the first step of a trace in which a planted bug makes a difference.

use crate::explain::compact::continuation::SHOWN_STEPS;
use crate::explain::described::Wording;
use crate::explain::rendered::RenderedStep;
use crate::explain::renderer::Renderer;
use crate::system::convergence::{ConvergenceCheck, receivers};
use crate::system::replay::without_monitors;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyScenario, AnyStep};

/// The effects that a step has only with the bug, and only without it.
pub(crate) struct Difference {
    pub(crate) does: Vec<String>,
    pub(crate) should: Vec<String>,
}

/// A step as it was taken with the bug.
pub(crate) struct Taken<'a> {
    pub(crate) rendered: &'a RenderedStep,
    /// The same as `Debug` output, if that differs.
    pub(crate) in_full: Option<&'a RenderedStep>,
    /// The timers of its node after it.
    pub(crate) timers: &'a [String],
}

/// Returns the number of the first of `steps` that differs in the `correct` scenario. If they violate
/// an `invariant` of convergence, the steps that a diagram shows after them count too.
pub(crate) fn first_buggy_step(
    buggy: &AnyScenario,
    correct: &AnyScenario,
    steps: &[AnyStep],
    invariant: &str,
) -> Option<usize> {
    let convergence = buggy.find_invariant(invariant).and_then(ConvergenceCheck::of);
    let wording = Wording::Described { violated: None };
    let (buggy, correct) = (without_monitors(buggy), without_monitors(correct));
    let mut actual = Renderer::new(&buggy, steps, wording);
    let mut expected = Renderer::new(&correct, steps, wording);
    for step in &steps[initial_step_count(steps)..] {
        actual.take(step).ok()?;
        let rendered = actual.steps.last()?;
        let timers = actual.timers(rendered.node);
        let taken = Taken { rendered, in_full: actual.last_in_full.as_ref(), timers: &timers };
        if difference(&mut expected, step, taken).is_some() {
            return Some(rendered.number);
        }
    }

    let (check, world) = (convergence?, &actual.state.world);
    let failure = check.failure(&buggy, &world.nodes, receivers(world))?;
    let mut correct = AnyScenario { faults: failure.case.faults, ..correct.clone() };
    correct.variant.restart_case = failure.case.variant.restart_case;
    let [with_bug, without] = [&*failure.case, &correct]
        .map(|case| check.record((case, &failure), &world.nodes, SHOWN_STEPS).first);
    let first = with_bug.iter().zip(&without).position(|(one, other)| {
        (one.node, &one.after, &one.sends, &one.events)
            != (other.node, &other.after, &other.sends, &other.events)
    })?;
    Some(actual.steps.len() + first + 1)
}

/// Lets the `correct` protocol take a step, and compares the effects.
pub(crate) fn difference(
    correct: &mut Renderer<'_>,
    step: &AnyStep,
    Taken { rendered, in_full, timers }: Taken<'_>,
) -> Option<Difference> {
    let mut expected = match correct.take(step) {
        Ok(()) => lines(correct.steps.last()?),
        Err(why) => vec![why],
    };
    let mut actual = lines(rendered);
    if actual == expected {
        // The difference may be in a field that the protocol's description leaves out.
        actual = in_full.map_or(actual, lines);
        expected = correct.last_in_full.as_ref().map_or(expected, lines);
    }
    if actual == expected {
        // No effect says whether the timer that has fired is set again.
        let set = |timers: &[String]| timers.iter().map(|it| format!("sets timer {it}")).collect();
        (actual, expected) = (set(timers), set(&correct.timers(rendered.node)));
    }

    let without = |lines: &[String], others: &[String]| {
        lines.iter().filter(|line| !others.contains(line)).cloned().collect()
    };
    (actual != expected).then(|| Difference {
        does: without(&actual, &expected),
        should: without(&expected, &actual),
    })
}

/// Describes the effects of a step, one per line: its changes, its events and its messages.
fn lines(step: &RenderedStep) -> Vec<String> {
    let rendered = step.events.iter().map(|event| format!("emits {event}"));
    let sent = step.sends.iter().map(|sent| format!("sends {}", sent.message));
    step.changes.iter().cloned().chain(rendered).chain(sent).collect()
}
