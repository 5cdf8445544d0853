//! Exports a trace as a Mermaid sequence diagram, which READMEs, issues and wikis can render.

use std::fmt::Write;

use crate::explain::story::{Ending, Moment, StepKind, Story};
use crate::explain::text::wrap;
use crate::shape::{folded, shortened};

/// The widths at which a note and a message wrap.
const COLUMNS: usize = 44;
const MESSAGE: usize = 60;
/// The most events and changes in a note.
const EFFECTS: usize = 5;
/// The most characters of one message, event or change.
const LETTERS: usize = 400;

impl Story {
    /// Returns the steps as a [Mermaid](https://mermaid.js.org/syntax/sequenceDiagram.html)
    /// sequence diagram.
    ///
    /// Arrows are horizontal: each is placed where its message arrives, not where it was sent.
    #[inline]
    pub fn to_mermaid(&self) -> String {
        let cast = self.cast();
        let mut page = format!("sequenceDiagram\n    title {}\n", plain(&self.title()));
        let mut line = |text: String| writeln!(page, "    {text}").expect("a string takes all");
        for &node in &cast {
            let name = if self.has_nodes() { &self.nodes[node] } else { &self.model };
            line(format!("participant n{node} as {}", plain(name)));
        }
        let over = cast.first().zip(cast.last()).map(|(first, last)| format!("n{first},n{last}"));
        let over = over.unwrap_or_default();
        let between = |step: usize| {
            self.remarks_after(step).map(|remark| format!("Note over {over}: {}", plain(remark)))
        };
        between(0).for_each(&mut line);
        for moment in &self.steps {
            let breaks =
                matches!(self.ending, Ending::Breaks { step, .. } if step == moment.number);
            if breaks {
                line("rect rgba(217, 45, 32, 0.2)".to_string());
            }
            self.signals(moment).into_iter().for_each(&mut line);
            if breaks {
                line("end".to_string());
            }
            between(moment.number).for_each(&mut line);
        }
        if let Some((heading, lines)) = self.closing() {
            let lines = lines.iter().flat_map(|line| wrap(line, 2 * COLUMNS));
            let note = in_lines(std::iter::once(heading).chain(lines));
            line(format!("Note over {over}: {note}"));
        }
        page
    }

    /// Returns the lines for one step: its message arrow, if any, and a note with its effects.
    #[inline]
    fn signals(&self, moment: &Moment) -> Vec<String> {
        let (node, number) = (moment.node, self.number_of(moment.number));
        let (subject, _) = shortened(&self.named(&moment.subject), LETTERS);
        let effects = self.events_of(moment).into_iter().chain(self.changes_of(moment));
        let mut came: Vec<String> = effects.map(|line| folded(&line, LETTERS)).collect();
        if came.len() > EFFECTS {
            came.truncate(EFFECTS - 1);
            came.push("…".to_string());
        }
        let arrow = match moment.kind {
            StepKind::Deliver => Some("->>"),
            StepKind::Drop => Some("-x"),
            _ => None,
        };
        let mut signals = Vec::new();
        match (arrow, moment.from) {
            (Some(arrow), Some(from)) => {
                let said = in_lines(wrap(&format!("{number}. {subject}"), MESSAGE));
                signals.push(format!("n{from}{arrow}n{node}: {said}"));
            }
            _ => came.insert(0, format!("{number}. {}", folded(&self.label_of(moment), LETTERS))),
        }
        if !came.is_empty() {
            let lines = came.iter().flat_map(|line| wrap(line, COLUMNS));
            signals.push(format!("Note over n{node}: {}", in_lines(lines)));
        }
        signals
    }
}

fn in_lines(lines: impl IntoIterator<Item = String>) -> String {
    let lines: Vec<String> = lines.into_iter().map(|line| plain(line.trim())).collect();
    lines.join("<br/>")
}

/// Escapes the characters that are special in Mermaid or HTML.
fn plain(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '#' | ';' | '<' | '>' | '&' | '%' | '"' | '$' | '\\' => {
                safe.push_str(&format!("#{};", u32::from(character)));
            }
            other if other.is_control() => safe.push(' '),
            other => safe.push(other),
        }
    }
    safe
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::tell;
    use crate::explain::toy::{golden, scenario, two_leaders};

    #[test]
    fn a_sequence_diagram_is_written_as_it_was() {
        golden("two-leaders.mmd", &tell(&scenario(3), &two_leaders(), None).to_mermaid());
    }

    #[test]
    fn long_values_wrap_instead_of_being_cut_off() {
        let mut story = tell(&scenario(3), &two_leaders(), None);
        story.steps[0].changes = vec![format!("log: [] → [{}last]", "entry, ".repeat(12))];
        assert!(story.to_mermaid().contains("last]"));
    }

    #[test]
    fn no_text_ends_its_line_or_begins_a_tag() {
        for (text, expected) in [
            ("a; b # c", "a#59; b #35; c"),
            ("<script>%%{x}", "#60;script#62;#37;#37;{x}"),
            ("two\nlines", "two lines"),
        ] {
            assert_eq!(plain(text), expected);
        }
    }
}
