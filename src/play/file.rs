//! Opens a saved counterexample with the verdict of `replay`, or follows it without its bug.

use super::Play;
use crate::counterexample::Counterexample;
use crate::explain::label::{describe_refusal, describe_step};
use crate::explain::liveness::Unrecovered;
use crate::system::Replay;
use crate::system::replay::try_step;
use crate::system::starts::initial_step_count;
use crate::system::untyped::AnyScenario;
use crate::util::words::pluralize;

/// Where the correct protocol leaves the trace of a bug.
#[derive(Clone)]
pub(super) struct Departure {
    pub(super) text: String,
    /// The file of that trace.
    pub(super) file: String,
}

impl Play {
    /// Opens `file`, which was read from `text`, in the scenario that it has restored.
    pub(crate) fn of_file(scenario: &AnyScenario, file: &Counterexample, text: &str) -> Play {
        let mut play = Play::of_steps(scenario.clone(), file.steps.clone());
        play.opened = Some(text.into());
        if let Some(run) = file.unrecovered(scenario) {
            return play.with_continuation(Some(run));
        }

        if let Some(undecided) = file.undecided_trace(scenario) {
            let recorded = undecided.all_steps().split_off(play.start_steps.len());
            return Play { recorded, is_saved: true, ..play };
        }

        let starts = initial_step_count(&file.steps);
        let length = file.steps.len() - starts;
        match file.replayed(scenario) {
            Replay::Breaks { steps, violation } => {
                let run = Unrecovered::unconverged(scenario, &file.steps[..steps], &violation);
                let run = run.unwrap_or_else(|| Unrecovered::ending(&file.steps, violation));
                return play.with_continuation(Some(run));
            }
            Replay::RanToEnd if file.breaks_nothing() || file.is_undecided() => {}
            Replay::RanToEnd => {
                play.damage = Some(format!(
                    "The file records a violation of `{}`, but its {} not show one.",
                    file.invariant,
                    pluralize(length, "step") + if length == 1 { " does" } else { " do" },
                ));
            }
            Replay::WentAnotherWay(divergence) => {
                play.damage = Some(format!(
                    "The file diverges at step {} of {length}: {}. That cannot happen: {}.",
                    (divergence.at + 1).saturating_sub(starts),
                    describe_step(scenario, &divergence.step, divergence.at < starts),
                    describe_refusal(scenario, &divergence.step, &divergence.why),
                ));
            }
        }
        Play { is_saved: true, ..play }
    }

    /// Returns why the opened file does not replay as it was recorded, if it does not.
    #[doc(hidden)]
    pub fn damage(&self) -> Option<&str> {
        self.damage.as_deref()
    }

    /// Returns the run of this file in the `correct` scenario, which lacks its `bug`.
    pub(crate) fn without_bug(&self, correct: AnyScenario, bug: &str) -> Play {
        let steps = [&self.start_steps[..], &self.recorded].concat();
        let play = Play::of_steps(correct, steps).beside(&self.scenario);

        let scenario = &play.unmonitored;
        let taken = play.recorded_codes().len();
        let mut state = play.unmonitored_after(&play.recorded[..taken]);
        let text = match play.recorded.get(taken) {
            Some(step) => {
                let why = try_step(scenario, &mut state, step, &mut scenario.outbox()).err();
                format!(
                    "Without the bug {bug}, step {} of the trace ({}) cannot happen: {}.",
                    taken + 1,
                    describe_step(scenario, step, false),
                    describe_refusal(scenario, step, &why.map(String::from).unwrap_or_default()),
                )
            }
            None => format!("Without the bug {bug}, the trace ends in this state."),
        };
        let file = self.opened.as_deref().unwrap_or_default().to_string();
        Play { departure: Some(Departure { text, file }), ..play }
    }
}
