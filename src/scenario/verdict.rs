//! Verdicts, and the one rule that derives them.
//!
//! A result is a pass only if everything that was asked for was checked. No engine chooses its own
//! verdict: it reports [`Evidence`], including the work that it left out, and [`Evidence::verdict`]
//! decides.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::protocol::Protocol;
use crate::scenario::{Scenario, Violation};
use crate::util::words::pluralize;

/// Requested work that a check did not do. Any omission rules out [`Verdict::Holds`].
///
/// Declared bounds and assumptions are not omissions: they are part of the request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Omission {
    /// A limit on time, memory or states, a signal or an I/O error ended the check. Holds the reason.
    Stopped(String),
    /// The budget of a default check was spent before a search had ended.
    OutOfBudget,
    /// No search can check a part of the scenario, such as its progress goal. Holds the reason.
    Unsearchable(String),
    /// The search began after one run that follows the outline, and skipped the others.
    Waypoints,
    /// An [`Invariant::recovers`](crate::Invariant::recovers) was neither proved nor refuted.
    Recovery {
        /// The name of the invariant.
        invariant: String,
        /// What prevented an answer.
        why: String,
    },
    /// Nodes were declared symmetric, and that was neither proved nor refuted. Holds the reason.
    Symmetry(String),
    /// The search discarded messages that [`Protocol::ignores`] wrongly calls obsolete. Holds the
    /// evidence.
    UnsoundReduction(String),
    /// Simulated runs reached the limit on steps before their end.
    TruncatedRuns {
        /// The number of such runs.
        runs: u64,
        /// The limit.
        steps: u64,
    },
    /// Simulated runs left the state constraint before they reached the progress goal.
    ConstrainedRuns {
        /// The number of such runs.
        runs: u64,
        /// The name of the goal.
        goal: String,
    },
    /// A simulation was asked for a fault that cannot occur. Holds the fault and the reason.
    FaultNotInjected(String),
    /// The search discarded candidates that it had not ruled out, or sampled them. Holds the reason.
    Pruned(String),
    /// A part of the input was not checked. Holds the reason.
    Unchecked(String),
    /// An engine stopped at a violation that a replay in the user's scenario did not confirm.
    #[non_exhaustive]
    Unconfirmed {
        /// What the engine reported.
        violation: Violation,
        /// Why it does not count.
        why: String,
    },
}

impl Omission {
    /// Whether it leaves out only a proof, so that a sample may stand in for the work.
    pub(crate) fn is_only_proof(&self) -> bool {
        matches!(self, Omission::OutOfBudget | Omission::Unsearchable(_))
    }
}

/// The text of [`Omission::OutOfBudget`].
pub(crate) const OUT_OF_BUDGET: &str = "the search did not end within the budget";

impl fmt::Display for Omission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Omission::Stopped(why)
            | Omission::Unsearchable(why)
            | Omission::Pruned(why)
            | Omission::Unchecked(why) => f.write_str(why),
            Omission::OutOfBudget => f.write_str(OUT_OF_BUDGET),
            Omission::Unconfirmed { violation, why } if violation.is_ambiguity() => {
                write!(f, "`{}` is undecided: {why}", violation.invariant)
            }
            Omission::Unconfirmed { violation: Violation { invariant, reason, .. }, why } => {
                write!(
                    f,
                    "a violation of `{invariant}` was found ({reason}), but the scenario does not \
                 confirm it: {why}"
                )
            }
            Omission::Waypoints => f.write_str(
                "with these options, a search covers only what can follow one run of the outline",
            ),
            Omission::Recovery { invariant, why } => {
                write!(f, "recovery is undecided: `{invariant}`: {why}")
            }
            Omission::Symmetry(why) => write!(f, "symmetry was not proved: {why}"),
            Omission::UnsoundReduction(why) => {
                write!(
                    f,
                    "the declaration of obsolete messages (Protocol::ignores) is wrong: {why}"
                )
            }
            Omission::ConstrainedRuns { runs, goal } => write!(
                f,
                "{} ended at the state constraint without reaching `{goal}` after faults \
                 stopped: relax the constraint for simulation",
                pluralize(*runs, "run")
            ),
            Omission::FaultNotInjected(why) => {
                write!(f, "a requested fault cannot be injected: {why}")
            }
            Omission::TruncatedRuns { runs: 1, steps } => {
                write!(f, "a run was cut short after {}", pluralize(*steps, "step"))
            }
            Omission::TruncatedRuns { runs, steps } => {
                write!(f, "{runs} runs were cut short after {}", pluralize(*steps, "step"))
            }
        }
    }
}

/// What a check found, covered and left out.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Evidence {
    /// A violation for which there is a witness. A failed proof is an [`Omission`] instead.
    pub violation: Option<Violation>,
    /// The requested work that was not done.
    pub omitted: Vec<Omission>,
    /// The goals that were never reached, and anything else that left a property untested.
    pub unreached: Vec<String>,
    /// What was covered: "exhaustively within these bounds", "in 10000 runs".
    pub covered: String,
}

impl Evidence {
    /// Returns the verdict: violated if there is a witness, otherwise inconclusive if any work was left
    /// out, otherwise vacuous if anything was never reached, and only otherwise holds.
    pub fn verdict(&self) -> Verdict {
        let covered = self.covered.clone();
        if let Some(Violation { invariant, reason, .. }) = self.violation.clone() {
            Verdict::Violated { invariant, reason }
        } else if !self.omitted.is_empty() {
            let reasons: Vec<String> = self.omitted.iter().map(Omission::to_string).collect();
            Verdict::Inconclusive { why: reasons.join("; "), covered }
        } else if !self.unreached.is_empty() {
            Verdict::Vacuous { missing: self.unreached.clone() }
        } else {
            Verdict::Holds { covered }
        }
    }

    /// Like [`verdict`](Self::verdict), with the names of nodes in the reason.
    pub(crate) fn verdict_in<P: Protocol>(&self, scenario: &Scenario<P>) -> Verdict {
        let mut verdict = self.verdict();
        if let (Verdict::Violated { reason, .. }, Some(violation)) = (&mut verdict, &self.violation)
        {
            *reason = violation.describe(scenario);
        }
        verdict
    }
}

/// The result of a check. Reports print its bounds and assumptions next to it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "verdict", rename_all = "snake_case")]
pub enum Verdict {
    /// No violation was found in what was covered.
    Holds {
        /// What was covered: "exhaustively within these bounds", "in 10000 runs".
        covered: String,
    },
    /// An invariant is violated.
    Violated {
        /// The invariant's name.
        invariant: String,
        /// Why it is violated, with the offending values.
        reason: String,
    },
    /// No violation was found, but some of the requested work was not done.
    Inconclusive {
        /// What was left out, and why.
        why: String,
        /// What was covered.
        covered: String,
    },
    /// No violation was found, but the check tested nothing of interest.
    Vacuous {
        /// The goals that were never reached, and anything else that was never exercised.
        missing: Vec<String>,
    },
}

impl Verdict {
    /// Returns the process exit code: 0 holds, 1 violated, 3 inconclusive, 4 vacuous.
    pub fn exit_code(&self) -> u8 {
        match self {
            Verdict::Holds { .. } => 0,
            Verdict::Violated { .. } => 1,
            Verdict::Inconclusive { .. } => 3,
            Verdict::Vacuous { .. } => 4,
        }
    }

    /// Returns whether this is [`Verdict::Holds`].
    pub fn holds(&self) -> bool {
        matches!(self, Verdict::Holds { .. })
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::Holds { covered } => write!(f, "holds {covered}"),
            Verdict::Violated { invariant, reason } => write!(f, "violated: {invariant}: {reason}"),
            Verdict::Inconclusive { why, covered } => write!(f, "inconclusive: {why}; {covered}"),
            Verdict::Vacuous { missing } => {
                write!(f, "vacuous: never reached {}", missing.join(", "))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_evidence_without_any_gap_is_a_pass() {
        for case in 0..8 {
            let [violated, omitted, unreached] = [4, 2, 1].map(|bit| case & bit != 0);
            let evidence = Evidence {
                violation: violated.then(|| Violation::new("safe", "it is not")),
                omitted: omitted.then_some(Omission::Waypoints).into_iter().collect(),
                unreached: unreached.then(|| "a goal".to_string()).into_iter().collect(),
                covered: String::new(),
            };
            assert_eq!(
                evidence.verdict().exit_code(),
                [0, 4, 3, 3, 1, 1, 1, 1][case],
                "{evidence:?}"
            );
        }
    }
}
