//! What the `play` page and traces show of a node's state.

use std::fmt::Debug;

use serde::Serialize;

use crate::util::shape::simplified_debug;

/// The number of entries that a card shows of a log.
const MAX_ENTRIES: usize = 8;

/// The fields and logs on a node's card, which [`Protocol::visualize`](crate::Protocol::visualize)
/// selects.
///
/// ```
/// use splitbrain::play::{Play, StateView};
/// use splitbrain::{NodeId, Nothing, Outbox, Protocol, Scenario, data};
///
/// #[data]
/// struct Server {
///     voted_for: Option<NodeId>,
///     log: Vec<(u32, String)>,
///     commit: u64,
/// }
///
/// # #[data]
/// # struct Replication;
/// impl Protocol for Replication {
///     type State = Server;
/// #   type Message = Nothing;
/// #   type Timer = Nothing;
/// #   type Input = Nothing;
/// #   type Event = Nothing;
/// #   fn start(&self, _: &mut Outbox<Self>) -> Server {
/// #       Server { voted_for: None, log: vec![(1, "x = 3".to_string())], commit: 1 }
/// #   }
/// #   fn on_message(&self, _: &mut Server, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
///     // ...
///
///     fn visualize(&self, server: &Server, view: &mut StateView) {
///         view.field("voted_for", server.voted_for);
///         let log = view.log("log").commit(server.commit);
///         for (index, (term, command)) in (1..).zip(&server.log) {
///             log.entry(index, term, command);
///         }
///     }
/// }
///
/// let html = Play::new(&Scenario::new("replication", Replication, 3), &[]).page("");
/// # assert!(html.contains(r#""entries":[{"index":1,"term":"1""#));
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct StateView {
    fields: Vec<(String, String)>,
    logs: Vec<LogView>,
    #[serde(skip)]
    pinned: Vec<(String, String)>,
}

/// A log in a [`StateView`]: one cell for each entry, coloured by term, as in Figure 8 of the Raft
/// paper. A card shows the last eight entries.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct LogView {
    name: String,
    /// The last entries, sorted by index.
    entries: Vec<LogEntry>,
    /// The number of earlier entries.
    omitted: usize,
    commit: Option<u64>,
    snapshot: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
struct LogEntry {
    index: u64,
    term: String,
    content: String,
}

impl StateView {
    /// Applies `rename` to every value.
    pub(crate) fn map_values(&mut self, rename: &dyn Fn(String) -> String) {
        let entries = self.logs.iter_mut().flat_map(|log| &mut log.entries);
        let fields = self.fields.iter_mut().map(|(_, value)| value);
        for value in entries.map(|entry| &mut entry.content).chain(fields) {
            *value = rename(std::mem::take(value));
        }
    }

    /// Adds a named value.
    pub fn field(&mut self, name: &str, value: impl Debug) {
        self.fields.push((name.to_string(), simplified_debug(&value)));
    }

    /// Shows a value in the compact diagram of a trace, in each step of the node that leaves it
    /// unchanged: `locked stays 'b'`. A row otherwise has only what changes. This affects neither the
    /// node's card nor the diagram of a stalled run.
    pub fn pin(&mut self, name: &str, value: impl Debug) {
        self.pinned.push((name.to_string(), simplified_debug(&value)));
    }

    /// Removes and returns the names and values that were pinned.
    pub(crate) fn take_pinned(&mut self) -> Vec<(String, String)> {
        std::mem::take(&mut self.pinned)
    }

    /// Adds an empty log, and returns it.
    #[inline]
    pub fn log(&mut self, name: &str) -> &mut LogView {
        self.logs.push(LogView { name: name.to_string(), ..LogView::default() });
        self.logs.last_mut().expect("a log was just added")
    }
}

impl LogView {
    /// Adds an entry. Indexes may come in any order, and may have gaps.
    ///
    /// The first number in `term` labels and colours the cell, so a newtype or a ballot works too.
    /// Pass `()` if entries have no term. `content` is the cell's tooltip.
    pub fn entry(&mut self, index: u64, term: impl Debug, content: impl Debug) -> &mut LogView {
        self.insert(LogEntry { index, term: format!("{term:?}"), content: format!("{content:?}") });
        self
    }

    /// Marks the entries up to and including `index` as committed.
    pub fn commit(&mut self, index: u64) -> &mut LogView {
        self.commit = Some(index);
        self
    }

    /// Shows that a snapshot replaces the entries up to and including `index`. Index 0 means that
    /// there is no snapshot.
    pub fn snapshot(&mut self, index: u64) -> &mut LogView {
        self.snapshot = index;
        self
    }

    fn insert(&mut self, entry: LogEntry) {
        let position = self.entries.partition_point(|other| other.index <= entry.index);
        self.entries.insert(position, entry);
        if self.entries.len() > MAX_ENTRIES {
            self.entries.remove(0);
            self.omitted += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_log_keeps_its_highest_indexes() {
        let mut log = LogView::default();
        for index in (0..20).rev().chain([30]) {
            log.entry(index, 1, ());
        }
        let indexes = Vec::from_iter(log.entries.iter().map(|entry| entry.index));
        assert_eq!((indexes, log.omitted), (vec![13, 14, 15, 16, 17, 18, 19, 30], 13));
    }
}
