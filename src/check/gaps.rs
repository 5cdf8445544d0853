//! What no engine has covered. A check without a proof may pass only if it has no such gaps.

use crate::check::climb::{Climb, Probe};
use crate::check::sampling::Sampling;
use crate::check::state::CheckState;
use crate::check::turn::OUT_OF_BUDGET;
use crate::explore::Exploration;
use crate::observer::Observer;
use crate::scenario::facts::PropertyStatus;
use crate::scenario::verdict::Omission;
use crate::util::lists::distinct;

/// What a result lacks, apart from a search of the whole scenario.
#[derive(Default)]
pub(crate) struct Gaps {
    /// The work that was cut off or left undecided.
    pub(super) omitted: Vec<Omission>,
    /// What a search has ended without reaching.
    pub(super) unreachable: Vec<String>,
    /// The goals and the waypoint that no engine has reached.
    pub(super) missed_goals: Vec<String>,
    /// Sentences on what else no engine has covered.
    pub(super) uncovered: Vec<String>,
    /// Whether that search is known to be endless.
    pub(super) grows_forever: bool,
}

impl Gaps {
    pub(crate) fn is_empty(&self) -> bool {
        let Gaps { omitted, unreachable, missed_goals, uncovered, .. } = self;
        omitted.len() + unreachable.len() + missed_goals.len() + uncovered.len() == 0
    }
}

impl CheckState {
    pub(super) fn gaps_of(&self, explored: &Exploration, observer: &dyn Observer) -> Gaps {
        let mut expected = self.unsearchable();
        expected.push(Omission::Stopped(OUT_OF_BUDGET.into()));
        let mut omitted = Vec::from_iter(self.required_stop(observer).map(Omission::Stopped));
        omitted
            .extend(explored.evidence.omitted.iter().filter(|it| !expected.contains(it)).cloned());

        let results = self.searches().filter_map(|search| search.result.as_ref());
        let unreachable = results.chain([explored]).flat_map(|result| &result.evidence.unreached);
        let unreachable = unreachable.filter(|what| !self.is_left_to_runs(what));
        let missed_goals = self.missed_goals().map(str::to_string);
        Gaps {
            omitted,
            unreachable: distinct(unreachable.cloned()),
            missed_goals: self.missed_waypoint().into_iter().chain(missed_goals).collect(),
            uncovered: self.uncovered(),
            grows_forever: self.grows_forever(),
        }
    }

    /// Says what no engine has covered, even in part.
    pub(super) fn gaps(&self) -> impl Iterator<Item = String> {
        let describe = |goal| format!("no search or simulated run reached `{goal}`");
        self.missed_goals().map(describe).chain(self.uncovered())
    }

    /// Returns whether the simulation has reached what a search may have missed for lack of requests.
    pub(super) fn is_left_to_runs(&self, what: &str) -> bool {
        let goal = self.scenario.goals.iter().find(|goal| goal.name == what);
        let has_reached = |sampling: &Sampling| match goal {
            Some(goal) => sampling.has_reached(goal.name),
            None => sampling.is_exercised(),
        };
        let lacks_requests = self.lacks_scripts() && self.request.runs.is_none();
        (lacks_requests || self.scenario.may_need_other_inputs(what))
            && self.sampling.iter().any(has_reached)
            && self.missed_waypoint().is_none_or(|waypoint| waypoint != what)
    }

    /// Names the first waypoint that the search has not reached. No simulated run makes up for that.
    fn missed_waypoint(&self) -> Option<String> {
        let facts = self.main.result.as_ref().map(|result| &result.searched.facts);
        match facts.and_then(|facts| facts.furthest_run.as_ref()) {
            Some(run) => run.unreached(),
            None => self.scenario.has_outline().then(|| "the end of the outline".to_string()),
        }
    }

    fn missed_goals(&self) -> impl Iterator<Item = &'static str> {
        self.scenario.goals.iter().map(|goal| goal.name).filter(|goal| !self.has_reached(goal))
    }

    fn uncovered(&self) -> Vec<String> {
        let mut gaps = Vec::new();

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
        let invariant = self.scenario.find_invariant(property);
        if invariant.is_some_and(|it| self.has_searched(it)) {
            return None;
        }
        let is_sampled = status == PropertyStatus::Sampled;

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
