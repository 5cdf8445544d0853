//! What no engine has covered. A check without a proof may pass only if it has no such gaps.

use crate::check::climb::{Climb, Probe};
use crate::check::sampling::Sampling;
use crate::check::state::CheckState;
use crate::scenario::missed::{Missed, Seen};
use crate::scenario::rows::{PropertyStatus, Row};
use crate::util::lists::without_repeats;

/// What a result lacks, apart from its omissions.
#[derive(Clone, Default)]
pub(crate) struct Gaps {
    /// What a search has ended without reaching.
    pub(super) unreachable: Vec<Missed>,
    /// What else a pass needs, and no engine has reached.
    pub(super) unreached: Vec<Missed>,
    /// Sentences on what else no engine has covered.
    pub(super) uncovered: Vec<String>,
    /// Whether that search is known to be endless.
    pub(super) grows_forever: bool,
}

impl Gaps {
    pub(crate) fn is_empty(&self) -> bool {
        self.unreachable.is_empty() && self.unreached.is_empty() && self.uncovered.is_empty()
    }

    pub(super) fn missed(&self) -> impl Iterator<Item = &Missed> {
        self.unreachable.iter().chain(&self.unreached)
    }
}

impl CheckState {
    pub(super) fn gaps(&self, rows: &[Row]) -> Gaps {
        let unreachable = self.decisive(&self.impossible(), Seen::Everything);

        let mut unreached = Vec::from_iter(self.missed_waypoint());
        unreached.extend(self.missed_goals().map(Missed::Goal));
        let unseen = self.decisive(&self.missed(), Seen::Sample).into_iter();
        unreached.extend(unseen.filter(|miss| !miss.is_needed_by_copies()));
        unreached.extend(self.missed_by_runs());
        unreached.retain(|miss| !unreachable.contains(miss));

        Gaps {
            unreachable,
            unreached: without_repeats(unreached),
            uncovered: self.uncovered(rows),
            grows_forever: self.grows_forever(),
        }
    }

    /// Returns what the simulated runs have missed, although no search makes up for them.
    pub(super) fn missed_by_runs(&self) -> Vec<Missed> {
        let Some(sampling) = &self.sampling else { return Vec::new() };
        // Requested runs must reach the goals by themselves, and only runs test a strategy's inputs.
        if let Some(simulated) = sampling.requested_result() {
            self.decisive(&simulated.missed, Seen::Sample)
        } else if self.scenario.has_random_inputs() {
            sampling.unexercised()
        } else {
            Vec::new()
        }
    }

    fn missed_goals(&self) -> impl Iterator<Item = &'static str> {
        self.scenario.goals.iter().map(|goal| goal.name).filter(|goal| !self.has_reached(goal))
    }

    fn uncovered(&self, rows: &[Row]) -> Vec<String> {
        let (mut gaps, properties) = (Vec::new(), self.properties(rows));

        // Panics are checked even if there is no property.
        let has_ended = self.searches().any(|search| search.has_ended)
            || self.climb.iter().any(|climb| climb.chosen().next().is_some());
        if properties.is_empty() && !has_ended && !self.has_sampled_all() {
            gaps.push("no search or simulated run has ended".to_string());
        }

        for (name, status) in properties {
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
        let invariant = self.scenario.find_invariant(property);
        if invariant.is_some_and(|it| self.has_searched(it)) {
            return None;
        }
        let is_sampled = status == PropertyStatus::Sampled
            || self.sampling.iter().any(|sampling| sampling.has_sampled(property));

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
