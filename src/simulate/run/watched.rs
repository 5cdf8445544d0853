//! Records a run for the `play` page, with its times and all its losses.

use crate::protocol::Span;
use crate::scenario::Violation;
use crate::simulate::run::PreparedScenario;
use crate::simulate::{Plan, RunKey};
use crate::system::untyped::numbered_cluster::RecordLevel;
use crate::system::untyped::{AnyScenario, AnyStep};

/// Steps with the time of each.
#[derive(Clone)]
pub(crate) struct WatchedRun {
    pub(crate) steps: Vec<AnyStep>,
    pub(crate) times: Vec<Span>,
    /// The result, unless the run has only reached the requested length.
    pub(crate) end: Option<RunEnd>,
}

/// Why a run has no more steps.
#[derive(Clone)]
pub(crate) enum RunEnd {
    Violated(Violation),
    /// Its plan is over.
    Finished,
    /// It has left the state constraint, or reached the scenario's limit on steps.
    CutShort,
    /// It has no plan, and nothing more happens.
    Idle,
}

impl WatchedRun {
    /// Executes a run. Recording stops soon after `max_steps`, but the result is that of the whole run.
    pub(crate) fn of(scenario: &AnyScenario, plan: &Plan, key: RunKey, max_steps: u64) -> Self {
        let mut prepared = PreparedScenario::new(scenario);
        let outcome = prepared.run(plan, key, None);
        prepared.max_steps = prepared.max_steps.min(max_steps + 1);
        let (_, journal) = prepared.execute(plan, key, None, RecordLevel::Watched, None);

        let end = match outcome.violation {
            Some(failure) => RunEnd::Violated(failure.clone()),
            None if outcome.cut_short || outcome.at_constraint => RunEnd::CutShort,
            None => RunEnd::Finished,
        };
        WatchedRun { steps: journal.steps, times: journal.times, end: Some(end) }
    }
}
