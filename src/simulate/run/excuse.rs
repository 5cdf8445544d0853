//! Decides whether a run has had no request left with which to reach its progress goal.

use std::sync::{Arc, OnceLock};

use splitbrain_invariants::interrupt::Interrupt;

use crate::protocol::Span;
use crate::scenario::simulation::DEFAULT_PHASE;
use crate::simulate::run::deadline::TIMEOUT_FACTOR;
use crate::simulate::run::{PreparedScenario, Run};
use crate::simulate::{Latency, Plan, RunId, RunKey, Workload};
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::RecordLevel;

pub(super) struct Excuse {
    last_request: LastRequest,
    /// Whether the event of the goal recurs without requests, once that is known. All runs share it.
    recurs: Arc<OnceLock<Recurrence>>,
}

/// Whether the event of the progress goal occurs without requests.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::simulate) enum Recurrence {
    Recurs,
    NeedsRequests,
    /// The run that would decide it was cut short.
    Unknown,
}

/// What has followed the last request that a node has accepted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LastRequest {
    None,
    Open,
    /// The event of the progress goal has occurred since, before faults stopped.
    Served,
    /// As `Served`, and the run has ended without another request.
    Excused,
}

impl Excuse {
    pub(super) fn new(prepared: &PreparedScenario<'_>) -> Excuse {
        Excuse { last_request: LastRequest::None, recurs: Arc::clone(&prepared.goal_recurs) }
    }

    pub(super) fn is_granted(&self) -> bool {
        self.last_request == LastRequest::Excused
    }
}

impl Run<'_> {
    /// Called before a node gets a new request.
    #[inline]
    pub(super) fn await_progress(&mut self) {
        self.excuse.last_request = LastRequest::Open;
        if self.in_fault_phase && self.scenario.has_progress_event() {
            self.output.reached[self.scenario.goals.len()] = false;
        }
    }

    /// Called when faults stop. The progress goal must be reached again.
    pub(super) fn restart_progress(&mut self) {
        let Some(reached) = self.output.reached.get_mut(self.scenario.goals.len()) else { return };
        if std::mem::take(reached)
            && self.excuse.last_request == LastRequest::Open
            && self.scenario.has_progress_event()
        {
            self.excuse.last_request = LastRequest::Served;
        }
    }

    /// Ends a run that cannot test its progress goal, because no request is left. Returns whether it did.
    /// If the goal may need no request, the run counts as cut short.
    pub(super) fn excuse_progress(&mut self) -> bool {
        if !self.has_served_all() {
            return self.excuse.is_granted();
        }
        match self.excuse.recurs.get_or_init(|| goal_recurs(self.scenario)) {
            Recurrence::Recurs => return false,
            Recurrence::NeedsRequests => self.excuse.last_request = LastRequest::Excused,
            Recurrence::Unknown => self.outcome.cut_short = true,
        }
        true
    }

    fn has_served_all(&self) -> bool {
        self.excuse.last_request == LastRequest::Served && self.clients.are_done()
    }
}

/// Returns whether a run without faults still reaches the progress goal long after its last request.
#[cold]
fn goal_recurs(scenario: &AnyScenario) -> Recurrence {
    let config = &scenario.simulation;
    let workload = Workload {
        clients: scenario.random_inputs().map_or(config.clients, |it| it.clients),
        think: Span::millis(10),
        repeats: false,
        ..Workload::default()
    };
    let phase = config.progress_timeout().max(DEFAULT_PHASE) * TIMEOUT_FACTOR;
    let plan =
        Plan { latency: Latency::Constant(Span::millis(1)), workload, ..Plan::fault_free(phase) };

    let mut prepared = PreparedScenario::new(scenario);
    prepared.max_steps = scenario.stretched_steps();
    prepared.goal_recurs = Arc::new(OnceLock::from(Recurrence::Recurs));
    let key = RunKey { seed: 1, id: RunId::Timed(0) };
    let only = config.progress.as_ref().map(|goal| goal.name);

    // Any thread may be the first to ask, so this must not count toward the budget of its run.
    let uncounted = Interrupt::when(|| None);
    let result = uncounted.run(|| {
        let mut cluster = prepared.clusters.create(key.streams(), only, RecordLevel::Nothing, None);
        let mut run = Run::new(&prepared, &mut *cluster, &plan, key, only);
        run.execute();
        let outcome = &run.outcome;
        let has_panicked = outcome.violation.iter().any(|it| Some(it.invariant.as_str()) != only);
        if run.progressed() && run.has_served_all() {
            Recurrence::Recurs
        } else if outcome.cut_short || outcome.at_constraint || has_panicked {
            Recurrence::Unknown
        } else {
            Recurrence::NeedsRequests
        }
    });
    result.unwrap_or(Recurrence::Unknown)
}
