//! What a check says if its search does not end: what grows, what was proved within narrower bounds,
//! and what to try next.

use crate::check::climb::{Climb, Probe};
use crate::check::jobs::Basis;
use crate::check::sampling::Sampling;
use crate::check::state::CheckState;
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::report::Assumption;
use crate::scenario::facts::{Facts, Note, quote_all};
use crate::system::growth::keep_growing;
use crate::system::untyped::AnyInvariant;
use crate::util::words::{count, pluralize, quantity, to_strings};

/// The budget is divided by this for the search that finds what varies most.
const HINT_DIVISOR: u64 = 9;

const UNDECIDED_ADVICE: &str = "this run might still recover later, so it is no violation. To make it \
    one, give recovery a deadline with Invariant::converges or a progress goal \
    (SimulationConfig::progress)";

impl CheckState {
    /// Adds the findings of the climb, and one next step.
    pub(super) fn advise(&self, facts: &mut Facts, observer: &mut dyn Observer) {
        let climb = self.climb.as_ref().filter(|_| self.main.is_too_large());
        if let Some(climb) = climb
            && !self.needs_only_reduction()
        {
            self.add_climb_findings(climb, facts);
        }

        let advice = if !facts.undecided_runs.is_empty() {
            Some(UNDECIDED_ADVICE.to_string())
        } else if self.needs_only_reduction() {
            Some(self.reduction_advice().to_string())
        } else {
            let step = climb.and_then(|climb| self.advice_on_bounds(climb, facts, observer));
            step.map(|step| format!("{}. {step}", self.describe_cut_off()))
        };
        facts.notes.extend(advice.map(Note::Advice));
    }

    /// Returns the invariants that no search of the whole scenario has checked to the end.
    pub(super) fn lacks_proof(&self) -> impl Iterator<Item = &AnyInvariant> {
        self.scenario.invariants.iter().filter(|invariant| !self.has_searched(invariant))
    }

    /// Names the search that has not ended, and says how far it has come.
    fn describe_cut_off(&self) -> String {
        let search = match quote_all(self.lacks_proof().map(|invariant| invariant.name)) {
            names if names.is_empty() => "the search".to_string(),
            names => format!("the search of {names}"),
        };
        let Some(result) = self.main.result.as_ref().filter(|result| result.states > 0) else {
            return format!("{search} has not ended");
        };

        let states = quantity(result.states as u64, "state");
        match result.facts.queue {
            Some(0) => {
                format!("{search} has all its {states}, but was cut off in recovery from them")
            }
            Some(queue) => {
                format!(
                    "{search} was cut off at {states}, with {} in its queue",
                    count(queue as u64)
                )
            }
            None => format!("{search} was cut off after at least {states}"),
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
    fn advice_on_bounds(
        &self,
        climb: &Climb,
        facts: &mut Facts,
        observer: &mut dyn Observer,
    ) -> Option<String> {
        // Bounds would hide an undecided run.
        if climb.undecided().is_some() || self.sampling.iter().any(Sampling::has_undecided_run) {
            return None;
        }

        if let Some(probe) = climb.suggested() {
            facts.suggested_bounds = climb.added(probe).calls;
            return Some(climb.advice(probe, &self.scenario.invariants));
        }
        observer.reached_limit().is_none().then(|| self.advice_to_split(facts, observer))
    }

    fn advice_to_split(&self, facts: &mut Facts, observer: &mut dyn Observer) -> String {
        // The hint costs another search, so it only stands in for a diagnosis.
        let mut hint = String::new();
        if self.diagnosis.as_ref().is_none_or(|diagnosis| diagnosis.growing.is_empty()) {
            let work = self.schedule.budget.work / HINT_DIVISOR;
            facts.growth_hint = self.main.growth_hint(observer, work);
            hint.extend(facts.growth_hint.iter().map(|hint| format!("; {hint}")));
        }

        let alternative = match self.schedule.basis {
            Basis::Search => "wait",
            Basis::AllEngines | Basis::Simulation => "raise CheckOptions::budget",
        };
        let advice = if self.scenario.protocol.as_transitions().is_some() {
            "To let it end, use smaller constants, a state constraint or a state key \
             (Transitions::state_key)"
        } else {
            "With fewer timeouts and faults, it was still too large, or missed a goal: \
             split the scenario into several, each with fewer nodes, requests or kinds of fault"
        };
        format!("{advice}, or {alternative}{hint}")
    }

    /// Says how the search of all properties can leave out as much as the one that has ended.
    fn reduction_advice(&self) -> &'static str {
        let part = self.reducible.as_ref().filter(|it| it.skips_drops && !self.main.skips_drops);
        match part.and_then(|part| part.result.as_ref()) {
            None => "a reduced search has ended: pass --reduce to use that one",
            Some(result) if result.facts.is_reduced() => {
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
