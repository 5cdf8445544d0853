//! The report of `replay`.

use splitbrain::Verdict;
use splitbrain::report::{ReplayOutcome, ReplayReport};
use splitbrain::shrink::Standing;

use super::{Mood, Page, of};

/// Prints the result of replaying a saved counterexample.
pub(crate) fn replayed(page: &mut Page, path: &str, report: &ReplayReport) {
    let recorded = report.steps as u64;
    match &report.outcome {
        ReplayOutcome::Breaks { after, reason, as_recorded } => {
            let (mood, how) = match as_recorded {
                true => (Mood::Bad, "violates its invariant, exactly as recorded"),
                false => (Mood::Bad, "violates its invariant, but not as recorded"),
            };
            page.headline(mood, &format!("✗ {path}: {how}"));
            page.row("violated", &format!("{}: {reason}", report.invariant));
            let rest = match *after as u64 == recorded {
                _ if report.of_run => format!("a repeated run of {}", of(*after as u64, "step")),
                true => format!("the last of {}", of(recorded, "step")),
                false => format!("step {after} of {recorded}"),
            };
            page.row("after", &rest);
        }
        ReplayOutcome::RanToEnd if report.invariant.is_empty() => {
            page.headline(Mood::Good, &format!("✓ {path}: replays as saved, without a violation"));
            page.row("after", &format!("all of {}", of(recorded, "step")));
        }
        ReplayOutcome::RanToEnd => {
            rechecked(page, path, report);
            let replayed = match report.of_run {
                true => format!("its run meets {} when it is repeated", report.invariant),
                false => format!("all of {}, without a violation", of(recorded, "step")),
            };
            page.row("replayed", &replayed);
        }
        ReplayOutcome::WentAnotherWay { at, step, why, enabled } => {
            if report.of_run {
                page.headline(Mood::Unsure, &format!("? {path}: its run ends differently"));
                page.row("ended at", &format!("step {at}: {step}"));
                page.row("why", why);
                return scenario_row(page, report);
            }
            rechecked(page, path, report);
            page.row("diverges at", &format!("step {at} of {recorded}: {step}"));
            page.row("why", why);
            let mut label = "possible";
            for other in enabled {
                page.row(label, other);
                label = "";
            }
            if enabled.is_empty() {
                page.row(label, "nothing");
            }
        }
    }
    scenario_row(page, report);
}

/// Prints what looking for the violation again found.
fn rechecked(page: &mut Page, path: &str, report: &ReplayReport) {
    let invariant = &report.invariant;
    let unsure = |page: &mut Page, what: &str| {
        page.headline(Mood::Unsure, &format!("? {path}: {what}"));
    };
    match (&report.result, &report.bug) {
        _ if invariant.is_empty() => unsure(page, "can no longer be replayed"),
        (Verdict::Violated { reason, .. }, _) => {
            page.headline(
                Mood::Bad,
                &format!("✗ {path}: still violates its invariant, with another trace"),
            );
            page.row("violated", &format!("{invariant}: {reason}"));
            if let Some(Standing::StillBreaks { steps, .. }) = report.standing {
                let steps = of(steps as u64, "step");
                page.row("after", &format!("{steps}; find it again to save them"));
            }
        }
        (Verdict::Inconclusive { why, .. }, _) if report.standing == Some(Standing::Stale) => {
            unsure(page, "is stale");
            page.row("note", why);
        }
        (_, Some(bug)) => {
            unsure(page, "no longer shows its bug");
            page.row("note", &format!("{bug} is still enabled: find it again, or fix the file"));
        }
        (Verdict::Holds { covered }, None) => {
            page.headline(Mood::Good, &format!("✓ {path}: no longer violates its invariant"));
            page.row("holds", &format!("{invariant}, {covered}"));
        }
        (Verdict::Inconclusive { why, covered }, None) => {
            unsure(page, "not shown to be fixed");
            page.row("why", why);
            page.row("covered", covered);
            if matches!(report.standing, Some(Standing::FixedAsDrawn { .. })) {
                let search = if report.of_run { "" } else { ", and --states searches further" };
                page.row("note", &format!("--accept-sample accepts a sample{search}"));
            }
        }
        (vacuous @ Verdict::Vacuous { .. }, None) => {
            unsure(page, "not shown to be fixed");
            page.row("why", &vacuous.to_string());
        }
    }
}

fn scenario_row(page: &mut Page, report: &ReplayReport) {
    let bug = report.bug.as_ref().map(|bug| format!(" with bug {bug}")).unwrap_or_default();
    page.row("scenario", &format!("{} {}{bug}", report.model, report.scenario));
}
