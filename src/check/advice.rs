//! What a check says if its search does not end: what grows, what was proved within narrower bounds,
//! and what to try next.

use crate::check::climb::{Climb, Probe};
use crate::check::engines::Check;
use crate::check::jobs::Basis;
use crate::observer::Observer;
use crate::report::Assumption;
use crate::scenario::InvariantKind;
use crate::scenario::facts::{Facts, Note, PropertyStatus};
use crate::system::growth::keep_growing;
use crate::system::untyped::AnyInvariant;
use crate::util::words::{pluralize, to_strings};

/// The budget is divided by this for the search that finds what varies most.
const HINT_DIVISOR: u64 = 9;

impl Check {
    /// Adds the findings of the climb, and advice.
    pub(super) fn advise(&self, facts: &mut Facts, observer: &mut dyn Observer) {
        let (mut notes, mut advice) = (Vec::new(), Vec::new());
        if self.needs_only_reduction() {
            advice.push("a reduced search has ended: pass --reduce to use that one".to_string());
        } else if let Some(climb) = self.climb.as_ref().filter(|_| self.main.is_too_large()) {
            let growing = self.diagnosis.iter().flat_map(|diagnosis| &diagnosis.growing);
            notes.extend(
                growing.map(|(cause, what)| format!("{} {}", keep_growing(what), cause.describe())),
            );
            let is_explained = !notes.is_empty();
            facts.proved_bounds = climb.chosen().map(|probe| climb.added(probe).0).collect();
            notes.extend(self.proofs_note(climb));
            if let Some(probe) = climb.undecided() {
                notes.push(format!("{} is undecided", search_within(&climb.added(probe).0)));
            } else if self.sampling.as_ref().is_some_and(|it| it.has_undecided_run()) {
                // Bounds would hide the run.
            } else if let Some(probe) = climb.chosen().next() {
                facts.suggested_bounds = climb.added(probe).1;
                advice.push(suggest(
                    &facts.suggested_bounds,
                    &climb.space.missing_faults(&probe.counts),
                ));
            } else if observer.reached_limit().is_none() {
                if !is_explained {
                    facts.growth_hint =
                        self.main.growth_hint(observer, self.schedule.budget.work / HINT_DIVISOR);
                    advice.extend(facts.growth_hint.clone());
                }
                let more = if self.schedule.basis == Basis::Search {
                    "wait"
                } else {
                    "raise CheckOptions::budget"
                };
                advice.push(format!(
                    "bounds on timeouts and faults did not let a short search end and reach the \
                     goals: split the scenario into several, each with fewer nodes, requests or \
                     kinds of fault, or {more}"
                ));
            }
        }
        if !facts.undecided_runs.is_empty() {
            let next = "a time limit decides whether such a run recovers: try Invariant::converges, or \
                        a progress goal (SimulationConfig::progress)";
            advice.push(next.to_string());
        }
        facts
            .notes
            .extend(notes.into_iter().map(Note::Other).chain(advice.into_iter().map(Note::Advice)));
    }

    /// Returns whether the search is too large only because the request has not reduced it.
    pub(super) fn needs_only_reduction(&self) -> bool {
        self.main.is_too_large()
            && self.part.as_ref().is_some_and(|part| part.has_ended)
            && self.properties().iter().all(|(_, status)| *status == PropertyStatus::Proved)
    }

    /// Returns whether a search of the climb has proved an invariant. Bounds on timeouts remove the
    /// cycles that could violate a temporal property.
    pub(super) fn proves_within(&self, probe: &Probe, invariant: &AnyInvariant) -> bool {
        invariant.kind() != InvariantKind::Temporal
            && !self.lacks_scripts()
            && probe.search.proves(invariant)
    }

    pub(super) fn proofs_note(&self, climb: &Climb) -> Option<String> {
        let invariants = &self.scenario.invariants;
        let describe = |probe: &Probe| {
            let open = invariants.iter().filter(|invariant| !self.proves_within(probe, invariant));
            let open = Vec::from_iter(open.map(|invariant| format!("`{}`", invariant.name)));
            let except = if open.is_empty() { "" } else { ", except for " };
            let bounds = climb.describe(probe);
            let states = pluralize(probe.result().states, "state");
            (open.len() < invariants.len())
                .then(|| format!("\n  - {bounds} ({states}{except}{})", open.join(", ")))
        };
        let sets = String::from_iter(climb.chosen().filter_map(describe));
        let intro = "the invariants are proved within narrower bounds, which the check chose:";
        (!sets.is_empty()).then(|| format!("{intro}{sets}"))
    }
}

fn suggest(calls: &[String], missing_faults: &[&str]) -> String {
    let missing = String::from_iter(missing_faults.iter().map(|kind| format!(" and no {kind}")));
    format!(
        "a copy of the scenario with these bounds can be searched to the end. Keep this one too, \
         because the check of the copy has few simulated runs{missing}:\n    {}",
        calls.join("\n    ")
    )
}

/// Names a search whose `bounds` are not the user's.
pub(super) fn search_within(bounds: &[Assumption]) -> String {
    match bounds {
        [] => "a search within bounds that the check chose".to_string(),
        _ => format!(
            "a search within bounds that the check chose ({})",
            to_strings(bounds).join("; ")
        ),
    }
}
