//! Encodes steps as paths, and decodes them. The [parent module](super) describes the codes.

use super::{LONG_RUN, Play};
use crate::system::SearchState;
use crate::system::replay::{enabled_steps, step_in_place, try_step};
use crate::system::starts::initial_step_count;
use crate::system::untyped::AnyStep;

/// The place of the next step of a long recorded run.
pub(super) const RECORDED: &str = "r";

/// The valid prefix of a path.
pub(super) struct DecodedPath {
    /// The code of each step.
    pub(super) codes: Vec<String>,
    pub(super) steps: Vec<AnyStep>,
}

impl Play {
    pub(super) fn recorded_codes(&self) -> &[String] {
        self.recorded_codes.get_or_init(|| self.encode(&self.recorded))
    }

    /// Returns the steps of the scenario's prefix, if its nodes start as those of the recorded run.
    pub(super) fn setup(&self) -> &[AnyStep] {
        let prefix = self.scenario.prefix.as_ref().map_or(&[][..], |(_, steps)| steps);
        let (starts, steps) = prefix.split_at(initial_step_count(prefix));
        if starts == self.start_steps { steps } else { &[] }
    }

    pub(super) fn setup_codes(&self) -> &[String] {
        self.setup_codes.get_or_init(|| self.encode(self.setup()))
    }

    /// Returns the step that follows `taken` in the recorded run, if that starts with them.
    pub(super) fn next_recorded(&self, taken: &[AnyStep]) -> Option<&AnyStep> {
        self.recorded.strip_prefix(taken)?.first()
    }

    /// Decodes the longest valid prefix of `path`.
    pub(super) fn decode(&self, path: &str) -> DecodedPath {
        let recorded = self.recorded_codes();
        let same = path.split('.').zip(recorded).take_while(|(one, other)| one == other).count();
        let mut codes = recorded[..same].to_vec();
        let mut steps = self.recorded[..same].to_vec();
        let mut state = None;
        let mut out = self.unmonitored.outbox();
        for token in path.split('.').skip(same) {
            let state = state.get_or_insert_with(|| self.unmonitored_after(&steps));
            let step = if recorded.get(steps.len()).is_some_and(|code| code == token) {
                self.next_recorded(&steps).cloned()
            } else {
                None
            };
            let Some(step) = step.or_else(|| self.decode_step(state, &steps, token)) else { break };
            if step_in_place(&self.unmonitored, state, &step, &mut out).is_err() {
                break;
            }
            codes.push(token.to_string());
            steps.push(step);
        }
        DecodedPath { codes, steps }
    }

    /// Returns the enabled step that has the code `token`.
    fn decode_step(&self, state: &SearchState, taken: &[AnyStep], token: &str) -> Option<AnyStep> {
        let index = token.get(..token.len().checked_sub(1)?)?;
        let (act, outcome) = match index.split_once('-') {
            Some((act, outcome)) => (Some(act.parse::<usize>().ok()?), outcome),
            None => (None, index),
        };
        let enabled = self.enabled(state, taken, &|at, _| act.is_none_or(|act| act == at));
        let (_, step) = enabled.into_iter().nth(outcome.parse().ok()?)?;
        (code(index, &step) == token).then_some(step)
    }

    /// Encodes the longest prefix of `steps` that can be replayed.
    pub(super) fn encode(&self, steps: &[AnyStep]) -> Vec<String> {
        let mut state = self.initial_state(&self.unmonitored);
        let mut out = self.unmonitored.outbox();
        let same = steps.iter().zip(&self.recorded).take_while(|(one, other)| one == other).count();
        let coded = steps.iter().enumerate().map_while(|(taken, step)| {
            let code = if taken < same && self.has_short_codes() {
                code(RECORDED, step)
            } else {
                let enabled = self.enabled(&state, &steps[..taken], &|_, _| true);
                enabled.into_iter().find(|(_, other)| other == step)?.0
            };
            step_in_place(&self.unmonitored, &mut state, step, &mut out).ok()?;
            Some(code)
        });
        coded.collect()
    }

    /// Returns the enabled steps regardless of budgets, one for each outcome of a handler's
    /// choices, with their codes. `is_wanted` selects actions, given with their indices.
    pub(super) fn enabled(
        &self,
        state: &SearchState,
        taken: &[AnyStep],
        is_wanted: &dyn Fn(usize, &AnyStep) -> bool,
    ) -> Vec<(String, AnyStep)> {
        let mut out = self.unmonitored.outbox();
        let mut steps = Vec::new();
        for (at, act) in enabled_steps(&self.unmonitored, state).iter().enumerate() {
            if !is_wanted(at, act) {
                continue;
            }
            let first = steps.len();
            state.outcomes(&self.unmonitored, act, &mut out, |step, _, _| {
                let index = if taken.len() > LONG_RUN {
                    format!("{at}-{}", steps.len() - first)
                } else {
                    steps.len().to_string()
                };
                steps.push((code(&index, &step), step));
            });
        }
        // A simulation takes steps that exploration does not, such as repeating a client script.
        // So may the prefix.
        let next_of_setup = self.setup().strip_prefix(taken).and_then(<[_]>::first);
        for step in self.next_recorded(taken).into_iter().chain(next_of_setup) {
            if steps.iter().all(|(_, other)| other != step)
                && try_step(&self.unmonitored, &mut state.clone(), step, &mut out).is_ok()
            {
                steps.push((code(&steps.len().to_string(), step), step.clone()));
            }
        }
        steps
    }
}

/// Returns a step's code: its place and a checksum letter.
pub(super) fn code(index: &str, step: &AnyStep) -> String {
    let add = |sum: u32, byte: u8| sum.wrapping_mul(31).wrapping_add(byte.into());
    let checksum = step.to_string().bytes().fold(0, add) % 26;
    format!("{index}{}", char::from(b'a' + checksum as u8))
}
