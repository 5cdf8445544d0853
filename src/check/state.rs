//! What the engines of a check have done so far.

use crate::check::CheckRequest;
use crate::check::climb::{Climb, Probe};
use crate::check::costs::{Costs, History};
use crate::check::drivers::{Diagnosis, GROWING_STEPS};
use crate::check::jobs::{Properties, Schedule};
use crate::check::sampling::Sampling;
use crate::check::search::Search;
use crate::check::wider::WiderSearch;
use crate::explore::Exploration;
use crate::observer::Observer;
use crate::scenario::verdict::Omission;
use crate::system::untyped::AnyScenario;

/// The engines of a check, with their results.
///
/// Only the [`Check`](super::engines::Check) that owns it can change it. Reports and the scheduler
/// get a shared reference.
pub(super) struct CheckState {
    pub(super) scenario: AnyScenario,
    pub(super) request: CheckRequest,
    pub(super) schedule: Schedule,
    /// The search of all properties.
    pub(super) main: Search,
    /// The search of the properties that allow reduction or need no drops, if there is one.
    pub(super) reducible: Option<Search>,
    /// The simulation, unless the check only searches.
    pub(super) sampling: Option<Sampling>,
    /// Whether another check has simulated the same scenario.
    pub(super) is_sampled_elsewhere: bool,
    /// What grows in the scenario. It is computed when first needed.
    pub(super) diagnosis: Option<Diagnosis>,
    /// The searches within narrower bounds, once the main search has used up its budget.
    pub(super) climb: Option<Climb>,
    /// The search of a service beyond the bounds of its scheduler.
    pub(super) wider: Option<WiderSearch>,
    /// Whether all the jobs that a pass needs have ended.
    pub(super) is_required_work_done: bool,
}

impl CheckState {
    pub(super) fn new(scenario: AnyScenario, request: CheckRequest) -> CheckState {
        let schedule = Schedule::new(&scenario, &request);
        let (main, reducible) = Search::all(&scenario, &request, schedule.basis);
        let sampling =
            schedule.simulates.then(|| Sampling::new(&scenario, &request, schedule.budget));
        CheckState {
            scenario,
            request,
            schedule,
            main,
            reducible,
            sampling,
            is_sampled_elsewhere: false,
            diagnosis: None,
            climb: None,
            wider: None,
            is_required_work_done: false,
        }
    }

    /// Returns the costs, with what the engines have learned of them so far.
    pub(super) fn costs(&self) -> Costs {
        Costs::of(&self.scenario)
    }

    pub(super) fn searches(&self) -> impl Iterator<Item = &Search> {
        self.reducible.iter().chain([&self.main])
    }

    /// Returns the search of these properties, unless it is not needed.
    pub(super) fn search_mut(&mut self, of: Properties) -> Option<&mut Search> {
        match of {
            Properties::All => Some(&mut self.main),
            Properties::Reducible => self.reducible.as_mut().filter(|_| self.main.is_too_large()),
        }
    }

    pub(super) fn is_violated(&self) -> bool {
        self.searches().any(|search| search.violation().is_some())
            || self.climb.iter().any(|climb| climb.violation().is_some())
            || self.wider.iter().any(|wider| wider.search.violation().is_some())
            || self.sampling.iter().any(Sampling::has_failed)
    }

    /// Returns whether the search has left nothing to the simulation.
    pub(super) fn is_proved(&self) -> bool {
        self.main.is_complete() && self.unsearchable().is_empty()
    }

    /// Returns whether the search has tried only some of the values that a simulated run may have.
    pub(super) fn has_stand_ins(&self) -> bool {
        self.scenario.has_random_inputs() || self.has_samples()
    }

    /// Returns whether the search has used 0 as a stand-in for the values of `Outbox::sample`.
    fn has_samples(&self) -> bool {
        self.costs().runs_for_samples && self.main.result.iter().any(|it| it.facts.has_samples)
    }

    pub(super) fn has_sampled_all(&self) -> bool {
        self.sampling.as_ref().is_some_and(Sampling::has_sampled_all)
    }

    /// Returns whether the main search is unfinished and unbounded, in a check that simulates.
    pub(super) fn may_be_endless(&self) -> bool {
        !self.has_bounds() && self.sampling.is_some() && !self.main.has_ended
    }

    /// Returns whether the diagnosis shows that no search of the scenario can end.
    pub(super) fn grows_forever(&self) -> bool {
        let grows = |it: &Diagnosis| it.has_endless_history || !it.growing.is_empty();
        self.scenario.depth.is_none() && self.diagnosis.iter().any(grows)
    }

    /// The walks of the diagnosis are too short to meet a wide bound.
    fn has_bounds(&self) -> bool {
        let AnyScenario { depth, timers, .. } = &self.scenario;
        depth.is_some()
            // The search of an outline is not meant to end.
            || self.scenario.has_outline()
            || self.scenario.has_constraint()
            || timers.iter().any(|rule| self.scenario.reset_budget(rule).is_none())
    }

    /// Returns whether a service without bounds is already known to take steps forever.
    pub(super) fn has_endless_history(&self) -> bool {
        self.diagnosis.as_ref().is_some_and(|it| it.has_endless_history) && self.may_be_endless()
    }

    /// Returns whether a timer or a fault seems to give machines without keys ever more events.
    pub(super) fn has_endless_machines(&self) -> bool {
        self.costs().history == History::OfMachines
            && self.diagnosis.as_ref().is_some_and(Diagnosis::seems_endless)
            && self.may_be_endless()
    }

    /// Returns whether the full search of a model has been seen to be endless: its levels do not shrink,
    /// and its whole budget would not take it as deep as a walk has seen states grow. A reduced search may
    /// still end, because it leaves out messages that pile up.
    pub(super) fn has_endless_search(&self) -> bool {
        let budget = u128::from(self.schedule.budget.work);
        let (depth, work) = (u128::from(self.main.depth), u128::from(self.main.work));
        let is_reduced = self.main.result.iter().any(|it| it.facts.is_reduced());
        self.costs().history == History::None
            && self.diagnosis.as_ref().is_some_and(Diagnosis::seems_endless)
            && self.may_be_endless()
            && !is_reduced
            && !self.main.nears_end
            && depth * budget < u128::from(GROWING_STEPS) * work
    }

    /// Returns what the searches have left of their budgets.
    pub(super) fn unused_work(&self) -> u64 {
        let budget = self.schedule.budget;
        let searches = self.searches().map(|search| budget.work.saturating_sub(search.work));
        let climbed = self.climb.as_ref().map_or(0, |climb| climb.work);
        searches.sum::<u64>() + budget.climb.saturating_sub(climbed)
    }

    /// Returns whether more runs are useful. None are added to a check that cannot pass, so that it
    /// says why without delay.
    pub(super) fn wants_runs(&self) -> bool {
        let has_omission = (self.main.has_ended && !self.main.is_complete())
            || self.undecided_search().is_some()
            || self.sampling.iter().any(|sampling| !sampling.omitted().is_empty());
        let cannot_pass = self.is_required_work_done && has_omission;
        (!self.is_proved() || self.has_samples()) && !cannot_pass
    }

    /// Returns what the scenario asks for, and neither a search nor the requested runs check.
    pub(super) fn unsearchable(&self) -> Vec<Omission> {
        if self.sampling.is_some() && self.request.runs.is_some() {
            return Vec::new();
        }
        let progress = self.scenario.simulation.progress.iter().map(|goal| {
            format!(
                "no search checks the progress goal `{}`: state it with Invariant::responds or \
                 Invariant::recovers, or call `simulate`",
                goal.name
            )
        });
        let requests = "no search sends generated requests: add a script with Scenario::client";
        let requests = self.lacks_scripts().then(|| requests.to_string());
        progress.chain(requests).map(Omission::Unsearchable).collect()
    }

    pub(super) fn lacks_scripts(&self) -> bool {
        self.scenario.lacks_scripts()
    }

    /// Returns the search of the climb that has left something open, unless the main one has decided it.
    pub(super) fn undecided_search(&self) -> Option<&Exploration> {
        let probe = self.climb.as_ref().and_then(Climb::undecided);
        probe.filter(|_| self.main.is_too_large()).map(Probe::result)
    }

    /// Returns the limit on time or memory that has ended work that a pass needs.
    pub(super) fn required_limit(&self, observer: &dyn Observer) -> Option<String> {
        observer.reached_limit().filter(|_| !self.is_required_work_done).map(|(_, reason)| reason)
    }

    /// Like [`required_limit`](Self::required_limit), but also returns why an engine has stopped by
    /// itself: at its own limit on memory, or at a step that is not modelled.
    pub(super) fn required_stop(&self, observer: &dyn Observer) -> Option<String> {
        let mut searches = self.searches().chain(self.climb.iter().flat_map(Climb::searches));
        let searched = searches.find_map(Search::early_stop).filter(|_| !self.main.is_complete());
        let mut sampled = self.sampling.iter().flat_map(Sampling::omitted);
        let stop = searched.cloned().or(sampled.find(|it| matches!(it, Omission::Stopped(_))));
        self.required_limit(observer).or(stop.map(|stop| stop.to_string()))
    }
}
