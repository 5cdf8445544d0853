//! A search that proves properties of a scenario, and continues from turn to turn.

use crate::check::costs::Costs;
use crate::check::drops::{has_needless_drops, part_without_drops};
use crate::check::jobs::Basis;
use crate::check::turn::{Ending, Turn};
use crate::check::{CheckError, CheckRequest};
use crate::explore::paused::PausedSearch;
use crate::explore::{Exploration, ExploreOptions, reducible_part};
use crate::observer::Observer;
use crate::scenario::facts::{Facts, StopReason};
use crate::scenario::missed::{BudgetedFault, Missed};
use crate::scenario::rows::Status;
use crate::scenario::verdict::Omission;
use crate::system::untyped::{AnyInvariant, AnyScenario};

/// The number of pauses in the first turn of a search. Later turns pause as often.
const PAUSES: u64 = 100;

pub(super) struct Search {
    pub(super) scenario: AnyScenario,
    options: ExploreOptions,
    /// Whether it leaves out the drops of `scenario`. Its result covers them all the same.
    pub(super) skips_drops: bool,
    paused: Option<PausedSearch>,
    /// The work so far, and the depth that it has reached.
    pub(super) work: u64,
    pub(super) depth: u32,
    /// The result at the end, or else that of the stopped attempt that got furthest.
    pub(super) result: Option<Exploration>,
    /// Whether more work would not change the result.
    pub(super) has_ended: bool,
    /// Whether its levels were shrinking, or about to, at the end of its last turn.
    pub(super) nears_end: bool,
    /// Whether a pass does not need its further work.
    is_added: bool,
    /// Its own limit on memory or states, if that has ended the added work.
    pub(super) added_limit: Option<StopReason>,
}

impl Search {
    fn new(scenario: AnyScenario, options: ExploreOptions) -> Search {
        Search {
            skips_drops: has_needless_drops(&scenario),
            scenario,
            options,
            paused: None,
            work: 0,
            depth: 0,
            result: None,
            has_ended: false,
            nears_end: false,
            is_added: false,
            added_limit: None,
        }
    }

    /// Returns the search of all properties, and one of some that can leave out more: by reductions,
    /// or by needing no drops.
    pub(super) fn all(
        scenario: &AnyScenario,
        request: &CheckRequest,
        basis: Basis,
    ) -> (Search, Option<Search>) {
        let options = request.explore_options();
        let reducible = reducible_part(scenario, options.limits());
        let has_all = |part: &AnyScenario| part.invariants.len() == scenario.invariants.len();
        let is_reduced = request.reduce && reducible.as_ref().is_some_and(has_all);

        // The report of a declared search says why it is not reduced.
        let may_reduce = if basis == Basis::Search { request.reduce } else { is_reduced };
        let mut main = Search::new(scenario.clone(), options.clone().reduce(may_reduce));
        // A model states the counts of its search. That of a fix, which has a limit on states, has none.
        main.skips_drops &= basis != Basis::Search || request.states.is_some();

        let has_any = |part: &AnyScenario| !part.invariants.is_empty();
        let reducible = reducible.filter(has_any);
        let is_reducible = reducible.is_some();
        let part = reducible.or_else(|| part_without_drops(scenario).filter(has_any));
        let part = part.map(|part| Search::new(part, options.reduce(is_reducible)));

        let leaves_out_more = |part: &Search| {
            (is_reducible && !is_reduced) || (part.skips_drops && !main.skips_drops)
        };
        let part = part.filter(leaves_out_more);
        (main, part)
    }

    /// Returns the copy of the scenario whose steps are taken.
    fn searched(&self) -> AnyScenario {
        let mut scenario = self.scenario.clone();
        if self.skips_drops {
            scenario.faults.drops = 0;
        }
        scenario
    }

    /// Searches on the calling thread alone. That is enough for a small scenario, and is all that a
    /// larger one repeats.
    pub(super) fn look_briefly(
        &mut self,
        observer: &mut dyn Observer,
        work: u64,
        may_reduce: bool,
    ) -> Result<(), CheckError> {
        let options = self.options.clone().threads(1);
        let options = if may_reduce { options } else { options.reduce(false) };
        self.attempt(&options, &mut Turn::new(observer, work, Ending::Interrupt))
    }

    /// Searches from the start on the calling thread, for one turn.
    pub(super) fn run_once(
        &mut self,
        observer: &mut dyn Observer,
        work: u64,
    ) -> Result<(), CheckError> {
        let turn = &mut Turn::new(observer, work, Ending::Interrupt);
        self.attempt(&self.options.clone().threads(1), turn)?;
        self.work = turn.done();
        Ok(())
    }

    fn attempt(&mut self, options: &ExploreOptions, turn: &mut Turn<'_>) -> Result<(), CheckError> {
        let explored = options.explore(&self.searched(), turn).map_err(CheckError::refused)?;
        self.record(explored, turn.is_over());
        Ok(())
    }

    /// Continues the search until it ends, or the turn is over.
    pub(super) fn resume(
        &mut self,
        turn: &mut Turn<'_>,
        first_turn: u64,
    ) -> Result<(), CheckError> {
        if self.paused.is_none() {
            let (scenario, options) = (self.searched(), self.options.clone());
            let search = move |pausing: &mut dyn Observer| options.explore(&scenario, pausing);
            self.paused = Some(PausedSearch::new(first_turn / PAUSES, search)?);
        }
        let paused = self.paused.as_mut().expect("it has started");

        turn.depth = self.depth;
        let mut stop = None;
        while (stop.is_some() || !turn.is_over())
            && let Some(pause) = paused.resume(stop.take(), turn)
        {
            self.nears_end = pause.nears_end;
            stop = pause.show(turn);
        }
        (self.work, self.depth) = (self.work + turn.done(), turn.depth);
        if let Some(result) = paused.result.take() {
            let explored = result.map_err(CheckError::refused)?;
            self.added_limit = size_limit(&explored).filter(|_| self.is_added).cloned();
            let is_limited = self.is_added && turn.reached_limit().is_some();
            self.record(explored, is_limited || self.added_limit.is_some());
        }
        Ok(())
    }

    /// Makes all further work added work. A stopped search starts again, unless it has had its whole
    /// `budget` and was far from its end.
    pub(super) fn renew(&mut self, budget: u64) {
        self.is_added = true;
        if !self.has_ended && self.paused.is_none() && (self.work < budget || self.nears_end) {
            (self.work, self.depth) = (0, 0);
        }
    }

    /// Gives up the rest of its `budget`, so that no other engine gets that either.
    pub(super) fn forgo(&mut self, budget: u64) {
        self.work = self.work.max(budget);
    }

    /// Stops the search, unless it nears its end and can wait while others run. Two searches of a
    /// service would share what it learns.
    pub(super) fn set_aside(&mut self) {
        if !self.nears_end || !Costs::of(&self.scenario).runs_ahead {
            self.stop();
        }
    }

    /// Stops the search, and frees its memory.
    pub(super) fn stop(&mut self) {
        let Some(mut paused) = self.paused.take() else { return };
        paused.stop();
        if let Some(Ok(explored)) = paused.result.take() {
            self.record(explored, true);
        }
    }

    fn record(&mut self, mut explored: Exploration, is_cut_off: bool) {
        let is_violated = !explored.found.is_empty();
        if self.skips_drops && explored.facts.is_exhaustive() && !explored.facts.could_drop {
            explored.facts.missed.push(Missed::Fault(BudgetedFault::Drop));
        }

        self.has_ended = !is_cut_off || is_violated || explored.evidence.omitted.is_empty();
        // A reduced search may spend its whole budget on preparations.
        let reach = |it: &Exploration| (!it.levels.is_empty(), it.completed.unwrap_or(u32::MAX));
        let is_shallower =
            self.result.as_ref().is_some_and(|earlier| reach(earlier) > reach(&explored));
        if self.has_ended || !is_shallower {
            self.result = Some(explored);
        }
    }

    /// Searches briefly, and says what varies most.
    pub(super) fn growth_hint(&self, observer: &mut dyn Observer, work: u64) -> Option<String> {
        let mut turn = Turn::new(observer, work, Ending::Stop);
        turn.wants_growth_hint = true;
        let explored = self.options.clone().reduce(false).explore(&self.searched(), &mut turn);
        explored.ok()?.facts.growth_hint
    }

    /// Returns the result, if it has a violation.
    pub(super) fn violation(&self) -> Option<&Exploration> {
        self.result.as_ref().filter(|explored| !explored.found.is_empty())
    }

    /// Returns whether the search has too many states for its work or its memory.
    pub(super) fn is_too_large(&self) -> bool {
        !self.has_ended || self.result.as_ref().and_then(size_limit).is_some()
    }

    /// Returns what has stopped the search, unless that was the end of its budget.
    pub(super) fn early_stop(&self) -> Option<&Omission> {
        let explored = self.result.as_ref().filter(|_| self.has_ended)?;
        explored.evidence.omitted.iter().find(|it| is_stop(it, &explored.facts))
    }

    /// Returns whether the search has left nothing out.
    pub(super) fn is_complete(&self) -> bool {
        self.result.as_ref().is_some_and(|explored| explored.evidence.omitted.is_empty())
    }

    /// Returns whether the search has checked this invariant to the end, whether or not its subject has
    /// occurred.
    pub(super) fn proves(&self, invariant: &AnyInvariant) -> bool {
        let extent =
            self.result.as_ref().map(|result| result.extent_of(&self.scenario, invariant.name));
        matches!(extent, Some(Status::Proved | Status::OneSchedule))
    }
}

fn size_limit(explored: &Exploration) -> Option<&StopReason> {
    let stop = explored.facts.stop.as_ref();
    stop.filter(|stop| {
        matches!(
            stop,
            StopReason::MemoryLimit(_) | StopReason::StateLimit(_) | StopReason::TooManyStates
        )
    })
}

/// Returns whether an omission says only that the search with these facts was stopped.
pub(super) fn is_stop(omission: &Omission, facts: &Facts) -> bool {
    matches!(omission, Omission::Stopped(_) | Omission::OutOfBudget)
        || facts.stopped_recovery.contains(omission)
}
