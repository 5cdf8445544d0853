//! Renders a run that has left a liveness property undecided, and words its cause.

use crate::explain::CompactDiagram;
use crate::explain::described::Wording;
use crate::explain::liveness::faults_stop;
use crate::explain::rendered::RenderedTrace;
use crate::explain::renderer::{TraceAndState, render_from};
use crate::recovery::UndecidedTrace;
use crate::scenario::undecided::{ErasedTrace, UndecidedRun};
use crate::system::replay::without_monitors;
use crate::system::untyped::AnyScenario;

/// What marks a [`RenderedTrace`] as undecided. Its ending is no violation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Undecided {
    pub(super) invariant: &'static str,
    pub(super) cause: String,
}

impl UndecidedTrace {
    /// Returns the run as reports have it.
    pub(crate) fn to_report(&self, scenario: &AnyScenario) -> UndecidedRun {
        let diagram = CompactDiagram::of_undecided(scenario, self);
        UndecidedRun {
            invariant: self.invariant,
            cause: self.cause(scenario),
            growing: self.continuation.growing.clone(),
            advice: self.continuation.advice.clone(),
            diagram: diagram.abridged("the saved file has all steps").to_text(),
            file: self.file.clone(),
            trace: ErasedTrace::new(self.clone()),
        }
    }

    /// Says what is still wrong at the end of the run, in the words of the predicate.
    pub(crate) fn cause(&self, scenario: &AnyScenario) -> String {
        let reason = scenario.with_node_names(&self.continuation.run.reason.to_string());
        let extent = self.continuation.extent();
        if reason.is_empty() {
            return format!("it holds {extent}, but may be lost later");
        }
        match with_still(&reason) {
            Some(reason) => format!("{reason} {extent}"),
            None => format!("{reason}, even {extent}"),
        }
    }

    /// Renders the steps, and the run after them.
    pub(crate) fn render(&self, scenario: &AnyScenario) -> RenderedTrace {
        self.render_with_state(scenario).0
    }

    pub(super) fn render_with_state(&self, scenario: &AnyScenario) -> TraceAndState {
        let (run, trace_len) = (&self.continuation.run, self.steps.len());
        let steps = self.all_steps();
        // What keeps growing may be a field that the protocol's description leaves out.
        let (mut trace, world) =
            render_from(&without_monitors(scenario), None, &steps, Wording::Debug);

        let cause = self.cause(scenario);
        trace.remarks = vec![faults_stop(scenario, &self.steps, run)];
        if let Some(start) = run.loop_start {
            trace.remarks.push((trace_len + start, "the following steps can repeat".to_string()));
        }
        trace.remarks.push((steps.len(), format!("the check gives up here: {cause}")));
        trace.undecided = Some(Undecided { invariant: self.invariant, cause });
        (trace, world)
    }
}

impl UndecidedRun {
    pub(crate) fn trace(&self) -> &UndecidedTrace {
        self.trace.get().expect("the trace that `to_report` has erased")
    }
}

/// Turns `job 1 is Running` into `job 1 is still Running`, if the first clause has such a verb.
fn with_still(reason: &str) -> Option<String> {
    if reason.contains(" still ") {
        return Some(reason.to_string());
    }

    // A verb after any of these may be part of a value.
    let clause = reason.split(['"', '`', '{', ':', ';']).next()?;
    let ends = [" is ", " are "].into_iter().filter_map(|it| Some(clause.find(it)? + it.len()));
    let (subject, rest) = reason.split_at(ends.min()?);
    Some(format!("{subject}still {rest}"))
}

#[cfg(test)]
mod tests {
    use super::with_still;

    #[test]
    fn still_follows_the_first_verb_outside_a_value() {
        for (reason, expected) in [
            ("job 1 is Running", Some("job 1 is still Running")),
            ("2 jobs are open, and n1 is idle", Some("2 jobs are still open, and n1 is idle")),
            ("n1 still waits", Some("n1 still waits")),
            ("n1 holds \"it is late\"", None),
            ("no leader", None),
        ] {
            assert_eq!(with_still(reason).as_deref(), expected);
        }
    }
}
