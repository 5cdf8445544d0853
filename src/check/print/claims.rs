//! The row of each property: what is proved, within which bounds, and what is only sampled.

use crate::check::print::Page;
use crate::scenario::summary::{Claim, Sampled, Searched};
use crate::util::words::quantity;

const PARTLY_PROVED: &str = "partly proved";

pub(super) fn print(page: &mut Page, claims: &[Claim]) {
    for (index, claim) in claims.iter().enumerate() {
        let (label, extent) = extent(claim);

        // Narrower bounds take more than a line, and properties often share them.
        let is_same = |other: &&Claim| Claim { name: claim.name, ..(*other).clone() } == *claim;
        let text = match claims[..index].iter().find(is_same) {
            Some(first) if label == PARTLY_PROVED => format!(", as far as `{}`", first.name),
            Some(_) | None => format!("{} {extent}", qualifications(claim)),
        };
        page.row(label, &format!("`{}`{text}", claim.name));
    }
}

fn qualifications(claim: &Claim) -> &'static str {
    match (claim.is_safety_only, claim.has_known_violation) {
        (false, false) => "",
        (true, false) => ", for safety only,",
        (false, true) => ", apart from known violations,",
        (true, true) => ", for safety only and apart from known violations,",
    }
}

/// Returns the label of a claim, and the runs that it covers.
fn extent(claim: &Claim) -> (&'static str, String) {
    let mut proved = Vec::from_iter(claim.narrower.iter().map(|bounds| format!("with {bounds}")));
    match claim.searched {
        Searched::Everything if claim.has_cut_behaviours => {
            return ("proved", "only for the behaviours that stay within the bounds".to_string());
        }
        Searched::Everything => return ("proved", "for every run within the bounds".to_string()),
        Searched::OneSchedule => {
            return (
                "sampled",
                "on only one schedule from each state within the bounds".to_string(),
            );
        }
        Searched::UpToDepth(depth) => {
            // Narrower bounds reach every goal.
            let is_shallow = claim.misses_goal && claim.narrower.is_none();
            let remark = if is_shallow { ", which do not reach every goal" } else { "" };
            proved.insert(0, format!("of up to {}{remark}", quantity(depth.into(), "step")));
        }
        Searched::Nothing if claim.is_progress_goal => {
            return ("not checked", "because only a simulation checks a progress goal".to_string());
        }
        Searched::Nothing => {}
    }

    let runs = match claim.sampled {
        Sampled::NoRun => None,
        Sampled::Runs(runs) => {
            Some(format!("the {} that checked it", quantity(runs, "simulated run")))
        }
        Sampled::AllRuns => Some("all simulated runs".to_string()),
    };
    match (proved.join(", and runs "), runs) {
        (proved, None) if proved.is_empty() => ("not checked", "by any engine".to_string()),
        (proved, Some(runs)) if proved.is_empty() => {
            ("sampled", format!("in {runs}, but without a proof"))
        }
        (proved, None) => (PARTLY_PROVED, format!("for runs {proved}; others are not checked")),
        (proved, Some(_)) => (PARTLY_PROVED, format!("for runs {proved}; others are only sampled")),
    }
}
