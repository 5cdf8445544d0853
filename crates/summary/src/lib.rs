//! Formats the results of checks for a terminal. Shared by the command line and `check-raft`.

mod brief;
mod counts;
mod overview;
mod page;

pub use counts::{RunCounts, count, fault_kinds, quantity};
pub use overview::{Overview, Summary};
pub use page::{INDENT, LABEL_WIDTH, Page, Tone, WIDTH};

use splitbrain::report::{Assumption, ExploreReport, Facts};

/// Leaves out which nodes may crash, if none does.
pub fn applicable(bounds: &[Assumption]) -> impl Iterator<Item = &Assumption> {
    let never_crashes = bounds
        .iter()
        .any(|bound| matches!(bound, Assumption::Faults { budget, .. } if budget.crashes == 0));
    bounds.iter().filter(move |bound| !(never_crashes && matches!(bound, Assumption::MayCrash(_))))
}

/// Describes each bound that applies.
pub fn describe_bounds(bounds: &[Assumption]) -> Vec<String> {
    applicable(bounds).map(|bound| format!("{bound:#}")).collect()
}

/// Describes each result on recovery after faults stop.
pub fn describe_recovery(facts: &Facts) -> Vec<String> {
    facts.recovery.iter().map(|(name, bound)| format!("`{name}` {bound:#}")).collect()
}

/// Describes each note and caveat.
pub fn describe_notes(facts: &Facts) -> Vec<String> {
    facts.notes.iter().chain(&facts.caveats).map(|note| format!("{note:#}")).collect()
}

/// Describes each note and caveat of an exploration.
pub fn exploration_notes(report: &ExploreReport) -> Vec<String> {
    describe_notes(report.facts())
}
