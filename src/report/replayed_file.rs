//! The report of replaying a saved counterexample.

use serde::Serialize;

use crate::counterexample::Counterexample;
use crate::explain::renderer::{describe_refusal, describe_step};
use crate::observer::{NoObserver, Observer};
use crate::protocol::Saved;
use crate::report::recheck::{Recheck, recheck};
use crate::scenario::Scenario;
use crate::scenario::verdict::Verdict;
use crate::shrink::FixStatus;
use crate::system::Replay;
use crate::system::starts::initial_step_count;
use crate::system::untyped::AnyScenario;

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
        let system = scenario.erased();
        ReplayReport::new(&file.untyped(), &system, &system, &Recheck::QUICK, &mut NoObserver)
    }

    /// `scenario` has the cluster and links of the file, and `declared` has its own.
    pub(crate) fn new(
        file: &Counterexample,
        scenario: &AnyScenario,
        declared: &AnyScenario,
        effort: &Recheck,
        observer: &mut dyn Observer,
    ) -> ReplayReport {
        let replay = file.replay(scenario);
        let (status, evidence) =
            recheck(file, &replay, scenario, declared, effort, observer, &mut None);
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
        ReplayReport {
            model: file.model.clone(),
            scenario: file.scenario.clone(),
            bug: scenario.bug.clone(),
            invariant,
            steps: file.steps_taken(),
            of_run: file.run.is_some(),
            outcome,
            standing: status,
            result: evidence.verdict().with_node_names(scenario),
        }
    }
}
