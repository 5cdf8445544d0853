//! Formats the result of a default check that passes.

use crate::check::Warnings;
use crate::check::summary::Summary;
use crate::scenario::facts::Note;
use crate::testing::Warning;
use crate::testing::files::warnings_folder;
use crate::util::columns::wrap;

/// The width of a line, and of the column of its label.
const WIDTH: usize = 100;
const LABEL_WIDTH: usize = 12;

#[derive(Clone, Debug)]
pub(super) struct PassReport {
    pub(super) summary: Summary,
    /// The bounds and assumptions of the scenario.
    pub(super) bounds: Vec<String>,
    /// The settings that look further.
    pub(super) further: Vec<String>,
    /// Whether a known violation has occurred.
    pub(super) has_known: bool,
    pub(super) warnings: Warnings,
    pub(super) denies_warnings: bool,
}

impl PassReport {
    /// Returns whether there is a warning, or one may have been missed.
    pub(super) fn has_warnings(&self) -> bool {
        !self.warnings.found.is_empty() || !self.warnings.unfinished.is_empty()
    }

    /// Returns the first lines, and saves the traces that they name.
    pub(super) fn result_and_warnings(&self, name: &str, holds: bool) -> String {
        let result = if holds { "holds" } else { "no violation found, but no complete proof" };
        let except = if self.has_known { ", apart from known violations" } else { "" };
        let help = self.warnings.found.first().map(|warning| {
            format!(
                "to accept a warning: check_using(&CheckOptions::new().allow(\"{}\"))",
                warning.kind()
            )
        });
        format!("{name}{except}: {result}\n{}", describe_warnings(&self.warnings, help))
    }

    /// Returns the other lines: what was covered and what was not, the assumptions, and advice.
    pub(super) fn coverage(&self, notes: &[Note]) -> String {
        let Summary { proved, sampled, assumptions, replaced, grows_forever, .. } = &self.summary;
        let mut text = String::new();
        for (label, lines) in [("proved", proved), ("sampled", sampled)] {
            if lines.is_empty() {
                add_row(&mut text, label, "nothing");
            }
            lines.iter().for_each(|line| add_row(&mut text, label, line));
        }
        if !self.warnings.tried.is_empty() {
            add_row(
                &mut text,
                "tried",
                &format!("short checks of {}", self.warnings.tried.join("; ")),
            );
        }

        let is_new = |note: &&Note| !replaced.contains(note) && !assumptions.contains(note);
        let (advice, notes): (Vec<&Note>, Vec<&Note>) =
            notes.iter().filter(is_new).partition(|note| matches!(note, Note::Advice(_)));
        let (unexercised, others): (Vec<&Note>, Vec<&Note>) =
            notes.into_iter().partition(|note| note.is_about_unexercised());
        unexercised.iter().for_each(|note| add_row(&mut text, "note", &note.to_string()));
        add_row(&mut text, "scenario", &self.bounds.join("; "));
        for note in assumptions.iter().chain(others) {
            add_row(&mut text, "note", &note.to_string());
        }

        for advice in advice.iter().filter(|_| *grows_forever).map(ToString::to_string) {
            let mut lines = advice.lines();
            let first = lines.next().unwrap_or_default();
            add_row(&mut text, "bounds", &format!("no budget can end this search; {first}"));
            lines.for_each(|code| add_unwrapped(&mut text, code));
        }
        add_row(&mut text, "further", &self.further.join("\n"));
        text
    }
}

/// Returns the rows of the warnings, and saves the traces that they name.
pub(super) fn describe_warnings(warnings: &Warnings, help: Option<String>) -> String {
    let mut text = String::new();
    warnings.found.iter().for_each(|warning| add_warning(&mut text, warning));
    help.iter().for_each(|help| add_row(&mut text, "help", help));
    warnings.unfinished.iter().for_each(|sentence| add_row(&mut text, "note", sentence));
    text
}

fn add_warning(text: &mut String, warning: &Warning) {
    add_row(text, "warning", &warning.to_string());
    match warning.save(warnings_folder()) {
        Ok(None) => {}
        Ok(Some(path)) => {
            let listing = path.with_extension("txt");
            add_unwrapped(text, &format!("trace: {}, and .svg and .json", listing.display()));
        }
        Err(error) => add_unwrapped(text, &format!("its trace was not saved: {error}")),
    }
}

fn add_row(text: &mut String, label: &str, content: &str) {
    let mut label = format!("  {label}:");
    for line in content.lines().flat_map(|line| wrap(line.trim(), WIDTH - LABEL_WIDTH)) {
        let line = line.trim_start();
        *text += &format!("{:LABEL_WIDTH$}{line}\n", std::mem::take(&mut label));
    }
}

/// Continues a row with code or a path, which a line break would spoil.
fn add_unwrapped(text: &mut String, line: &str) {
    *text += &format!("{:LABEL_WIDTH$}{}\n", "", line.trim_start());
}
