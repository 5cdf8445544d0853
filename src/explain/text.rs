//! The space-time diagram as text: one column per node, time downward, and notes on the right.

use crate::explain::story::{Ending, Moment, StepKind, Story};
use crate::shape::{folded, shortened};

/// The page width. Only large clusters exceed it.
const PAGE: usize = 100;
/// The column of the first node's line, leaving room for the step number and half a name.
const FIRST: usize = 11;
/// The room for marks after the last node's line.
const LAST: usize = 14;
/// The same for a transition system.
const ACTION: usize = 36;
/// The minimum width of the notes.
const REMARKS: usize = 32;
/// The most lines for one note. Only values of several hundred characters are cut off.
const NOTE_LINES: usize = 12;
/// The minimum and maximum distance between two nodes' lines.
const PITCH: (usize, usize) = (8, 24);

/// The style of a character in coloured output.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Ink {
    Plain,
    Faint,
    Strong,
    Message,
    Timer,
    Input,
    Fault,
}

impl Ink {
    /// Returns the parameters of its ANSI escape sequence (ECMA-48, "SGR").
    fn code(self) -> &'static str {
        match self {
            Ink::Plain => "0",
            Ink::Faint => "0;2",
            Ink::Strong => "0;1",
            Ink::Message => "0;36",
            Ink::Timer => "0;33",
            Ink::Input => "0;32",
            Ink::Fault => "0;1;31",
        }
    }
}

/// One line of output, which can be written at any column.
#[derive(Clone, Default)]
struct TextRow(Vec<(char, Ink)>);

impl TextRow {
    fn put(&mut self, column: usize, text: &str, ink: Ink) {
        for (at, character) in (column..).zip(text.chars()) {
            if at >= self.0.len() {
                self.0.resize(at + 1, (' ', Ink::Plain));
            }
            self.0[at] = (character, ink);
        }
    }

    fn write(&self, colour: bool, page: &mut String) {
        let blank = |(character, _): &&(char, Ink)| *character == ' ';
        let length = self.0.len() - self.0.iter().rev().take_while(blank).count();
        let mut current = Ink::Plain;
        for &(character, ink) in &self.0[..length] {
            if colour && ink != current && character != ' ' {
                page.push_str(&format!("\u{1b}[{}m", ink.code()));
                current = ink;
            }
            page.push(character);
        }
        if current != Ink::Plain {
            page.push_str("\u{1b}[0m");
        }
        page.push('\n');
    }
}

impl Story {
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
        page.between(0);
        for moment in &self.steps {
            page.moment(moment);
            page.between(moment.number);
        }
        page.closing();
        let mut text = String::new();
        page.rows.iter().for_each(|row| row.write(colour, &mut text));
        text
    }
}

struct Page<'a> {
    story: &'a Story,
    /// The column of each node's line, or `None` if the node is not drawn.
    lines: Vec<Option<usize>>,
    pitch: usize,
    /// The room for marks after the last node's line.
    last: usize,
    remarks: usize,
    up: Vec<bool>,
    rows: Vec<TextRow>,
}

impl<'a> Page<'a> {
    fn new(story: &'a Story) -> Self {
        let cast = story.cast();
        let gaps = cast.len().saturating_sub(1).max(1);
        let pitch = ((PAGE - FIRST - LAST - REMARKS) / gaps).clamp(PITCH.0, PITCH.1);
        let mut lines = vec![None; story.nodes.len()];
        for (place, &node) in cast.iter().enumerate() {
            lines[node] = Some(FIRST + place * pitch);
        }
        // A transition system has a single line, so its actions get more room.
        let last = if story.has_nodes() { LAST } else { ACTION };
        let remarks = FIRST + (cast.len().max(1) - 1) * pitch + last;
        let up = (0..story.nodes.len()).map(|node| !story.down.contains(&node)).collect();
        Page { story, lines, pitch, last, remarks, up, rows: Vec::new() }
    }

    fn line(&mut self, text: &str, ink: Ink) {
        let mut row = TextRow::default();
        row.put(0, text, ink);
        self.rows.push(row);
    }

    fn heading(&mut self) {
        self.line(&self.story.title(), Ink::Strong);
        self.line(&self.story.summary(), Ink::Plain);
        if let Some((steps, stands_for)) = &self.story.prefix {
            self.line(&format!("steps 1 to {steps} lead to: {stands_for}"), Ink::Faint);
        }
        if let Some(absent) = self.story.absent() {
            wrap(&absent, PAGE).iter().for_each(|line| self.line(line, Ink::Faint));
        }
        self.line("", Ink::Plain);
        if !self.story.has_nodes() {
            return;
        }
        let names = self.lines.iter().zip(&self.story.nodes);
        let names = names.filter_map(|(column, name)| Some(((*column)?, name.as_str())));
        let names: Vec<(usize, &str)> = names.collect();
        // A box takes five columns more than its name.
        let fits = |(_, name): &(usize, &str)| name.chars().count() + 5 <= self.pitch;
        let rows = match names.iter().all(fits) {
            true => self.boxes(&names),
            false => self.staggered(&names),
        };
        self.rows.extend(rows);
    }

    /// Draws the names in boxes.
    fn boxes(&self, names: &[(usize, &str)]) -> Vec<TextRow> {
        let mut rows = vec![TextRow::default(); 3];
        for (column, name) in names {
            let name = folded(name, 2 * FIRST - 3);
            let width = name.chars().count() + 2;
            let left = column - width.div_ceil(2);
            let bar = |width: usize| "─".repeat(width);
            rows[0].put(left, &format!("┌{}┐", bar(width)), Ink::Plain);
            rows[1].put(left, &format!("│ {name} │"), Ink::Plain);
            rows[1].put(left + 2, &name, Ink::Strong);
            rows[2].put(left, &format!("└{}┘", bar(width)), Ink::Plain);
            rows[2].put(*column, "┬", Ink::Plain);
        }
        rows
    }

    /// Draws names that are too long for boxes on two alternating rows.
    fn staggered(&self, names: &[(usize, &str)]) -> Vec<TextRow> {
        let mut rows = vec![TextRow::default(), TextRow::default(), self.lifelines()];
        for (place, (column, name)) in names.iter().enumerate() {
            let room = 2 * self.pitch - 3;
            let room = if place == 0 { room.min(2 * FIRST) } else { room };
            let name = folded(name, room);
            if place % 2 == 0 {
                rows[1].put(*column, "│", Ink::Faint);
            }
            let left = column - name.chars().count() / 2;
            rows[place % 2].put(left, &name, Ink::Strong);
        }
        rows
    }

    /// Returns a row with only the nodes' lines.
    fn lifelines(&self) -> TextRow {
        let mut row = TextRow::default();
        for (node, column) in self.lines.iter().enumerate() {
            if let Some(column) = *column {
                row.put(column, if self.up[node] { "│" } else { "┊" }, Ink::Faint);
            }
        }
        row
    }

    fn moment(&mut self, moment: &Moment) {
        let mut row = self.lifelines();
        let number = moment.number;
        row.put(0, &format!("{:>4}", self.story.number_of(number)), Ink::Faint);
        if matches!(&self.story.ending, Ending::Breaks { step, .. } if *step == number) {
            row.put(5, "✗", Ink::Fault);
        }
        let subject = self.story.named(&moment.subject);
        let whole = match (moment.kind, moment.from) {
            (StepKind::Deliver | StepKind::Drop | StepKind::Duplicate, Some(from))
                if from != moment.node =>
            {
                self.arrow(&mut row, moment, &subject, from)
            }
            _ => self.mark(&mut row, moment, &subject),
        };
        self.up[moment.node] = moment.up;
        let remarks = self.remarks_on(moment, &subject, whole);
        let mut remarks = remarks.into_iter();
        if let Some((remark, ink)) = remarks.next() {
            row.put(self.remarks, &remark, ink);
        }
        self.rows.push(row);
        for (remark, ink) in remarks {
            let mut row = self.lifelines();
            row.put(self.remarks, &remark, ink);
            self.rows.push(row);
        }
        self.rows.push(self.lifelines());
    }

    /// Draws the remarks that follow a step.
    fn between(&mut self, step: usize) {
        for remark in self.story.remarks_after(step) {
            self.line(&format!("{}{remark}", " ".repeat(FIRST - 5)), Ink::Strong);
            self.rows.push(self.lifelines());
        }
    }

    /// Returns the notes on a step: its full subject unless the label is `whole`, its changes and
    /// its events.
    fn remarks_on(&self, moment: &Moment, subject: &str, whole: bool) -> Vec<(String, Ink)> {
        let width = PAGE.saturating_sub(self.remarks).max(REMARKS);
        let mut said = Vec::new();
        let mut say = |text: &str, ink: Ink| {
            let mut lines = wrap(text, width);
            if lines.len() > NOTE_LINES {
                lines.truncate(NOTE_LINES);
                lines[NOTE_LINES - 1] = folded(&format!("{} …", lines[NOTE_LINES - 1]), width);
            }
            said.extend(lines.into_iter().map(|line| (line, ink)));
        };
        // Readers assume that sending a message was the sender's last step, so note when it was
        // not.
        let busy = |sent: &usize| {
            let mut between = self.story.steps[*sent..moment.number - 1].iter();
            between.any(|other| Some(other.node) == moment.from)
        };
        let since = match moment.sent_at.filter(busy) {
            Some(0) => "sent at the start".to_string(),
            Some(step) => format!("sent in step {}", self.story.number_of(step)),
            None => String::new(),
        };
        if !whole {
            say(subject, Ink::Message);
        }
        if !since.is_empty() {
            say(&since, Ink::Faint);
        }
        if moment.kind == StepKind::Duplicate {
            say("duplicated in flight", Ink::Faint);
        }
        if moment.kind == StepKind::Crash
            && let Some((_, kind)) = moment.label.split_once("(choosing ")
        {
            say(kind.trim_end_matches(')'), Ink::Fault);
        }
        for change in self.story.changes_of(moment) {
            // Cancelled and set timers get a line each, so that no line ends in a lone sign.
            match change.split_once("] + [").filter(|_| change.starts_with("timers: − [")) {
                Some((cancelled, set)) => {
                    say(&format!("{cancelled}]"), Ink::Plain);
                    say(&format!("timers: + [{set}"), Ink::Plain);
                }
                None => say(&change, Ink::Plain),
            }
        }
        self.story.events_of(moment).iter().for_each(|event| say(event, Ink::Strong));
        said
    }

    /// Draws a message arrow, and returns whether its label shows the whole message.
    fn arrow(&self, row: &mut TextRow, moment: &Moment, subject: &str, from: usize) -> bool {
        let (Some(start), Some(end)) = (self.lines[from], self.lines[moment.node]) else {
            return false;
        };
        let rightward = start < end;
        let (low, high) = (start.min(end), start.max(end));
        let ink = if moment.kind == StepKind::Drop { Ink::Fault } else { Ink::Message };
        row.put(low + 1, &"─".repeat(high - low - 1), ink);
        for column in self.lines.iter().flatten().filter(|column| (low + 1..high).contains(column))
        {
            row.put(*column, "┼", Ink::Faint);
        }
        row.put(start, if rightward { "├" } else { "┤" }, ink);
        let head = match (moment.kind, rightward) {
            (StepKind::Drop, true) => "✗ ",
            (StepKind::Drop, false) => " ✗",
            (StepKind::Duplicate, true) => "▷▷",
            (StepKind::Duplicate, false) => "◁◁",
            (_, true) => "─▶",
            (_, false) => "◀─",
        };
        row.put(if rightward { high - 2 } else { low + 1 }, head, ink);
        // The label goes between the sender's line and the next one if it fits, or else along the
        // whole arrow.
        let (near, far) =
            if rightward { (low, low + self.pitch) } else { (high - self.pitch, high) };
        let room = |low: usize, high: usize| (high - low).saturating_sub(4);
        let (short, whole) = caption(subject, room(near, far));
        if whole || high - low == self.pitch {
            label(row, near, far, &short, ink);
            return whole;
        }
        let (short, whole) = caption(subject, room(low, high));
        label(row, low, high, &short, ink);
        whole
    }

    /// Draws a step that involves one node, and returns whether its label shows the whole subject.
    fn mark(&self, row: &mut TextRow, moment: &Moment, subject: &str) -> bool {
        let Some(column) = self.lines[moment.node] else { return false };
        let (sign, before, ink) = match moment.kind {
            StepKind::Deliver => ("↩", String::new(), Ink::Message),
            StepKind::Drop => ("✗", "dropped ".to_string(), Ink::Fault),
            StepKind::Duplicate => ("▷", "copied ".to_string(), Ink::Message),
            StepKind::Action => ("●", String::new(), Ink::Message),
            StepKind::Timeout => ("⏱", String::new(), Ink::Timer),
            StepKind::Input => {
                let client = moment.client.as_deref().unwrap_or("client");
                ("▼", format!("{client}: "), Ink::Input)
            }
            StepKind::Tick => ("◷", "tick".to_string(), Ink::Timer),
            StepKind::Crash => ("✗", "crash".to_string(), Ink::Fault),
            StepKind::Restart => ("↻", "restart".to_string(), Ink::Fault),
            StepKind::Wiped => ("↻", "wiped".to_string(), Ink::Fault),
            StepKind::Start => ("┬", String::new(), Ink::Plain),
        };
        let last = self.lines.iter().flatten().max() == Some(&column);
        let room = if last { self.last - 4 } else { self.pitch - 3 };
        let (short, whole) = caption(subject, room.saturating_sub(before.len()));
        row.put(column, sign, ink);
        row.put(
            column + 2,
            &folded(format!("{before}{short}").trim_end_matches([' ', ':']), room),
            ink,
        );
        whole
    }

    fn closing(&mut self) {
        self.line("", Ink::Plain);
        let Some((heading, lines)) = self.story.closing() else {
            self.line(&self.story.summary(), Ink::Plain);
            return;
        };
        let lines: Vec<String> = lines.iter().flat_map(|line| wrap(line, PAGE - 4)).collect();
        let widest = lines.iter().map(|line| line.chars().count()).max().unwrap_or(0);
        let inside = widest.max(heading.chars().count() + 3).max(40);
        let frame = |left: &str, right: &str, filled: &str| {
            let rest = inside + 2 - filled.chars().count();
            format!("{left}{filled}{}{right}", "═".repeat(rest))
        };
        self.line(&frame("╔", "╗", &format!("═ {heading} ")), Ink::Fault);
        for line in lines {
            let mut row = TextRow::default();
            row.put(0, "║", Ink::Fault);
            row.put(2, &line, Ink::Plain);
            row.put(inside + 3, "║", Ink::Fault);
            self.rows.push(row);
        }
        self.line(&frame("╚", "╝", ""), Ink::Fault);
    }
}

/// Shortens a value to `width` columns without cutting through a word, and returns whether nothing
/// was lost. If the values of its fields do not fit, only its name is left, or nothing.
fn caption(value: &str, width: usize) -> (String, bool) {
    let (short, whole) = shortened(value, width);
    if whole || !short.ends_with('…') {
        return (short, whole);
    }
    let name = value.split(['(', '{', '[', ' ']).next().unwrap_or_default();
    (if name.chars().count() <= width { name.to_string() } else { String::new() }, false)
}

/// Centres a label between two columns, padded with spaces if there is room.
fn label(row: &mut TextRow, low: usize, high: usize, text: &str, ink: Ink) {
    if text.is_empty() {
        return;
    }
    let width = text.chars().count();
    let padded = if width + 6 <= high - low { format!(" {text} ") } else { text.to_string() };
    let left = low + (high - low + 1).saturating_sub(padded.chars().count()) / 2;
    row.put(left, &padded, ink);
}

/// Wraps `text` at `width`, at spaces where possible. Continuation lines are indented.
pub(super) fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines = Vec::new();
    let indented = (text.len() - text.trim_start().len()).min(width / 2);
    let indent = (indented + 2).min(width / 2);
    let mut line = " ".repeat(indented);
    let mut empty = true;
    for word in text.split_whitespace() {
        let mut word: Vec<char> = word.chars().collect();
        let used = line.chars().count();
        if !empty && used + 1 + word.len() > width {
            lines.push(std::mem::replace(&mut line, " ".repeat(indent)));
            empty = true;
        }
        while word.len() > width.saturating_sub(indent).max(1) {
            let rest = word.split_off(width.saturating_sub(indent).max(1));
            line.extend(word);
            lines.push(std::mem::replace(&mut line, " ".repeat(indent)));
            word = rest;
        }
        if !empty {
            line.push(' ');
        }
        line.extend(word);
        empty = false;
    }
    lines.push(line);
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::tell;
    use crate::explain::toy::{golden, scenario, two_leaders};

    #[test]
    fn a_diagram_is_drawn_as_it_was() {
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
            golden(name, &tell(&scenario, steps, None).to_text());
        }
    }

    #[test]
    fn a_caption_never_ends_in_the_middle_of_a_value() {
        let value = "Promise { round: 12, value: Some(Value(7)) }";
        for (width, expected) in [(30, "Promise(12, Some(Value(7)))"), (16, "Promise"), (6, "")] {
            assert_eq!(caption(value, width), (expected.to_string(), false));
        }
    }

    #[test]
    fn every_format_calls_a_node_by_one_name() {
        // These names look like ids, so renaming twice would show.
        let story = tell(&scenario(3).names(&["n1", "n2", "n3"]), &two_leaders(), None);
        let first = &story.steps_in_words()[0];
        assert!(first.contains("n1: timeout") && first.contains("Some(n1)"), "{first}");
        assert!(story.steps_in_words()[1].contains("n1: deliver Ping from n3"));
        for text in [story.to_text(), story.steps_in_words().join("\n")] {
            assert!(!text.contains("n0") && text.contains("votes: [n1]"), "{text}");
        }
        assert!(story.to_mermaid().contains("None → Some(n3)"));
    }

    #[test]
    fn colours_change_nothing_but_colours() {
        let story = tell(&scenario(3), &two_leaders(), None);
        let coloured = story.to_coloured_text();
        let mut plain = String::new();
        let mut rest = coloured.chars();
        while let Some(character) = rest.next() {
            match character {
                '\u{1b}' => drop(rest.by_ref().find(|c| *c == 'm')),
                character => plain.push(character),
            }
        }
        assert_eq!(plain, story.to_text());
        assert!(coloured.len() > plain.len());
    }

    #[test]
    fn lines_are_as_narrow_as_asked_for_whatever_they_say() {
        for text in ["", "a", "several words of a sentence", &"x".repeat(50), "  indented words"] {
            for width in 4..20 {
                let lines = wrap(text, width);
                assert!(lines.iter().all(|line| line.chars().count() <= width), "{lines:?}");
                let letters = |text: &str| text.replace(' ', "");
                assert_eq!(letters(&lines.concat()), letters(text));
            }
        }
    }
}
