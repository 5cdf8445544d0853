//! Violations that a test knows of, and continues past.

use crate::report::simulated_verdict;
use crate::scenario::audit::KnownViolation;
use crate::simulate::{RunId, Sampler, Simulation};
use crate::system::untyped::AnyScenario;
use crate::verdict::{Omission, Verdict};
use crate::words::pluralize;

impl KnownViolation {
    /// Reports how often the violation occurred.
    pub(super) fn describe(&self, scenario: &AnyScenario, simulated: &Simulation) -> String {
        let name = self.name();
        let mut runs = simulated.known.iter().filter(|(_, found)| self.matches(scenario, found));
        let Some((first, _)) = runs.next() else { return format!("{name} did not occur") };
        format!(
            "{name} ended {}, first {}; the rest of such a run is not checked, including \
             the rest of the failing step",
            pluralize(runs.count() + 1, "run"),
            RunId::of(*first)
        )
    }
}

/// Adds the known violations to the evidence. Returns the verdict without them.
pub(super) fn add_to_evidence(
    scenario: &AnyScenario,
    sampler: Sampler,
    simulated: &mut Simulation,
) -> Verdict {
    let added = if sampler.adds_paced() { simulated.paced.runs + simulated.tail.runs } else { 0 };
    if simulated.runs > 0 && simulated.known.len() as u64 == simulated.runs + added {
        let reason = "every run ended at a known violation".to_string();
        simulated.evidence.omitted.push(Omission::Unchecked(reason));
    }
    let verdict = simulated_verdict(scenario, simulated);
    if let Some((_, first)) = simulated.known.first() {
        simulated.evidence.violation.get_or_insert_with(|| first.clone());
    }
    verdict
}
