//! The space-time diagram as text: one column per node, time downward, and notes on the right.

use crate::explain::change::Part;
use crate::explain::ending::Footer;
use crate::explain::notation::Notation;
use crate::explain::rendered::{Ending, RenderedStep, RenderedTrace, StepKind};
use crate::explain::text_row::TextRow;
use crate::util::changes::Diff;
use crate::util::columns::{self, folded, wrap};
use crate::util::scan::head;
use crate::util::shape::Shape;
use crate::util::style::Style;

/// The page width. Only large clusters exceed it.
const PAGE_WIDTH: usize = 100;
/// The column of the first node's line, leaving room for the step number and half a name.
const LEFT_MARGIN: usize = 11;
/// The room for marks after the last node's line.
const MARK_WIDTH: usize = 14;
/// The same for a transition system.
const ACTION_WIDTH: usize = 36;
/// The minimum width of the notes.
const NOTE_WIDTH: usize = 32;
/// The most lines for one note. Only values of several hundred characters are cut off.
const NOTE_LINES: usize = 12;
/// The columns of an arrow that its label leaves free.
const ARROW_ENDS: usize = 4;
/// The minimum and maximum distance between two nodes' lines.
const PITCH: (usize, usize) = (8, 24);

impl RenderedTrace {
    /// Returns the space-time diagram as plain text, at most 100 columns wide for up to seven
    /// nodes.
    pub fn to_text(&self) -> String {
        self.to_page(false)
    }

    /// Returns the space-time diagram as text with ANSI colours, for a terminal.
    pub fn to_coloured_text(&self) -> String {
        self.to_page(true)
    }

    fn to_page(&self, colour: bool) -> String {
        let mut page = Page::new(self);
        page.heading();
        page.remarks_after(0);
        for step in &self.steps {
            page.step(step);
            page.remarks_after(step.number);
        }
        page.footer();
        let mut text = String::new();
        page.rows.iter().for_each(|row| row.write(colour, &mut text));
        text
    }
}

/// Writes [`to_text`](RenderedTrace::to_text).
impl std::fmt::Display for RenderedTrace {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.to_text())
    }
}

struct Page<'a> {
    trace: &'a RenderedTrace,
    /// The column of each node's line, or `None` if the node is not drawn.
    lines: Vec<Option<usize>>,
    pitch: usize,
    /// The room for marks after the last node's line.
    last: usize,
    remarks: usize,
    /// Whether every message fits on its arrow. Otherwise all arrows show only names.
    whole_messages: bool,
    notation: Notation,
    up: Vec<bool>,
    rows: Vec<TextRow>,
}

impl<'a> Page<'a> {
    fn new(trace: &'a RenderedTrace) -> Self {
        let visible = trace.visible_nodes();
        let gaps = visible.len().saturating_sub(1).max(1);
        let pitch =
            ((PAGE_WIDTH - LEFT_MARGIN - MARK_WIDTH - NOTE_WIDTH) / gaps).clamp(PITCH.0, PITCH.1);
        let mut lines = vec![None; trace.nodes.len()];
        for (index, &node) in visible.iter().enumerate() {
            lines[node] = Some(LEFT_MARGIN + index * pitch);
        }
        // A transition system has a single line, so its actions get more room.
        let last = if trace.has_nodes() { MARK_WIDTH } else { ACTION_WIDTH };
        let remarks = LEFT_MARGIN + (visible.len().max(1) - 1) * pitch + last;
        let up = (0..trace.nodes.len()).map(|node| !trace.down.contains(&node)).collect();
        let whole_messages = trace.steps.iter().all(|step| {
            let sender = step.from.filter(|&from| from != step.node).and_then(|from| lines[from]);
            sender.zip(lines[step.node]).is_none_or(|(start, end)| {
                caption(&trace.with_names(&step.subject), start.abs_diff(end) - ARROW_ENDS).1
            })
        });
        let notation = Notation::of(&trace.steps);
        Page { trace, lines, pitch, last, remarks, whole_messages, notation, up, rows: Vec::new() }
    }

    fn line(&mut self, text: &str, style: Style) {
        let mut row = TextRow::default();
        row.put(0, text, style);
        self.rows.push(row);
    }

    fn heading(&mut self) {
        self.line(&self.trace.title(), Style::Bold);
        self.line(&self.trace.summary(), Style::Plain);
        if let Some((steps, description)) = &self.trace.prefix {
            self.line(&format!("steps 1 to {steps} lead to: {description}"), Style::Faint);
        }
        if let Some(hidden) = self.trace.hidden_nodes() {
            wrap(&hidden, PAGE_WIDTH).iter().for_each(|line| self.line(line, Style::Faint));
        }
        self.line("", Style::Plain);
        if !self.trace.has_nodes() {
            return;
        }
        let names = self.lines.iter().zip(&self.trace.nodes);
        let names = names.filter_map(|(column, name)| Some(((*column)?, name.as_str())));
        let names: Vec<(usize, &str)> = names.collect();
        // A box takes five columns more than its name.
        let fits = |(_, name): &(usize, &str)| columns::width(name) + 5 <= self.pitch;
        let rows = if names.iter().all(fits) { self.boxes(&names) } else { self.staggered(&names) };
        self.rows.extend(rows);
    }

    /// Draws the names in boxes.
    fn boxes(&self, names: &[(usize, &str)]) -> Vec<TextRow> {
        let mut rows = vec![TextRow::default(); 3];
        for (column, name) in names {
            let name = folded(name, 2 * LEFT_MARGIN - 3);
            let width = columns::width(&name) + 2;
            let left = column - width.div_ceil(2);
            let bar = |width: usize| "─".repeat(width);
            rows[0].put(left, &format!("┌{}┐", bar(width)), Style::Plain);
            rows[1].put(left, &format!("│ {name} │"), Style::Plain);
            rows[1].put(left + 2, &name, Style::Bold);
            rows[2].put(left, &format!("└{}┘", bar(width)), Style::Plain);
            rows[2].put(*column, "┬", Style::Plain);
        }
        rows
    }

    /// Draws names that are too long for boxes on two alternating rows.
    fn staggered(&self, names: &[(usize, &str)]) -> Vec<TextRow> {
        let mut rows = vec![TextRow::default(), TextRow::default(), self.lifelines()];
        for (index, (column, name)) in names.iter().enumerate() {
            let room = 2 * self.pitch - 3;
            let room = if index == 0 { room.min(2 * LEFT_MARGIN) } else { room };
            let name = folded(name, room);
            if index % 2 == 0 {
                rows[1].put(*column, "│", Style::Faint);
            }
            let left = column - columns::width(&name) / 2;
            rows[index % 2].put(left, &name, Style::Bold);
        }
        rows
    }

    /// Returns a row with only the nodes' lines.
    fn lifelines(&self) -> TextRow {
        let mut row = TextRow::default();
        for (node, column) in self.lines.iter().enumerate() {
            if let Some(column) = *column {
                row.put(column, if self.up[node] { "│" } else { "┊" }, Style::Faint);
            }
        }
        row
    }

    fn step(&mut self, rendered: &RenderedStep) {
        let mut row = self.lifelines();
        let number = rendered.number;
        row.put(0, &format!("{:>4}", self.trace.number_of(number)), Style::Faint);
        if matches!(&self.trace.ending, Ending::Breaks { step, .. } if *step == number) {
            row.put(5, "✗", Style::Fault);
        }
        let subject = self.trace.with_names(&rendered.subject);
        let complete = match (rendered.kind, rendered.from) {
            (StepKind::Deliver | StepKind::Drop | StepKind::Duplicate, Some(from))
                if from != rendered.node =>
            {
                self.arrow(&mut row, rendered, &subject, from)
            }
            _ => self.mark(&mut row, rendered, &subject),
        };
        self.up[rendered.node] = rendered.up;
        let remarks = self.notes_on(rendered, &subject, complete);
        let mut remarks = remarks.into_iter();
        if let Some((remark, style)) = remarks.next() {
            row.put(self.remarks, &remark, style);
        }
        self.rows.push(row);
        for (remark, style) in remarks {
            let mut row = self.lifelines();
            row.put(self.remarks, &remark, style);
            self.rows.push(row);
        }
        self.rows.push(self.lifelines());
    }

    /// Draws the remarks that follow a step.
    fn remarks_after(&mut self, step: usize) {
        for remark in self.trace.remarks_after(step) {
            self.line(&format!("{}{remark}", " ".repeat(LEFT_MARGIN - 5)), Style::Bold);
            self.rows.push(self.lifelines());
        }
    }

    /// Returns the notes on a step: its full subject unless the label is `complete`, its choices, its
    /// changes and its events.
    fn notes_on(
        &self,
        rendered: &RenderedStep,
        subject: &str,
        complete: bool,
    ) -> Vec<(String, Style)> {
        let width = PAGE_WIDTH.saturating_sub(self.remarks).max(NOTE_WIDTH);
        let mut notes = Vec::new();
        let mut add = |text: &str, style: Style| {
            let mut lines = wrap(text, width);
            if lines.len() > NOTE_LINES {
                lines.truncate(NOTE_LINES);
                lines[NOTE_LINES - 1] = folded(&format!("{} …", lines[NOTE_LINES - 1]), width);
            }
            notes.extend(lines.into_iter().map(|line| (line, style)));
        };
        // Readers assume that sending a message was the sender's last step, so note when it was
        // not.
        let is_earlier = |sent: &usize| {
            let mut between = self.trace.steps[*sent..rendered.number - 1].iter();
            between.any(|other| other.kind != StepKind::Start)
        };
        let since = match rendered.sent_at.filter(is_earlier) {
            Some(0) => "sent at the start".to_string(),
            Some(step) => format!("sent in step {}", self.trace.number_of(step)),
            None => String::new(),
        };
        if !complete {
            add(subject, Style::Message);
        }
        if !since.is_empty() {
            add(&since, Style::Faint);
        }
        if rendered.kind == StepKind::Duplicate {
            add("duplicated in flight", Style::Faint);
        }
        match (rendered.kind, rendered.choices()) {
            (StepKind::Crash, Some(kind)) => add(kind, Style::Fault),
            (_, Some(choices)) => add(&format!("choosing {choices}"), Style::Plain),
            (_, None) => {}
        }
        for change in self.trace.changes_of(rendered) {
            // Cancelled and set timers get a line each, so that no line ends in a lone sign.
            match (change.part, &change.diff) {
                (Part::Timers, Diff::Edited { removed: Some(cancelled), added: Some(set) }) => {
                    add(&format!("timers: − {cancelled}"), Style::Plain);
                    add(&format!("timers: + {set}"), Style::Plain);
                }
                _ => add(&change.to_string(), Style::Plain),
            }
        }
        self.trace.events_of(rendered).iter().for_each(|event| add(event, Style::Bold));
        notes
    }

    /// Draws a message arrow, and returns whether its label shows the whole message.
    fn arrow(&self, row: &mut TextRow, step: &RenderedStep, subject: &str, from: usize) -> bool {
        let (Some(start), Some(end)) = (self.lines[from], self.lines[step.node]) else {
            return false;
        };
        let rightward = start < end;
        let (low, high) = (start.min(end), start.max(end));
        let style = if step.kind == StepKind::Drop { Style::Fault } else { Style::Message };
        row.put(low + 1, &"─".repeat(high - low - 1), style);
        for column in self.lines.iter().flatten().filter(|column| (low + 1..high).contains(column))
        {
            row.put(*column, "┼", Style::Faint);
        }
        row.put(start, if rightward { "├" } else { "┤" }, style);
        let head = match (step.kind, rightward) {
            (StepKind::Drop, true) => "✗ ",
            (StepKind::Drop, false) => " ✗",
            (StepKind::Duplicate, true) => "▷▷",
            (StepKind::Duplicate, false) => "◁◁",
            (_, true) => "─▶",
            (_, false) => "◀─",
        };
        row.put(if rightward { high - 2 } else { low + 1 }, head, style);
        // The label goes between the sender's line and the next one if it fits, or else along the
        // whole arrow.
        let (near, far) =
            if rightward { (low, low + self.pitch) } else { (high - self.pitch, high) };
        let name = &self.notation.name(subject);
        let text = if self.whole_messages || name.is_empty() { subject } else { name };
        let text = folded(text, high - low - ARROW_ENDS);
        let fits = columns::width(&text) + ARROW_ENDS <= self.pitch;
        let (left, right) = if fits { (near, far) } else { (low, high) };
        label(row, left, right, &text, style);
        text == subject
    }

    /// Draws a step that involves one node, and returns whether its label shows the whole subject.
    fn mark(&self, row: &mut TextRow, step: &RenderedStep, subject: &str) -> bool {
        let Some(column) = self.lines[step.node] else { return false };
        let (sign, before, style) = match step.kind {
            StepKind::Deliver => ("↩", String::new(), Style::Message),
            StepKind::Drop => ("✗", "dropped ".to_string(), Style::Fault),
            StepKind::Duplicate => ("▷", "copied ".to_string(), Style::Message),
            StepKind::Action => ("●", String::new(), Style::Message),
            StepKind::Timeout => ("⏱", String::new(), Style::Timer),
            StepKind::Input => {
                let client = step.client.as_deref().unwrap_or("client");
                ("▼", format!("{client}: "), Style::Input)
            }
            StepKind::Tick => ("◷", "tick".to_string(), Style::Timer),
            StepKind::Crash => ("✗", "crash".to_string(), Style::Fault),
            StepKind::Restart => ("↻", "restart".to_string(), Style::Fault),
            StepKind::Wiped => ("↻", "wiped".to_string(), Style::Fault),
            StepKind::Start => ("┬", String::new(), Style::Plain),
        };
        let last = self.lines.iter().flatten().max() == Some(&column);
        let room = if last { self.last - 4 } else { self.pitch - 3 };
        let (mut short, complete) = caption(subject, room.saturating_sub(before.len()));
        if !complete && self.notation.wrappers.contains(&short) {
            short = self.notation.name(subject);
        }
        // The first word of a phrase says nothing, and the notes have all of it.
        let is_phrase = subject.contains(' ') && !subject.contains(['(', '{', '[']);
        if !complete && is_phrase && step.kind == StepKind::Action && self.trace.has_nodes() {
            short.clear();
        }
        row.put(column, sign, style);
        row.put(
            column + 2,
            &folded(format!("{before}{short}").trim_end_matches([' ', ':']), room),
            style,
        );
        complete
    }

    fn footer(&mut self) {
        self.line("", Style::Plain);
        let Some(Footer { heading, lines }) = self.trace.footer() else {
            self.line(&self.trace.summary(), Style::Plain);
            return;
        };
        let lines: Vec<String> = lines.iter().flat_map(|line| wrap(line, PAGE_WIDTH - 4)).collect();
        let widest = lines.iter().map(|line| columns::width(line)).max().unwrap_or(0);
        let inside = widest.max(columns::width(&heading) + 3).max(40);
        let frame = |left: &str, right: &str, filled: &str| {
            let rest = inside + 2 - columns::width(filled);
            format!("{left}{filled}{}{right}", "═".repeat(rest))
        };
        self.line(&frame("╔", "╗", &format!("═ {heading} ")), Style::Fault);
        for line in lines {
            let mut row = TextRow::default();
            row.put(0, "║", Style::Fault);
            row.put(2, &line, Style::Plain);
            row.put(inside + 3, "║", Style::Fault);
            self.rows.push(row);
        }
        self.line(&frame("╚", "╝", ""), Style::Fault);
    }
}

/// Returns a value if it fits in `width` columns, or else its name, or nothing; and whether that is
/// the whole value.
fn caption(value: &str, width: usize) -> (String, bool) {
    let whole = Shape::parse_simplified(value).to_string();
    let forms = [whole.as_str(), head(value)];
    let text = forms.into_iter().find(|text| columns::width(text) <= width).unwrap_or_default();
    (text.to_string(), text == whole)
}

/// Centres a label between two columns, padded with spaces if there is room.
fn label(row: &mut TextRow, low: usize, high: usize, text: &str, style: Style) {
    if text.is_empty() {
        return;
    }
    let width = columns::width(text);
    let padded = if width + 6 <= high - low { format!(" {text} ") } else { text.to_string() };
    let left = low + (high - low + 1).saturating_sub(columns::width(&padded)) / 2;
    row.put(left, &padded, style);
}

#[cfg(test)]
mod tests {
    use test_support::golden::pin_lines;

    use super::*;
    use crate::explain::label::Choices;
    use crate::explain::render;
    use crate::explain::toy::{golden, scenario, two_leaders};

    #[test]
    fn diagram_matches_golden_file() {
        let trace = two_leaders();
        let names = ["amsterdam", "berlin", "copenhagen", "dublin", "edinburgh", "faro", "geneva"];
        for (name, scenario, steps) in [
            ("two-leaders.txt", scenario(3), &trace[..]),
            ("five-nodes.txt", scenario(5).names(&names), &trace[..]),
            ("nine-nodes.txt", scenario(9).names(&names), &trace[..]),
            ("another-way.txt", scenario(3), &[&trace[..2], &trace[11..]].concat()),
            ("one-node.txt", scenario(1), &trace[..1]),
            ("no-steps.txt", scenario(2), &[]),
        ] {
            golden(name, &render(&scenario, steps, None).to_text());
        }
    }

    #[test]
    fn a_caption_never_ends_in_the_middle_of_a_value() {
        let value = "Promise { round: 12, value: Some(Value(7)) }";
        for (width, expected) in [(30, "Promise"), (16, "Promise"), (6, "")] {
            assert_eq!(caption(value, width), (expected.to_string(), false));
        }
    }

    #[test]
    fn the_arrows_of_a_diagram_are_labelled_alike() {
        let mut trace = render(&scenario(3), &two_leaders(), None);
        for (long, is_whole) in [("Ask(1)", true), ("Ask { term: 1, last_index: 0 }", false)] {
            let messages = trace.steps.iter_mut().filter(|step| step.from.is_some());
            for (step, subject) in messages.zip([long, "Yes(1)"].into_iter().cycle()) {
                step.subject = subject.to_string();
            }
            let notes = Page::new(&trace).remarks;
            for line in trace.to_text().lines().filter(|line| line.contains(['├', '┤'])) {
                assert_eq!(
                    line.chars().take(notes).any(|ch| "({".contains(ch)),
                    is_whole,
                    "{line}"
                );
            }
        }
    }

    #[test]
    fn node_names_are_consistent_across_formats() {
        // These names look like ids, so renaming twice would show.
        let trace = render(&scenario(3).names(&["n1", "n2", "n3"]), &two_leaders(), None);
        pin_lines(&trace.steps_in_words()[..2]);
        for text in [trace.to_text(), trace.steps_in_words().join("\n")] {
            assert!(!text.contains("n0") && text.contains("votes: [n1]"), "{text}");
        }
        assert!(trace.to_mermaid().contains("None → Some(n3)"));
    }

    #[test]
    fn colours_change_nothing_but_colours() {
        let trace = render(&scenario(3), &two_leaders(), None);
        let coloured = trace.to_coloured_text();
        let mut plain = String::new();
        let mut rest = coloured.chars();
        while let Some(character) = rest.next() {
            match character {
                '\u{1b}' => drop(rest.by_ref().find(|c| *c == 'm')),
                character => plain.push(character),
            }
        }
        assert_eq!(plain, trace.to_text());
        assert!(coloured.len() > plain.len());
    }

    #[test]
    fn diagrams_show_the_choices_of_every_kind_of_step() {
        let plain = render(&scenario(3), &two_leaders(), None);
        assert!(plain.steps.iter().any(|step| step.kind == StepKind::Restart));
        for index in 0..plain.steps.len() {
            let mut trace = plain.clone();
            trace.steps[index].label_parts.choices = Choices::Described("Lose(4)".to_string());
            for diagram in [trace.to_text(), trace.to_mermaid(), trace.to_svg()] {
                assert!(diagram.contains("Lose(4)"), "step {index}: {diagram}");
            }
        }
    }
}
