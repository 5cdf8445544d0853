//! Explains why a run after faults stop never repeats a state.

use crate::protocol::Protocol;
use crate::protocol::adapters::usage::AdapterUse;
use crate::recovery::interned::{InFlightPayload, InternedParts, Key};
use crate::system::growth::{Growth, SECTIONS, keep_growing};

/// The most states that are examined in a section.
const MAX_EXAMINED: usize = 64;

impl InternedParts<'_> {
    /// Returns what grows along the states of a run, and what may make the check conclusive.
    pub(super) fn explain_growth(&self, run: &[Key]) -> (Vec<String>, Option<String>) {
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
        let advice = match self.terms.advice() {
            _ if self.usage.has(AdapterUse::History) => Some(
                "a machine is identified by its events, so no loop can be found: implement \
                 Machine::state_key, or use Invariant::converges"
                    .to_string(),
            ),
            on_terms if growing.is_empty() => on_terms,
            Some(on_terms) => Some(format!("{grows}; {on_terms}")),
            None => Some(format!(
                "{grows}, so no state repeats: cap what grows in the model, or declare it in \
                 Protocol::terms_in_state if nodes only compare and increment it"
            )),
        };
        (growing, self.advice_on_handles(run).or(advice))
    }

    /// Returns advice if a node keeps taking handles of new connections. No field need show that.
    fn advice_on_handles(&self, run: &[Key]) -> Option<String> {
        let connections = self.scenario.protocol.connections()?;
        let moments = [run.first()?, &run[run.len() / 2], run.last()?];
        let node = self.scenario.node_ids().find(|node| {
            let used =
                moments.map(|key| connections.handles_used(&self.node(key, node.index()).state));
            used.is_sorted_by(|earlier, later| earlier + 1 < *later)
        })?;
        Some(format!(
            "{} keeps taking handles of new connections, so no state repeats, and the run may \
             reconnect forever: call Outbox::connection only for a connection that the node keeps",
            self.scenario.node_name(node)
        ))
    }
}
