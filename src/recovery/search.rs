//! The searches that a verdict needs.
//!
//! The first one counts overtakes and merges states with higher terms, which keeps it small. Either
//! can hide a run, so a pass that has used one of them is confirmed without it. The counts also add
//! runs, which `drift` recognises. All searches share
//! their handler calls, so the proofs of symmetry and of obsolete messages cover them all.

use crate::recovery::acyclic::longest_recovery;
use crate::recovery::graph::CutOff;
use crate::recovery::interned::InFlightFate;
use crate::recovery::lasso::{Analysis, Lasso};
use crate::recovery::timing::TimerModel;
use crate::recovery::{
    FIRST_ANALYSIS, Origin, OriginVisitor, Origins, Recovery, RecoveryLimit, RecoveryResult,
};
use crate::util::errors::Stopped;
use crate::util::words::pluralize;

/// The last case that was searched and its analysis, or why the search ended without an answer.
type Searched = Result<(InFlightFate, Analysis), Stopped>;

/// How many states each shortcut may have for each state from which it starts.
const ORDERED_FACTOR: usize = 32;
const EXACT_FACTOR: usize = 512;
/// The first shortcut gets more in a proof, where no small limit on states must leave room for the second.
const ORDERED_PROOF_FACTOR: usize = 128;
/// The number of states that a shortcut may always have.
const MIN_SHORTCUT: usize = 1_024;

impl Recovery<'_> {
    /// Decides whether the system recovers from all origins, which stand for `main_states` states.
    pub(crate) fn check(
        &mut self,
        main_states: usize,
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> RecoveryResult {
        self.try_check(main_states, origins, limit)
            .unwrap_or_else(|Stopped(reason)| RecoveryResult::Unknown(reason))
    }

    /// Like [`check`](Self::check), but only for the runs in which timers keep their delays.
    pub(crate) fn check_with_delays(
        &mut self,
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> RecoveryResult {
        match self.search(TimerModel::Exact, self.cases(), origins, limit) {
            Ok((_, analysis)) => {
                // An unfair loop leaves no bound on the timeouts.
                let parts = &self.graph.parts;
                self.has_longer_runs = parts.has_deferred() || parts.may_starve();
                self.result(&analysis)
            }
            Err(Stopped(reason)) => RecoveryResult::Unknown(reason),
        }
    }

    fn try_check(
        &mut self,
        main_states: usize,
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> Result<RecoveryResult, Stopped> {
        self.graph.parts.origins.are_exhaustive = true;
        // Tests that force batches compare the graph with the fast path.
        let is_forced = self.graph.batching.is_some_and(|batching| batching.is_forced);
        if !is_forced && !self.graph.parts.rules.is_stability() {
            let mut tables = self.graph.empty_like();
            tables.parts.obsolete.are_flushed = self.graph.parts.obsolete.are_flushed;
            tables.parts.origins.are_exhaustive = true;
            if let Some(timeouts) =
                longest_recovery(&mut tables, self.cases(), main_states, origins, limit)?
            {
                self.graph = tables;
                let failure = self.failure_with_delays(self.cases(), origins, limit)?;
                return Ok(failure.map_or(RecoveryResult::Within(timeouts), |(_, analysis)| {
                    self.result(&analysis)
                }));
            }
        }
        let model = TimerModel::first(self.graph.parts.rules);
        let (_, analysis) = self.search(model, self.cases(), origins, limit)?;
        Ok(self.result(&analysis))
    }

    fn result(&mut self, analysis: &Analysis) -> RecoveryResult {
        match (&analysis.lasso, self.undecided.take(), self.obstacle(analysis)) {
            (Some(lasso), ..) => RecoveryResult::Fails(lasso.start),
            (None, Some((lasso, reason)), _) => {
                RecoveryResult::Undecided { origin: lasso.start, reason }
            }
            (None, None, Some((reason, _))) => RecoveryResult::Unknown(reason),
            (None, None, None) => RecoveryResult::Within(analysis.summary.timeouts()),
        }
    }

    /// Whether the search that has just ended shows that every run recovers.
    pub(super) fn passes(&self, analysis: &Analysis) -> bool {
        analysis.lasso.is_none() && analysis.undecided.is_none() && self.graph.cut_off.is_none()
    }

    /// Returns what prevents a proof although no run fails, and the state in which it does.
    fn obstacle(&self, analysis: &Analysis) -> Option<(String, u32)> {
        if let Some((reason, world)) = analysis.undecided {
            return Some((reason.to_string(), world));
        }
        let (limit, world) = self.graph.cut_off?;
        let rules = self.graph.parts.rules;
        let (max, factor) = match limit {
            CutOff::Timeouts => (pluralize(self.graph.config.timeouts, "timeout"), ""),
            CutOff::Steps => (pluralize(self.graph.config.steps(), "step"), "100 times "),
        };
        let fails =
            if rules.is_stability() { "still reaches new states" } else { "has not recovered" };
        Some((format!("a run {fails} after {max} ({factor}RecoveryConfig::timeouts)"), world))
    }

    /// Searches until a run fails, beginning with `model`. Unless the result is a pass, the graph is left
    /// as it was analysed.
    pub(super) fn search(
        &mut self,
        model: TimerModel,
        cases: &[InFlightFate],
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> Searched {
        let first = self.search_with(model, cases, origins, limit)?;
        if !self.passes(&first.1) {
            return Ok(first);
        }
        Ok(self.failure_with_delays(cases, origins, limit)?.unwrap_or(first))
    }

    /// After a pass with overtake counts, returns the search with exact delays unless it passes.
    fn failure_with_delays(
        &mut self,
        cases: &[InFlightFate],
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> Result<Option<(InFlightFate, Analysis)>, Stopped> {
        self.has_longer_runs = self.graph.forced.len() > 0;
        if !self.has_longer_runs || self.recovers_where_forced(limit)? {
            return Ok(None);
        }
        let exact = self.search_with(TimerModel::Exact, cases, origins, limit)?;
        Ok((!self.passes(&exact.1)).then_some(exact))
    }

    /// Tries two shortcuts to a pass with exact delays. A run that the counts have ruled out passes
    /// through a state in which they mattered, so it is enough to recover from those.
    fn recovers_where_forced(&mut self, limit: &mut RecoveryLimit<'_>) -> Result<bool, Stopped> {
        let graph = &mut self.graph;
        let empty = graph.forced.empty_like();
        let forced = std::mem::replace(&mut graph.forced, empty);
        let origins = &|visit: &mut OriginVisitor<'_>| {
            (0..forced.len()).try_for_each(|index| {
                visit((index, 0), Origin::Interned(&forced.key(index as u32)))
            })
        };
        // Weak fairness is often enough, and its cost does not depend on the ratios of delays.
        graph.restart(TimerModel::Ordered);
        graph.parts.terms.keeps_actual = true;
        graph.set_origins(origins, InFlightFate::Delivered, limit)?;
        let is_proof = graph.parts.origins.are_exhaustive;
        let factor = if is_proof { ORDERED_PROOF_FACTOR } else { ORDERED_FACTOR };
        graph.expand(MIN_SHORTCUT + factor * forced.len(), limit)?;
        let analysis =
            (graph.is_complete() && graph.cut_off.is_none()).then(|| Analysis::new(graph));
        if analysis.is_some_and(|analysis| self.passes(&analysis)) {
            return Ok(true);
        }
        self.graph.restart(TimerModel::Exact);
        let (cases, max) = (&[InFlightFate::Delivered], EXACT_FACTOR * forced.len());
        Ok(longest_recovery(&mut self.graph, cases, max, origins, limit)?.is_some())
    }

    /// Searches with one model of timers. If terms grow forever in a stable system, the actual ones
    /// are followed only up to the limit on timeouts.
    pub(super) fn search_with(
        &mut self,
        model: TimerModel,
        cases: &[InFlightFate],
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> Searched {
        self.graph.restart(model);
        let merged = self.search_cases(cases, origins, limit)?;
        if !self.passes(&merged.1) || !self.graph.is_merged.contains(&true) {
            return Ok(merged);
        }
        let empty = self.graph.worlds.empty_like();
        let normal_forms = std::mem::replace(&mut self.graph.worlds, empty);
        self.graph.clear();
        self.graph.parts.terms.keeps_actual = true;
        let actual = self.search_cases(cases, origins, limit)?;
        let Analysis { lasso, undecided, .. } = &actual.1;
        let is_only_cut_off =
            lasso.is_none() && undecided.is_none() && self.graph.cut_off.is_some();
        if !is_only_cut_off
            || !self.graph.parts.rules.is_stability()
            || !self.graph.is_represented_by(&normal_forms)
        {
            return Ok(actual);
        }
        self.graph.clear();
        self.graph.parts.terms.keeps_actual = false;
        (self.undecided, self.shifts_terms) = (None, true);
        Ok(merged)
    }

    /// Searches the cases in order until a run fails. Returns the last case and its analysis.
    fn search_cases(
        &mut self,
        cases: &[InFlightFate],
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> Searched {
        let mut next = 0;
        self.undecided = None;
        loop {
            let analysis = self.search_case(cases[next], origins, limit)?;
            if self.graph.parts.terms.take_invalidated() {
                self.graph.clear();
                self.undecided = None;
                next = 0;
                continue;
            }
            if analysis.lasso.is_none()
                && self.undecided.is_none()
                && let Some((reason, world)) = self.obstacle(&analysis)
            {
                self.undecided = Lasso::through(&self.graph, world).map(|lasso| (lasso, reason));
            }
            let is_redundant = |fate: &_| self.graph.parts.origins.is_redundant(*fate);
            if analysis.lasso.is_some() || cases[next + 1..].iter().all(is_redundant) {
                return Ok((cases[next], analysis));
            }
            next += 1;
        }
    }

    fn search_case(
        &mut self,
        fate: InFlightFate,
        origins: &Origins<'_>,
        limit: &mut RecoveryLimit<'_>,
    ) -> Result<Analysis, Stopped> {
        let graph = &mut self.graph;
        graph.set_origins(origins, fate, limit)?;
        loop {
            graph.expand(graph.expanded.max(FIRST_ANALYSIS), limit)?;
            let analysis = Analysis::confirmed(graph);
            if let Some(lasso) = &analysis.lasso
                && !graph.parts.terms.merged_wrongly()
            {
                graph.check_higher_terms(&lasso.merged_keys(graph));
            }
            if graph.parts.rules.is_stability()
                && analysis.lasso.is_none()
                && graph.is_complete()
                && graph.is_lost_with_higher_terms()
            {
                graph.parts.terms.invariant_differs();
            }
            if analysis.lasso.is_some() || graph.is_complete() || graph.parts.terms.merged_wrongly()
            {
                return Ok(analysis);
            }
        }
    }
}
