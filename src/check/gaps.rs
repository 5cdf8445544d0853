//! What no engine has covered. A check without a proof may pass only if it has no such gaps.

use crate::check::climb::{Climb, Probe};
use crate::check::sampling::Sampling;
use crate::check::search::Search;
use crate::check::state::CheckState;
use crate::check::turn::OUT_OF_BUDGET;
use crate::explore::Exploration;
use crate::observer::Observer;
use crate::scenario::facts::PropertyStatus;
use crate::scenario::verdict::Omission;

impl CheckState {
    /// Returns whether nothing but a search of the whole scenario is missing from a result.
    pub(super) fn lacks_only_proof(&self, explored: &Exploration, observer: &dyn Observer) -> bool {
        let mut expected = self.unsearchable();
        expected.push(Omission::Stopped(OUT_OF_BUDGET.into()));
        let is_vacuous = |search: &Search| {
            search.result.as_ref().is_some_and(|result| !result.evidence.unreached.is_empty())
        };
        explored.found.is_empty()
            && self.required_limit(observer).is_none()
            && explored.evidence.omitted.iter().all(|omission| expected.contains(omission))
            && explored.evidence.unreached.is_empty()
            && !self.searches().any(is_vacuous)
            && self.gaps().is_empty()
    }

    /// Says what no engine has covered, even in part.
    pub(super) fn gaps(&self) -> Vec<String> {
        let mut gaps = Vec::new();
        for goal in self.scenario.goals.iter().filter(|goal| !self.has_reached(goal.name)) {
            gaps.push(format!("no search or simulated run reached `{}`", goal.name));
        }

        // Panics are checked even if there is no property.
        let has_ended = self.searches().any(|search| search.has_ended)
            || self.climb.iter().any(|climb| climb.chosen().next().is_some());
        if self.properties().is_empty() && !has_ended && !self.has_sampled_all() {
            gaps.push("no search or simulated run has ended".to_string());
        }

        for (name, status) in self.properties() {
            if let Some(why) = self.why_uncovered(name, status) {
                gaps.push(format!("`{name}` is not covered: {why}"));
            }
        }
        gaps
    }

    fn has_reached(&self, goal: &'static str) -> bool {
        let searches = self.searches().chain(self.climb.iter().flat_map(Climb::searches));
        let results = searches.filter_map(|search| search.result.as_ref());
        let mut goals = results.flat_map(|result| &result.goals);
        goals.any(|(name, depth)| *name == goal && depth.is_some())
            || self.sampling.as_ref().is_some_and(|sampling| sampling.has_reached(goal))
    }

    fn why_uncovered(&self, property: &str, status: PropertyStatus) -> Option<&'static str> {
        if status == PropertyStatus::Proved {
            return None;
        }
        let is_sampled = status == PropertyStatus::Sampled;
        let invariant = self.scenario.find_invariant(property);

        if let (Some(invariant), Some(climb)) = (invariant, &self.climb) {
            // Without simulated runs, narrower bounds must still allow each kind of fault.
            let counts =
                |probe: &&Probe| is_sampled || climb.space.missing_faults(&probe.counts).is_empty();
            if climb.chosen().filter(counts).any(|probe| self.proves_within(probe, invariant)) {
                return None;
            }
        }

        let sampling = self.sampling.as_ref();
        if !is_sampled {
            Some("try a smaller scenario")
        } else if sampling.is_some_and(Sampling::is_exercised) {
            None
        } else {
            Some("the simulated runs may not have exercised it")
        }
    }
}
