//! The report of replaying a saved counterexample.

use serde::Serialize;

use crate::explain::CompactDiagram;
use crate::scenario::verdict::Verdict;
use crate::shrink::FixStatus;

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
    /// Whether the replay has ended in a panic.
    pub has_panicked: bool,
    /// Whether the file is that of an undecided run, which is still undecided.
    pub is_still_undecided: bool,
}

/// What could turn a sample into a proof.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct ProofAdvice {
    /// Whether a higher limit on states may let the searches end.
    pub more_states: bool,
    /// The builder calls that add bounds within which they end, as Rust source.
    pub bounds: Vec<String>,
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
