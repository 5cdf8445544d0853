//! The reports that the check of a fix adds up.

use crate::check::CheckReport;
use crate::check::gaps::Gaps;
use crate::check::report::{CheckSize, Finding};
use crate::counterexample::finish::Finished;
use crate::scenario::facts::{Facts, StopReason};
use crate::scenario::verdict::{Evidence, Omission};

#[derive(Default)]
pub(super) struct Confirmed {
    pub(super) evidence: Evidence,
    pub(super) counterexample: Option<Finished>,
    pub(super) facts: Facts,
    pub(super) gaps: Gaps,
    /// Whether a search has covered the whole scenario.
    pub(super) is_proved: bool,
    /// Whether a known violation has ended any run.
    pub(super) has_known: bool,
    pub(super) states: u64,
    pub(super) sampled: CheckSize,
}

impl From<CheckReport> for Confirmed {
    fn from(report: CheckReport) -> Confirmed {
        let has_known = report.verdict_with_known() != report.verdict;
        let CheckReport { evidence, mut counterexamples, facts, mut gaps, size, finding, .. } =
            report;
        if evidence.verdict().holds() {
            gaps = Gaps::default();
        } else if matches!(finding, Finding::Simulated(..)) {
            gaps.omitted.clone_from(&evidence.omitted);
            gaps.missed_goals.clone_from(&evidence.unreached);
        }

        Confirmed {
            is_proved: size.states > 0 && evidence.omitted.is_empty(),
            states: size.states as u64,
            has_known,
            sampled: size,
            counterexample: counterexamples.pop(),
            evidence,
            facts,
            gaps,
        }
    }
}

impl Confirmed {
    /// Returns the report of a check that a limit has kept from starting.
    pub(super) fn stopped(omission: Omission) -> Confirmed {
        let gaps = Gaps { omitted: vec![omission], ..Gaps::default() };
        Confirmed { gaps, ..Confirmed::default() }
    }

    /// Returns whether `assert_no_violation` accepts this result.
    pub(super) fn has_no_violation(&self) -> bool {
        self.evidence.violation.is_none() && self.gaps.is_empty()
    }

    /// Returns whether it does not, and a larger budget could change that.
    pub(super) fn needs_more_work(&self) -> bool {
        let is_final = self.evidence.violation.is_some()
            || !self.gaps.omitted.is_empty()
            || !self.gaps.unreachable.is_empty();
        !is_final && !self.has_no_violation()
    }

    /// Adds further runs, which need not reach the goals by themselves.
    pub(super) fn add_runs(&mut self, runs: Confirmed) {
        self.has_known |= runs.has_known;
        self.sampled.runs += runs.sampled.runs;
        self.gaps.omitted.extend(runs.gaps.omitted);
        (self.evidence.violation, self.counterexample) =
            (runs.evidence.violation, runs.counterexample);
    }

    /// Adds a further search, unless it has only reached its limit on states.
    pub(super) fn add_search(&mut self, search: Confirmed) {
        if !matches!(search.facts.stop, Some(StopReason::StateLimit(_))) {
            let sampled = self.sampled;
            *self = Confirmed { sampled, ..search };
        }
    }

    /// Drops what the check has not reached, because another scenario is there to reach it.
    pub(super) fn forget_goals(&mut self) {
        let Gaps { omitted, grows_forever, .. } = std::mem::take(&mut self.gaps);
        self.gaps = Gaps { omitted, grows_forever, ..Gaps::default() };
    }

    /// Drops the omissions that come from bounds which the user has not chosen, such as the fairness
    /// that they keep from being checked.
    pub(super) fn forget_narrowing(&mut self) {
        use Omission::{Recovery, Stopped, Unconfirmed};
        let counts =
            |it: &Omission| matches!(it, Stopped(_) | Unconfirmed { .. } | Recovery { .. });
        self.gaps.omitted.retain(counts);
        self.is_proved = self.states > 0 && !self.evidence.omitted.iter().any(counts);
    }
}
