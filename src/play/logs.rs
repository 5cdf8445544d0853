//! Finds where logs differ. A card has only the last entries of a log, so the page cannot.

use std::ops::RangeInclusive;

use super::{Play, StateView};
use crate::protocol::NodeId;
use crate::protocol::state_view::{LogEntry, LogView};
use crate::system::untyped::{AnyNode, AnyNodes};
use crate::util::lists::distinct;

/// The number of entries that are compared first. It doubles while the earliest of them differ.
const FIRST_WINDOW: u64 = 8;

/// The first index at which the logs with this name differ.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Fork {
    pub(super) log: String,
    pub(super) index: u64,
    /// The entries of each node at that index, and at the one before it.
    pub(super) entries: Vec<Vec<LogEntry>>,
}

/// A node with its index.
type Member<'a> = (usize, &'a AnyNode);

fn members(nodes: &AnyNodes) -> Vec<Member<'_>> {
    nodes.iter().map(|node| &**node).enumerate().collect()
}

impl Play {
    /// Returns where two of the `nodes` first disagree, in a log that `view` has.
    pub(super) fn fork(&self, view: &StateView, nodes: &AnyNodes) -> Option<Fork> {
        self.fork_among(view, &members(nodes), nodes)
    }

    /// Returns the first entry that one of the `nodes` has replaced since its state `before`.
    pub(super) fn replaced(
        &self,
        view: &StateView,
        before: &AnyNode,
        nodes: &AnyNodes,
    ) -> Option<Fork> {
        let me = view.me().index();
        self.fork_among(view, &[(me, before), (me, &nodes[me])], nodes)
    }

    fn fork_among(
        &self,
        view: &StateView,
        compared: &[Member<'_>],
        nodes: &AnyNodes,
    ) -> Option<Fork> {
        view.logs.iter().find_map(|LogView { name, .. }| {
            let last = |node: &Member<'_>| self.log_of(*node, name, u64::MAX..=u64::MAX).last;
            let lasts = distinct(compared.iter().map(last));
            // Logs that differ nearly always do so at the end of the shorter one.
            let index =
                lasts.into_iter().filter_map(|it| self.difference(name, compared, it)).min()?;

            let around = |node| self.log_of(node, name, index.saturating_sub(1)..=index);
            let entries = members(nodes).into_iter().map(around).map(LogView::into_entries);
            Some(Fork { log: name.clone(), index, entries: entries.collect() })
        })
    }

    /// Returns the first index of the differences that lie shortly before `last`.
    fn difference(&self, name: &str, nodes: &[Member<'_>], last: u64) -> Option<u64> {
        let mut window = FIRST_WINDOW;
        loop {
            let first = last.saturating_sub(window);
            let logs = nodes.iter().map(|node| self.log_of(*node, name, first..=last));
            let entries = distinct(logs.flat_map(LogView::into_entries));
            let index = entries.windows(2).find(|it| it[0].index == it[1].index)?[0].index;
            if index > first || first == 0 {
                return Some(index);
            }
            window = window.saturating_mul(2);
        }
    }

    /// Returns a log with only the entries in `range`. It is empty if the node has none of this name.
    fn log_of(&self, (me, node): Member<'_>, name: &str, range: RangeInclusive<u64>) -> LogView {
        let blank = StateView::of(NodeId::at(me), node.clock, None);
        let view = self.filled(node, blank.starting_at(*range.start()).ending_at(*range.end()));
        view.logs.into_iter().find(|log| log.name == name).unwrap_or_default()
    }
}
