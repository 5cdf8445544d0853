//! Exports a trace as a Mermaid sequence diagram, which READMEs, issues and wikis can render.

use std::fmt::Write;

use crate::explain::ending::Footer;
use crate::explain::rendered::{Ending, RenderedStep, RenderedTrace, StepKind};
use crate::util::columns::{folded, wrap};
use crate::util::words::to_strings;

/// The widths at which a note and a message wrap.
const NOTE_WIDTH: usize = 44;
const MESSAGE_WIDTH: usize = 60;
/// The most events and changes in a note.
const MAX_EFFECTS: usize = 5;
/// The most columns of one message, event or change.
const MAX_CHARS: usize = 400;

impl RenderedTrace {
    /// Returns the steps as a [Mermaid](https://mermaid.js.org/syntax/sequenceDiagram.html)
    /// sequence diagram.
    ///
    /// Arrows are horizontal: each is placed where its message arrives, not where it was sent.
    #[inline]
    pub fn to_mermaid(&self) -> String {
        let visible = self.visible_nodes();
        let mut page = format!("sequenceDiagram\n    title {}\n", escape(&self.title()));
        let mut line = |text: String| writeln!(page, "    {text}").expect("a string takes all");
        for &node in &visible {
            let name = if self.has_nodes() { &self.nodes[node] } else { &self.model };
            line(format!("participant n{node} as {}", escape(name)));
        }
        let over =
            visible.first().zip(visible.last()).map(|(first, last)| format!("n{first},n{last}"));
        let over = over.unwrap_or_default();
        let remarks = |step: usize| {
            self.remarks_after(step).map(|remark| format!("Note over {over}: {}", escape(remark)))
        };
        remarks(0).for_each(&mut line);
        for rendered in &self.steps {
            let violates =
                matches!(self.ending, Ending::Breaks { step, .. } if step == rendered.number);
            if violates {
                line("rect rgba(217, 45, 32, 0.2)".to_string());
            }
            self.signals(rendered).into_iter().for_each(&mut line);
            if violates {
                line("end".to_string());
            }
            remarks(rendered.number).for_each(&mut line);
        }
        if let Some(Footer { heading, lines }) = self.footer() {
            let lines = lines.iter().flat_map(|line| wrap(line, 2 * NOTE_WIDTH));
            let note = join_lines(std::iter::once(heading).chain(lines));
            line(format!("Note over {over}: {note}"));
        }
        page
    }

    /// Returns the lines for one step: its message arrow, if any, and a note with its effects.
    #[inline]
    fn signals(&self, step: &RenderedStep) -> Vec<String> {
        let node = step.node;
        let number = self.number_of(step.number);
        let subject = folded(&self.with_names(&step.subject), MAX_CHARS);
        let effects = self.events_of(step).into_iter().chain(to_strings(&self.changes_of(step)));
        let mut notes: Vec<String> = effects.map(|line| folded(&line, MAX_CHARS)).collect();
        if notes.len() > MAX_EFFECTS {
            notes.truncate(MAX_EFFECTS - 1);
            notes.push("…".to_string());
        }
        let arrow = match step.kind {
            StepKind::Deliver => Some("->>"),
            StepKind::Drop => Some("-x"),
            _ => None,
        };
        let mut signals = Vec::new();
        match (arrow, step.from) {
            (Some(arrow), Some(from)) => {
                let label = join_lines(wrap(&format!("{number}. {subject}"), MESSAGE_WIDTH));
                signals.push(format!("n{from}{arrow}n{node}: {label}"));
                notes.splice(..0, step.choices().map(|choices| format!("choosing {choices}")));
            }
            _ => notes.insert(0, format!("{number}. {}", folded(&self.label_of(step), MAX_CHARS))),
        }
        if !notes.is_empty() {
            let lines = notes.iter().flat_map(|line| wrap(line, NOTE_WIDTH));
            signals.push(format!("Note over n{node}: {}", join_lines(lines)));
        }
        signals
    }
}

fn join_lines(lines: impl IntoIterator<Item = String>) -> String {
    let lines: Vec<String> = lines.into_iter().map(|line| escape(line.trim())).collect();
    lines.join("<br/>")
}

/// Escapes the characters that are special in Mermaid or HTML.
fn escape(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '#' | ';' | '<' | '>' | '&' | '%' | '"' | '$' | '\\' => {
                safe.push_str(&format!("#{};", u32::from(character)));
            }
            // A browser would collapse it.
            ' ' if safe.ends_with(' ') || safe.ends_with("#160;") => safe.push_str("#160;"),
            other if other.is_control() => safe.push(' '),
            other => safe.push(other),
        }
    }
    safe
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::render;
    use crate::explain::toy::{golden, rendered_step, scenario, two_leaders};

    #[test]
    fn sequence_diagram_matches_golden_file() {
        golden("two-leaders.mmd", &render(&scenario(3), &two_leaders(), None).to_mermaid());
    }

    #[test]
    fn long_values_wrap_instead_of_being_cut_off() {
        let mut trace = render(&scenario(3), &two_leaders(), None);
        let log = format!("[{}last]", "entry, ".repeat(12));
        trace.steps[0].diffs = rendered_step("", "None", &log).diffs;
        assert!(trace.to_mermaid().contains("last]"));
    }

    #[test]
    fn special_characters_are_escaped() {
        for (text, expected) in [
            ("a; b # c", "a#59; b #35; c"),
            ("<script>%%{x}", "#60;script#62;#37;#37;{x}"),
            ("two\nlines", "two lines"),
            ("a   b", "a #160;#160;b"),
        ] {
            assert_eq!(escape(text), expected);
        }
    }
}
