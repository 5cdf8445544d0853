//! Reports the first failure of programs at once, because confirming and shrinking it are slow.

use crate::observer::Observer;
use crate::reason_format::{escape_controls, without_signature};
use crate::scenario::{DETERMINISTIC, Violation};
use crate::simulate::campaign::Simulation;
use crate::simulate::campaign::corpus::Entry;
use crate::simulate::campaign::sampler::RunId;
use crate::system::untyped::AnyScenario;

/// The run that has been announced, if any.
#[derive(Default)]
pub(super) struct Announcement(Option<u64>);

impl Announcement {
    /// Announces a failed run, unless another was first.
    pub(super) fn make(
        &mut self,
        scenario: &AnyScenario,
        entry: &Entry,
        Violation { invariant, reason }: &Violation,
        observer: &mut dyn Observer,
    ) {
        if self.0.is_none() && scenario.runs_programs() && invariant != DETERMINISTIC {
            self.0 = Some(entry.run);
            let reason = scenario.with_node_names(without_signature(reason));
            let reason = escape_controls(reason.lines().next().unwrap_or_default());
            let run = RunId::of(entry.run);
            observer.announce(&format!("{run} violates `{invariant}` (to be confirmed): {reason}"));
            observer.keep_plan(&entry.plan, (entry.seed, entry.run));
        }
    }

    /// Corrects the announcement if the result is not about its run.
    pub(super) fn correct(self, simulation: &Simulation, observer: &mut dyn Observer) {
        let Some(run) = self.0.map(RunId::of) else { return };
        match simulation.failure.as_ref().map(|failure| RunId::of(failure.run)) {
            Some(reported) if reported == run => {}
            Some(reported) => {
                observer.announce(&format!("{reported} is reported in place of {run}"))
            }
            None => observer.announce(&format!("the violation in {run} was not confirmed")),
        }
    }
}
