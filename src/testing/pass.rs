//! Formats the result of a default check that passes.

use crate::check::summary::Summary;
use crate::explain::text::wrap;
use crate::scenario::facts::Note;

/// The width of a line, and of the column of its label.
const WIDTH: usize = 100;
const LABEL_WIDTH: usize = 12;

#[derive(Clone, Debug)]
pub(super) struct PassReport {
    pub(super) summary: Summary,
    /// The bounds and assumptions of the scenario.
    pub(super) bounds: Vec<String>,
    /// How to look further if there is no proof.
    pub(super) further: String,
    /// Whether a known violation has occurred.
    pub(super) has_known: bool,
}

impl PassReport {
    pub(super) fn render(&self, name: &str, holds: bool, notes: &[Note]) -> String {
        let Summary { proved, sampled, assumptions, replaced } = &self.summary;
        let result = if holds { "holds" } else { "no violation found, but no complete proof" };
        let except = if self.has_known { ", apart from known violations" } else { "" };
        let mut text = format!("{name}{except}: {result}\n");

        for (label, lines) in [("proved", proved), ("sampled", sampled)] {
            if lines.is_empty() {
                add_row(&mut text, label, "nothing");
            }
            lines.iter().for_each(|line| add_row(&mut text, label, line));
        }
        add_row(&mut text, "scenario", &self.bounds.join("; "));
        let is_new = |note: &&Note| {
            !matches!(note, Note::Advice(_))
                && !replaced.contains(note)
                && !assumptions.contains(note)
        };
        for note in assumptions.iter().chain(notes.iter().filter(is_new)) {
            add_row(&mut text, "note", &note.to_string());
        }
        if !holds {
            add_row(&mut text, "further", &self.further);
        }
        text
    }
}

fn add_row(text: &mut String, label: &str, content: &str) {
    let mut label = format!("  {label}:");
    for line in content.lines().flat_map(|line| wrap(line.trim(), WIDTH - LABEL_WIDTH)) {
        let line = line.trim_start();
        *text += &format!("{:LABEL_WIDTH$}{line}\n", std::mem::take(&mut label));
    }
}
