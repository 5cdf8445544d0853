//! Answers questions about one state in which faults stop.
//!
//! Each search and each set of samples has tables of its own. So its result depends only on the
//! [`Query`] and the state, whichever engine asks, and whatever it has asked before.

use crate::protocol::Protocol;
use crate::protocol::adapters::usage::AdapterUse;
use crate::protocol::cuts::Cuts;
use crate::recovery::drift::Schedule;
use crate::recovery::extremes::{Extremes, has_extremes, sample_extremes};
use crate::recovery::interned::{InFlightFate, InternedParts, Key};
use crate::recovery::loops::Recoverability;
use crate::recovery::sampling::{HandlerSamples, Sample, Sampler, sample};
use crate::recovery::search::{Analysed, Search, Searched};
use crate::recovery::timing::TimerModel;
use crate::recovery::{
    CUT_OFF_STATES, DRIFT_STATES, FEW_STATES, FIRST_ANALYSIS, FailingRun, HISTORY_STATES,
    MAX_STATES, Origin, OriginVisitor, RecoverySize, SHORTENING_STATES, UNDECIDED_STATES,
    Undecided,
};
use crate::system::untyped::{AnyInvariant, AnyScenario};

/// An invariant, with the faults that last: the scenario's case of restarts, and the cuts.
#[derive(Clone, Copy)]
pub(crate) struct Query<'a> {
    pub(crate) scenario: &'a AnyScenario,
    pub(crate) invariant: &'a AnyInvariant,
    pub(crate) cuts: Cuts,
}

/// The result of a search from one state.
pub(super) enum OriginResult {
    Recovers,
    Fails {
        run: FailingRun,
        /// Whether no schedule recovers from that state.
        is_unrecoverable: bool,
    },
    /// The search has ended without an answer.
    Undecided {
        /// A run that shows why, and its states.
        run: Option<(FailingRun, Vec<Key>)>,
        /// Whether a loop does not repeat with random samples.
        needs_zero: bool,
    },
}

/// The most serious result of some sampled schedules.
pub(super) struct Sampled {
    pub(super) outcome: Sample,
    /// What has happened to the messages in flight before that schedule.
    pub(super) fate: InFlightFate,
    /// The values that handlers have sampled in it.
    samples: HandlerSamples,
    /// Whether another schedule has failed, but may have needed drift.
    has_drifted: bool,
    /// The delays that were not random in that schedule.
    pub(super) extremes: Extremes,
}

impl<'a> Query<'a> {
    pub(super) fn tables(self) -> InternedParts<'a> {
        InternedParts::new(self.scenario, self.invariant, self.cuts)
    }

    /// Returns the state limit of a search that is only useful if states repeat.
    pub(super) fn limit_for_loops(self, usual: usize) -> usize {
        if self.scenario.protocol.usage().has(AdapterUse::History) { HISTORY_STATES } else { usual }
    }

    fn search(self, origin: Origin<'_>, max: usize) -> Result<OriginResult, Undecided> {
        let mut parts = self.tables();
        parts.search_from(parts.cases(), origin, max)
    }

    pub(super) fn sample(self, origin: Origin<'_>) -> Sampled {
        let mut parts = self.tables();
        parts.sample(parts.cases(), origin)
    }

    /// Returns a short run that does not recover if faults stop in this state. Where there are too
    /// many states to try all runs, it may be a sampled one.
    pub(super) fn failing_run(self, origin: Origin<'_>) -> Option<FailingRun> {
        self.failing_run_within(origin, SHORTENING_STATES)
            .unwrap_or_else(|Undecided| self.failing_run_within(origin, MAX_STATES).ok()?)
    }

    /// Returns a failing run from a search of about `max` states, or else from sampled schedules.
    ///
    /// # Errors
    /// The search has not ended, and no sampled schedule fails.
    fn failing_run_within(
        self,
        origin: Origin<'_>,
        max: usize,
    ) -> Result<Option<FailingRun>, Undecided> {
        let mut parts = self.tables();
        let has_ended = match parts.search_from(parts.cases(), origin, max) {
            Ok(OriginResult::Fails { run, .. }) => return Ok(Some(run)),
            Ok(OriginResult::Recovers) if !parts.has_samples => return Ok(None),
            searched => searched.is_ok(),
        };
        drop(parts);

        match self.sampled_failure(origin) {
            None if !has_ended => Err(Undecided),
            run => Ok(run),
        }
    }

    /// Returns whether a schedule fails only once it has exact delays and random samples.
    pub(super) fn fails_with_samples(self, origin: Origin<'_>) -> bool {
        let Sampled { outcome, samples, .. } = self.sample(origin);
        matches!(outcome, Sample::Fails(..)) && samples == HandlerSamples::Random
    }

    pub(super) fn sampled_failure(self, origin: Origin<'_>) -> Option<FailingRun> {
        match self.sample(origin).outcome {
            Sample::Fails(run, _) => Some(run),
            Sample::Recovers | Sample::CutOff(..) => None,
        }
    }

    /// Like [`Self::failing_run`], but searches only if a sampled schedule does not recover. If one
    /// fails, the search for a shorter one ends after about `max` states.
    ///
    /// # Errors
    /// Fails if a sampled schedule was cut off and the search was inconclusive.
    pub(super) fn sample_failure(
        self,
        origin: Origin<'_>,
        max: usize,
    ) -> Result<Option<FailingRun>, Undecided> {
        let mut parts = self.tables();
        let Sampled { outcome, samples, has_drifted, .. } = parts.sample(parts.cases(), origin);
        let is_beyond_search = samples == HandlerSamples::Random && parts.has_samples;
        drop(parts);

        match outcome {
            // The delays may allow such a run too, but only just.
            Sample::Recovers if has_drifted => match self.search(origin, FEW_STATES) {
                Ok(OriginResult::Fails { .. }) => self.failing_run_within(origin, max),
                Ok(_) | Err(Undecided) => Ok(None),
            },
            Sample::Recovers => Ok(None),
            Sample::Fails(..) => self.failing_run_within(origin, max)?.map(Some).ok_or(Undecided),
            Sample::CutOff(..) => match self.search(origin, self.limit_for_loops(CUT_OFF_STATES)) {
                Ok(OriginResult::Fails { .. }) => {
                    self.failing_run(origin).map(Some).ok_or(Undecided)
                }
                Ok(OriginResult::Recovers) if !is_beyond_search => Ok(None),
                Ok(_) | Err(Undecided) => Err(Undecided),
            },
        }
    }

    /// Whether a small search shows that only drift has left the runs from `origin` undecided.
    pub(crate) fn is_decided_by_delays(self, origin: Origin<'_>) -> bool {
        let max = self.limit_for_loops(UNDECIDED_STATES);
        matches!(self.search(origin, max), Ok(OriginResult::Recovers))
    }

    /// Whether a small search shows that every run from `origin` recovers if timers keep their delays.
    pub(super) fn passes_without_drift(self, origin: Origin<'_>) -> bool {
        if self.scenario.protocol.as_transitions().is_some() {
            return false;
        }
        let mut parts = self.tables();
        let cases = parts.cases();
        // The limits of the search depend on the delays that are known.
        parts.sample(cases, origin);

        let limit = &mut |size: RecoverySize| (size.states > FIRST_ANALYSIS).then(String::new);
        let origins = &|visit: &mut OriginVisitor<'_>| visit((0, 0), origin);
        let mut search = Search { cases, origins, limit, batching: None };
        match search.with_model(&mut parts, TimerModel::Exact) {
            Ok(Searched::Passes(pass)) => pass.parts.flushed_soundly(),
            Ok(Searched::Objects(_)) | Err(_) => false,
        }
    }
}

impl InternedParts<'_> {
    /// Searches from one state, and again with exact delays if the run that it finds may need drift.
    ///
    /// # Errors
    /// A search has exceeded `max` states, or could not finish for another reason.
    pub(super) fn search_from(
        &mut self,
        cases: &[InFlightFate],
        origin: Origin<'_>,
        max: usize,
    ) -> Result<OriginResult, Undecided> {
        let model = TimerModel::first(self.rules);
        let (first, schedule) = self.search_once_from(model, cases, origin, max)?;
        let is_suspect = match first {
            OriginResult::Recovers => false,
            OriginResult::Fails { .. } => self.may_need_drift(&schedule, origin, max),
            OriginResult::Undecided { needs_zero, .. } => {
                self.has_ignored_drift()
                    && (needs_zero
                        || self.first_early_timeout(TimerModel::Exact, &schedule, origin).is_some())
            }
        };
        if !is_suspect {
            return Ok(first);
        }

        let exact = self.search_once_from(TimerModel::Exact, cases, origin, max).map(|it| it.0);
        match (first, exact) {
            (OriginResult::Fails { run, .. }, Ok(mut exact)) => {
                if let OriginResult::Fails { run: real, .. } = &mut exact {
                    real.replaces = Some(Box::new(run));
                }
                Ok(exact)
            }
            // With exact delays, an undecided run would be much longer.
            (
                first @ OriginResult::Undecided { .. },
                Ok(OriginResult::Undecided { .. }) | Err(_),
            ) => Ok(first),
            (_, exact) => exact,
        }
    }

    /// Searches with one model of timers, and again if a claim that a message is obsolete proves false.
    /// Also returns the schedule of the run in the result.
    fn search_once_from(
        &mut self,
        model: TimerModel,
        cases: &[InFlightFate],
        origin: Origin<'_>,
        max: usize,
    ) -> Result<(OriginResult, Schedule), Undecided> {
        let limit = &mut |size: RecoverySize| (size.states > max).then(String::new);
        let origins = &|visit: &mut OriginVisitor<'_>| visit((0, 0), origin);
        let mut search = Search { cases, origins, limit, batching: None };
        loop {
            let Analysed { mut graph, fate, analysis, undecided } =
                match search.run(self, model).map_err(|_| Undecided)? {
                    Searched::Objects(analysed) => *analysed,
                    Searched::Passes(pass) => match pass.parts.flushed_soundly() {
                        true => return Ok((OriginResult::Recovers, Schedule::default())),
                        false => continue,
                    },
                };
            if analysis.lasso.is_none() && !graph.parts.flushed_soundly() {
                continue;
            }

            let (undecided, needs_zero) = (undecided.map(|it| it.0), graph.zero_loop.is_some());
            let Some(lasso) = analysis.lasso.as_ref().or(undecided.as_ref()) else {
                return Ok((
                    OriginResult::Undecided { run: None, needs_zero },
                    Schedule::default(),
                ));
            };

            let first = graph.parts.initial_key(origin, fate);
            let (run, schedule) = lasso.run(&mut graph, &analysis.summary, first);
            let result = if analysis.lasso.is_some() {
                let is_unrecoverable =
                    analysis.summary.recoverability(0) == Recoverability::Unrecoverable;
                OriginResult::Fails {
                    run: graph.parts.with_drops(run, origin, fate),
                    is_unrecoverable,
                }
            } else {
                OriginResult::Undecided { run: Some((run, lasso.keys(&graph))), needs_zero }
            };
            return Ok((result, schedule));
        }
    }

    /// Samples schedules from a state, and returns the most serious result. If overtake counts, drift or
    /// the samples of handlers matter in them, more follow, with exact delays and random samples. If all
    /// recover, some with extreme delays follow.
    pub(super) fn sample(&mut self, cases: &[InFlightFate], origin: Origin<'_>) -> Sampled {
        let mut result = Sampled {
            outcome: Sample::Recovers,
            fate: cases[0],
            samples: HandlerSamples::Zero,
            has_drifted: false,
            extremes: Extremes::default(),
        };
        let mut drifting = None;
        let first_model = TimerModel::first(self.rules);
        for (model, samples) in
            [(first_model, HandlerSamples::Zero), (TimerModel::Exact, HandlerSamples::Random)]
        {
            let mut sampler = Sampler::new(self, model);
            for &fate in cases {
                let first = sampler.parts.initial_key(origin, fate);
                if sampler.parts.origins.is_redundant(fate) {
                    continue;
                }
                match sample(&mut sampler, &first, samples) {
                    Sample::Recovers => {}
                    outcome @ Sample::CutOff(..) => {
                        result = Sampled { outcome, fate, samples, ..result }
                    }
                    Sample::Fails(run, schedule) => {
                        let run = sampler.parts.with_drops(run, origin, fate);
                        if sampler.parts.may_need_drift(&schedule, origin, DRIFT_STATES) {
                            (drifting, result.has_drifted) = (Some(Box::new(run)), true);
                            break;
                        }
                        let outcome =
                            Sample::Fails(FailingRun { replaces: drifting, ..run }, schedule);
                        return Sampled { outcome, fate, samples, ..result };
                    }
                }
            }

            // After a schedule that was cut off, a search tries the delays.
            let needs_delays = (!sampler.forced.is_empty() || result.has_drifted)
                && matches!(result.outcome, Sample::Recovers);
            if !needs_delays && !self.has_samples {
                break;
            }
        }

        if matches!(result.outcome, Sample::Recovers)
            && let Some((mut outcome, extremes)) = self.sample_extremes(result.fate, origin)
        {
            if let Sample::Fails(run, schedule) = outcome {
                let run = self.with_drops(run, origin, result.fate);
                outcome = Sample::Fails(FailingRun { replaces: drifting, ..run }, schedule);
            }
            return Sampled { outcome, samples: HandlerSamples::Random, extremes, ..result };
        }
        result
    }

    /// Returns a schedule that does not recover because of its extreme delays.
    fn sample_extremes(
        &mut self,
        fate: InFlightFate,
        origin: Origin<'_>,
    ) -> Option<(Sample, Extremes)> {
        // A file of format 1 must show the run that its release has found.
        if self.invariant.has_former_rules
            || !self.scenario.has_model_timers()
            || !self.timings.has_set(has_extremes)
        {
            return None;
        }

        let mut sampler = Sampler::new(self, TimerModel::Exact);
        let first = sampler.parts.initial_key(origin, fate);
        sample_extremes(&mut sampler, &first)
    }
}
