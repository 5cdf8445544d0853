//! What a check says if its search does not end: what grows, what was proved within narrower bounds,
//! and what to try next.

use crate::check::climb::{Climb, Probe};
use crate::check::jobs::Basis;
use crate::check::state::CheckState;
use crate::explore::proof::Proof;
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::report::Assumption;
use crate::scenario::facts::{Facts, Note};
use crate::system::growth::keep_growing;
use crate::system::untyped::AnyInvariant;
use crate::util::words::{pluralize, to_strings};

/// The budget is divided by this for the search that finds what varies most.
const HINT_DIVISOR: u64 = 9;

impl CheckState {
    /// Adds the findings of the climb, and advice.
    pub(super) fn advise(&self, facts: &mut Facts, observer: &mut dyn Observer) {
        if self.needs_only_reduction() {
            facts.notes.push(Note::Advice(self.reduction_advice().to_string()));
        } else if let Some(climb) = &self.climb
            && self.main.is_too_large()
        {
            self.add_climb_findings(climb, facts);
            self.advise_on_bounds(climb, facts, observer);
        }

        if !facts.undecided_runs.is_empty() {
            let advice = "this run might still recover later, so it is no violation. To make it one, \
                          give recovery a deadline with Invariant::converges or a progress goal \
                          (SimulationConfig::progress)";
            facts.notes.push(Note::Advice(advice.to_string()));
        }
    }

    /// Says what keeps growing, and as which steps repeat.
    pub(super) fn growth(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        for (cause, what) in self.diagnosis.iter().flat_map(|diagnosis| &diagnosis.growing) {
            sentences.push(format!("{} {}", keep_growing(what), cause.describe(&self.scenario)));
        }
        sentences
    }

    /// Adds what grows, and what the searches within narrower bounds have shown.
    fn add_climb_findings(&self, climb: &Climb, facts: &mut Facts) {
        facts.notes.extend(self.growth().into_iter().map(Note::Detail));

        facts.proved_bounds = climb.chosen().map(|probe| climb.added(probe).bounds).collect();
        facts.notes.extend(self.proofs_note(climb).map(Note::Detail));
        if let Some(probe) = climb.undecided() {
            let search = search_within(&climb.added(probe).bounds);
            facts.notes.push(Note::Other(format!("{search} is undecided")));
        }
    }

    /// Suggests the bounds that the climb has chosen, or else a smaller scenario.
    fn advise_on_bounds(&self, climb: &Climb, facts: &mut Facts, observer: &mut dyn Observer) {
        // Bounds would hide an undecided run.
        if climb.undecided().is_some()
            || self.sampling.as_ref().is_some_and(|it| it.has_undecided_run())
        {
            return;
        }

        if let Some(probe) = climb.suggested() {
            facts.suggested_bounds = climb.added(probe).calls;
            facts.notes.push(Note::Advice(climb.advice(probe, &self.scenario.invariants)));
        } else if observer.reached_limit().is_none() {
            self.advise_splitting(facts, observer);
        }
    }

    fn advise_splitting(&self, facts: &mut Facts, observer: &mut dyn Observer) {
        // The hint costs another search, so it only stands in for a diagnosis.
        if self.diagnosis.as_ref().is_none_or(|diagnosis| diagnosis.growing.is_empty()) {
            let work = self.schedule.budget.work / HINT_DIVISOR;
            facts.growth_hint = self.main.growth_hint(observer, work);
            facts.notes.extend(facts.growth_hint.clone().map(Note::Advice));
        }

        let alternative = match self.schedule.basis {
            Basis::Search => "wait",
            Basis::AllEngines | Basis::Simulation => "raise CheckOptions::budget",
        };
        let advice = if self.scenario.protocol.as_transitions().is_some() {
            "to let the search end, use smaller constants, a state constraint or a state key \
             (Transitions::state_key)"
        } else {
            "with fewer timeouts and faults, the search was still too large, or missed a goal: \
             split the scenario into several, each with fewer nodes, requests or kinds of fault"
        };
        facts.notes.push(Note::Advice(format!("{advice}, or {alternative}")));
    }

    /// Says how the search of all properties can leave out as much as the one that has ended.
    fn reduction_advice(&self) -> &'static str {
        let part = self.reducible.as_ref().filter(|it| it.skips_drops && !self.main.skips_drops);
        match part.and_then(|part| part.result.as_ref()) {
            None => "a reduced search has ended: pass --reduce to use that one",
            Some(result) if result.searched.facts.is_reduced() => {
                "a reduced search without drops has ended: pass --reduce, and explore without \
                 drops, on which no invariant depends"
            }
            Some(_) => {
                "a search without drops has ended: explore without them, because no invariant \
                 depends on them"
            }
        }
    }

    /// Returns whether the search is too large only because it is not reduced, or has needless drops.
    pub(super) fn needs_only_reduction(&self) -> bool {
        self.main.is_too_large()
            && self.reducible.as_ref().is_some_and(|search| search.has_ended)
            && self.scenario.simulation.progress.is_none()
            && self.scenario.invariants.iter().all(|it| self.has_searched(it))
    }

    /// Returns whether a search of the climb has proved an invariant.
    pub(super) fn proves_within(&self, probe: &Probe, invariant: &AnyInvariant) -> bool {
        !self.lacks_scripts() && probe.search.proof_of(invariant) == Some(Proof::AllStates)
    }

    /// Lists the chosen bounds within which any invariant is proved.
    fn proofs_note(&self, climb: &Climb) -> Option<String> {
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
