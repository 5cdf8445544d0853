//! Counterexamples to liveness: a trace with a fault-free continuation that does not recover, or a
//! lasso of a transition system.

use crate::lists::SharedSort;
use crate::scenario::invariant::Violation;
use crate::system::behaviour::LivenessViolation;
use crate::system::situation::Situation;
use crate::system::starts::starts_in;
use crate::system::untyped::{AnyScenario, AnyStep};

/// A trace and its continuation after faults stop. Diagrams and the `play` page show both; a saved
/// file holds only the trace. The trace of a lasso includes its loop, and has no continuation.
#[derive(Clone)]
pub(crate) struct Unrecovered {
    /// The steps of the trace, followed by the continuation.
    pub(crate) steps: Vec<AnyStep>,
    /// The length of the trace.
    pub(crate) calm: usize,
    /// The number of steps before the loop, if there is one. A behaviour that stutters has an empty
    /// loop.
    pub(crate) again: Option<usize>,
    /// The violation.
    pub(crate) violation: Violation,
    /// Annotations, each with the number of steps that precede it.
    pub(crate) remarks: Vec<(usize, String)>,
}

impl Unrecovered {
    /// Returns the continuation of a trace that ends in `there`, if that state violates the
    /// recovery invariant `invariant`. If that is a liveness property, returns the trace as a
    /// lasso.
    pub(crate) fn behind(
        scenario: &AnyScenario,
        trace: &[AnyStep],
        there: &Situation,
        invariant: Option<&str>,
    ) -> Option<Unrecovered> {
        if let Some(found) = LivenessViolation::of(scenario, trace, invariant) {
            return Some(Unrecovered::of_lasso(trace, found.prefix?, found.violation));
        }
        let (violation, lost) = there.lost(scenario, invariant)?;
        let calm = trace.len();
        let hopeless = lost.hopeless.map(|behind| match behind {
            0 => hopeless_since(scenario, trace, &violation.invariant),
            behind => calm + behind,
        });
        let mut remarks = vec![(calm + lost.dropped, "faults stop here".to_string())];
        if let Some(again) = lost.again {
            remarks.push((calm + again, REPEATS.to_string()));
        }
        // The remark is redundant at the end of a run and inside its loop.
        let known = calm + lost.again.map_or(lost.steps.len(), |again| again + 1);
        if let Some(behind) = hopeless.filter(|behind| *behind < known) {
            remarks.push((behind, "from here on there is no way out".to_string()));
        }
        remarks.shared_sort_by_key(|(behind, _)| *behind);
        let end = match lost.again {
            Some(again) => back_to(calm + again, trace),
            None => "and nothing happens any more".to_string(),
        };
        remarks.push((calm + lost.steps.len(), end));
        let (steps, again) = ([trace, &lost.steps].concat(), lost.again.map(|it| calm + it));
        Some(Unrecovered { steps, calm, again, violation, remarks })
    }

    fn of_lasso(trace: &[AnyStep], prefix: usize, violation: Violation) -> Unrecovered {
        let calm = trace.len();
        let remarks = match prefix == calm {
            true => vec![(calm, "the behaviour stutters forever".to_string())],
            false => vec![(prefix, REPEATS.to_string()), (calm, back_to(prefix, trace))],
        };
        Unrecovered { steps: trace.to_vec(), calm, again: Some(prefix), violation, remarks }
    }
}

const REPEATS: &str = "the following steps repeat forever";

/// Returns the remark at the end of a loop that starts after `prefix` steps of `trace`.
fn back_to(prefix: usize, trace: &[AnyStep]) -> String {
    format!("and again from step {}", prefix + 1 - starts_in(trace))
}

/// Returns the length of the shortest prefix of `trace` from which on no fault-free schedule
/// recovers.
fn hopeless_since(scenario: &AnyScenario, trace: &[AnyStep], invariant: &str) -> usize {
    let is_hopeless = |taken: &usize| {
        Situation::behind(scenario, &trace[..*taken]).0.is_hopeless(scenario, invariant)
    };
    (starts_in(trace)..trace.len()).rev().take_while(is_hopeless).last().unwrap_or(trace.len())
}
