//! Explains why a run after faults stop never repeats a state.

use crate::recovery::interned::{InFlightPayload, InternedParts, Key};
use crate::system::growth::{Growth, SECTIONS, keep_growing};

/// The most states that are examined in a section.
const MAX_EXAMINED: usize = 64;

impl InternedParts<'_> {
    /// Returns what grows along the states of a run, and advice to append to the reason.
    pub(super) fn explain_growth(&self, run: &[Key]) -> (Vec<String>, String) {
        let mut growth = Growth::default();
        let message = |id: &u32| match &self.messages[*id as usize].payload {
            InFlightPayload::Message { message, .. } => Some(message),
            InFlightPayload::Report { .. } => None,
        };
        for (section, keys) in run.chunks(run.len().div_ceil(SECTIONS).max(1)).enumerate() {
            for key in keys.iter().rev().take(MAX_EXAMINED) {
                let nodes =
                    Vec::from_iter((0..self.scenario.nodes).map(|at| &**self.node(key, at)));
                let messages = Vec::from_iter(self.in_flight(key).iter().filter_map(message));
                growth.record(section, &nodes, &messages);
            }
        }
        let growing = growth.growing(self.scenario);
        let grows = keep_growing(&growing);
        let advice = match self.terms.advice().as_str() {
            terms if growing.is_empty() => terms.to_string(),
            "" => format!(
                "; {grows}, so no state repeats: cap what grows in the model, or declare it in \
                 Protocol::terms_in_state if nodes only compare and increment it"
            ),
            terms => format!("; {grows}{terms}"),
        };
        (growing, advice)
    }
}
