//! Formats reports as text: one module for each kind of report, and the [`Page`] that they share.

pub(crate) mod bugs;
pub(crate) mod catalog;
pub(crate) mod check;
pub(crate) mod command;
pub(crate) mod counterexample;
pub(crate) mod coverage;
pub(crate) mod explore;
#[cfg(feature = "dev-tools")]
pub(crate) mod hits;
#[cfg(feature = "histories")]
pub(crate) mod isolation;
#[cfg(feature = "histories")]
pub(crate) mod linearize;
pub(crate) mod measures;
pub(crate) mod numbers;
#[cfg(feature = "dev-tools")]
pub(crate) mod pages;
pub(crate) mod replay;
pub(crate) mod report;
pub(crate) mod shrink;
pub(crate) mod simulate;
#[cfg(feature = "histories")]
mod timeline;

use splitbrain::Verdict;
use splitbrain::catalog::Parameter;
use splitbrain::explain::Story;
use splitbrain::report::SystemReport;
pub(crate) use splitbrain::report::wording;

/// The width of a page.
const WIDTH: usize = 100;
/// The width of a label, including the gap after it.
const LABEL: usize = 14;
/// The indentation of a label.
const INDENT: usize = 2;

/// How to print the report of an exploration or a simulation.
pub(crate) struct Style {
    /// The program's name, for commands that can be pasted.
    pub(crate) program: &'static str,
    /// Whether `--details` was given.
    pub(crate) details: bool,
    /// The model's parameters, with their defaults.
    pub(crate) parameters: &'static [Parameter],
}

/// A report under construction: headlines and labelled rows.
pub struct Page {
    text: String,
    colour: bool,
}

/// The colour of a headline.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mood {
    /// A check holds.
    Good,
    /// A check is violated.
    Bad,
    /// A check is inconclusive or vacuous.
    Unsure,
    /// A heading without a verdict.
    Plain,
}

impl Page {
    /// Creates an empty page.
    pub fn new(colour: bool) -> Page {
        Page { text: String::new(), colour }
    }

    /// Returns the text.
    pub fn done(self) -> String {
        self.text
    }

    /// Returns the text so far.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Appends a highlighted line.
    pub fn headline(&mut self, mood: Mood, text: &str) {
        self.line(&self.paint(mood, text));
    }

    /// Returns `text` highlighted, if the page has colours.
    fn paint(&self, mood: Mood, text: &str) -> String {
        let code = match mood {
            Mood::Good => "1;32",
            Mood::Bad => "1;31",
            Mood::Unsure => "1;33",
            Mood::Plain => "1",
        };
        if self.colour { format!("\u{1b}[{code}m{text}\u{1b}[0m") } else { text.to_string() }
    }

    /// Appends a line.
    pub fn line(&mut self, text: &str) {
        self.text.push_str(text);
        self.text.push('\n');
    }

    /// Appends a blank line, unless there is one already.
    pub fn gap(&mut self) {
        if !self.text.is_empty() && !self.text.ends_with("\n\n") {
            self.text.push('\n');
        }
    }

    /// Appends preformatted text.
    pub fn block(&mut self, text: &str) {
        if !text.is_empty() {
            self.text.push_str(text.trim_end_matches('\n'));
            self.text.push('\n');
        }
    }

    /// Appends a label and its wrapped text, unless the text is empty.
    pub fn row(&mut self, label: &str, text: &str) {
        self.row_of(LABEL, label, text);
    }

    /// Appends a label and a list. Lines break between items where possible.
    pub fn list(&mut self, label: &str, items: &[String], separator: &str) {
        self.list_of(LABEL, label, items, separator);
    }

    /// Like [`list`](Page::list), with a label that is `columns` wide.
    fn list_of(&mut self, columns: usize, label: &str, items: &[String], separator: &str) {
        let margin = INDENT + columns;
        let mut lines: Vec<String> = Vec::new();
        for (place, item) in items.iter().enumerate() {
            let last = place + 1 == items.len();
            let item = format!("{item}{}", if last { "" } else { separator });
            let needed = item.trim_end().chars().count();
            match lines.last_mut() {
                Some(line) if margin + line.chars().count() + needed <= WIDTH => {
                    line.push_str(&item);
                }
                Some(_) | None => lines.push(item),
            }
        }
        let mut label = label;
        for line in lines {
            self.row_of(columns, label, line.trim_end());
            label = "";
        }
    }

    /// Appends a label and a text that is never wrapped, so that it can be pasted.
    pub fn whole_row(&mut self, label: &str, text: &str) {
        self.line(&format!("{:INDENT$}{label:<LABEL$}{text}", ""));
    }

    /// Like [`row`](Page::row), with a label that is `columns` wide.
    pub fn row_of(&mut self, columns: usize, label: &str, text: &str) {
        if text.is_empty() {
            return;
        }
        let margin = INDENT + columns;
        let mut first = format!("{:INDENT$}{label:<columns$}", "");
        for line in wrapped(text, WIDTH.saturating_sub(margin)) {
            self.line(&format!("{first}{line}"));
            first = " ".repeat(margin);
        }
    }

    /// Appends a table of names and descriptions, unless it is empty.
    pub fn table(&mut self, title: &str, rows: &[(String, String)]) {
        if rows.is_empty() {
            return;
        }
        let widest = rows.iter().map(|(name, _)| name.chars().count()).max().unwrap_or_default();
        self.gap();
        self.headline(Mood::Plain, title);
        for (name, text) in rows {
            self.row_of(widest + 2, name, text);
        }
    }
}

/// Wraps `text` at spaces into lines of at most `width` columns.
fn wrapped(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split(' ') {
        let line = lines.last_mut().expect("at least one line");
        let room = line.is_empty() || line.chars().count() + 1 + word.chars().count() <= width;
        match (room, line.is_empty()) {
            (true, true) => line.push_str(word),
            (true, false) => {
                line.push(' ');
                line.push_str(word);
            }
            (false, _) => lines.push(word.to_string()),
        }
    }
    lines
}

/// Prints the headline of a verdict.
pub(crate) fn headline(page: &mut Page, how: &str, system: &SystemReport, verdict: &Verdict) {
    let bug = system.bug.as_ref().map(|bug| format!(" with bug {bug}")).unwrap_or_default();
    let (mood, sign, word) = match (verdict, &system.bug) {
        (Verdict::Holds { .. }, None) => (Mood::Good, "✓", "holds"),
        // Simulation cannot prove that the bug is unreachable.
        (Verdict::Holds { .. }, Some(_)) if how == "simulated" => {
            (Mood::Unsure, "?", "not found in these runs")
        }
        (Verdict::Holds { .. }, Some(_)) => {
            (Mood::Unsure, "?", "not reachable within these bounds")
        }
        (Verdict::Violated { .. }, _) => (Mood::Bad, "✗", "violated"),
        (Verdict::Inconclusive { .. }, _) => (Mood::Unsure, "?", "inconclusive"),
        (Verdict::Vacuous { .. }, _) => (Mood::Unsure, "∅", "vacuous"),
    };
    let (model, scenario) = (&system.model, &system.scenario);
    page.headline(mood, &format!("{sign} {model} {scenario}{bug}, {how}: {word}"));
}

/// Prints the reason for a verdict.
pub(crate) fn reasons(page: &mut Page, verdict: &Verdict) {
    match verdict {
        Verdict::Holds { .. } => {}
        Verdict::Violated { invariant, reason } => {
            page.row("violated", &format!("{invariant}: {reason}"));
        }
        Verdict::Inconclusive { why, .. } => page.row("why", &wording::why(why)),
        Verdict::Vacuous { missing } => {
            page.row("why", &format!("never reached: {}", missing.join(", ")));
        }
    }
}

/// Prints the invariants that were checked, and the parameters.
///
/// Parameters at their defaults need `--details`. A model has one list for all its scenarios and
/// both engines, and some have no effect on a given check.
pub(crate) fn system(page: &mut Page, system: &SystemReport, style: &Style) {
    let invariants: Vec<String> = system.invariants.iter().map(|(name, ..)| name.clone()).collect();
    match &system.only {
        Some(only) => page.row("invariants", &format!("only {only}; no other was checked")),
        None => page.list("invariants", &invariants, ", "),
    }
    parameters(page, system, if style.details { &[] } else { style.parameters });
}

/// Describes the progress goal of a simulation in a few words.
pub(crate) fn progress_goal(system: &SystemReport) -> Option<String> {
    let (name, _, within) = system.progress.as_ref()?;
    Some(format!("`{name}` must become true within {within} after faults stop"))
}

/// Returns the name and the full description of the progress goal.
pub(crate) fn progress_in_words(system: &SystemReport) -> Option<(String, String)> {
    let (name, sentence, within) = system.progress.as_ref()?;
    Some((name.clone(), format!("{sentence} In each run, within {within} after faults stop.")))
}

/// Prints the parameters, except for those that have their default in `defaults`.
pub(crate) fn parameters(page: &mut Page, system: &SystemReport, defaults: &[Parameter]) {
    page.list("parameters", &changed_parameters(system, defaults), ", ");
}

/// Formats the parameters that do not have their default in `defaults`.
fn changed_parameters(system: &SystemReport, defaults: &[Parameter]) -> Vec<String> {
    let is_default =
        |name: &str, value| defaults.iter().any(|it| it.name == name && it.default == value);
    let shown = system.parameters.iter().filter(|(name, value)| !is_default(name, **value));
    shown.map(|(name, value)| format!("{name} {value}")).collect()
}

/// Formats the length of a trace: `6 steps`, or `11 steps after a prefix of 14`.
pub(crate) fn length(story: &Story) -> String {
    let steps = story.steps.len();
    match &story.prefix {
        None => of(steps as u64, "step"),
        Some((given, _)) => {
            let own = of((steps - (*given).min(steps)) as u64, "step");
            format!("{own} after a prefix of {given}")
        }
    }
}

/// Formats a number with thousands separators: `1,234,567`.
pub fn count(number: u64) -> String {
    let digits = number.to_string();
    let mut grouped = String::new();
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    grouped
}

/// Formats an estimate with two digits: `350 k`, `12 M`, `1.2 G`.
pub(crate) fn roughly(number: u64) -> String {
    let digits = number.max(1).ilog10();
    let unit = 10_u64.pow(digits.saturating_sub(1));
    let number = number.saturating_add(unit / 2) / unit * unit;
    let units = [("G", 1_000_000_000_u64), ("M", 1_000_000), ("k", 1_000)];
    match units.into_iter().find(|(_, worth)| number >= *worth) {
        Some((name, worth)) if number < 10 * worth => {
            format!("{}.{} {name}", number / worth, number % worth / (worth / 10))
        }
        Some((name, worth)) => format!("{} {name}", count(number / worth)),
        None => number.to_string(),
    }
}

/// Formats a count with its noun: `1 step`, `2 steps`.
pub(crate) fn of(number: u64, one: &str) -> String {
    match number {
        1 => format!("1 {one}"),
        _ => format!("{} {one}s", count(number)),
    }
}

/// Formats a number of tries.
pub(crate) fn tries_of(number: u64) -> String {
    if number == 1 { "1 try".to_string() } else { format!("{} tries", count(number)) }
}

/// Formats a size in the largest binary unit that suits it.
pub(crate) fn bytes_in_words(bytes: u64) -> String {
    let units = [("G", 1_u64 << 30), ("M", 1 << 20), ("K", 1 << 10)];
    let unit = units.iter().find(|(_, worth)| bytes >= 10 * worth || bytes.is_multiple_of(*worth));
    match unit {
        Some((name, worth)) if bytes >= *worth => format!("{}{name}", bytes / worth),
        Some(_) | None => bytes.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_estimate_has_two_digits() {
        for (number, text) in [
            (0, "0"),
            (7, "7"),
            (123, "120"),
            (999, "1.0 k"),
            (1_249, "1.2 k"),
            (354_999, "350 k"),
            (12_345_678, "12 M"),
            (1_960_000_000, "2.0 G"),
            (3_456_000_000_000, "3,500 G"),
        ] {
            assert_eq!(roughly(number), text);
        }
    }

    #[test]
    fn thousands_are_separated() {
        for (number, text) in [(0, "0"), (999, "999"), (1_000, "1,000"), (1_234_567, "1,234,567")] {
            assert_eq!(count(number), text);
        }
    }

    #[test]
    fn sizes_are_formatted_like_flag_values() {
        for (bytes, text) in
            [(8 << 30, "8G"), (512 << 20, "512M"), (1_500 << 20, "1500M"), (7, "7")]
        {
            assert_eq!(bytes_in_words(bytes), text);
        }
    }

    #[test]
    fn long_rows_wrap_at_spaces() {
        assert_eq!(wrapped("one two three", 7), ["one two", "three"]);
        assert_eq!(wrapped("incomprehensibilities", 7), ["incomprehensibilities"]);
    }
}
