//! Counterexamples to liveness: a trace with a fault-free continuation that does not recover, or a
//! lasso of a transition system.

use crate::protocol::cuts::Cuts;
use crate::protocol::node::try_user_code;
use crate::recovery::{FailingRun, RunSource};
use crate::scenario::Violation;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyInvariant, AnyScenario, AnyStep};
use crate::system::{LivenessViolation, SearchState};
use crate::util::lists::SharedSort;

/// A trace and its continuation after faults stop. Diagrams and the `play` page show both.
/// The trace of a lasso includes its loop, and has no continuation.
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
    /// The continuation, as the check of recovery has found it.
    pub(super) run: FailingRun,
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
        let (_, run) = state.recovery_violation(scenario, invariant)?;
        Unrecovered::of_run(scenario, trace, state, invariant?, run)
    }

    /// Returns a trace that ends in `state`, continued by a `run` that violates `invariant`.
    pub(crate) fn of_run(
        scenario: &AnyScenario,
        trace: &[AnyStep],
        state: &SearchState,
        invariant: &str,
        run: FailingRun,
    ) -> Option<Unrecovered> {
        let (violation, invariant) = (run.failure(invariant), scenario.find_invariant(invariant)?);
        let trace_len = trace.len();
        let unrecoverable = run.unrecoverable_at.map(|index| match index {
            0 => unrecoverable_since(scenario, trace, invariant, run.cuts),
            index => trace_len + index,
        });
        let mut remarks = vec![faults_stop(scenario, trace, &run)];
        let changes = stability_remarks(scenario, invariant, state, &run);
        remarks.extend(changes.into_iter().map(|(steps, remark)| (trace_len + steps, remark)));
        if let Some(loop_start) = run.loop_start {
            remarks.push((trace_len + loop_start, REPEATS.to_string()));
        }
        // The remark is redundant at the end of a run and inside its loop.
        let known = trace_len + run.loop_start.map_or(run.steps.len(), |loop_start| loop_start + 1);
        // A stored run says nothing about other schedules, which an edit may have changed.
        let is_confirmed = || {
            let found = state.recovery_violation(scenario, Some(invariant.name));
            found.is_some_and(|(_, it)| {
                it.steps == run.steps && it.unrecoverable_at == run.unrecoverable_at
            })
        };
        if let Some(index) = unrecoverable.filter(|index| *index < known)
            && (run.source != RunSource::File || is_confirmed())
        {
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
        Some(Unrecovered { steps, trace_len, loop_start, violation, remarks, run })
    }

    /// Returns a trace that ends with a violation, and has no continuation.
    pub(crate) fn ending(trace: &[AnyStep], violation: Violation) -> Unrecovered {
        Unrecovered {
            steps: trace.to_vec(),
            trace_len: trace.len(),
            loop_start: None,
            violation,
            remarks: Vec::new(),
            run: FailingRun::default(),
        }
    }

    fn of_lasso(trace: &[AnyStep], prefix: usize, violation: Violation) -> Unrecovered {
        let trace_len = trace.len();
        let remarks = if prefix == trace_len {
            vec![(trace_len, "the behaviour stutters forever".to_string())]
        } else {
            vec![(prefix, REPEATS.to_string()), (trace_len, loop_remark(prefix, trace))]
        };
        Unrecovered { loop_start: Some(prefix), remarks, ..Unrecovered::ending(trace, violation) }
    }
}

/// Marks where the predicate of `stabilizes` becomes true and false in a run from `state`:
/// throughout its loop, and at least the last two times.
fn stability_remarks(
    scenario: &AnyScenario,
    invariant: &AnyInvariant,
    state: &SearchState,
    run: &FailingRun,
) -> Vec<(usize, String)> {
    if !invariant.is_stability() {
        return Vec::new();
    }
    let name = invariant.name;
    let holds = |state: &SearchState| {
        let check = || scenario.has_recovered(invariant, &state.world.nodes, run.cuts);
        matches!(try_user_code(check), Ok(Some(Ok(()))))
    };
    let (mut state, mut out) = (state.clone(), scenario.outbox());
    let mut held = holds(&state);
    let mut remarks = Vec::new();
    for (taken, step) in (1..).zip(&run.steps) {
        state.take(scenario, step, &mut out);
        if state.panicked.is_none() && holds(&state) != held {
            held = !held;
            remarks.push((taken, format!("`{name}` {}", if held { "holds" } else { "is lost" })));
        }
    }
    let loop_start = run.loop_start.unwrap_or(run.steps.len());
    let before_loop = remarks.partition_point(|(taken, _)| *taken <= loop_start);
    remarks.split_off(before_loop.min(remarks.len().saturating_sub(2)))
}

/// Returns the remark on where faults stop in `run`, which continues `trace`.
pub(super) fn faults_stop(
    scenario: &AnyScenario,
    trace: &[AnyStep],
    run: &FailingRun,
) -> (usize, String) {
    let mut remark = "faults stop here".to_string();
    if !run.cuts.is_empty() {
        remark += &scenario.with_node_names(&format!(", except for the cut {}", run.cuts));
    }
    for node in &run.stay_down {
        remark += &format!("; {} stays down", scenario.node_name(*node));
    }
    if run.source == RunSource::InPlaceOfFile {
        remark += "; the file's run does not apply, so this is another";
    }
    (trace.len() + run.dropped, remark)
}

const REPEATS: &str = "the following steps repeat forever";

/// Returns the remark at the end of a loop that starts after `prefix` steps of `trace`.
fn loop_remark(prefix: usize, trace: &[AnyStep]) -> String {
    format!("and again from step {}", prefix + 1 - initial_step_count(trace))
}

/// Returns the length of the shortest prefix of `trace` from which on no fault-free schedule
/// recovers.
fn unrecoverable_since(
    scenario: &AnyScenario,
    trace: &[AnyStep],
    invariant: &AnyInvariant,
    cuts: Cuts,
) -> usize {
    let is_unrecoverable = |taken: &usize| {
        SearchState::after_trace(scenario, &trace[..*taken])
            .0
            .is_unrecoverable(scenario, invariant, cuts)
    };
    (initial_step_count(trace)..trace.len())
        .rev()
        .take_while(is_unrecoverable)
        .last()
        .unwrap_or(trace.len())
}
