//! The check of one scenario, which gives its jobs to the searches and the simulation.

use std::time::Duration;

use crate::check::CheckRequest;
use crate::check::bounds::BoundSpace;
use crate::check::climb::Climb;
use crate::check::drivers::{Diagnosis, diagnose};
use crate::check::jobs::{Basis, Job, Properties, Quota, Runs, Schedule};
use crate::check::report::Report;
use crate::check::sampling::Sampling;
use crate::check::scheduler::Round;
use crate::check::search::Search;
use crate::check::turn::{COSTLY_DEPTH, Ending, Turn};
use crate::check::wider::WiderSearch;
use crate::observer::Observer;
use crate::system::untyped::AnyScenario;

/// A check in progress.
pub(super) struct Check {
    pub(super) scenario: AnyScenario,
    /// The full name of the protocol's type of timers, for suggested bounds.
    timer_type: &'static str,
    pub(super) request: CheckRequest,
    pub(super) schedule: Schedule,
    /// The search of all properties.
    pub(super) main: Search,
    /// The search of [`Properties::Reducible`], if there is one.
    pub(super) reducible: Option<Search>,
    /// The simulation, unless the check only searches.
    pub(super) sampling: Option<Sampling>,
    /// Whether another check has simulated the same scenario.
    pub(super) is_sampled_elsewhere: bool,
    /// What grows in the scenario. It is computed when first needed.
    pub(super) diagnosis: Option<Diagnosis>,
    /// The searches within narrower bounds, once the main search has used up its budget.
    pub(super) climb: Option<Climb>,
    /// The result of [`Job::SearchWider`].
    pub(super) wider: Option<WiderSearch>,
    /// Whether [`Job::EndRequiredWork`] was reached.
    pub(super) is_required_work_done: bool,
}

impl Check {
    pub(super) fn new(
        scenario: AnyScenario,
        timer_type: &'static str,
        request: CheckRequest,
    ) -> Check {
        let schedule = Schedule::new(&scenario, &request);
        let (main, reducible) = Search::all(&scenario, &request, schedule.basis);
        let sampling =
            schedule.simulates.then(|| Sampling::new(&scenario, &request, schedule.budget));
        Check {
            scenario,
            timer_type,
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

    /// Runs the jobs of a round. Returns a report if the check has ended, or has advice.
    pub(super) fn take_turn(
        &mut self,
        round: Round,
        observer: &mut dyn Observer,
    ) -> Result<Option<Report>, String> {
        let jobs = self.schedule.take(round);
        if jobs.is_empty() {
            return Ok(None);
        }

        for job in jobs {
            self.run(job, observer)?;
            if !self.may_continue(observer) {
                return Ok(Some(self.report(observer)));
            }
        }

        let has_ended = self.main.has_ended || self.sampling.iter().any(Sampling::has_ended);
        Ok((has_ended || round == Round::Advice).then(|| self.report(observer)))
    }

    fn run(&mut self, job: Job, observer: &mut dyn Observer) -> Result<(), String> {
        match job {
            Job::SearchBriefly { work, may_reduce } => {
                self.main.look_briefly(observer, work, may_reduce)?;
            }
            Job::Search { of, work, if_endless } => {
                if let Some(work) = self.allot_search_work(work, if_endless, observer) {
                    self.search(of, work, observer)?;
                }
            }
            Job::StopSearch => self.main.stop(),
            Job::ChooseBounds => self.choose_bounds(observer),
            Job::SearchWider { work } => {
                if self.sampling.is_some() {
                    self.wider = WiderSearch::run(&self.scenario, &self.request, work, observer);
                }
            }
            Job::RenewSearches => {
                for search in self.reducible.iter_mut().chain([&mut self.main]) {
                    search.renew(self.schedule.budget.work);
                }
            }
            Job::Simulate(runs) => self.simulate(runs, observer)?,
            Job::EndRequiredWork => {
                self.is_required_work_done = true;
                if let Some(sampling) = &mut self.sampling {
                    sampling.end_required_work();
                }
            }
        }
        Ok(())
    }

    fn simulate(&mut self, runs: Runs, observer: &mut dyn Observer) -> Result<(), String> {
        let is_proved = self.is_proved();
        let wants_runs = self.wants_runs();
        let unused = self.unused_work();
        let Some(sampling) = &mut self.sampling else { return Ok(()) };

        match runs {
            Runs::Requested { limit } => sampling.run_requested(observer, limit)?,
            Runs::First(quota) => sampling.sample_first(observer, quota)?,
            Runs::Minimum { quota, after_proof } => {
                let quota = if is_proved { after_proof } else { quota };
                sampling.sample_minimum(observer, quota, is_proved);
            }

            // The other runs only make up for a missing proof.
            Runs::Ahead(_) | Runs::Lap(_) | Runs::WithUnusedWork(_) if !wants_runs => {
                sampling.cancel()
            }
            Runs::Ahead(quota) => sampling.start(observer, quota),
            Runs::Lap(quota) => sampling.sample(observer, quota),
            Runs::WithUnusedWork(quota) => {
                sampling.sample(observer, Quota { work: quota.work + unused, ..quota });
            }
        }
        Ok(())
    }

    /// Returns the work that a [`Job::Search`] gets, or `None` if it is skipped.
    fn allot_search_work(
        &mut self,
        work: u64,
        if_endless: u64,
        observer: &dyn Observer,
    ) -> Option<u64> {
        let may_postpone = if_endless < work && self.may_be_endless();
        if may_postpone {
            self.ensure_diagnosis(observer);
        }
        let is_postponed =
            may_postpone && self.diagnosis.as_ref().is_some_and(Diagnosis::seems_endless);

        // With an endless history the search cannot end, and its states would fill the memory.
        let is_optional = is_postponed || self.is_required_work_done;
        if is_optional && self.has_endless_history() {
            return None;
        }
        Some(if is_postponed { if_endless } else { work })
    }

    /// Continues a search until it has done `work`.
    fn search(
        &mut self,
        of: Properties,
        work: u64,
        observer: &mut dyn Observer,
    ) -> Result<(), String> {
        let Schedule { basis, budget, .. } = self.schedule;
        if self.main.depth >= COSTLY_DEPTH && !self.main.has_ended {
            // From this depth on, the cost of a step depends on whether states grow.
            self.ensure_diagnosis(observer);
        }

        let search = match of {
            Properties::All => Some(&mut self.main),
            Properties::Reducible => self.reducible.as_mut().filter(|_| self.main.is_too_large()),
        };
        let Some(search) = search.filter(|it| !it.has_ended && it.work < work) else {
            return Ok(());
        };

        let mut turn = Turn::new(observer, work - search.work, Ending::Pause);
        turn.has_growing_states = self.diagnosis.as_ref().is_none_or(|it| it.has_growing_size);
        turn.wants_growth_hint = of == Properties::All && basis == Basis::Search;
        search.resume(&mut turn, budget.first_lap)
    }

    /// Searches within narrower bounds, if the scenario is too large and that has not been done.
    pub(super) fn choose_bounds(&mut self, observer: &mut dyn Observer) {
        self.reducible.iter_mut().for_each(Search::stop);
        let is_needed = self.main.is_too_large() && !self.needs_only_reduction();
        if !is_needed || self.climb.is_some() || self.is_violated() {
            return;
        }

        self.ensure_diagnosis(observer);
        let diagnosis = self.diagnosis.clone().unwrap_or_default();
        let space = BoundSpace::new(&self.scenario, self.timer_type, &diagnosis);
        self.climb = Some(Climb::run(space, &self.request, self.schedule.budget.climb, observer));
    }

    /// Returns whether the main search is unfinished and unbounded, in a check that simulates.
    fn may_be_endless(&self) -> bool {
        let AnyScenario { depth, boundary: constraint, timers, .. } = &self.scenario;
        // The walks of the diagnosis are too short to meet a wide bound.
        let has_bounds = depth.is_some()
            || constraint.is_some()
            || timers.iter().any(|rule| self.scenario.reset_budget(rule).is_none());
        !has_bounds && self.sampling.is_some() && !self.main.has_ended
    }

    /// Returns whether a service without bounds is already known to take steps forever.
    fn has_endless_history(&self) -> bool {
        self.diagnosis.as_ref().is_some_and(|it| it.has_endless_history) && self.may_be_endless()
    }

    /// Finds what grows in the scenario, unless that is known or its steps are too costly.
    fn ensure_diagnosis(&mut self, observer: &dyn Observer) {
        if self.diagnosis.is_none() && !self.schedule.budget.has_costly_steps {
            let diagnosis = observer.interrupt(Duration::ZERO).run(|| diagnose(&self.scenario));
            self.diagnosis = Some(diagnosis.unwrap_or_default());
        }
    }

    /// Returns what the searches have left of their budgets.
    fn unused_work(&self) -> u64 {
        let budget = self.schedule.budget;
        let searches = self.searches().map(|search| budget.work.saturating_sub(search.work));
        let climbed = self.climb.as_ref().map_or(0, |climb| climb.work);
        searches.sum::<u64>() + budget.climb.saturating_sub(climbed)
    }

    /// Returns whether more runs are useful. None are added to a check that cannot pass, so that it
    /// says why without delay.
    fn wants_runs(&self) -> bool {
        let has_omission = (self.main.has_ended && !self.main.is_complete())
            || self.undecided_search().is_some()
            || self.sampling.iter().any(|sampling| !sampling.omitted().is_empty());
        let cannot_pass = self.is_required_work_done && has_omission;
        !self.is_proved() && !cannot_pass
    }

    fn may_continue(&self, observer: &dyn Observer) -> bool {
        !self.is_violated() && observer.reached_limit().is_none()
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

    pub(super) fn searches(&self) -> impl Iterator<Item = &Search> {
        self.reducible.iter().chain([&self.main])
    }

    pub(super) fn has_sampled_all(&self) -> bool {
        self.sampling.as_ref().is_some_and(Sampling::has_sampled_all)
    }
}
