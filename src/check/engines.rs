//! The check of one scenario, which gives its jobs to the searches and the simulation.

use std::time::Duration;

use crate::check::bounds::BoundSpace;
use crate::check::climb::Climb;
use crate::check::drivers::{Diagnosis, diagnose};
use crate::check::jobs::{Basis, Job, Properties, Quota, Runs, Schedule};
use crate::check::report::{Conclusion, EngineReport, Finding};
use crate::check::sampling::Sampling;
use crate::check::scheduler::Round;
use crate::check::search::Search;
use crate::check::state::CheckState;
use crate::check::suggestion::is_safety;
use crate::check::turn::{COSTLY_DEPTH, Ending, Turn};
use crate::check::wider::WiderSearch;
use crate::check::{CheckError, CheckRequest};
use crate::observer::Observer;
use crate::system::untyped::AnyScenario;

/// The budget of the climb is divided by this for the searches that only improve its suggestion.
const SUGGESTION_DIVISOR: u64 = 3;

/// A check in progress.
pub(super) struct Check {
    state: CheckState,
    /// The full name of the protocol's type of timers, for suggested bounds.
    timer_type: &'static str,
}

/// # Running jobs
impl Check {
    pub(super) fn new(
        scenario: AnyScenario,
        timer_type: &'static str,
        request: CheckRequest,
    ) -> Check {
        Check { state: CheckState::new(scenario, request), timer_type }
    }

    pub(super) fn state(&self) -> &CheckState {
        &self.state
    }

    /// Records whether another check has simulated the same scenario.
    pub(super) fn set_sampled_elsewhere(&mut self, is_sampled: bool) {
        self.state.is_sampled_elsewhere = is_sampled;
    }

    /// Runs the jobs of a round. Returns a report if the check has ended, or has advice.
    pub(super) fn take_turn(
        &mut self,
        round: Round,
        observer: &mut dyn Observer,
    ) -> Result<Option<EngineReport>, CheckError> {
        let jobs = self.state.schedule.take(round);
        if jobs.is_empty() {
            return Ok(None);
        }

        for job in jobs {
            self.run(job, observer)?;
            tracing::debug!(?job, "done");
            if !self.may_continue(observer) {
                return Ok(Some(self.conclude(observer)));
            }
        }

        let has_ended =
            self.state.main.has_ended || self.state.sampling.iter().any(Sampling::has_ended);
        Ok((has_ended || round == Round::Advice).then(|| self.conclude(observer)))
    }

    fn run(&mut self, job: Job, observer: &mut dyn Observer) -> Result<(), CheckError> {
        match job {
            Job::SearchBriefly { work, may_reduce } => {
                self.state.main.look_briefly(observer, work, may_reduce)?;
            }
            Job::Search { of, work, if_endless } => {
                if let Some(work) = self.allot_search_work(work, if_endless, observer) {
                    self.search(of, work, observer)?;
                }
            }
            Job::SearchIfEnding { of, work } => {
                if self.state.search_mut(of).is_some_and(|search| search.nears_end)
                    && let Some(work) = self.allot_search_work(work, work, observer)
                {
                    self.search(of, work, observer)?;
                }
            }
            Job::StopSearch => self.state.main.stop(),
            Job::SetSearchAside => self.state.main.set_aside(),

            // These follow the searches of the scenario itself.
            Job::ChooseBounds => self.choose_bounds(observer),
            Job::SearchWider { work } => {
                if self.state.sampling.is_some() {
                    self.state.wider =
                        WiderSearch::run(&self.state.scenario, &self.state.request, work, observer);
                }
            }
            Job::RenewSearches => {
                let budget = self.state.schedule.budget.work;
                self.state.reducible.iter_mut().for_each(|search| search.renew(budget));
                match self.state.has_endless_search() {
                    true => self.state.main.forgo(budget),
                    false => self.state.main.renew(budget),
                }
            }

            Job::Simulate(runs) => self.simulate(runs, observer)?,

            Job::EndRequiredWorkIfSlow if !self.state.costs().has_slow_machines() => {}
            Job::EndRequiredWork | Job::EndRequiredWorkIfSlow => {
                self.state.is_required_work_done = true;
                if let Some(sampling) = &mut self.state.sampling {
                    sampling.end_required_work();
                }
            }
        }
        Ok(())
    }

    fn simulate(&mut self, runs: Runs, observer: &mut dyn Observer) -> Result<(), CheckError> {
        let is_proved = self.state.is_proved();
        let has_stand_ins = self.state.has_stand_ins();
        let wants_runs = self.state.wants_runs();
        let unused = self.state.unused_work();
        let Some(sampling) = &mut self.state.sampling else { return Ok(()) };

        match runs {
            Runs::Requested { limit } => sampling.run_requested(observer, limit)?,
            Runs::First(quota) => sampling.sample_first(observer, quota)?,
            Runs::OtherValues(quota) if is_proved && has_stand_ins => {
                sampling.sample(observer, quota)
            }
            Runs::OtherValues(_) => {}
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
        let may_postpone = if_endless < work && self.state.may_be_endless();
        if may_postpone {
            self.ensure_diagnosis(observer);
        }
        let is_postponed =
            may_postpone && self.state.diagnosis.as_ref().is_some_and(Diagnosis::seems_endless);

        // With an endless history the search cannot end, and its states would fill the memory.
        let is_optional = is_postponed || self.state.is_required_work_done;
        if is_optional && self.state.has_endless_history() {
            return None;
        }
        // Machines without keys never return to a state either, so they get only the short turns.
        if !may_postpone && self.state.is_required_work_done && self.state.has_endless_machines() {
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
    ) -> Result<(), CheckError> {
        let Schedule { basis, budget, .. } = self.state.schedule;
        if self.state.main.depth >= COSTLY_DEPTH && !self.state.main.has_ended {
            // From this depth on, the cost of a step depends on whether states grow.
            self.ensure_diagnosis(observer);
        }

        let has_growing_states = self.state.diagnosis.as_ref().is_none_or(|it| it.has_growing_size);
        let may_finish = self.state.request.finishes_searches;
        let search = self.state.search_mut(of);
        let Some(search) = search.filter(|it| !it.has_ended && it.work < work) else {
            return Ok(());
        };

        let mut turn = Turn::new(observer, work - search.work, Ending::Pause);
        turn.has_growing_states = has_growing_states;
        turn.wants_growth_hint = of == Properties::All && basis == Basis::Search;
        search.resume(&mut turn, budget.first_lap)?;
        search.nears_end &= may_finish;
        Ok(())
    }

    /// Searches within narrower bounds, if the scenario is too large and that has not been done.
    fn choose_bounds(&mut self, observer: &mut dyn Observer) {
        self.state.reducible.iter_mut().for_each(Search::set_aside);
        // Narrower bounds would exclude what an outline names.
        let is_needed = self.state.main.is_too_large()
            && !self.state.needs_only_reduction()
            && !self.state.scenario.has_outline();
        if !is_needed || self.state.climb.is_some() || self.state.is_violated() {
            return;
        }

        self.ensure_diagnosis(observer);
        let diagnosis = self.state.diagnosis.clone().unwrap_or_default();
        let space = BoundSpace::new(&self.state.scenario, self.timer_type, &diagnosis);
        self.state.climb = Some(Climb::run(
            space,
            &self.state.request,
            self.state.schedule.budget.climb,
            observer,
        ));
    }

    /// Looks for better bounds to suggest than those of the climb, if the report will have advice.
    fn add_suggestion(&mut self, observer: &mut dyn Observer) {
        let has_advice = self.state.request.improves_advice
            && self.state.request.only.is_none()
            && self.state.main.is_too_large()
            && !self.state.is_violated()
            && !self.state.sampling.iter().any(Sampling::has_undecided_run);
        let lacks_safety = self.state.lacks_proof().any(is_safety);
        if has_advice
            && lacks_safety
            && let Some(climb) = &mut self.state.climb
        {
            let work = self.state.schedule.budget.climb / SUGGESTION_DIVISOR;
            climb.add_suggestion(&self.state.request, work, observer);
        }
    }

    /// Finds what grows in the scenario, unless that is known or its steps are too costly.
    fn ensure_diagnosis(&mut self, observer: &dyn Observer) {
        if self.state.diagnosis.is_none() && self.state.costs().has_cheap_states {
            let diagnosis =
                observer.interrupt(Duration::ZERO).run(|| diagnose(&self.state.scenario));
            self.state.diagnosis = Some(diagnosis.unwrap_or_default());
        }
    }

    fn may_continue(&self, observer: &dyn Observer) -> bool {
        !self.state.is_violated() && observer.reached_limit().is_none()
    }
}

/// # Stopping the engines for a report
impl Check {
    /// Stops the engines and returns their report. Only an unfinished declared search can continue.
    ///
    /// A check that has run out of memory has skipped [`Job::ChooseBounds`], and does that here.
    fn conclude(&mut self, observer: &mut dyn Observer) -> EngineReport {
        self.state.sampling.iter_mut().for_each(Sampling::cancel);
        self.state.reducible.iter_mut().for_each(Search::stop);

        let conclusion = match self.state.schedule.basis {
            Basis::AllEngines => self.conclude_all_engines(observer),
            Basis::Search => self.conclude_declared_search(observer),
            Basis::Simulation => self.state.simulated_finding(),
        };

        if !matches!(conclusion.finding, Finding::Unfinished(_)) {
            self.state.main.stop();
        }
        self.state.report(conclusion)
    }

    fn conclude_all_engines(&mut self, observer: &mut dyn Observer) -> Conclusion {
        self.state.main.stop();
        self.choose_bounds(observer);
        self.add_suggestion(observer);
        self.state.combined_finding(observer)
    }

    /// Returns the result of a declared search, or the findings so far if it can continue.
    fn conclude_declared_search(&mut self, observer: &mut dyn Observer) -> Conclusion {
        if let Some(finding) = self.state.final_search_finding() {
            return finding;
        }

        self.choose_bounds(observer);
        self.add_suggestion(observer);
        if let Some(violation) = self.state.searched_violation() {
            return violation;
        }

        if observer.reached_limit().is_none() {
            return self.state.unfinished_finding(observer);
        }
        self.state.main.stop();
        self.state.stopped_finding(observer)
    }
}
