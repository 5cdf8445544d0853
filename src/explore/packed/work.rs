//! Counts the work of a search, so that searches can share their time without reading a clock,
//! and so that no batch takes much time or memory.
//!
//! The unit is a transition of the full search. The other weights are rough ratios of CPU time.

use crate::explore::packed::level::{BATCH_LEN, Core};
use crate::explore::packed::values::Values;
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::protocol::adapters::usage::AdapterUse;
use crate::system::untyped::AnyScenario;

/// A transition of a reduced search is never asleep, and is followed by its replies.
const REDUCED_TRANSITION: u64 = 2;
const SLOT: u64 = 12;
const HANDLER_CALL: u64 = 40;
/// A handler is called twice, and each call of a sealed machine starts a thread and replays its events.
const SEALED_CALL: u64 = 2_000;
/// Each possible forgery is a timer of the receiver, which every handler call copies and compares.
const FORGERY: u64 = 8;
/// An evaluation of the invariants, under one renaming.
const CHECK: u64 = 4;

/// The number of table entries that a batch should add at most. Limits apply only between batches.
const BATCH_ENTRIES: usize = 1 << 15;

/// The counters that the rest of the search does not keep.
#[derive(Default)]
pub(super) struct Work {
    /// The number of states in which invariants were evaluated.
    pub(super) checks: u64,
    reported: u64,
    /// The table entries after the last batch.
    entries: usize,
    /// The entries that a recent batch added for each of its states.
    entries_per_state: usize,
}

impl Work {
    /// Returns the number of states to expand in the next batch.
    pub(super) fn batch_len(&self) -> usize {
        (BATCH_ENTRIES / self.entries_per_state.max(1)).clamp(1, BATCH_LEN)
    }

    /// Records a batch of `states` states.
    pub(super) fn end_batch(&mut self, values: &Values<'_>, states: usize) {
        let added = values.entries() - std::mem::replace(&mut self.entries, values.entries());
        self.entries_per_state = (added / states.max(1)).max(self.entries_per_state / 2);
    }
}

impl Values<'_> {
    /// Returns the number of the table entries that take the most memory.
    pub(super) fn entries(&self) -> usize {
        self.counts().sum::<usize>() + self.handler_calls as usize
    }
}

impl Core<'_> {
    /// Reports the work since the last call, in a search that has stored `states` states.
    pub(super) fn report_work(
        &mut self,
        values: &Values<'_>,
        observer: &mut dyn Observer,
        states: usize,
    ) {
        // The counts include the states that symmetry reduction has left out.
        let represented = self.findings.unreduced.iter().sum::<usize>().max(states).max(1);
        let transitions =
            u128::from(self.counts.transitions) * states as u128 / represented as u128;
        let renamings = values.images.as_ref().map_or(1, |images| images.group.len() as u64);
        let tables =
            values.nodes.iter().map(|node| node.slots.len() as u64 * SLOT + node.lazy.steps as u64);
        let total = transitions as u64
            * if self.tables.rules.any() { REDUCED_TRANSITION } else { 1 }
            + tables.sum::<u64>()
            + values.handler_calls * handler_work(self.scenario)
            + self.work.checks * renamings * CHECK;
        let units = total.saturating_sub(self.work.reported);
        self.work.reported += units;
        observer.worked(units, self.measured.total);
    }
}

fn handler_work(scenario: &AnyScenario) -> u64 {
    if scenario.protocol.usage().has(AdapterUse::Sealed) {
        return SEALED_CALL;
    }
    let Some(byzantine) = scenario.protocol.byzantine_nodes() else { return HANDLER_CALL };
    let senders = scenario.node_ids().filter(|node| byzantine.include(*node));
    HANDLER_CALL
        + FORGERY * senders.map(|node| byzantine.messages_of(node).len() as u64).sum::<u64>()
}
