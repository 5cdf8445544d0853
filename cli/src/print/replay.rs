//! The report of `replay`.

use splitbrain::Verdict;
use splitbrain::internal::ReplayDetails;
use splitbrain::report::{ReplayOutcome, ReplayReport};
use splitbrain::shrink::FixStatus;

use super::{Page, Tone, quantity};

/// Prints the result of replaying a saved counterexample.
pub(crate) fn print(page: &mut Page, path: &str, report: &ReplayReport) {
    let recorded = report.steps as u64;
    match &report.outcome {
        ReplayOutcome::Breaks { after, reason, as_recorded } => {
            let how = if *as_recorded { "exactly" } else { "but not" };
            page.headline(
                Tone::Bad,
                &format!("✗ {path}: violates its invariant, {how} as recorded"),
            );
            page.row("violated", &format!("{}: {reason}", report.invariant));
            let rest = if report.of_run {
                format!("a repeated run of {}", quantity(*after as u64, "step"))
            } else if *after as u64 == recorded {
                format!("the last of {}", quantity(recorded, "step"))
            } else {
                format!("step {after} of {recorded}")
            };
            page.row("after", &rest);
        }
        ReplayOutcome::RanToEnd if report.invariant.is_empty() => {
            page.headline(Tone::Good, &format!("✓ {path}: replays as saved, without a violation"));
            page.row("after", &format!("all of {}", quantity(recorded, "step")));
        }
        ReplayOutcome::RanToEnd => {
            print_recheck(page, path, report);
            let summary = if report.of_run {
                format!("its run meets {} when it is repeated", report.invariant)
            } else {
                format!(
                    "all of {}, without violating {}",
                    quantity(recorded, "step"),
                    report.invariant
                )
            };
            page.row("replayed", &summary);
        }
        ReplayOutcome::WentAnotherWay { at: index, step, why: message, enabled } => {
            if report.of_run {
                page.headline(Tone::Unsure, &format!("? {path}: its run ends differently"));
                page.row("ended at", &format!("step {index}: {step}"));
                page.row("why", message);
                return scenario_row(page, report);
            }
            print_recheck(page, path, report);
            if report.result.holds() && report.bug.is_none() {
                page.row(
                    "replayed",
                    &format!("step {index} of {recorded} no longer happens: {step}"),
                );
                return scenario_row(page, report);
            }
            page.row("diverges at", &format!("step {index} of {recorded}: {step}"));
            page.row("why", message);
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

/// Prints the result for the file of an undecided run that is still undecided.
pub(crate) fn undecided(page: &mut Page, path: &str, report: &ReplayReport) {
    page.headline(Tone::Unsure, &format!("? {path}: is still undecided, which is no violation"));
    if let Verdict::Inconclusive { why, .. } = &report.result {
        page.row("why", why);
    }
    scenario_row(page, report);
}

/// Prints the notes, the advice and the other trace, if there are any.
pub(crate) fn details(page: &mut Page, details: ReplayDetails) {
    details.notes.iter().for_each(|note| page.row("note", note));
    if let Some(advice) = details.advice {
        let search = if advice.more_states { ", and --states searches further" } else { "" };
        page.row("note", &format!("--accept-sample accepts a sample{search}"));
        if !advice.bounds.is_empty() {
            page.row("note", "a copy of the scenario with these bounds gives a proof:");
            advice.bounds.iter().for_each(|call| page.unwrapped_row("", call));
        }
    }
    if let Some(diagram) = details.diagram {
        page.gap();
        page.block(&if page.has_colour() { diagram.to_coloured_text() } else { diagram.to_text() });
    }
}

/// Prints what looking for the violation again found.
fn print_recheck(page: &mut Page, path: &str, report: &ReplayReport) {
    let invariant = &report.invariant;
    let inconclusive = |page: &mut Page, status: &str| {
        page.headline(Tone::Unsure, &format!("? {path}: {status}"));
    };
    match (&report.result, &report.bug) {
        _ if invariant.is_empty() => inconclusive(page, "can no longer be replayed"),
        (Verdict::Violated { reason, .. }, _) => {
            page.headline(
                Tone::Bad,
                &format!("✗ {path}: still violates its invariant, with another trace"),
            );
            page.row("violated", &format!("{invariant}: {reason}"));
            if let Some(FixStatus::StillBreaks { steps, .. }) = report.standing {
                let steps = quantity(steps as u64, "step");
                page.row("after", &format!("{steps}; find it again to save them"));
            }
        }
        (Verdict::Inconclusive { why: message, .. }, _)
            if report.standing == Some(FixStatus::Stale) =>
        {
            inconclusive(page, "is stale");
            page.row("note", message);
        }
        (_, Some(bug)) => {
            inconclusive(page, "no longer shows its bug");
            page.row("note", &format!("{bug} is still enabled: find it again, or fix the file"));
        }
        (Verdict::Holds { covered }, None) => {
            page.headline(Tone::Good, &format!("✓ {path}: no longer violates its invariant"));
            page.row("holds", &format!("{invariant}, {covered}"));
        }
        (Verdict::Inconclusive { why: message, covered }, None) => {
            inconclusive(page, "not shown to be fixed");
            page.row("why", message);
            page.row("covered", covered);
        }
        (vacuous @ Verdict::Vacuous { .. }, None) => {
            inconclusive(page, "not shown to be fixed");
            page.row("why", &vacuous.to_string());
        }
    }
}

fn scenario_row(page: &mut Page, report: &ReplayReport) {
    let bug = report.bug.as_ref().map(|bug| format!(" with bug {bug}")).unwrap_or_default();
    page.row("scenario", &format!("{} {}{bug}", report.model, report.scenario));
}
