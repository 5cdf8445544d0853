//! Runs a request in a test, and keeps the settings that its assertions need.

use std::time::Duration;

use crate::check::{CheckReport, CheckRequest, run};
use crate::counterexample::FoundBy;
use crate::scenario::facts::Note;
use crate::shrink::{EarlyStop, Effort};
use crate::system::untyped::AnyScenario;
use crate::testing::error::TestError;
use crate::testing::memory::cores;
use crate::testing::progress::TestObserver;
use crate::testing::{LimitReached, SimulationOptions};

/// The environment variable that makes assertions print everything.
pub(super) const DETAILS_ENV_VAR: &str = "SPLITBRAIN_DETAILS";

/// What the options of a test mean after its check has ended.
#[derive(Clone, Debug, Default)]
pub(super) struct Settings {
    pub(super) time_limit: Duration,
    /// Whether the options have known violations.
    pub(super) has_known: bool,
    pub(super) denies_warnings: bool,
    /// The settings that would look further.
    pub(super) further: Vec<String>,
    /// If an added run has ended a simulation, the options that repeat it without such runs.
    pub(super) preempted: Option<SimulationOptions>,
}

pub(super) fn wants_details() -> bool {
    std::env::var_os(DETAILS_ENV_VAR).is_some_and(|value| !value.is_empty() && value != "0")
}

/// Gives a search all cores and the available memory, unless it has its own limits.
pub(super) fn use_this_machine(threads: &mut usize, memory: &mut Option<usize>) {
    *memory = memory.or(TestObserver::memory_limit().map(|bytes| bytes as usize));
    if *threads == 0 {
        *threads = cores();
    }
}

/// Returns the default effort of shrinking, whose search is smaller if states are costly.
pub(super) fn default_effort(scenario: &AnyScenario) -> Effort {
    let states = scenario.profile().search_states.unwrap_or(Effort::default().states);
    Effort { states, ..Effort::default() }
}

/// Runs a request within the limits of `observer`.
pub(super) fn run_request(
    scenario: &AnyScenario,
    timer_type: &'static str,
    request: &CheckRequest,
    observer: &mut TestObserver,
) -> Result<(CheckReport, Settings), TestError> {
    let mut report = run(scenario, timer_type, request, observer)
        .map_err(|error| TestError::of_check(&scenario.name, error))?;

    if report.passes() {
        let unexercised = std::mem::take(&mut report.facts.summary.unexercised);
        report.warnings.add_unexercised(&unexercised, &request.warnings);
    }

    let is_out_of_time = matches!(observer.limits.reached(), Some(LimitReached::Time(_)));
    if is_out_of_time && !report.passes() {
        report.facts.summary.help.push("the option `time` allows more time".to_string());
    }

    if let Some(found) = report.counterexamples.first()
        && matches!(found.file.found_by, FoundBy::Simulate { .. })
        && request.shrinking.is_some()
    {
        let stop = match EarlyStop::of(&found.shrinking.stages) {
            _ if observer.shrink_timed_out || is_out_of_time => Some("reached its time limit"),
            Some(EarlyStop::OutOfBudget) => Some("ran out of budget"),
            Some(_) | None => None,
        };
        let note = |stop| format!("shrinking {stop}, so the counterexample may not be minimal");
        report.facts.notes.extend(stop.map(note).map(Note::Other));
    }

    let (time_limit, has_known) = (observer.time_limit, !request.known.is_empty());
    Ok((report, Settings { time_limit, has_known, ..Settings::default() }))
}
