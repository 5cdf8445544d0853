//! Runs short checks, so that neither a panic nor a limit in them reaches the verdict.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use splitbrain_invariants::interrupt::Interrupt;

use crate::check::Engine;
use crate::check::costs::Costs;
use crate::check::jobs::{Budget, Quota};
use crate::check::report::{EngineReport, Finding};
use crate::check::sampling::Sampling;
use crate::check::turn::{Ending, Turn};
use crate::check::warnings::{Pass, Warning, WarningKind, Warnings};
use crate::check::{CheckRequest, check_scenario};
use crate::counterexample::Counterexample;
use crate::counterexample::findings::{finish_file, finish_search, finish_simulation};
use crate::counterexample::finish::{Finished, Given};
use crate::observer::{LimitReached, Observer, Progress};
use crate::protocol::node::try_user_code;
use crate::protocol::panic_site::message_of;
use crate::protocol::{Panic, watchdog};
use crate::scenario::failure::needs::SimulationSetting;
use crate::scenario::verdict::Verdict;
use crate::shrink::Effort;
use crate::simulate::{FaultKinds, Sampler};
use crate::system::untyped::AnyScenario;
use crate::util::lists::SharedSort;

/// The work of shrinking one trace.
const SHRINKING_WORK: u64 = 2_000_000;
/// Less than this leaves even a short run as it was found.
const MIN_SHRINKING_WORK: u64 = 100_000;
/// A search with less than this budget would miss even a violation in two steps.
const MIN_SEARCH_BUDGET: f64 = 0.0001;
/// The kinds of simulated run, which get equal shares.
const SAMPLERS: [Sampler; 3] = [Sampler::Both, Sampler::Paced, Sampler::Tail];

/// A part of the default budget of one engine.
#[derive(Clone, Copy)]
pub(super) struct Share {
    /// It may have been quick, so this does not grow with the user's budget.
    pub(super) after_proof: f64,
    pub(super) after_sample: f64,
}

impl Share {
    /// Returns one of `parts` equal parts.
    pub(super) fn divided(self, parts: usize) -> Share {
        let parts = parts as f64;
        Share { after_proof: self.after_proof / parts, after_sample: self.after_sample / parts }
    }
}

/// What one engine has shown of a scenario.
pub(super) enum Outcome {
    Fails(Box<Finished>),
    /// A run has neither failed nor recovered.
    Undecided,
    /// The search has ended, or runs with these faults have passed.
    Passes(FaultKinds),
    /// It did not run, or did not get far enough.
    Unknown,
}

impl Outcome {
    fn failure(self) -> Option<Finished> {
        match self {
            Outcome::Fails(found) => Some(*found),
            Outcome::Undecided | Outcome::Passes(_) | Outcome::Unknown => None,
        }
    }
}

/// Collects the warnings of a pass.
pub(super) struct Runner<'a> {
    pub(super) pass: &'a Pass,
    pub(super) request: &'a CheckRequest,
    timer_type: &'static str,
    observer: &'a mut dyn Observer,
    pub(super) warnings: Warnings,
}

impl<'a> Runner<'a> {
    pub(super) fn new(
        pass: &'a Pass,
        timer_type: &'static str,
        request: &'a CheckRequest,
        observer: &'a mut dyn Observer,
    ) -> Self {
        Runner { pass, request, timer_type, observer, warnings: Warnings::default() }
    }

    pub(super) fn wants(&self, kind: WarningKind) -> bool {
        !self.request.warnings.allowed.contains(&kind)
    }

    /// Adds a warning, unless it is allowed or has the same message as an earlier one.
    pub(super) fn warn(&mut self, warning: Warning) {
        let is_new = self.warnings.found.iter().all(|old| old.message() != warning.message());
        if is_new && self.wants(warning.kind()) {
            self.warnings.found.push(warning);
        }
    }

    /// Reports a counterexample that needs nothing of what its short check has added, if the user's
    /// scenario confirms it.
    pub(super) fn violate(&mut self, Finished { file, .. }: Finished) {
        let scenario = &self.pass.scenario.with_nodes(file.nodes);
        let given = self.request.given(scenario);
        let minimality = file.minimality.clone();
        if let Ok(Finished { scenario, file, .. }) = finish_file(file, given, None, self.observer) {
            self.warnings.violation =
                Some(Arc::new((scenario, Counterexample { minimality, ..file })));
        }
    }

    /// Records a short check that has found nothing, unless a limit has ended it.
    pub(super) fn tried(&mut self, subject: String) {
        if self.observer.reached_limit().is_none() {
            self.warnings.tried.push(subject);
        }
    }

    /// Records a short check that has ended without an answer, unless a limit has ended it.
    pub(super) fn undecided(&mut self, sentence: String) {
        if self.observer.reached_limit().is_none() {
            self.warnings.unfinished.push(sentence);
        }
    }

    /// Does the `work` of the short check for `kind`, unless that is allowed. Returns `None` if it is,
    /// or if a limit or a panic has ended the work.
    pub(super) fn attempt<T>(
        &mut self,
        kind: WarningKind,
        work: impl FnOnce(&mut ShortCheck<'_>) -> Result<T, String>,
    ) -> Option<T> {
        if !self.wants(kind) {
            return None;
        }
        let setting = match self.request.engine {
            _ if self.pass.is_simulation => "SimulationConfig::repeats(false)".to_string(),
            Some(_) => format!("--allow {kind}"),
            None => format!("CheckOptions::allow(\"{kind}\")"),
        };
        let context = format!(
            "The check has passed, and this is in the short check for the warning `{kind}`; \
             {setting} turns that off."
        );
        self.run(&format!("the short check for `{kind}`"), context, work)
    }

    /// Does the `work` of the short check with this `name`, unless another has found a violation. The
    /// report of a handler that hangs ends in `context`.
    pub(super) fn run<T>(
        &mut self,
        name: &str,
        context: String,
        work: impl FnOnce(&mut ShortCheck<'_>) -> Result<T, String>,
    ) -> Option<T> {
        if self.warnings.violation.is_some() {
            return None;
        }
        let Runner { pass, request, timer_type, .. } = *self;
        let observer = InShortCheck { outer: self.observer, context };
        let mut check =
            ShortCheck { pass, request, timer_type, observer, shrinking_work: SHRINKING_WORK };

        let limits = check.observer.interrupt(Duration::ZERO);
        let result = match limits.reason() {
            Some(reason) => Err(reason),
            None => isolated(|| limits.run(|| work(&mut check))?),
        };
        let limit = self.observer.reached_limit().map(|(_, reason)| reason);
        if let Some(reason) = result.as_ref().err().or(limit.as_ref()) {
            let sentence = format!("{name} did not finish: {reason}");
            if !self.warnings.unfinished.contains(&sentence) {
                self.warnings.unfinished.push(sentence);
            }
        }
        result.ok()
    }

    pub(super) fn finish(mut self) -> Warnings {
        if self.warnings.violation.is_some() {
            return Warnings { violation: self.warnings.violation, ..Warnings::default() };
        }
        self.warnings.found.shared_sort_by_key(Warning::kind);
        self.warnings
    }
}

/// Returns any panic of `work` as an error. Outside the scenario, even a constraint may panic.
pub(crate) fn isolated<T>(work: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    let message = match catch_unwind(AssertUnwindSafe(|| try_user_code(work))) {
        Ok(Ok(result)) => return result,
        Ok(Err(Panic { message, .. })) => message,
        Err(payload) => message_of(&*payload).to_string(),
    };
    Err(format!("it panicked: {message}"))
}

/// The engines, as one short check may use them.
pub(super) struct ShortCheck<'a> {
    pass: &'a Pass,
    request: &'a CheckRequest,
    timer_type: &'static str,
    pub(super) observer: InShortCheck<'a>,
    shrinking_work: u64,
}

impl ShortCheck<'_> {
    /// Returns the request for a `budget`, with the engines that the user's check has used.
    pub(super) fn request(&self, budget: f64) -> CheckRequest {
        let CheckRequest { threads, memory, simulates, seed, .. } = *self.request;
        let repeats = self.request.repeats_in(&self.pass.scenario);
        CheckRequest {
            budget,
            threads,
            memory,
            simulates,
            seed,
            repeats,
            is_variant: true,
            improves_advice: false,
            finishes_searches: false,
            ..CheckRequest::default()
        }
    }

    fn budget(&self, share: Share) -> f64 {
        match self.pass.is_proved {
            true => share.after_proof * self.request.budget.min(1.0),
            false => share.after_sample * self.request.budget,
        }
    }

    /// Runs the default check, without shrinking what it finds.
    pub(super) fn check(
        &mut self,
        scenario: &AnyScenario,
        request: CheckRequest,
    ) -> Result<EngineReport, String> {
        let report = check_scenario(scenario.clone(), self.timer_type, request, &mut self.observer);
        report.map_err(|error| error.to_string())
    }

    /// Only searches. Returns `None` for a scenario that its model only simulates.
    pub(super) fn explore(
        &mut self,
        scenario: &AnyScenario,
        share: Share,
    ) -> Result<Option<EngineReport>, String> {
        if self.request.engine == Some(Engine::Simulate) {
            return Ok(None);
        }
        let budget =
            (self.budget(share) / Costs::of(scenario).machines as f64).max(MIN_SEARCH_BUDGET);
        self.check(scenario, CheckRequest { simulates: false, ..self.request(budget) }).map(Some)
    }

    /// Searches `given.scenario` for a counterexample.
    pub(super) fn search(
        &mut self,
        given: Given<'_>,
        share: Share,
    ) -> Result<Option<Finished>, String> {
        self.search_outcome(given, share).map(Outcome::failure)
    }

    pub(super) fn search_outcome(
        &mut self,
        given: Given<'_>,
        share: Share,
    ) -> Result<Outcome, String> {
        let Some(report) = self.explore(given.scenario, share)? else {
            return Ok(Outcome::Unknown);
        };
        let holds = report.holds();
        let is_undecided =
            report.finding.searched_facts().is_some_and(|facts| !facts.undecided_runs.is_empty());

        let EngineReport { scenario, finding, .. } = report;
        if let Finding::Explored(mut explored) = finding {
            // An undecided run is not shown, and so not worth shrinking.
            explored.facts.undecided_runs.clear();
            let given = Given { simulation: self.request.simulation_setting(), ..given };
            let found = finish_search(&mut explored, &scenario, given, 1, &mut self.shrinking());
            if let Some(found) = found.into_iter().next() {
                return Ok(Outcome::Fails(Box::new(found)));
            }
        }

        Ok(if is_undecided {
            Outcome::Undecided
        } else if holds {
            Outcome::Passes(scenario.simulated_faults())
        } else {
            Outcome::Unknown
        })
    }

    /// Simulates `given.scenario` for a counterexample, if the user's check simulates.
    pub(super) fn sample(
        &mut self,
        given: Given<'_>,
        share: Share,
    ) -> Result<Option<Finished>, String> {
        self.sample_outcome(given, share).map(Outcome::failure)
    }

    pub(super) fn sample_outcome(
        &mut self,
        given: Given<'_>,
        share: Share,
    ) -> Result<Outcome, String> {
        if !self.request.simulates {
            return Ok(Outcome::Unknown);
        }
        let request = self.request(self.budget(share));
        let budget = Budget::new(Costs::of(given.scenario), request.budget);
        let mut sampling = Sampling::new(given.scenario, &request, budget);

        let first = sampling.sample_first(&mut self.observer, budget.quota(budget.first_lap));
        first.map_err(|error| error.to_string())?;
        for (lap, sampler) in (1..).zip(SAMPLERS) {
            if !sampling.has_failed() && self.observer.reached_limit().is_none() {
                let work = budget.work * lap / SAMPLERS.len() as u64;
                sampling.sample(&mut self.observer, Quota { sampler, ..budget.quota(work) });
            }
        }

        let Some((campaign, mut simulated)) = sampling.final_result() else {
            return Ok(Outcome::Unknown);
        };
        simulated.undecided = None;
        let simulation =
            SimulationSetting::overriding(given.scenario, sampling.scenario().repeats());
        let (given, effort) = (Given { simulation, ..given }, Some(Effort::default()));
        let (plans, turn) = (&campaign.plans, &mut self.shrinking());
        let found =
            finish_simulation(&mut simulated, plans, given, effort, &mut |_, _, _| {}, turn);
        Ok(match (found, &simulated.verdict) {
            (Some(found), _) => Outcome::Fails(Box::new(found)),
            (None, Verdict::Holds { .. }) => Outcome::Passes(sampling.faults()),
            (None, Verdict::Vacuous { .. }) => Outcome::Unknown,
            (None, Verdict::Inconclusive { .. } | Verdict::Violated { .. }) => Outcome::Undecided,
        })
    }

    /// Lowers the work of shrinking a trace to this share.
    pub(super) fn limit_shrinking(&mut self, share: Share) {
        let work = Budget::new(Costs::of(&self.pass.scenario), self.budget(share)).work;
        self.shrinking_work = work.clamp(MIN_SHRINKING_WORK, SHRINKING_WORK);
    }

    /// Returns the observer that ends the shrinking of a trace.
    pub(super) fn shrinking(&mut self) -> Turn<'_> {
        let work = self.shrinking_work / Costs::of(&self.pass.scenario).machines;
        Turn::new(&mut self.observer, work, Ending::Interrupt)
    }
}

/// Forwards progress and limits, but no findings. If a handler hangs, its report ends in `context`.
pub(super) struct InShortCheck<'a> {
    outer: &'a mut dyn Observer,
    context: String,
}

impl Observer for InShortCheck<'_> {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        self.outer.look(progress)
    }

    fn interrupt(&self, grace: Duration) -> Interrupt {
        watchdog::with_context(self.outer.interrupt(grace), self.context.clone())
    }

    fn reached_limit(&self) -> Option<(LimitReached, String)> {
        self.outer.reached_limit()
    }

    fn recovering(&mut self, invariant: &str, states: usize) {
        self.outer.recovering(invariant, states);
    }
}
