//! The reports that the check of a fix adds up.

use crate::check::CheckReport;
use crate::check::gaps::Gaps;
use crate::check::report::{CheckSize, Finding};
use crate::check::search::is_stop;
use crate::counterexample::finish::Finished;
use crate::scenario::facts::{Facts, StopReason};
use crate::scenario::missed::Missed;
use crate::scenario::rows::PropertyStatus;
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
        let CheckReport { evidence, mut counterexamples, facts, size, finding, .. } = report;
        let missed = || evidence.unreached.iter().cloned().map(Missed::Other).collect();
        let gaps = match finding {
            _ if evidence.verdict().holds() => Gaps::default(),
            Finding::Joined(joined) => joined.gaps,
            Finding::Simulated(..) => Gaps { unreached: missed(), ..Gaps::default() },
            Finding::Explored(_) | Finding::Unfinished(_) => {
                Gaps { unreachable: missed(), ..Gaps::default() }
            }
        };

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
        let evidence = Evidence { omitted: vec![omission], ..Evidence::default() };
        Confirmed { evidence, ..Confirmed::default() }
    }

    /// Returns the first omission that no sample makes up for. A refused violation causes the others.
    pub(super) fn cut_off_work(&self) -> Option<&Omission> {
        let omitted = self.evidence.omitted.iter().filter(|omission| !omission.is_only_proof());
        omitted.min_by_key(|omission| !matches!(omission, Omission::Unconfirmed { .. }))
    }

    /// Returns whether `assert_no_violation` accepts this result.
    pub(super) fn has_no_violation(&self) -> bool {
        self.evidence.violation.is_none() && self.cut_off_work().is_none() && self.gaps.is_empty()
    }

    /// Returns whether it does not, and a larger budget could change that.
    pub(super) fn needs_more_work(&self) -> bool {
        let is_final = self.evidence.violation.is_some()
            || self.cut_off_work().is_some()
            || !self.gaps.unreachable.is_empty();
        !is_final && !self.has_no_violation()
    }

    /// Adds further runs, which need not reach the goals by themselves.
    pub(super) fn add_runs(&mut self, runs: Confirmed) {
        self.has_known |= runs.has_known;
        self.sampled.runs += runs.sampled.runs;
        self.evidence.omitted.extend(runs.evidence.omitted);
        (self.evidence.violation, self.counterexample) =
            (runs.evidence.violation, runs.counterexample);
    }

    /// Adds a further search. Its limit on states is no omission, and it fills the other gaps only
    /// if it has ended.
    pub(super) fn add_search(&mut self, search: Confirmed) {
        let Confirmed { mut evidence, counterexample, facts, gaps, is_proved, states, .. } = search;
        self.has_known |= search.has_known;
        (self.evidence.violation, self.counterexample) = (evidence.violation, counterexample);

        if matches!(facts.stop, Some(StopReason::StateLimit(_))) {
            evidence.omitted.retain(|omission| !is_stop(omission, &facts));
        }
        self.evidence.omitted.append(&mut evidence.omitted);

        if is_proved {
            (self.gaps, self.evidence.unreached) = (gaps, evidence.unreached);
            (self.facts, self.is_proved, self.states) = (facts, is_proved, states);
        }
    }

    /// Drops the omissions that come from bounds which the user has not chosen: the fairness that they
    /// keep from being checked, and the faults that they leave out. All other work must have been done.
    pub(super) fn forget_narrowing(&mut self, has_fewer_faults: bool) {
        self.evidence.omitted.retain(|omission| match omission {
            Omission::FaultNotInjected(_) => !has_fewer_faults,
            _ => !self.facts.undecided_liveness.contains(omission),
        });

        let is_stopped = self.evidence.omitted.contains(&Omission::OutOfBudget);
        self.is_proved = self.states > 0 && !is_stopped && self.cut_off_work().is_none();
    }

    /// Drops what the check has not reached, because another scenario is there to reach it. A property
    /// that no engine has checked remains a gap.
    pub(super) fn forget_goals(&mut self) {
        self.evidence.unreached.clear();
        self.gaps.unreachable.clear();
        self.gaps.unreached.clear();

        let properties = &self.facts.properties;
        let is_sampled = !properties.is_empty()
            && properties.iter().all(|(_, status)| *status != PropertyStatus::Unproved);
        if self.is_proved || is_sampled {
            self.gaps.uncovered.clear();
        }
    }
}
