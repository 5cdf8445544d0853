//! The text of a result in a test: the printer's rows, and those that name files and settings.

use crate::check::print::{Page, Printer};
use crate::check::report::Finding;
use crate::check::{CheckReport, Warnings};
use crate::counterexample::finish::Finished;
use crate::scenario::verdict::Verdict;
use crate::system::untyped::AnyScenario;
use crate::testing::Warning;
use crate::testing::coverage::describe_coverage;
use crate::testing::failure::{Novelty, describe_violation, save_and_describe, save_and_mention};
use crate::testing::files::warnings_folder;
use crate::testing::settings::{DETAILS_ENV_VAR, Settings};
use crate::testing::undecided::save_and_draw_undecided;

/// A result, and how to word it.
pub(super) struct ResultText<'a> {
    pub(super) scenario: &'a AnyScenario,
    pub(super) report: &'a CheckReport,
    pub(super) settings: &'a Settings,
    /// The verdict, with or without the known violations.
    pub(super) verdict: &'a Verdict,
    pub(super) accepts_sample: bool,
    pub(super) details: bool,
    /// Whether to save the traces that the text shows, and to name their files.
    pub(super) saves: bool,
}

impl ResultText<'_> {
    pub(super) fn printer(&self) -> Printer<'_> {
        let printer = Printer::new(self.verdict, &self.report.facts, self.details);
        if self.accepts_sample { printer.accepting_sample() } else { printer }
    }

    /// Returns whether a pass must show even without `--nocapture`.
    pub(super) fn needs_attention(&self) -> bool {
        let Warnings { found, unfinished, .. } = &self.report.warnings;
        self.printer().has_reservations()
            || self.settings.has_known
            || !found.is_empty()
            || !unfinished.is_empty()
            || self.details
    }

    #[inline]
    pub(super) fn to_text(&self) -> String {
        let (printer, mut page) = (self.printer(), Page::new(false));
        if printer.is_pass() {
            page.line(&self.headline());
            printer.properties(&mut page);
            printer.work(&mut page);
            printer.bounds(&mut page);
            self.print_warnings(&mut page);
            printer.notes(&mut page);
            self.print_open_runs(&mut page);
        } else {
            self.print_failure(&mut page);
        }

        if self.details {
            page.row("verdict", &self.verdict.to_string());
            page.list("short checks", &self.report.warnings.tried, " · ");
            self.settings.further.iter().for_each(|advice| page.row("further", advice));
        }
        if let Some(explored) = self.report.finding.searched()
            && let Some(coverage) = &explored.coverage
        {
            page.block(&describe_coverage(self.scenario, coverage));
        }
        page.finish()
    }

    /// Returns the text of a result in which `waypoint` cannot happen, as its test requires.
    #[inline]
    pub(super) fn of_impossible(&self, waypoint: &str) -> String {
        let (printer, mut page) = (self.printer(), Page::new(false));
        let name = &self.scenario.name;
        page.line(&format!("{name}: `{waypoint}` cannot happen in its place in the outline"));
        self.print_open_runs(&mut page);
        printer.bounds(&mut page);
        printer.notes(&mut page);
        page.finish()
    }

    fn headline(&self) -> String {
        let has_known = self.report.verdict_with_known() != *self.verdict;
        let except = if has_known { ", apart from known violations" } else { "" };
        let mut headline = format!("{}{except}: {}", self.scenario.name, self.printer().result());
        if !self.verdict.holds() && !self.details {
            headline += &format!(" ({DETAILS_ENV_VAR}=1 says more)");
        }
        headline
    }

    #[inline]
    fn print_failure(&self, page: &mut Page) {
        let printer = self.printer();
        let cause = printer.cause();
        if self.report.counterexamples.is_empty() {
            page.line(&format!("{}: {cause}", printer.result()));
        }
        self.print_counterexamples(page);
        self.print_open_runs(page);

        page.row("scenario", &self.scenario.name);
        printer.after_cause(page);
        printer.properties(page);
        if self.report.counterexamples.is_empty() || self.details {
            printer.work(page);
        }
        printer.bounds(page);
        printer.notes(page);
        if printer.lacks_only_proof() {
            page.row(
                "help",
                "only the proof is missing, so `assert_no_violation` accepts this result",
            );
        }
    }

    #[inline]
    fn print_counterexamples(&self, page: &mut Page) {
        let time = self.settings.time_limit;
        for (index, Finished { scenario, file, .. }) in
            self.report.counterexamples.iter().enumerate()
        {
            page.block(&match index {
                _ if !self.saves => describe_violation(scenario, file),
                0 => save_and_describe(scenario, file, Novelty::New, time),
                _ => save_and_mention(scenario, file).trim_start().to_string(),
            });
            page.gap();
        }
    }

    /// Draws the runs that no replay repeats, that have left a liveness property undecided, or that
    /// have got furthest in the outline.
    #[inline]
    fn print_open_runs(&self, page: &mut Page) {
        let facts = &self.report.facts;
        let unreplayable = facts.unreplayable_run.iter().map(ToString::to_string);
        let undecided = facts.undecided_runs.iter().map(|run| {
            if self.saves {
                save_and_draw_undecided(self.scenario, run)
            } else {
                run.diagram.clone()
            }
        });
        let furthest = self.printer().furthest_run().map(str::to_string);
        for text in unreplayable.chain(undecided).chain(furthest) {
            page.gap();
            page.block(&text);
            page.gap();
        }
    }

    fn print_warnings(&self, page: &mut Page) {
        let Warnings { found, unfinished, .. } = &self.report.warnings;
        for warning in found {
            page.row("warning", &format!("[{}] {}", warning.kind(), warning.message()));
            page.row("", warning.advice());
            if self.saves {
                warning.cases().iter().for_each(|case| save_trace(page, case));
            }
        }

        // Only the default check has an option to allow a warning.
        if let Some(warning) = found.first()
            && matches!(self.report.finding, Finding::Joined(_))
        {
            let call = format!("check_using(&CheckOptions::new().allow(\"{}\"))", warning.kind());
            page.row("help", &format!("to accept a warning: {call}"));
        }
        unfinished.iter().for_each(|sentence| page.row("note", sentence));
    }
}

fn save_trace(page: &mut Page, warning: &Warning) {
    let text = match warning.save(warnings_folder()) {
        Ok(None) => return,
        Ok(Some(path)) => {
            format!("trace: {}, and .svg and .json", path.with_extension("txt").display())
        }
        Err(error) => format!("its trace was not saved: {error}"),
    };
    page.unwrapped_row("", &text);
}
