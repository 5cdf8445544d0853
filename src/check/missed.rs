//! What the engines of a check have missed together.

use crate::check::climb::Climb;
use crate::check::sampling::Sampling;
use crate::check::search::Search;
use crate::check::state::CheckState;
use crate::scenario::missed::{Missed, Seen};
use crate::system::untyped::AnyScenario;
use crate::util::lists::without_repeats;

/// What one engine has missed in its copy of the scenario.
struct EngineMisses<'a> {
    scenario: &'a AnyScenario,
    missed: &'a [Missed],
    /// Whether it is a search that was cut off, and so knows only its goals and subjects.
    is_cut_off: bool,
}

impl EngineMisses<'_> {
    /// Returns whether nothing shows that this engine has seen what another has missed.
    fn agrees(&self, miss: &Missed) -> bool {
        let is_unknown = match miss {
            Missed::Goal(_) => false,
            Missed::Subject { property, .. } => self.scenario.find_invariant(property).is_none(),
            Missed::Fault(fault) => {
                self.is_cut_off || self.scenario.faults.kinds().all(|own| own != *fault)
            }
            _ => self.is_cut_off,
        };
        is_unknown || self.missed.iter().any(|own| own.includes(miss))
    }
}

impl Search {
    /// Returns what cannot happen within the bounds, if the search has ended.
    fn impossible(&self) -> &[Missed] {
        let facts = self.result.as_ref().map(|result| &result.facts);
        facts.filter(|facts| facts.is_exhaustive()).map_or(&[], |facts| &facts.missed)
    }

    fn misses(&self) -> Option<EngineMisses<'_>> {
        let facts = &self.result.as_ref().filter(|result| !result.levels.is_empty())?.facts;
        let is_cut_off = !facts.is_exhaustive();
        Some(EngineMisses { scenario: &self.scenario, missed: &facts.missed, is_cut_off })
    }
}

impl Sampling {
    fn misses(&self) -> impl Iterator<Item = EngineMisses<'_>> {
        self.with_runs().map(|(scenario, runs)| EngineMisses {
            scenario,
            missed: &runs.missed,
            is_cut_off: false,
        })
    }
}

impl CheckState {
    /// Returns what a search has ended without, unless the simulated runs stand in for it.
    pub(super) fn impossible(&self) -> Vec<Missed> {
        let impossible = self.searches().flat_map(Search::impossible);
        without_repeats(impossible.filter(|miss| !self.is_left_to_runs(miss)).cloned())
    }

    /// Returns what the main search has ended without, and the simulated runs have had.
    pub(super) fn left_to_runs(&self) -> impl Iterator<Item = &Missed> {
        self.main.impossible().iter().filter(|miss| self.is_left_to_runs(miss))
    }

    /// Returns what is impossible, and what no engine has seen.
    pub(super) fn missed(&self) -> Vec<Missed> {
        let narrower = self.climb.iter().flat_map(Climb::proofs).map(|probe| &probe.search);
        let searches = self.searches().chain(narrower).filter_map(Search::misses);
        let sampled = self.sampling.iter().flat_map(Sampling::misses);
        let engines = Vec::from_iter(searches.chain(sampled));

        let mut missed = self.impossible();
        for miss in engines.iter().flat_map(|engine| engine.missed) {
            let is_new = !missed.iter().any(|known| known.includes(miss));
            if is_new && engines.iter().all(|engine| engine.agrees(miss)) {
                missed.push(miss.clone());
            }
        }
        missed
    }

    /// Returns those of the `missed` that rule out a pass, if the engines have `seen` this much.
    pub(super) fn decisive(&self, missed: &[Missed], seen: Seen) -> Vec<Missed> {
        let seen = if self.request.is_variant { Seen::Copy } else { seen };
        let decisive = self.scenario.decisive(missed, seen, self.request.only.as_deref());
        decisive.into_iter().cloned().collect()
    }

    /// Returns whether the simulation has had what a search may have missed for lack of requests.
    fn is_left_to_runs(&self, miss: &Missed) -> bool {
        let Some(sampling) = &self.sampling else { return false };
        let lacks_requests = self.lacks_scripts() && self.request.runs.is_none();

        match miss {
            // A goal may need other inputs, but a script of the user must do what it is written for.
            Missed::Goal(goal) => {
                (lacks_requests || self.scenario.has_random_inputs()) && sampling.has_reached(goal)
            }
            _ if miss.is_needed_by_copies() => {
                (lacks_requests || self.scenario.has_only_random_inputs())
                    && sampling.is_exercised()
                    && self.missed_waypoint().as_ref() != Some(miss)
            }
            _ => {
                let needs_generated = matches!(miss, Missed::Subject { .. })
                    && self.scenario.simulation.generates_requests();
                (self.lacks_scripts() || self.scenario.has_random_inputs() || needs_generated)
                    && sampling.misses().any(|runs| !runs.agrees(miss))
            }
        }
    }

    /// Returns the first waypoint that the search has not reached. No simulated run makes up for that.
    pub(super) fn missed_waypoint(&self) -> Option<Missed> {
        let facts = self.main.result.as_ref().map(|result| &result.facts);
        let waypoint = match facts.and_then(|facts| facts.furthest_run.as_ref()) {
            Some(run) => run.unreached(),
            None => self.scenario.has_outline().then(|| "the end of the outline".to_string()),
        };
        waypoint.map(Missed::Other)
    }
}
