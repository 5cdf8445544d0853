//! The report of `shrink`.

use splitbrain::report::ShrinkReport;

use super::{Mood, Page, counterexample, of};

/// Prints the shrunk counterexample and where it was saved.
pub(crate) fn shrunk(page: &mut Page, report: &ShrinkReport, path: Option<&str>, program: &str) {
    let one = &report.counterexample;
    let (before, after) = (of(report.before as u64, "step"), one.steps as u64);
    let text = match one.steps < report.before {
        _ if one.plan.is_some() => format!("✓ a run of {before}, with a shrunk fault plan"),
        true => format!("✓ shrunk from {before} to {after}"),
        false => format!("✓ {before}, and no shorter trace was found"),
    };
    page.headline(Mood::Good, &text);
    page.row("violated", &format!("{}: {}", one.invariant, one.reason));
    page.row("stages", &counterexample::stages(&report.stages));
    if let Some(plan) = &one.plan {
        super::simulate::plan(page, "shrunk plan", plan);
    }
    page.row("tried", &of(report.tries, if one.plan.is_some() { "run" } else { "trace" }));
    counterexample::size(page, one);
    counterexample::story(page, one);
    counterexample::saved(page, program, path);
}
