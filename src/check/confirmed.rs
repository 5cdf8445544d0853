//! The report of a check, after its failure has been confirmed and shrunk.

use crate::check::gaps::Gaps;
use crate::check::report::{CheckSize, Finding, Report};
use crate::counterexample::findings::{finish_search, finish_simulation};
use crate::counterexample::finish::{Finished, Given};
use crate::observer::Observer;
use crate::scenario::facts::Facts;
use crate::scenario::failure::needs::CheckBudget;
use crate::scenario::verdict::{Evidence, Omission};
use crate::shrink::Effort;

pub(super) struct Confirmed {
    pub(super) evidence: Evidence,
    pub(super) counterexample: Option<Finished>,
    pub(super) facts: Facts,
    pub(super) gaps: Gaps,
    pub(super) states: u64,
    pub(super) sampled: CheckSize,
}

impl Report {
    #[inline]
    pub(super) fn confirm(
        self,
        default_check: Option<CheckBudget>,
        observer: &mut dyn Observer,
    ) -> Confirmed {
        let Report { simulation, effort_to_find, mut gaps, .. } = self;
        let given =
            Given { simulation, default_check, effort_to_find, ..Given::new(&self.declared) };
        let (counterexample, mut evidence, facts, states) = match self.finding {
            Finding::Explored(mut explored) => {
                let found = finish_search(&mut explored, &self.scenario, given, 1, observer).pop();
                (found, explored.evidence, explored.searched.facts, explored.states as u64)
            }
            Finding::Simulated(campaign, mut simulated) => {
                let (plans, effort) = (&campaign.plans, Some(Effort::default()));
                let found = finish_simulation(&mut simulated, plans, given, effort, observer);
                (found, simulated.evidence, Facts::default(), 0)
            }
            Finding::Unfinished(_) => unreachable!("only the search of a model continues"),
        };

        evidence.violation =
            counterexample.as_ref().map(Finished::violation).or(evidence.violation);
        let is_refusal = |omission: &&Omission| matches!(omission, Omission::Unconfirmed { .. });
        gaps.omitted.splice(..0, evidence.omitted.iter().filter(is_refusal).cloned());
        Confirmed { evidence, counterexample, facts, gaps, states, sampled: self.sampled }
    }
}

impl Confirmed {
    /// Returns whether `assert_no_violation` accepts this result.
    pub(super) fn has_no_violation(&self) -> bool {
        self.evidence.verdict().holds()
            || (self.evidence.violation.is_none() && self.gaps.is_empty())
    }

    /// Returns whether it does not, and a larger budget could change that.
    pub(super) fn needs_more_work(&self) -> bool {
        let is_final = self.evidence.violation.is_some()
            || !self.gaps.omitted.is_empty()
            || !self.gaps.unreachable.is_empty();
        !is_final && !self.has_no_violation()
    }
}
