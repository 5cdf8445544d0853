//! Counterexamples to liveness: a trace with a fault-free continuation that does not recover, or a
//! lasso of a transition system.

use crate::lists::SharedSort;
use crate::scenario::Violation;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::system::{LivenessViolation, SearchState};

/// A trace and its continuation after faults stop. Diagrams and the `play` page show both; a saved
/// file holds only the trace. The trace of a lasso includes its loop, and has no continuation.
#[derive(Clone)]
pub(crate) struct Unrecovered {
    /// The steps of the trace, followed by the continuation.
    pub(crate) steps: Vec<AnyStep>,
    /// The length of the trace.
    pub(crate) trace_len: usize,
    /// The number of steps before the loop, if there is one. A behaviour that stutters has an empty
    /// loop.
    pub(crate) loop_start: Option<usize>,
    /// The violation.
    pub(crate) violation: Violation,
    /// Annotations, each with the number of steps that precede it.
    pub(crate) remarks: Vec<(usize, String)>,
}

impl Unrecovered {
    /// Returns the continuation of a trace that ends in `state`, if that state violates the
    /// recovery invariant `invariant`. If that is a liveness property, returns the trace as a
    /// lasso.
    pub(crate) fn after(
        scenario: &AnyScenario,
        trace: &[AnyStep],
        state: &SearchState,
        invariant: Option<&str>,
    ) -> Option<Unrecovered> {
        if let Some(found) = LivenessViolation::find(scenario, trace, invariant) {
            return Some(Unrecovered::of_lasso(trace, found.prefix?, found.violation));
        }
        let (violation, run) = state.recovery_violation(scenario, invariant)?;
        let trace_len = trace.len();
        let unrecoverable = run.unrecoverable_at.map(|index| match index {
            0 => unrecoverable_since(scenario, trace, &violation.invariant),
            index => trace_len + index,
        });
        let mut remarks = vec![(trace_len + run.dropped, "faults stop here".to_string())];
        if let Some(loop_start) = run.loop_start {
            remarks.push((trace_len + loop_start, REPEATS.to_string()));
        }
        // The remark is redundant at the end of a run and inside its loop.
        let known = trace_len + run.loop_start.map_or(run.steps.len(), |loop_start| loop_start + 1);
        if let Some(index) = unrecoverable.filter(|index| *index < known) {
            remarks.push((index, "from here on there is no way out".to_string()));
        }
        remarks.shared_sort_by_key(|(index, _)| *index);
        let end = match run.loop_start {
            Some(loop_start) => loop_remark(trace_len + loop_start, trace),
            None => "and nothing happens any more".to_string(),
        };
        remarks.push((trace_len + run.steps.len(), end));
        let steps = [trace, &run.steps].concat();
        let loop_start = run.loop_start.map(|start| trace_len + start);
        Some(Unrecovered { steps, trace_len, loop_start, violation, remarks })
    }

    fn of_lasso(trace: &[AnyStep], prefix: usize, violation: Violation) -> Unrecovered {
        let trace_len = trace.len();
        let remarks = if prefix == trace_len {
            vec![(trace_len, "the behaviour stutters forever".to_string())]
        } else {
            vec![(prefix, REPEATS.to_string()), (trace_len, loop_remark(prefix, trace))]
        };
        Unrecovered {
            steps: trace.to_vec(),
            trace_len,
            loop_start: Some(prefix),
            violation,
            remarks,
        }
    }
}

const REPEATS: &str = "the following steps repeat forever";

/// Returns the remark at the end of a loop that starts after `prefix` steps of `trace`.
fn loop_remark(prefix: usize, trace: &[AnyStep]) -> String {
    format!("and again from step {}", prefix + 1 - initial_step_count(trace))
}

/// Returns the length of the shortest prefix of `trace` from which on no fault-free schedule
/// recovers.
fn unrecoverable_since(scenario: &AnyScenario, trace: &[AnyStep], invariant: &str) -> usize {
    let is_unrecoverable = |taken: &usize| {
        SearchState::after_trace(scenario, &trace[..*taken]).0.is_unrecoverable(scenario, invariant)
    };
    (initial_step_count(trace)..trace.len())
        .rev()
        .take_while(is_unrecoverable)
        .last()
        .unwrap_or(trace.len())
}
