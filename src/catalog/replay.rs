//! Converts the judgement of one file to the report of `replay`.

use std::any::type_name;

use crate::catalog::operations::{rebuild, restore};
use crate::catalog::{AnyModel, Engine, Error, Request};
use crate::check::CheckRequest;
use crate::check::fix::{
    FixEffort, FixRequest, FixSettings, Inquiry, Judgement, KeptFile, Observers,
};
use crate::counterexample::Counterexample;
use crate::explain::label::{describe_refusal, describe_step};
use crate::observer::{NoObserver, Observer, StopRecorder};
use crate::protocol::Saved;
use crate::report::{ReplayDetails, ReplayOutcome, ReplayReport};
use crate::scenario::Scenario;
use crate::scenario::verdict::Omission;
use crate::shrink::FixStatus;
use crate::system::Replay;
use crate::system::starts::initial_step_count;
use crate::system::untyped::AnyScenario;

/// The number of runs that check a fix in a scenario that is only simulated.
const LISTED_RUNS: u64 = 1_000;

impl dyn AnyModel + '_ {
    /// Like `recheck`, with the flags of `replay`, and with what that prints beside the report.
    #[doc(hidden)]
    pub fn recheck_in_detail(
        &self,
        text: &str,
        file_name: &str,
        without_bug: bool,
        effort: &FixEffort,
        observer: &mut dyn Observer,
    ) -> Result<(ReplayReport, ReplayDetails), Error> {
        let settings = FixSettings { effort: *effort, ..FixSettings::default() };
        self.judge_file(text, file_name, without_bug, settings, observer)
    }

    pub(crate) fn judge_file(
        &self,
        text: &str,
        file_name: &str,
        without_bug: bool,
        mut settings: FixSettings,
        observer: &mut dyn Observer,
    ) -> Result<(ReplayReport, ReplayDetails), Error> {
        let (file, restored) = restore(self, text, file_name)?;
        let (kept, mut declared) = if without_bug {
            let declared = rebuild(self, &file, file_name, None)?;
            (KeptFile::after_fix(&file, &declared, file_name)?, declared)
        } else {
            let declared = rebuild(self, &file, file_name, restored.bug.as_deref())?;
            let declared = AnyScenario { protocol: restored.protocol.clone(), ..declared };
            (KeptFile { file, restored }, declared)
        };

        let selection = Request { scenario: declared.name.clone(), ..Request::default() };
        let timer_type = self.erased(&selection).map_or("", |(_, timer_type)| timer_type);
        let claims_repair = kept.file.protocol != kept.restored.protocol;

        // As in `splitbrain check`, the model's table says which engines suit the scenario.
        let entries = || self.scenarios().iter().filter(|info| info.name == declared.name);
        let FixSettings { request, effort, .. } = &mut settings;
        if entries().all(|info| info.engine == Engine::Simulate) {
            request.engine = Some(Engine::Simulate);
            request.runs = effort.own_runs().or(request.runs).or(Some(LISTED_RUNS));
        } else if entries().all(|info| info.engine != Engine::Simulate) {
            request.simulates = false;
            // The generated requests are those of the model's other scenarios.
            declared.keep_only_progress_goal();
        }

        let fix = FixRequest { claims_repair, ..FixRequest::new(&declared, timer_type, &settings) };
        Ok(ReplayReport::new(&kept, &fix, observer))
    }
}

impl ReplayReport {
    /// Replays a file in a scenario. If that violates nothing, looks for the violation again with
    /// a fiftieth of the default budget.
    pub fn of<P: Saved>(file: &Counterexample<P>, scenario: &Scenario<P>) -> ReplayReport {
        let (declared, timer_type) = (&*scenario.erased(), type_name::<P::Timer>());
        let settings = FixSettings { effort: FixEffort::QUICK, ..FixSettings::default() };
        let fix = FixRequest {
            claims_repair: file.protocol != scenario.protocol,
            ..FixRequest::new(declared, timer_type, &settings)
        };
        let kept = KeptFile { file: file.untyped(), restored: declared.clone() };
        ReplayReport::new(&kept, &fix, &mut NoObserver).0
    }

    fn new(
        kept: &KeptFile,
        fix: &FixRequest<'_>,
        observer: &mut dyn Observer,
    ) -> (ReplayReport, ReplayDetails) {
        let mut observer = StopRecorder::new(observer);
        let mut inquiry = fix.check(std::slice::from_ref(kept), &mut observer).remove(0);
        // The caller has chosen the limits, so they count even if they end only added work.
        if let Some(FixStatus::Fixed { .. } | FixStatus::FixedAsDrawn { .. }) =
            inquiry.judgement.status()
            && let limit = observer.reached_limit().map(|(_, reason)| reason)
            && let Some(reason) = limit.or_else(|| observer.stop_reason())
        {
            inquiry.omit(Omission::Stopped(reason));
        }

        let KeptFile { file, restored: scenario } = kept;
        let result = inquiry.verdict_in(fix.declared);
        let Inquiry { replay, judgement, mut notes, remarks, .. } = inquiry;
        for remark in remarks {
            if !notes.contains(&remark) {
                notes.push(remark);
            }
        }
        let invariant = match &replay {
            Replay::Breaks { violation, .. } => &violation.invariant,
            Replay::RanToEnd | Replay::WentAnotherWay(_) => &file.invariant,
        };
        let invariant = invariant.clone();
        let has_panicked =
            matches!(&replay, Replay::Breaks { violation, .. } if violation.is_panic());
        let starts = initial_step_count(&file.steps);
        let outcome = match replay {
            Replay::Breaks { steps, violation } => ReplayOutcome::Breaks {
                after: steps.saturating_sub(starts),
                as_recorded: file.is_as_recorded(steps, &violation),
                reason: violation.describe(scenario),
            },
            Replay::RanToEnd => ReplayOutcome::RanToEnd,
            Replay::WentAnotherWay(divergence) => {
                let describe = |step| describe_step(scenario, step, divergence.at < starts);
                ReplayOutcome::WentAnotherWay {
                    at: (divergence.at + 1).saturating_sub(starts),
                    step: describe(&divergence.step),
                    why: describe_refusal(scenario, &divergence.step, &divergence.why),
                    enabled: divergence.enabled.iter().map(describe).collect(),
                }
            }
        };
        let report = ReplayReport {
            model: file.model.clone(),
            scenario: file.scenario.clone(),
            bug: scenario.bug.clone(),
            invariant,
            steps: file.steps_taken(),
            of_run: file.run.is_some(),
            outcome,
            standing: judgement.status(),
            result,
        };
        let shown =
            judgement.counterexample().filter(|found| !found.scenario.runtime_kind().is_programs());
        let diagram = shown.map(|found| found.file.diagram(&found.scenario));
        let advice = judgement.advice().cloned();
        let is_still_undecided = matches!(judgement, Judgement::StillUndecided(_));
        (report, ReplayDetails { diagram, advice, notes, has_panicked, is_still_undecided })
    }
}

impl Observers for StopRecorder<'_> {
    fn for_fixed_work(&mut self) -> &mut dyn Observer {
        self
    }

    fn for_budget(&mut self, request: &mut CheckRequest) -> &mut dyn Observer {
        request.threads = self.threads();
        self
    }
}
