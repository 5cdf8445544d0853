//! The parts from which a [`Checked`](super::Checked) is built.

use std::time::Duration;

use crate::check::Warnings;
use crate::counterexample::Counterexample;
use crate::explore::coverage::Coverage;
use crate::scenario::facts::{Facts, Note};
use crate::scenario::verdict::{Evidence, Verdict};
use crate::system::untyped::AnyScenario;
use crate::testing::pass::PassReport;
use crate::testing::{CheckSize, SimulationOptions};

/// The result of `check`, `explore` or `simulate`, without the protocol's type.
pub(super) struct Outcome {
    pub(super) finding: FinishedFinding,
    /// All simulated runs, and the size of the search if the finding comes from one.
    pub(super) covered: CheckSize,
    pub(super) source: Source,
}

/// A result whose violation, if it has one, has been confirmed and shrunk.
pub(super) struct FinishedFinding {
    pub(super) verdict: Verdict,
    /// The first violation, and the scenario in which it replays.
    pub(super) counterexample: Option<(AnyScenario, Counterexample)>,
    /// The same for each other invariant, if a search has looked for all.
    pub(super) others: Vec<(AnyScenario, Counterexample)>,
    pub(super) details: Details,
}

impl FinishedFinding {
    /// Replaces a pass with the violation that a short check has found, if there is one.
    pub(super) fn take_violation(&mut self, warnings: &Warnings) {
        let Some((scenario, file)) = warnings.violation.as_deref() else { return };
        let evidence = Evidence { violation: Some(file.failure(scenario)), ..Evidence::default() };
        self.verdict = evidence.verdict_in(scenario);
        self.counterexample = Some((scenario.clone(), file.clone()));
        self.details.verdict_except_known = self.verdict.clone();
        self.details.caveats.clear();
        let note = Note::Other("found by one of the short checks that follow a pass".to_string());
        let bounds = std::mem::take(&mut self.details.facts.bounds);
        self.details.facts = Facts { bounds, notes: vec![note], ..Facts::default() };
    }
}

/// What qualifies a verdict.
#[derive(Clone, Debug)]
pub(super) struct Details {
    /// The verdict if the known violations do not count.
    pub(super) verdict_except_known: Verdict,
    /// The scenario's name, with its bounds or its simulated faults.
    pub(super) headline: String,
    pub(super) facts: Facts,
    /// What a pass does not show of the properties that were asked for.
    pub(super) caveats: Vec<String>,
    pub(super) time_limit: Duration,
}

/// The method that produced a result, with the data that only this method has.
#[derive(Clone, Debug)]
pub(super) enum Source {
    Exploration {
        /// The coverage, if it was requested.
        coverage: Option<Coverage>,
    },
    Simulation {
        /// If an added run ended the simulation, the options that repeat it without such runs.
        preempted: Option<SimulationOptions>,
        warnings: Warnings,
    },
    Check {
        /// Whether the check is inconclusive only because no search of the whole scenario has ended.
        lacks_only_proof: bool,
        /// What the check prints if it passes.
        pass: PassReport,
    },
}
