//! The report of `shrink`.

use splitbrain::report::ShrinkReport;
use splitbrain::shrink::EarlyStop;

use super::{Page, Style, Tone, counterexample, quantity};

/// Prints the shrunk counterexample and where it was saved.
pub(crate) fn print(page: &mut Page, report: &ShrinkReport, path: Option<&str>, style: &Style) {
    let shrunk = &report.counterexample;
    let before = quantity(report.before as u64, "step");
    let after = shrunk.steps as u64;
    let text = match shrunk.plan {
        Some(_) => format!("✓ a run of {before}, with a shrunk fault plan"),
        None if shrunk.steps < report.before => format!("✓ shrunk from {before} to {after}"),
        None => format!("✓ {before}, and no shorter trace was found"),
    };
    page.fit(style.width);
    page.headline(Tone::Good, &text);
    page.row("violated", &format!("{}: {}", shrunk.invariant, shrunk.reason));
    counterexample::expected(page, shrunk, style);
    page.row("stages", &counterexample::stages(&report.stages));
    if let Some(plan) = &shrunk.plan {
        super::simulate::plan(page, "shrunk plan", plan);
    }
    page.row("tried", &quantity(report.tries, if shrunk.plan.is_some() { "run" } else { "trace" }));
    if let Some(stop @ EarlyStop::OutOfBudget) = EarlyStop::of(&report.stages) {
        page.row("stopped", &format!("{}; raise it with --tries", stop.in_words()));
    }
    counterexample::size(page, shrunk, None, &[]);
    counterexample::search_bounds(page, shrunk);
    counterexample::diagram(page, shrunk, style);
    counterexample::saved(page, style, path);
}
