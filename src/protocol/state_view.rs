//! What the `play` page and traces show of a node's state.

use std::fmt::Debug;
use std::sync::Arc;

use serde::Serialize;

use crate::protocol::NodeId;
use crate::util::lists::SharedSort;
use crate::util::shape::{Shape, simplified_debug};

/// The number of entries that a card shows of a log.
const MAX_ENTRIES: usize = 8;

/// The role, fields and logs that are shown of a node.
///
/// [`Protocol::describe_state`](crate::Protocol::describe_state) fills a view for printed traces,
/// SVG diagrams and the `play` page. [`Protocol::visualize`](crate::Protocol::visualize) fills one
/// only for the node's card on that page.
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
///     fn describe_state(&self, server: &Server, view: &mut StateView) {
///         view.role(if server.voted_for == Some(view.me()) { "Candidate" } else { "Follower" });
///         view.optional("voted_for", server.voted_for);
///         let log = view.log("log").commit(server.commit);
///         for (index, (term, command)) in (1..).zip(&server.log) {
///             log.entry(index, term, command);
///         }
///     }
/// }
///
/// let html = Play::new(&Scenario::new("replication", Replication, 3), &[]).page("");
/// # assert!(html.contains(r#""entries":[{"index":1,"#));
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct StateView {
    pub(crate) fields: Vec<(String, String)>,
    pub(crate) logs: Vec<LogView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    role: Option<String>,
    #[serde(skip_serializing_if = "crate::util::is_default")]
    leads: bool,
    /// Whether the view stands for the whole state, because `describe_state` has filled it.
    #[serde(skip_serializing_if = "crate::util::is_default")]
    pub(crate) is_description: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    legend: Vec<String>,
    #[serde(skip)]
    pub(crate) hints: Vec<String>,
    #[serde(skip)]
    pinned: Vec<(String, String)>,
    /// The names of the optional fields that are empty.
    #[serde(skip)]
    empty: Vec<String>,
    #[serde(skip)]
    me: NodeId,
    #[serde(skip)]
    now: u64,
    #[serde(skip)]
    violated: Option<String>,
    /// Logs only count their entries below this index.
    #[serde(skip)]
    first_entry: u64,
    /// Logs leave out their entries above this index.
    #[serde(skip)]
    last_entry: Option<u64>,
}

/// A log in a [`StateView`]: one cell for each entry, coloured by term, as in Figure 8 of the Raft
/// paper. A card shows the last eight entries.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct LogView {
    pub(crate) name: String,
    /// The number of fields that precede it.
    #[serde(skip)]
    position: usize,
    /// The index below which entries are only counted, and the highest index of all.
    #[serde(skip)]
    first: u64,
    #[serde(skip)]
    pub(crate) last: u64,
    /// The index above which entries are left out.
    #[serde(skip)]
    until: Option<u64>,
    /// The last entries, sorted by index.
    pub(crate) entries: Vec<LogEntry>,
    /// The number of earlier entries.
    pub(crate) omitted: usize,
    /// Those entries, which a trace needs to tell what has changed.
    #[serde(skip)]
    earlier: Arc<Vec<LogEntry>>,
    pub(crate) commit: Option<u64>,
    pub(crate) snapshot: u64,
    /// Whether every entry is committed.
    #[serde(skip_serializing_if = "crate::util::is_default")]
    pub(crate) is_final: bool,
    #[serde(skip_serializing_if = "crate::util::is_default")]
    pub(crate) shows_values: bool,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
pub(crate) struct LogEntry {
    pub(crate) index: u64,
    pub(crate) term: String,
    pub(crate) content: String,
}

impl StateView {
    /// Returns the node that is shown.
    pub fn me(&self) -> NodeId {
        self.me
    }

    /// Returns the reading of the node's clock, or 0 if it has none.
    pub fn now(&self) -> u64 {
        self.now
    }

    /// Returns whether the diagram is about a violation of `invariant`. A view can then add fields
    /// that explain nothing else. This is always `false` on the `play` page, which shows the whole
    /// state on request.
    pub fn is_about(&self, invariant: &str) -> bool {
        self.violated.as_deref() == Some(invariant)
    }

    /// Names the node's current role, such as `Follower` or `Tail`.
    pub fn role(&mut self, name: &str) {
        (self.role, self.leads) = (Some(name.to_string()), false);
    }

    /// Names a role that pictures mark with a star and a double line, such as that of a leader.
    pub fn leading_role(&mut self, name: &str) {
        (self.role, self.leads) = (Some(name.to_string()), true);
    }

    /// Adds a named value. For text without quotes, pass `format_args!`.
    pub fn field(&mut self, name: &str, value: impl Debug) {
        self.fields.push((name.to_string(), simplified_debug(&value)));
    }

    /// Adds a named value that cards and final states leave out while it is `None`, `false`, 0 or an
    /// empty collection.
    pub fn optional(&mut self, name: &str, value: impl Debug) {
        let value = simplified_debug(&value);
        if ["None", "false", "0", "[]", "{}"].contains(&value.as_str()) {
            self.empty.push(name.to_string());
        }
        self.fields.push((name.to_string(), value));
    }

    /// Shows a value in the compact diagram of a trace, in each step of the node that leaves it
    /// unchanged: `locked stays 'b'`. A row otherwise has little but what changes. This affects neither the
    /// node's card nor the diagram of a stalled run.
    pub fn pin(&mut self, name: &str, value: impl Debug) {
        self.pinned.push((name.to_string(), simplified_debug(&value)));
    }

    /// Explains a notation or a field, such as `"2.n1 is the ballot of round 2 and node n1"`.
    /// Diagrams and the `play` page list each distinct explanation once.
    pub fn legend(&mut self, text: &str) {
        self.legend.push(text.to_string());
    }

    /// Adds advice that the stage of the `play` page gives while the node is in this state, such as
    /// what the protocol leaves to the reader. Nothing else shows it.
    pub fn hint(&mut self, text: &str) {
        self.hints.push(text.to_string());
    }

    /// Adds an empty log, and returns it.
    #[inline]
    pub fn log(&mut self, name: &str) -> &mut LogView {
        let position = self.fields.len();
        self.logs.push(LogView {
            name: name.to_string(),
            position,
            first: self.first_entry,
            until: self.last_entry,
            ..LogView::default()
        });
        self.logs.last_mut().expect("a log was just added")
    }
}

/// What diagrams read.
impl StateView {
    /// Creates an empty view of node `me`, in a trace that violates the invariant `violated`.
    pub(crate) fn of(me: NodeId, clock: Option<u64>, violated: Option<&str>) -> StateView {
        let violated = violated.map(str::to_string);
        StateView { me, now: clock.unwrap_or(0), violated, ..StateView::default() }
    }

    /// Makes logs leave out their entries below `index`.
    pub(crate) fn starting_at(self, index: u64) -> StateView {
        StateView { first_entry: index, ..self }
    }

    /// Makes logs leave out their entries above `index`.
    pub(crate) fn ending_at(self, index: u64) -> StateView {
        StateView { last_entry: Some(index), ..self }
    }

    /// Returns an index from which every log has more entries than a card shows, or 0.
    pub(crate) fn tail_of_logs(&self) -> u64 {
        let last = self.logs.iter().map(|log| log.last).min().unwrap_or(0);
        last.saturating_sub(2 * MAX_ENTRIES as u64)
    }

    /// Marks the view as a description of the whole state, unless nothing was added to it.
    pub(crate) fn into_description(mut self) -> Option<StateView> {
        for (name, value) in &mut self.fields {
            *value = Shape::parse_field(name, value).to_string();
        }
        let is_filled = self.role.is_some() || !self.fields.is_empty() || !self.logs.is_empty();
        is_filled.then_some(StateView { is_description: true, ..self })
    }

    /// Keeps only what a card shows, and applies `rename` to every value.
    pub(crate) fn into_card(mut self, rename: &dyn Fn(String) -> String) -> StateView {
        self.pinned.clear();
        self.fields.retain(|(name, _)| !self.empty.contains(name));
        self.logs.iter_mut().for_each(|log| log.earlier = Arc::default());
        let entries = self.logs.iter_mut().flat_map(|log| &mut log.entries);
        let fields = self.fields.iter_mut().map(|(_, value)| value);
        for value in entries.map(|entry| &mut entry.content).chain(fields) {
            *value = rename(std::mem::take(value));
        }
        self
    }

    /// Returns the names and values that were pinned.
    pub(crate) fn into_pinned(self) -> Vec<(String, String)> {
        self.pinned
    }

    pub(crate) fn explanations(&self) -> &[String] {
        &self.legend
    }

    pub(crate) fn role_name(&self) -> Option<&str> {
        self.role.as_deref()
    }

    pub(crate) fn leads(&self) -> bool {
        self.leads
    }

    /// Returns the fields and the logs with their marks, in the order in which they were added.
    pub(crate) fn values(&self) -> Vec<ViewValue> {
        self.values_beside(&StateView::default())
    }

    /// Like [`values`](Self::values), but without the earliest entries of a log, as far as `other` has
    /// them too.
    pub(crate) fn values_beside(&self, other: &StateView) -> Vec<ViewValue> {
        let mut values = Vec::new();
        for (name, value) in &self.fields {
            let (value, is_shown) = (Shape::parse(value), !self.empty.contains(name));
            values.push(ViewValue { name: name.clone(), value, is_shown });
        }
        for log in self.logs.iter().rev() {
            let prefix = if self.logs.len() > 1 { format!("{}_", log.name) } else { String::new() };
            let mark = |mark: &str, index: u64, is_shown| {
                let value = Shape::Atom(index.to_string());
                ViewValue { name: format!("{prefix}{mark}"), value, is_shown }
            };
            let same = other.logs.iter().find(|it| it.name == log.name).map_or(0, |other| {
                log.earlier.iter().zip(&*other.earlier).take_while(|(one, two)| one == two).count()
            });
            let entries =
                ViewValue { name: log.name.clone(), value: log.to_shape(same), is_shown: true };
            let mut parts = vec![mark("snapshot", log.snapshot, log.snapshot > 0), entries];
            let is_used = !log.entries.is_empty();
            parts.extend(log.commit.map(|index| mark("commit", index, is_used || index > 0)));
            // A card has lost its empty fields.
            let at = log.position.min(self.fields.len());
            values.splice(at..at, parts);
        }
        values
    }
}

/// A field of a view, or a part of one of its logs.
pub(crate) struct ViewValue {
    pub(crate) name: String,
    pub(crate) value: Shape,
    /// Whether a state lists it. Its changes are shown in any case.
    pub(crate) is_shown: bool,
}

impl LogView {
    /// Adds an entry. Indexes may come in any order, and may have gaps.
    ///
    /// The first number in `term` labels and colours the cell, so a newtype or a ballot works too.
    /// Pass `()` if entries have no term. `content` is the cell's tooltip.
    pub fn entry(&mut self, index: u64, term: impl Debug, content: impl Debug) -> &mut LogView {
        if index > self.last {
            self.last = index;
        }
        if index < self.first {
            self.omitted += 1;
            return self;
        }
        if let Some(until) = self.until
            && index > until
        {
            return self;
        }
        self.insert(LogEntry { index, term: format!("{term:?}"), content: format!("{content:?}") });
        self
    }

    /// Marks the entries up to and including `index` as committed.
    pub fn commit(&mut self, index: u64) -> &mut LogView {
        self.commit = Some(index);
        self
    }

    /// Marks every entry as committed, even after a gap.
    pub fn commit_all(&mut self) -> &mut LogView {
        self.is_final = true;
        self
    }

    /// Makes a card show the content of each entry in its cell, and not only as a tooltip.
    pub fn with_values(&mut self) -> &mut LogView {
        self.shows_values = true;
        self
    }

    /// Shows that a snapshot replaces the entries up to and including `index`. Index 0 means that
    /// there is no snapshot.
    pub fn snapshot(&mut self, index: u64) -> &mut LogView {
        self.snapshot = index;
        self
    }

    /// Returns all entries that were not left out, in no order.
    pub(crate) fn into_entries(self) -> Vec<LogEntry> {
        [&self.earlier[..], &self.entries].concat()
    }

    /// Returns the entries after the `skipped` ones, as a map from their indexes.
    fn to_shape(&self, skipped: usize) -> Shape {
        let mut entries = Vec::from_iter(self.earlier[skipped..].iter().chain(&self.entries));
        entries.shared_sort_by_key(|entry| entry.index);
        let entries = entries.into_iter().map(|LogEntry { index, term, content }| {
            let content = Shape::parse_simplified(content);
            let text = match term.as_str() {
                "()" => content.to_string(),
                _ => format!("({term}, {content})"),
            };
            (Shape::Atom(index.to_string()), Shape::Atom(text))
        });
        Shape::Map(entries.collect())
    }

    fn insert(&mut self, entry: LogEntry) {
        let position = self.entries.partition_point(|other| other.index <= entry.index);
        self.entries.insert(position, entry);
        if self.entries.len() > MAX_ENTRIES {
            Arc::make_mut(&mut self.earlier).push(self.entries.remove(0));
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
