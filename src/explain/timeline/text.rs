//! A timeline as text: a list, or the same list beside the nodes' lines.

use std::fmt;

use super::{Row, RowKind, Timeline};
use crate::protocol::{NodeId, Span};
use crate::util::columns::{self, left_aligned};
use crate::util::lists::SharedSort;
use crate::util::words::{escape_controls, pluralize};

/// The least distance between two nodes' lines.
const MIN_PITCH: usize = 4;

/// Formats a time to the millisecond.
pub(super) fn seconds(time: Span) -> String {
    format!("{:.3}s", std::time::Duration::from_micros(time.as_micros()).as_secs_f64())
}

impl RowKind {
    fn noun(self) -> &'static str {
        match self {
            RowKind::Crash | RowKind::Restart | RowKind::Fault => "fault",
            RowKind::Silence => "silence",
            RowKind::Event => "event",
            RowKind::Message | RowKind::Undelivered => "message",
            RowKind::Notice | RowKind::Log => "log line",
            RowKind::Detail => "detail",
        }
    }
}

impl Row {
    /// Returns the text with its annotations. A program's control characters are escaped.
    pub(super) fn caption(&self) -> String {
        let prefix = match self.kind {
            RowKind::Crash | RowKind::Fault | RowKind::Silence => "✗ ",
            RowKind::Restart => "↻ ",
            RowKind::Event => "● ",
            RowKind::Notice | RowKind::Log => "log: ",
            RowKind::Message | RowKind::Undelivered | RowKind::Detail => "",
        };
        let mut caption = prefix.to_string();
        caption.extend(self.remark.iter().map(|remark| format!("({remark}) ")));
        caption += &escape_controls(&self.text);
        if self.repeats > 0 {
            caption += &format!("  (+{} similar)", self.repeats);
        }
        caption
    }
}

impl Timeline {
    /// Returns the rows as a space-time diagram in text, with the title and the ending.
    pub fn to_diagram(&self) -> String {
        let names = &self.frame.nodes;
        let pitch = names.iter().map(|name| columns::width(name) + 1).fold(MIN_PITCH, usize::max);
        let heading: String = names.iter().map(|name| left_aligned(name, pitch)).collect();
        let mut lifelines = Vec::from_iter(format!("{:pitch$}", '│').repeat(names.len()).chars());
        let draw = |row: &Row| {
            let mut cells = lifelines.clone();
            let Some(to) = row.node.map(|node| node.index() * pitch) else {
                return String::from_iter(cells);
            };
            let from = row.sender.map_or(to, |(node, _)| node.index() * pitch);
            cells[from.min(to)..from.max(to)].fill('─');
            cells[from] = if from < to { '├' } else { '┤' };
            cells[to] = match row.kind {
                RowKind::Message if from < to => '▶',
                RowKind::Message => '◀',
                RowKind::Undelivered => '✗',
                _ => '○',
            };
            match row.kind {
                RowKind::Crash => lifelines[to] = '┊',
                // The restart may have been left out.
                RowKind::Undelivered | RowKind::Silence => {}
                _ => lifelines[to] = '│',
            }
            String::from_iter(cells)
        };
        let table = self.table(heading.trim_end(), self.rows.iter().map(draw).collect());
        let ending: String = self.ending().iter().map(|line| format!("{line}\n")).collect();
        format!("{}\n\n{table}\n{ending}", self.frame.title())
    }

    /// Returns the lines that describe the violation, if there is one.
    pub(super) fn ending(&self) -> Vec<String> {
        self.frame
            .footer()
            .map_or(Vec::new(), |footer| [vec![footer.heading], footer.lines].concat())
    }

    /// Lists the rows, with `places` in the column for their nodes.
    fn table(&self, heading: &str, places: Vec<String>) -> String {
        let width = places.iter().map(|place| columns::width(place)).max().unwrap_or(0);
        let mut lines = vec![format!(" step     time  {heading}")];
        for (row, place) in self.rows.iter().zip(places) {
            let time = row.time.map(seconds).unwrap_or_default();
            let place = left_aligned(&place, width);
            lines.push(format!("{:>5} {time:>8}  {place}  {}", row.step, row.caption()));
        }
        lines.extend(self.footnotes());
        lines.join("\n")
    }

    /// Returns the notes, and a line on what is not shown.
    pub(super) fn footnotes(&self) -> Vec<String> {
        let mut kinds = self.omitted.clone();
        kinds.shared_sort();
        let groups = kinds.chunk_by(|one, other| one.noun() == other.noun());
        let counts: String =
            groups.map(|group| pluralize(group.len(), group[0].noun()) + ", ").collect();
        let folded = match self.budget {
            Some(_) => "control packets and idle timers",
            None => "changes of state",
        };
        let omitted = format!("{}; not shown: {counts}{folded}", pluralize(self.steps, "step"));
        self.notes.iter().cloned().chain([omitted]).collect()
    }
}

impl fmt::Display for Timeline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = |node: NodeId| self.frame.nodes[node.index()].as_str();
        let place = |row: &Row| {
            let nodes = row.sender.map(|(node, _)| node).into_iter().chain(row.node);
            Vec::from_iter(nodes.map(name)).join(" → ")
        };
        f.write_str(&self.table("node", self.rows.iter().map(place).collect()))
    }
}
