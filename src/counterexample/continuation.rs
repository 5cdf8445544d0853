//! The run after faults stop that a file stores: how it gets there, and how a replay uses it.

use super::{Continuation, Counterexample};
use crate::explain::label::describe_step;
use crate::protocol::{Act, Protocol};
use crate::recovery::stored::Misfit;
use crate::recovery::{FailingRun, RunSource};
use crate::scenario::Scenario;
use crate::system::replay::{judge_end, replay_steps};
use crate::system::untyped::{AnyScenario, AnyStep, untyped_steps};
use crate::system::{Replay, SearchState};

impl<P: Protocol> Counterexample<P> {
    pub(super) fn untyped_continuation(&self) -> Option<Continuation<AnyStep>> {
        self.continuation.as_ref().map(|run| run.with_steps(untyped_steps(&run.steps)))
    }

    /// Returns the state in which faults stop, or else the result of the replay.
    pub(super) fn last_state(&self, judging: &AnyScenario) -> Result<SearchState, Replay> {
        replay_steps(judging, &untyped_steps(&self.steps), self.target(), &mut |_, _| {})
    }

    /// Returns the stored run, if it still violates the property.
    fn stored_failure(&self, judging: &Scenario<P>) -> Option<FailingRun> {
        if self.is_undecided() {
            return None;
        }
        let (stored, recorded, judging) =
            (self.untyped_continuation()?, self.failure(judging), &judging.erased());
        stored.failing_run(judging, &self.last_state(judging).ok()?, &recorded).ok()
    }

    /// Returns the stored run, or the one that a search finds in its place. If the file has none, the
    /// renderer searches.
    pub(super) fn run_to_draw(&self, judging: &Scenario<P>) -> Option<FailingRun> {
        if self.is_undecided()
            || self.continuation.is_none() && self.recorded.unreadable_run.is_none()
        {
            return None;
        }
        self.stored_failure(judging).or_else(|| {
            let judging = &judging.erased();
            let (_, mut run) =
                self.last_state(judging).ok()?.recovery_violation(judging, self.target())?;
            run.source = RunSource::InPlaceOfFile;
            Some(run)
        })
    }

    /// Judges what follows the steps, which end in `state`. A search decides unless the stored run does.
    pub(super) fn judge_end(&self, judging: &AnyScenario, state: &SearchState) -> Replay {
        let outdated = match self.untyped_continuation() {
            _ if self.is_undecided() => None,
            None => self.recorded.unreadable_run.clone(),
            Some(stored) => match stored.failing_run(judging, state, &self.violation()) {
                Ok(run) => {
                    let violation = run.failure(&self.invariant);
                    return Replay::Breaks { steps: self.steps.len(), violation };
                }
                Err(misfit) => Some(stored.explain(&misfit, judging)),
            },
        };
        match (judge_end(judging, &untyped_steps(&self.steps), self.target(), state), outdated) {
            (Replay::Breaks { steps, violation }, Some(why)) => {
                Replay::Breaks { steps, violation: violation.in_place_of_stored_run(why) }
            }
            (searched, _) => searched,
        }
    }
}

impl Counterexample {
    /// Returns the file with the run that today's search finds after its steps, if a replay confirms that.
    /// A file whose stored run applies stays as it is.
    #[inline]
    pub(crate) fn with_continuation(self, scenario: &AnyScenario) -> Counterexample {
        let invariant = scenario.find_invariant(&self.invariant);
        if invariant.is_none_or(|it| it.recovery_rules().is_none()) {
            return self;
        }
        if self.is_undecided() {
            return self.with_undecided_run(scenario);
        }

        let judging = &*self.judging(scenario);
        if self.stored_failure(judging).is_some() {
            return self;
        }
        let confirmed = || {
            let state = self.last_state(judging).ok()?;
            let stored =
                Continuation::of_failure(state.recovery_violation(judging, self.target())?.1);
            let run = stored.failing_run(judging, &state, &self.violation());
            let run = run.inspect_err(|misfit| tracing::debug!(?misfit, "storing no run")).ok()?;
            self.is_as_recorded(self.steps.len(), &run.failure(&self.invariant)).then_some(stored)
        };
        Counterexample { continuation: confirmed(), ..self }
    }
}

impl Continuation<AnyStep> {
    /// Says why the run does not apply in `scenario`.
    fn explain(&self, misfit: &Misfit, scenario: &AnyScenario) -> String {
        let words = |step: &AnyStep| match step.act {
            // The file may name a node that the cluster lacks.
            Act::Deliver { from, .. } | Act::Drop { from, .. } | Act::Duplicate { from, .. }
                if from.index() >= scenario.nodes =>
            {
                step.to_string()
            }
            _ if step.node.index() >= scenario.nodes => step.to_string(),
            _ => describe_step(scenario, step, false),
        };
        match misfit {
            Misfit::Exempt => "the property does not apply where it begins".to_string(),
            Misfit::Step(index) => match self.steps.get(*index) {
                Some(step) => format!("its step {} ({}) cannot happen", index + 1, words(step)),
                None => "it leaves messages in flight that are lost".to_string(),
            },
            Misfit::Recovers(0) => "the property is met where it begins".to_string(),
            Misfit::Recovers(steps) => format!("the property is met after its step {steps}"),
            Misfit::GoesOn => "it neither ends nor loops".to_string(),
            Misfit::DoesNotClose => "its loop does not close".to_string(),
            Misfit::Stable => "the property holds throughout its loop".to_string(),
            Misfit::Withholds(Some(step)) => {
                format!("its loop is unfair, because it lacks a step ({})", words(step))
            }
            Misfit::Withholds(None) => "its loop is unfair".to_string(),
            Misfit::NeedsFixedSamples => "its loop does not repeat with random samples".to_string(),
            Misfit::NeedsDrift => "its timers do not keep their delays".to_string(),
            Misfit::MayBeDecided => "it is no longer undecided".to_string(),
        }
    }
}
