//! The report of a check, after its failure has been confirmed and shrunk.

use crate::check::gaps::Gaps;
use crate::check::report::{CheckSize, Finding, Report};
use crate::check::{CheckError, CheckRequest, check_scenario};
use crate::counterexample::findings::{finish_search, finish_simulation};
use crate::counterexample::finish::{Finished, Given, Shrinking};
use crate::observer::Observer;
use crate::scenario::facts::{Facts, StopReason};
use crate::scenario::verdict::{Evidence, Omission};
use crate::shrink::Effort;
use crate::system::untyped::AnyScenario;

#[derive(Default)]
pub(super) struct Confirmed {
    pub(super) evidence: Evidence,
    pub(super) counterexample: Option<Finished>,
    pub(super) facts: Facts,
    pub(super) gaps: Gaps,
    /// Whether a search has covered the whole scenario.
    pub(super) is_proved: bool,
    pub(super) states: u64,
    pub(super) sampled: CheckSize,
}

/// Checks a scenario, including the short checks that follow a pass, and finishes its failure.
#[inline]
pub(super) fn check_and_confirm(
    scenario: AnyScenario,
    timer_type: &'static str,
    request: CheckRequest,
    observer: &mut dyn Observer,
) -> Result<Confirmed, CheckError> {
    let report = check_scenario(scenario, timer_type, request.clone(), observer)?;
    let pass = report.pass();
    let mut confirmed = report.confirm(&request, observer);

    if request.engine.is_none()
        && request.warnings.short_checks
        && confirmed.has_no_violation()
        && let Some(found) = pass.warnings(timer_type, &request, observer).violation
    {
        let (scenario, file) = (*found).clone();
        let (before, shrinking) = (file.steps_taken(), Shrinking::default());
        let found = Finished { scenario, file, before, shrinking };
        confirmed.evidence.violation = Some(found.violation());
        confirmed.counterexample = Some(found);
    }
    Ok(confirmed)
}

impl Report {
    #[inline]
    fn confirm(self, request: &CheckRequest, observer: &mut dyn Observer) -> Confirmed {
        let Report { simulation, effort_to_find, mut gaps, .. } = self;
        let given = Given { simulation, effort_to_find, ..request.given(&self.declared) };
        let (counterexample, mut evidence, facts, states) = match self.finding {
            Finding::Explored(mut explored) => {
                let found = finish_search(&mut explored, &self.scenario, given, 1, observer).pop();
                (found, explored.evidence, explored.searched.facts, explored.states as u64)
            }
            Finding::Simulated(campaign, mut simulated) => {
                let (plans, effort) = (&campaign.plans, Some(Effort::default()));
                let found = finish_simulation(&mut simulated, plans, given, effort, observer);
                gaps.omitted.clone_from(&simulated.evidence.omitted);
                gaps.missed_goals.clone_from(&simulated.evidence.unreached);
                (found, simulated.evidence, Facts::default(), 0)
            }
            Finding::Unfinished(_) => unreachable!("only the search of a model continues"),
        };

        evidence.violation =
            counterexample.as_ref().map(Finished::violation).or(evidence.violation);
        let is_refusal = |omission: &&Omission| matches!(omission, Omission::Unconfirmed { .. });
        gaps.omitted.splice(..0, evidence.omitted.iter().filter(is_refusal).cloned());
        if evidence.verdict().holds() {
            gaps = Gaps::default();
        }

        let is_proved = states > 0 && evidence.omitted.is_empty();
        Confirmed {
            evidence,
            counterexample,
            facts,
            gaps,
            is_proved,
            states,
            sampled: self.sampled,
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
