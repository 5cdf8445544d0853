//! The report of replaying a saved counterexample.

use serde::Serialize;

use crate::counterexample::Counterexample;
use crate::observer::{Observer, Undisturbed};
use crate::protocol::Saved;
use crate::report::is_false;
use crate::report::recheck::{Recheck, recheck};
use crate::scenario::Scenario;
use crate::shrink::Standing;
use crate::system::replay::Replay;
use crate::system::starts::starts_in;
use crate::system::untyped::AnyScenario;
use crate::verdict::Verdict;

/// What became of a saved counterexample.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct ReplayReport {
    /// The model.
    pub model: String,
    /// The scenario.
    pub scenario: String,
    /// The bug it was replayed with, if any.
    pub bug: Option<String>,
    /// The invariant the file says it breaks; of a file that breaks nothing, what it breaks all the same.
    pub invariant: String,
    /// How many steps it takes.
    pub steps: usize,
    /// Whether it is a run that is made again, and not a list of steps.
    #[serde(skip_serializing_if = "is_false")]
    pub of_run: bool,
    /// What became of it.
    #[serde(flatten)]
    pub outcome: ReplayOutcome,
    /// What looking for the violation again found, if the replay does not show it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub standing: Option<Standing>,
    /// The verdict on the file. It holds only if the violation was shown to be gone.
    pub result: Verdict,
}

/// What became of a saved counterexample.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum ReplayOutcome {
    /// It breaks its invariant.
    Breaks {
        /// Behind how many steps.
        after: usize,
        /// Why.
        reason: String,
        /// Whether that is exactly as recorded: behind the last step, for the recorded reason.
        as_recorded: bool,
    },
    /// Every step happened, and the invariant holds all the way. Another schedule may still violate it.
    RanToEnd,
    /// A step could not happen: the system went another way.
    WentAnotherWay {
        /// The step, from 1.
        at: usize,
        /// The step in words.
        step: String,
        /// Why it could not happen.
        why: String,
        /// What could have happened there.
        enabled: Vec<String>,
    },
}

impl ReplayReport {
    /// Replays a file in a scenario. If that violates nothing, looks for the violation again with
    /// [`Recheck::QUICK`].
    pub fn of<P: Saved>(file: &Counterexample<P>, scenario: &Scenario<P>) -> ReplayReport {
        let system = scenario.system();
        ReplayReport::new(&file.untyped(), &system, &system, &Recheck::QUICK, &mut Undisturbed)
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
        let (standing, evidence) = recheck(file, &replay, (scenario, declared), effort, observer);
        let invariant = match &replay {
            Replay::Breaks { violation, .. } => &violation.invariant,
            Replay::RanToEnd | Replay::WentAnotherWay(_) => &file.invariant,
        };
        let invariant = invariant.clone();
        let starts = starts_in(&file.steps);
        let outcome = match replay {
            Replay::Breaks { steps, violation } => ReplayOutcome::Breaks {
                after: steps.saturating_sub(starts),
                as_recorded: file.is_as_recorded(steps, &violation),
                reason: scenario.in_names(&violation.reason),
            },
            Replay::RanToEnd => ReplayOutcome::RanToEnd,
            Replay::WentAnotherWay(detour) => ReplayOutcome::WentAnotherWay {
                at: (detour.at + 1).saturating_sub(starts),
                step: detour.step.to_string(),
                why: detour.why,
                enabled: detour.enabled.iter().map(ToString::to_string).collect(),
            },
        };
        ReplayReport {
            model: file.model.clone(),
            scenario: file.scenario.clone(),
            bug: scenario.bug.clone(),
            invariant,
            steps: file.steps_taken(),
            of_run: file.run.is_some(),
            outcome,
            standing,
            result: evidence.verdict().in_names(scenario),
        }
    }
}
