//! The left part of the compact diagram: a line for each node, with its name wherever it takes part
//! in a step.

use crate::explain::folds::is_idle_tick;
use crate::explain::rendered::{RenderedStep, RenderedTrace, StepKind};
use crate::explain::text_row::TextRow;
use crate::util::columns::width;
use crate::util::style::Style;

/// The columns between two names, which is the length of the shortest arrow.
const GAP: usize = 2;

pub(super) struct Lanes<'a> {
    trace: &'a RenderedTrace,
    /// The column of each node's line. A node that only ticks has none, and none has one if the lines
    /// would not leave room for the text.
    columns: Vec<Option<usize>>,
    left: usize,
    /// The first column after the lanes.
    pub(super) right: usize,
    pub(super) up: Vec<bool>,
}

impl<'a> Lanes<'a> {
    /// Lays out lanes of at most `room` columns, from the column `left`.
    pub(super) fn new(trace: &'a RenderedTrace, left: usize, room: usize) -> Self {
        let steps = || trace.steps.iter().filter(|step| !is_idle_tick(step));
        let mut right = left;
        let mut columns = vec![None; trace.nodes.len()];
        for (node, name) in trace.nodes.iter().enumerate().filter(|_| trace.has_nodes()) {
            if steps().any(|step| step.node == node || step.from == Some(node)) {
                columns[node] = Some(right);
                right += width(name) + GAP;
            }
        }
        let up = vec![true; trace.nodes.len()];
        let mut lanes = Lanes { trace, columns, left, right, up };
        if right > left + room {
            lanes.columns.fill(None);
            let widest = steps().map(|step| width(&lanes.route(step)) + GAP).max();
            lanes.right = left + widest.filter(|widest| *widest <= room).unwrap_or(0);
        }
        lanes
    }

    /// Returns a row with only the nodes' lines.
    pub(super) fn lifelines(&self) -> TextRow {
        let mut row = TextRow::default();
        for (column, up) in self.columns.iter().zip(&self.up) {
            if let Some(column) = *column {
                row.put(column, if *up { "│" } else { "┊" }, Style::Faint);
            }
        }
        row
    }

    /// Returns the nodes of a step as a prefix of its text, if the lanes cannot show them.
    pub(super) fn prefix(&self, step: &RenderedStep) -> String {
        if self.is_drawn(step) || !self.trace.has_nodes() {
            String::new()
        } else {
            self.route(step) + ": "
        }
    }

    /// Returns a row with the node of a step, and the arrow of its message.
    pub(super) fn draw(&self, step: &RenderedStep, style: Style) -> TextRow {
        let mut row = self.lifelines();
        let name = &self.trace.nodes[step.node];
        let Some(end) = self.columns[step.node] else {
            if self.is_drawn(step) {
                row.put(self.left, &self.route(step), style);
            }
            return row;
        };
        row.put(end, name, Style::Bold);
        let Some((from, start)) = step.from.and_then(|from| Some((from, self.columns[from]?)))
        else {
            return row;
        };
        let sender = &self.trace.nodes[from];
        let (leftward, rightward) = arrowheads(step);
        let after_name = end + width(name);
        if start == end {
            row.put(after_name, "↩", style);
            return row;
        }
        row.put(start, sender, Style::Plain);
        if start < end {
            let tail = start + width(sender);
            row.put(tail, &format!("{rightward:─>0$}", end - tail), style);
        } else {
            row.put(after_name, &format!("{leftward:─<0$}", start - after_name), style);
        }
        row
    }

    fn is_drawn(&self, step: &RenderedStep) -> bool {
        self.columns[step.node].is_some() || self.right > self.left && !is_idle_tick(step)
    }

    fn route(&self, step: &RenderedStep) -> String {
        let name = &self.trace.nodes[step.node];
        let arrow =
            |from: usize| format!("{}─{}{name}", self.trace.nodes[from], arrowheads(step).1);
        step.from.map_or(name.clone(), arrow)
    }
}

fn arrowheads(step: &RenderedStep) -> (char, char) {
    match step.kind {
        StepKind::Drop => ('×', '×'),
        StepKind::Duplicate => ('◁', '▷'),
        _ => ('◀', '▶'),
    }
}
