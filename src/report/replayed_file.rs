//! The report of replaying a saved counterexample.

use std::any::type_name;

use serde::Serialize;

use crate::check::CheckRequest;
use crate::check::fix::{Engines, FixRequest, Judgement, KeptFile, Observers, ProofAdvice};
use crate::counterexample::Counterexample;
use crate::explain::CompactDiagram;
use crate::explain::renderer::{describe_refusal, describe_step};
use crate::observer::{NoObserver, Observer, StopRecorder};
use crate::protocol::Saved;
use crate::report::Recheck;
use crate::scenario::Scenario;
use crate::scenario::verdict::{Omission, Verdict};
use crate::shrink::FixStatus;
use crate::system::Replay;
use crate::system::starts::initial_step_count;

/// The result of replaying a saved counterexample.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct ReplayReport {
    /// The model.
    pub model: String,
    /// The scenario.
    pub scenario: String,
    /// The bug it was replayed with, if any.
    pub bug: Option<String>,
    /// The invariant named in the file. If the file records no violation, the invariant that the
    /// replay violated, if any.
    pub invariant: String,
    /// The number of steps in the file.
    pub steps: usize,
    /// Whether the file holds a simulation run to repeat, rather than a list of steps.
    #[serde(skip_serializing_if = "crate::util::is_default")]
    pub of_run: bool,
    /// How the replay ended.
    #[serde(flatten)]
    pub outcome: ReplayOutcome,
    /// What looking for the violation again found, if the replay does not show it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub standing: Option<FixStatus>,
    /// The verdict on the file. It holds only if the violation was shown to be gone.
    pub result: Verdict,
}

/// What the command line prints beside a [`ReplayReport`].
#[non_exhaustive]
pub struct ReplayDetails {
    /// Another run with the violation, or with one that may hide it.
    pub diagram: Option<CompactDiagram>,
    /// Present if only a proof is missing.
    pub advice: Option<ProofAdvice>,
    /// Remarks on the verdict.
    pub notes: Vec<String>,
}

/// How the replay of a saved counterexample ended.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum ReplayOutcome {
    /// The invariant is violated.
    Breaks {
        /// The number of steps up to the violation.
        after: usize,
        /// Why it is violated.
        reason: String,
        /// Whether the violation is exactly as recorded: after the last step, with the same reason.
        as_recorded: bool,
    },
    /// Every step was taken without a violation. Another schedule may still violate the invariant.
    RanToEnd,
    /// A step was not enabled, so the replay diverged from the file.
    WentAnotherWay {
        /// The step's number, counted from 1.
        at: usize,
        /// A description of the step.
        step: String,
        /// Why it was not enabled.
        why: String,
        /// The steps that were enabled instead.
        enabled: Vec<String>,
    },
}

impl ReplayReport {
    /// Replays a file in a scenario. If that violates nothing, looks for the violation again with
    /// [`Recheck::QUICK`].
    pub fn of<P: Saved>(file: &Counterexample<P>, scenario: &Scenario<P>) -> ReplayReport {
        let (declared, timer_type) = (&*scenario.erased(), type_name::<P::Timer>());
        let fix =
            FixRequest { declared, timer_type, effort: Recheck::QUICK, engines: Engines::Both };
        let kept = KeptFile { file: file.untyped(), restored: declared.clone() };
        ReplayReport::new(&kept, &fix, &mut NoObserver).0
    }

    #[inline]
    pub(crate) fn new(
        kept: &KeptFile,
        fix: &FixRequest<'_>,
        observer: &mut dyn Observer,
    ) -> (ReplayReport, ReplayDetails) {
        let mut observer = StopRecorder::new(observer);
        let mut judgement = fix.check(std::slice::from_ref(kept), &mut observer).remove(0);
        // The caller has chosen the limits, so they count even if they end only added work.
        if let Some(FixStatus::Fixed { .. } | FixStatus::FixedAsDrawn { .. }) = judgement.status
            && let limit = observer.reached_limit().map(|(_, reason)| reason)
            && let Some(reason) = limit.or_else(|| observer.stop_reason())
        {
            judgement.omit(Omission::Stopped(reason));
        }

        let KeptFile { file, restored: scenario } = kept;
        let Judgement { replay, status, evidence, counterexample, advice, notes } = judgement;
        let invariant = match &replay {
            Replay::Breaks { violation, .. } => &violation.invariant,
            Replay::RanToEnd | Replay::WentAnotherWay(_) => &file.invariant,
        };
        let invariant = invariant.clone();
        let starts = initial_step_count(&file.steps);
        let outcome = match replay {
            Replay::Breaks { steps, violation } => ReplayOutcome::Breaks {
                after: steps.saturating_sub(starts),
                as_recorded: file.is_as_recorded(steps, &violation),
                reason: scenario.with_node_names(&violation.reason),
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
            standing: status,
            result: evidence.verdict().with_node_names(fix.declared),
        };
        let shown = counterexample.filter(|found| !found.scenario.runs_programs());
        let diagram = shown.map(|found| found.file.diagram(&found.scenario));
        (report, ReplayDetails { diagram, advice, notes })
    }
}

impl Observers for StopRecorder<'_> {
    fn for_file(&mut self, _: usize) -> &mut dyn Observer {
        self
    }

    fn for_budget(&mut self, request: &mut CheckRequest) -> &mut dyn Observer {
        request.threads = self.threads();
        self
    }
}
