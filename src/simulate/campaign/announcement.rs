//! Reports the first failure of programs at once, because confirming and shrinking it are slow.

use std::time::Duration;

use crate::observer::Observer;
use crate::scenario::{DETERMINISTIC, Violation};
use crate::simulate::campaign::entry::Entry;
use crate::simulate::campaign::recording::repeat_failure;
use crate::simulate::campaign::runner::Runner;
use crate::simulate::campaign::sampler::RunId;
use crate::simulate::campaign::{Failure, Simulation};
use crate::system::untyped::AnyScenario;
use crate::util::words::escape_controls;

/// How to show the steps of an announced failure.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Preview {
    /// Returns its timeline, which is the work of a later layer.
    pub(crate) render: fn(&AnyScenario, &Failure) -> String,
    /// Without shrinking, the report soon has the same timeline. Only a stalled run needs one
    /// earlier, because it is first repeated with a longer timeout.
    pub(crate) shrinks: bool,
}

pub(super) struct Announcement {
    /// The run that has been announced, if any.
    run: Option<u64>,
    preview: Option<Preview>,
}

impl Announcement {
    pub(super) fn new(preview: Option<Preview>) -> Announcement {
        Announcement { run: None, preview }
    }

    /// Announces a failed run, unless another was first. Its timeline follows if it repeats.
    pub(super) fn make(
        &mut self,
        runner: &Runner<'_>,
        entry: &Entry,
        violation: &Violation,
        observer: &mut dyn Observer,
    ) {
        let (scenario, invariant) = (runner.prepared.scenario, &violation.invariant);
        if self.run.is_some()
            || !scenario.runtime_kind().is_programs()
            || invariant == DETERMINISTIC
        {
            return;
        }
        self.run = Some(entry.run);
        let reason = violation.describe(scenario);
        let reason = escape_controls(reason.lines().next().unwrap_or_default());
        let run = RunId::of(entry.run);
        observer.announce(&format!("{run} violates `{invariant}` (to be confirmed): {reason}"));
        observer.keep_plan(&entry.plan, (entry.seed, entry.run));

        let stalls = scenario.progress_named(invariant).is_some();
        let Some(Preview { render, .. }) = self.preview.filter(|it| it.shrinks || stalls) else {
            return;
        };
        let timeline = || {
            let failure = repeat_failure(runner, entry, violation)?;
            Some(render(scenario, runner.announced.get_or_init(|| failure)))
        };
        if let Ok(Some(timeline)) = observer.interrupt(Duration::ZERO).run(timeline) {
            observer
                .announce(&format!("{run} repeats; its timeline before shrinking:\n{timeline}"));
        }
    }

    /// Corrects the announcement if the result is not about its run.
    pub(super) fn correct(self, simulation: &Simulation, observer: &mut dyn Observer) {
        let Some(run) = self.run.map(RunId::of) else { return };
        match simulation.failure.as_ref().map(|failure| RunId::of(failure.run)) {
            Some(reported) if reported == run => {}
            Some(reported) => {
                observer.announce(&format!("{reported} is reported in place of {run}"))
            }
            None => observer.announce(&format!("the violation in {run} was not confirmed")),
        }
    }
}
