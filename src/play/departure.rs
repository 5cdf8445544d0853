//! Follows the trace of a bug with the correct protocol, as far as that can.

use super::Play;
use crate::explain::label::{describe_refusal, describe_step};
use crate::system::replay::try_step;

impl Play {
    /// Marks the recorded trace as that of `bug`, which only the scenario [beside](Play::beside) this
    /// one has.
    pub(crate) fn departing_from(self, bug: &str) -> Play {
        let scenario = &self.unmonitored;
        let taken = self.recorded_codes().len();
        let mut state = self.unmonitored_after(&self.recorded[..taken]);
        let text = match self.recorded.get(taken) {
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
        Play { departure: Some(text), ..self }
    }
}
