//! The default check of a scenario whose saved failures only a sample says are fixed.
//!
//! A search that does not end checks no liveness, and a sample near a saved trace misses the
//! siblings of its bug. The default check also searches within bounds that it chooses.

use std::iter::once;

use crate::catalog::operations::ReplayedFile;
use crate::catalog::{AnyModel, Engine, Error, Request};
use crate::check::report::Finding;
use crate::check::{CheckError, CheckRequest, check_scenario};
use crate::counterexample::Counterexample;
use crate::counterexample::findings::{finish_search, finish_simulation};
use crate::counterexample::finish::{Finished, Given};
use crate::observer::{Observer, StopRecorder};
use crate::report::{Recheck, ReplayReport};
use crate::scenario::Violation;
use crate::scenario::failure::SimulationSetting;
use crate::scenario::verdict::{Evidence, Omission, Verdict};
use crate::shrink::{Effort, FixStatus};
use crate::system::untyped::AnyScenario;
use crate::util::lists::distinct;

/// The result of the default check after a fix.
#[expect(clippy::large_enum_variant, reason = "there is one for each scenario")]
pub(crate) enum AfterFix {
    Violated {
        violation: Violation,
        /// `None` if a handler is nondeterministic.
        counterexample: Option<Finished>,
    },
    /// Work that a pass needs was cut off, or a run was given up undecided. Holds the reason.
    Stopped(String),
    NoViolation,
}

/// Checks `declared` for the invariants of `files`, and returns the first violation. That takes one
/// check, unless the files are from checks with different settings, or need faults that it lacks.
#[inline]
pub(crate) fn check_after_fix(
    declared: &AnyScenario,
    timer_type: &'static str,
    files: &[Counterexample],
    request: &CheckRequest,
    observer: &mut dyn Observer,
) -> Result<AfterFix, CheckError> {
    let default = request.repeats_in(declared).unwrap_or(declared.repeats());
    let setting_of = |file: &Counterexample| match file.facts(declared).simulation() {
        SimulationSetting::AsDeclared if default => SimulationSetting::InputsRepeat,
        SimulationSetting::AsDeclared => SimulationSetting::InputsOnce,
        recorded => recorded,
    };

    for setting in distinct(files.iter().map(setting_of)) {
        let request = CheckRequest {
            simulates: request.simulates && setting != SimulationSetting::Off,
            repeats: setting.repeats(),
            ..request.clone()
        };
        let files = Vec::from_iter(files.iter().filter(|file| setting_of(file) == setting));
        let wider = |file: &&Counterexample| {
            file.with_missing_faults(&with_properties_of(declared, &[file]))
        };
        for scenario in
            once(with_properties_of(declared, &files)).chain(files.iter().filter_map(wider))
        {
            let result = find_violation(scenario, timer_type, request.clone(), observer)?;
            if !matches!(result, AfterFix::NoViolation) {
                return Ok(result);
            }
        }
    }
    Ok(AfterFix::NoViolation)
}

#[inline]
fn with_properties_of(scenario: &AnyScenario, files: &[&Counterexample]) -> AnyScenario {
    let has_failed = |name| files.iter().any(|file| file.invariant == name);
    let mut scenario = scenario.clone();
    scenario.retain_invariants(|invariant| has_failed(invariant.name));
    scenario.storm.progress.take_if(|goal| !has_failed(goal.name));
    scenario
}

#[inline]
fn find_violation(
    scenario: AnyScenario,
    timer_type: &'static str,
    request: CheckRequest,
    observer: &mut dyn Observer,
) -> Result<AfterFix, CheckError> {
    let report = check_scenario(scenario, timer_type, request, observer)?;
    let given = Given { simulation: report.simulation, ..Given::new(&report.declared) };
    let stop = report.required_stop.or_else(|| undecided_run(&report.finding));
    let (counterexample, evidence) = match report.finding {
        Finding::Explored(mut explored) => {
            let mut finished = finish_search(&mut explored, &report.scenario, given, 1, observer);
            (finished.pop(), explored.evidence)
        }
        Finding::Simulated(campaign, mut simulated) => {
            let effort = Some(Effort::default());
            let finished =
                finish_simulation(&mut simulated, &campaign.plans, given, effort, observer);
            (finished, simulated.evidence)
        }
        Finding::Unfinished(_) => unreachable!("only a declared search continues"),
    };
    let shrunk = counterexample.as_ref().map(|it| it.file.facts(&it.scenario).to_violation());
    Ok(match (shrunk.or(evidence.violation), stop) {
        (Some(violation), _) => AfterFix::Violated { violation, counterexample },
        (None, Some(reason)) => AfterFix::Stopped(reason),
        (None, None) => AfterFix::NoViolation,
    })
}

/// Describes a run that has neither recovered nor repeated a state. A remaining bug looks like that
/// if the protocol counts its retries.
#[inline]
fn undecided_run(finding: &Finding) -> Option<String> {
    let Finding::Explored(explored) = finding else { return None };
    let run = explored.searched.facts.undecided_runs.first()?;
    let omission = explored.evidence.omitted.iter().find(|omission| match omission {
        Omission::Recovery { invariant, .. } => invariant == run.invariant,
        _ => false,
    });
    omission.map(ToString::to_string)
}

impl dyn AnyModel + '_ {
    /// Like [`AnyModel::replay`], which uses [`Recheck::QUICK`], but with a chosen effort.
    ///
    /// # Errors
    /// The file is not a valid counterexample of this model, or the default check cannot run.
    #[inline]
    pub fn recheck(
        &self,
        text: &str,
        file_name: &str,
        without_bug: bool,
        effort: &Recheck,
        observer: &mut dyn Observer,
    ) -> Result<ReplayReport, Error> {
        let replayed = self.replay_saved(text, file_name, without_bug, effort, observer)?;
        let ReplayedFile { report, declared, file } = replayed;
        let is_sample = matches!(report.standing, Some(FixStatus::FixedAsDrawn { .. }));
        // As in `splitbrain check`, the model's table says which engines suit the scenario. One that
        // is only simulated has had its runs.
        let entries = || self.scenarios().iter().filter(|info| info.name == declared.name);
        let simulates = entries().any(|info| info.engine == Engine::Simulate);
        let searches = entries().any(|info| info.engine != Engine::Simulate);
        if !(is_sample && report.result.holds() && searches) {
            return Ok(report);
        }

        let selection = Request { scenario: declared.name.clone(), ..Request::default() };
        let timer_type = self.erased(&selection).map_or("", |(_, timer_type)| timer_type);
        let (budget, threads) = (effort.budget(&declared), observer.threads());
        let request = CheckRequest { budget, threads, simulates, ..CheckRequest::default() };
        let mut observer = StopRecorder::new(observer);
        let result = check_after_fix(&declared, timer_type, &[file], &request, &mut observer);
        let result = result.map_err(CheckError::into_catalog_error)?;
        let limit = observer.reached_limit().map(|(_, reason)| reason);
        let (violation, counterexample) = match (result, limit.or_else(|| observer.stop_reason())) {
            (AfterFix::Violated { violation, counterexample }, _) => (violation, counterexample),
            // The caller has chosen the limits, so they count even if they end only added work.
            (AfterFix::Stopped(reason), _) | (AfterFix::NoViolation, Some(reason)) => {
                return Ok(stopped(report, &reason));
            }
            (AfterFix::NoViolation, None) => return Ok(report),
        };

        let reason = declared.with_node_names(&violation.reason);
        let standing = counterexample
            .map(|found| FixStatus::StillBreaks { steps: found.file.steps_taken(), reason });
        let evidence = Evidence { violation: Some(violation), ..Evidence::default() };
        Ok(ReplayReport {
            standing,
            result: evidence.verdict().with_node_names(&declared),
            ..report
        })
    }
}

/// Withdraws the pass of a sample whose default check was stopped.
#[inline]
fn stopped(report: ReplayReport, reason: &str) -> ReplayReport {
    let Verdict::Holds { covered } = report.result.clone() else { return report };
    let omitted = vec![Omission::Stopped(format!("the default check did not finish: {reason}"))];
    let evidence = Evidence { omitted, covered, ..Evidence::default() };
    ReplayReport { standing: None, result: evidence.verdict(), ..report }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::toy;
    use crate::observer::NoObserver;
    use crate::scenario::Faults;

    #[test]
    fn a_search_may_use_up_its_budget_but_not_its_memory() {
        let check = |memory| {
            let scenario = toy::scenario(5).faults(Faults::NONE).erased().into_owned();
            let request =
                CheckRequest { budget: 0.01, simulates: false, memory, ..CheckRequest::default() };
            find_violation(scenario, "Timer", request, &mut NoObserver).expect("a valid scenario")
        };
        assert!(matches!(check(None), AfterFix::NoViolation));
        assert!(matches!(check(Some(1)), AfterFix::Stopped(why) if why.contains("out of memory")));
    }
}
