//! Formats reports as text: one module for each kind of report.

pub(crate) mod bugs;
pub(crate) mod catalog;
pub(crate) mod command;
pub(crate) mod counterexample;
pub(crate) mod counts;
pub(crate) mod coverage;
pub(crate) mod explore;
#[cfg(feature = "histories")]
pub(crate) mod isolation;
#[cfg(feature = "histories")]
pub(crate) mod linearize;
pub(crate) mod metrics;
pub(crate) mod numbers;
pub(crate) mod replay;
pub(crate) mod report;
pub(crate) mod shrink;
pub(crate) mod simulate;
#[cfg(feature = "histories")]
mod timeline;

use splitbrain::catalog::{AnyModel, Engine};
use splitbrain::explain::RenderedTrace;
pub(crate) use splitbrain::internal::check::print::{INDENT, LABEL_WIDTH, Printer, WIDTH};
pub use splitbrain::internal::check::print::{Page, Tone};
pub use splitbrain::internal::count;
pub(crate) use splitbrain::internal::quantity;
use splitbrain::report::SystemReport;

use crate::parameters::{explain_setting, format_setting};

/// How to print the report of an exploration or a simulation.
pub(crate) struct Style<'a> {
    /// The program's name, for commands that can be pasted.
    pub(crate) program: command::Opener,
    /// Whether `--details` was given.
    pub(crate) details: bool,
    /// Whether to draw the counterexample.
    pub(crate) diagram: bool,
    /// The number of columns.
    pub(crate) width: usize,
    /// The model that was checked.
    pub(crate) model: &'a dyn AnyModel,
}

impl Style<'_> {
    /// Returns whether a report leaves out what qualifies only a pass, to make room for a diagram.
    fn is_brief(&self, has_counterexample: bool) -> bool {
        has_counterexample && !self.details && self.program.flags.is_empty()
    }
}

/// Prints the invariants that were checked, unless the report `omits_invariants`, and the parameters.
///
/// Parameters at their defaults need `--details`. A model has one list for all its scenarios and
/// both engines, and some have no effect on a given check.
pub(crate) fn system(
    page: &mut Page,
    engine: Engine,
    system: &SystemReport,
    style: &Style,
    omits_invariants: bool,
) {
    let invariants: Vec<String> = system.invariants.iter().map(|(name, ..)| name.clone()).collect();
    match &system.only {
        Some(only) if engine == Engine::Simulate => {
            page.row("invariants", &format!("only {only}; no other was checked"));
        }
        Some(only) => {
            page.row(
                "invariants",
                &format!("{only}; another is reported only if the search met a violation"),
            );
        }
        None if omits_invariants => {}
        None => page.list("invariants", &invariants, ", "),
    }
    page.list("parameters", &parameters(style.model, system, style.details), ", ");
}

/// Returns the name and the full description of the progress goal.
pub(crate) fn describe_progress(system: &SystemReport) -> Option<(String, String)> {
    let (name, description, timeout) = system.progress.as_ref()?;
    Some((
        name.clone(),
        format!("{description} In each run, after faults stop (timeout: {timeout})."),
    ))
}

/// Formats the parameters of a check: `all`, or those that differ from their defaults.
pub(crate) fn parameters(model: &dyn AnyModel, system: &SystemReport, all: bool) -> Vec<String> {
    let is_default = |name: &str, value| {
        model
            .parameters()
            .iter()
            .any(|parameter| parameter.name == name && parameter.default == value)
    };
    let shown = system.parameters.iter().filter(|(name, value)| all || !is_default(name, **value));
    let format = if all { format_setting } else { explain_setting };
    shown.map(|(name, value)| format(model, name, *value)).collect()
}

/// Formats the length of a trace: `6 steps`, or `11 steps after a prefix of 14`.
pub(crate) fn length(trace: &RenderedTrace) -> String {
    let steps = trace.steps.len();
    match &trace.prefix {
        None => quantity(steps as u64, "step"),
        Some((prefix_len, _)) => {
            let own = quantity((steps - (*prefix_len).min(steps)) as u64, "step");
            format!("{own} after a prefix of {prefix_len}")
        }
    }
}

/// Formats an estimate with two digits: `350 k`, `12 M`, `1.2 G`.
pub(crate) fn format_estimate(number: u64) -> String {
    let digits = number.max(1).ilog10();
    let unit = 10_u64.pow(digits.saturating_sub(1));
    let number = number.saturating_add(unit / 2) / unit * unit;
    let units = [("G", 1_000_000_000_u64), ("M", 1_000_000), ("k", 1_000)];
    match units.into_iter().find(|(_, scale)| number >= *scale) {
        Some((name, scale)) if number < 10 * scale => {
            format!("{}.{} {name}", number / scale, number % scale / (scale / 10))
        }
        Some((name, scale)) => format!("{} {name}", count(number / scale)),
        None => number.to_string(),
    }
}

/// Formats a size in the largest binary unit that suits it.
pub(crate) fn format_bytes(bytes: u64) -> String {
    let units = [("G", 1_u64 << 30), ("M", 1 << 20), ("K", 1 << 10)];
    let unit = units.iter().find(|(_, scale)| bytes >= 10 * scale || bytes.is_multiple_of(*scale));
    match unit {
        Some((name, scale)) if bytes >= *scale => format!("{}{name}", bytes / scale),
        Some(_) | None => bytes.to_string(),
    }
}

/// Prints the runs that left a liveness property undecided, or that no replay repeats.
pub(crate) fn undecided_runs(page: &mut Page, facts: &splitbrain::report::Facts) {
    let unreplayable = facts.unreplayable_run.as_ref().map(ToString::to_string);
    for run in unreplayable.iter().chain(facts.undecided_runs.iter().map(|run| &run.diagram)) {
        page.gap();
        page.block(run);
        page.gap();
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
            assert_eq!(format_estimate(number), text);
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
            assert_eq!(format_bytes(bytes), text);
        }
    }

    #[test]
    fn long_rows_wrap_at_spaces() {
        let mut page = Page::new(false);
        page.row_with_width(WIDTH - INDENT - 7, "", "one two three incomprehensibilities");
        let lines: Vec<&str> = page.text().lines().map(str::trim_start).collect();
        assert_eq!(lines, ["one two", "three", "incomprehensibilities"]);
    }
}
