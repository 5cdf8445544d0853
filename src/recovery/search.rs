//! The searches that a verdict needs.
//!
//! The first one counts overtakes and merges states with higher terms, which keeps it small. Either
//! can hide a run, so a pass that has used one of them is confirmed without it. The counts also add
//! runs, which `drift` recognises. All searches share
//! their handler calls, so the proofs of symmetry and of obsolete messages cover them all.

use crate::recovery::acyclic::longest_recovery;
use crate::recovery::forced::ForcedStates;
use crate::recovery::graph::{CutOff, Graph};
use crate::recovery::interned::{InFlightFate, InternedParts};
use crate::recovery::lasso::{Analysis, Lasso};
use crate::recovery::timing::TimerModel;
use crate::recovery::{Batching, FIRST_ANALYSIS, Origin, OriginVisitor, Origins, RecoveryLimit};
use crate::util::errors::Stopped;
use crate::util::words::pluralize;

/// How many states each shortcut may have for each state from which it starts.
const ORDERED_FACTOR: usize = 32;
const EXACT_FACTOR: usize = 512;
/// The first shortcut gets more in a proof, where no small limit on states must leave room for the second.
const ORDERED_PROOF_FACTOR: usize = 128;
/// The number of states that a shortcut may always have.
const MIN_SHORTCUT: usize = 1_024;

/// Where runs start, and what may end the search for one that does not recover.
pub(super) struct Search<'s> {
    pub(super) cases: &'s [InFlightFate],
    pub(super) origins: &'s Origins<'s>,
    pub(super) limit: &'s mut RecoveryLimit<'s>,
    pub(super) batching: Option<Batching>,
}

pub(super) enum Searched<'g, 'a> {
    Passes(Box<Pass<'g, 'a>>),
    /// A run fails, or something prevents a proof.
    Objects(Box<Analysed<'g, 'a>>),
}

/// A search in which every run recovers.
pub(super) struct Pass<'g, 'a> {
    pub(super) parts: &'g mut InternedParts<'a>,
    /// The most timeouts that recovery takes.
    pub(super) timeouts: u32,
    pub(super) forced: ForcedStates,
    /// Whether it relies on the merging of terms, because they grow forever.
    pub(super) shifts_terms: bool,
}

/// A graph at the end of its search.
pub(super) struct Analysed<'g, 'a> {
    pub(super) graph: Graph<'g, 'a>,
    /// The last case that was searched, and its analysis.
    pub(super) fate: InFlightFate,
    pub(super) analysis: Analysis,
    /// The first run that prevents a proof, and why it does.
    pub(super) undecided: Option<(Lasso, String)>,
}

impl<'g, 'a> Analysed<'g, 'a> {
    fn passes(&self) -> bool {
        passes(&self.graph, &self.analysis)
    }

    fn into_searched(self) -> Searched<'g, 'a> {
        if !self.passes() {
            return Searched::Objects(Box::new(self));
        }
        let (Graph { parts, forced, .. }, timeouts) =
            (self.graph, self.analysis.summary.timeouts());
        Searched::Passes(Box::new(Pass { parts, timeouts, forced, shifts_terms: false }))
    }
}

fn passes(graph: &Graph<'_, '_>, analysis: &Analysis) -> bool {
    analysis.lasso.is_none() && analysis.undecided.is_none() && graph.cut_off.is_none()
}

/// Returns what prevents a proof although no run fails, and the state in which it does.
pub(super) fn obstacle(graph: &Graph<'_, '_>, analysis: &Analysis) -> Option<(String, u32)> {
    if let Some((reason, world)) = analysis.undecided {
        return Some((reason.to_string(), world));
    }
    let (limit, world) = graph.cut_off?;
    let (max, factor) = match limit {
        CutOff::Timeouts => (pluralize(graph.config.timeouts, "timeout"), ""),
        CutOff::Steps => (pluralize(graph.config.steps(), "step"), "100 times "),
    };
    let is_stability = graph.parts.rules.is_stability();
    let fails = if is_stability { "still reaches new states" } else { "has not recovered" };
    Some((format!("a run {fails} after {max} ({factor}RecoveryConfig::timeouts)"), world))
}

impl Search<'_> {
    /// Searches until a run fails, beginning with `model`.
    pub(super) fn run<'g, 'a>(
        &mut self,
        parts: &'g mut InternedParts<'a>,
        model: TimerModel,
    ) -> Result<Searched<'g, 'a>, Stopped> {
        match self.with_model(parts, model)? {
            Searched::Passes(pass) => self.confirm_with_delays(*pass),
            objection => Ok(objection),
        }
    }

    /// Returns a pass with overtake counts, unless the search with exact delays objects to it.
    pub(super) fn confirm_with_delays<'g, 'a>(
        &mut self,
        mut pass: Pass<'g, 'a>,
    ) -> Result<Searched<'g, 'a>, Stopped> {
        if !pass.forced.is_empty() && !self.recovers_where_forced(pass.parts, &pass.forced)? {
            match self.with_model(pass.parts, TimerModel::Exact)? {
                Searched::Passes(exact) => pass.parts = exact.parts,
                objection => return Ok(objection),
            }
        }
        Ok(Searched::Passes(Box::new(pass)))
    }

    /// Tries two shortcuts to a pass with exact delays. A run that the counts have ruled out passes
    /// through a state in which they mattered, so it is enough to recover from those.
    fn recovers_where_forced(
        &mut self,
        parts: &mut InternedParts<'_>,
        ForcedStates { states, .. }: &ForcedStates,
    ) -> Result<bool, Stopped> {
        let origins = &|visit: &mut OriginVisitor<'_>| {
            (0..states.len()).try_for_each(|index| {
                visit((index, 0), Origin::Interned(&states.key(index as u32)))
            })
        };

        // Weak fairness is often enough, and its cost does not depend on the ratios of delays.
        let mut graph = Graph::new(parts, TimerModel::Ordered, self.batching);
        graph.parts.terms.keeps_actual = true;
        graph.set_origins(origins, InFlightFate::Delivered, self.limit)?;
        let is_proof = graph.parts.origins.are_exhaustive;
        let factor = if is_proof { ORDERED_PROOF_FACTOR } else { ORDERED_FACTOR };
        graph.expand(MIN_SHORTCUT + factor * states.len(), self.limit)?;
        if graph.is_complete() && graph.cut_off.is_none() {
            let analysis = Analysis::new(&mut graph);
            if passes(&graph, &analysis) {
                return Ok(true);
            }
        }
        drop(graph);

        let (cases, max) = (&[InFlightFate::Delivered], EXACT_FACTOR * states.len());
        Ok(longest_recovery(parts, TimerModel::Exact, cases, max, origins, self.limit)?.is_some())
    }

    /// Searches with one model of timers. If terms grow forever in a stable system, the actual ones
    /// are followed only up to the limit on timeouts.
    pub(super) fn with_model<'g, 'a>(
        &mut self,
        parts: &'g mut InternedParts<'a>,
        model: TimerModel,
    ) -> Result<Searched<'g, 'a>, Stopped> {
        let mut merged = self.each_case(Graph::new(parts, model, self.batching))?;
        if !merged.passes() || !merged.graph.is_merged.contains(&true) {
            return Ok(merged.into_searched());
        }

        let timeouts = merged.analysis.summary.timeouts();
        let normal_forms =
            std::mem::replace(&mut merged.graph.worlds, merged.graph.parts.key_set());
        merged.graph.parts.terms.keeps_actual = true;
        let mut actual = self.each_case(merged.graph.again())?;
        let Analysis { lasso, undecided, .. } = &actual.analysis;
        let is_only_cut_off =
            lasso.is_none() && undecided.is_none() && actual.graph.cut_off.is_some();
        if !is_only_cut_off
            || !actual.graph.parts.rules.is_stability()
            || !actual.graph.is_represented_by(&normal_forms)
        {
            return Ok(actual.into_searched());
        }

        let Graph { parts, forced, .. } = actual.graph;
        parts.terms.keeps_actual = false;
        Ok(Searched::Passes(Box::new(Pass { parts, timeouts, forced, shifts_terms: true })))
    }

    /// Searches the cases in order until a run fails.
    fn each_case<'g, 'a>(&mut self, mut graph: Graph<'g, 'a>) -> Result<Analysed<'g, 'a>, Stopped> {
        let (mut next, mut undecided) = (0, None);
        loop {
            let fate = self.cases[next];
            let analysis = self.one_case(&mut graph, fate)?;
            if graph.parts.terms.take_invalidated() {
                (graph, next, undecided) = (graph.again(), 0, None);
                continue;
            }
            if analysis.lasso.is_none()
                && undecided.is_none()
                && let Some((reason, world)) = obstacle(&graph, &analysis)
            {
                undecided = Lasso::through(&graph, world).map(|lasso| (lasso, reason));
            }
            let is_redundant = |fate: &_| graph.parts.origins.is_redundant(*fate);
            if analysis.lasso.is_some() || self.cases[next + 1..].iter().all(is_redundant) {
                return Ok(Analysed { graph, fate, analysis, undecided });
            }
            next += 1;
        }
    }

    fn one_case(
        &mut self,
        graph: &mut Graph<'_, '_>,
        fate: InFlightFate,
    ) -> Result<Analysis, Stopped> {
        graph.set_origins(self.origins, fate, self.limit)?;
        loop {
            graph.expand(graph.expanded.max(FIRST_ANALYSIS), self.limit)?;
            let analysis = Analysis::confirmed(graph);
            if let Some(lasso) = &analysis.lasso
                && !graph.parts.terms.merged_wrongly()
            {
                let keys = lasso.merged_keys(graph);
                graph.parts.check_higher_terms(&keys);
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
