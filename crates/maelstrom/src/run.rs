//! Executes a case with the engine's simulator, and checks its history.

mod display;
mod progress;
mod recording;

use std::ops::ControlFlow;
use std::sync::{Arc, Mutex};

use splitbrain::invariants::interrupt::abandon;
use splitbrain::simulate::{self, Outcome, Tally};
use splitbrain::{Faults, Goal, Invariant, Observed, Scenario, Span, violated};
use splitbrain_process::Executable;
use splitbrain_process::executable::LogTail;

use crate::case::{Case, MAX_DURATION};
use crate::check::{self, Property};
use crate::failure::{Failure, NodeLog, Signature};
use crate::nemesis;
use crate::protocol::{Cluster, Event, INIT_TIMEOUT, REQUEST_TIMEOUT};
use recording::{Ending, Journal, Recording};

pub use progress::RunProgress;

/// When requests and faults start. The engine needs that time in advance, so a run is repeated with
/// the next one if the nodes are not initialized by then. The last is after their timeouts.
pub(crate) const STARTS: [Span; 6] = [
    Span::millis(100),
    Span::seconds(1),
    Span::seconds(2),
    Span::seconds(4),
    Span::seconds(8),
    Span::micros(INIT_TIMEOUT.as_micros() + 2 * REQUEST_TIMEOUT.as_micros()),
];
/// Every step of a process is kept in memory until the run ends.
const MAX_STEPS: u64 = 10_000_000;

/// The program under test.
pub(crate) struct Runner {
    pub executable: Executable,
    /// The limit on the output of all nodes in a run, in MiB.
    pub max_output: u32,
    /// The limit on the CPU time of one step of a node.
    pub cpu_seconds: u32,
    /// What may explain a node that crashes or does not start.
    pub hints: Vec<String>,
    pub progress: RunProgress,
}

/// A case that has been executed and checked.
pub(crate) struct Run {
    pub case: Arc<Case>,
    pub journal: Journal,
    /// Why checkers have reached no verdict.
    pub undecided: Vec<String>,
    pub tally: Tally,
    pub lasted: Span,
}

impl Run {
    /// Returns the signature of the run's failure, if it has one.
    pub fn signature(&self) -> Option<Signature> {
        Some(self.journal.failure.as_ref()?.signature(&self.case.nodes))
    }
}

impl Runner {
    /// Executes and checks a case. Abandons the test if the run cannot be finished.
    pub fn run(&self, case: Case) -> Run {
        let case = Arc::new(case);
        let (outcome, Recording { mut journal, ending, .. }) = self.execute(&case);

        let with_context = |failure, tail| Failure {
            is_at_start: outcome.lasted < case.start,
            log: Some(Box::new(NodeLog { tail, time: outcome.lasted })),
            ..failure
        };
        let mut undecided = Vec::new();
        match (ending, outcome.violation) {
            (Some(Ending::SlowStart), _) => {
                let start = STARTS.into_iter().find(|start| *start > case.start);
                let start = start.expect("initialization times out before the last start");
                return self.run(Case { start, ..Case::clone(&case) });
            }
            (Some(Ending::Failed { node, failure }), _) => {
                journal.failure = Some(with_context(failure, journal.log_tail(node)));
            }
            // The recorder is the only invariant, so any other violation is a panic.
            (_, Some(panic)) => {
                let failure = Failure::new(Property::NoCrash, panic.reason, &[]);
                journal.failure = Some(with_context(failure, LogTail::default()));
            }
            (Some(Ending::Finished), None) => match check::check(&case, &journal.history) {
                Ok(reasons) => undecided = reasons,
                Err(failure) => journal.failure = Some(failure),
            },
            (None, None) => abandon(format!(
                "the run has taken {MAX_STEPS} steps in {}; lower --time-limit or --rate, or let \
                 the nodes wake up less often",
                outcome.lasted
            )),
        }
        Run { case, journal, undecided, tally: outcome.tally, lasted: outcome.lasted }
    }

    /// Simulates a case once.
    fn execute(&self, case: &Arc<Case>) -> (Outcome, Recording) {
        self.progress.start(case.requests.len());
        let shared = Arc::new(Mutex::new(Recording::default()));
        let scenario = self.scenario(case).invariant(self.recorder(Arc::clone(&shared)));
        let outcome = simulate::run(&scenario, &nemesis::plan(case), case.seed);
        let recording = std::mem::take(&mut *shared.lock().expect("the run has ended"));
        (outcome, recording)
    }

    /// Returns a monitor that passes each event to `recording`.
    fn recorder(&self, recording: Arc<Mutex<Recording>>) -> Invariant<Cluster> {
        let max_output = self.max_output;
        let progress = self.progress.clone();
        Invariant::history_capturing("protocol", "Nodes obey the protocol.", (), move |(), seen| {
            let Observed::Event { node, event, .. } = seen else { return Ok(()) };
            if matches!(event, Event::Completed(operation) if operation.origin.index().is_some()) {
                progress.advance();
            }

            let mut recording = recording.lock().expect("a panic ends the run");
            match recording.record(*node, event, max_output) {
                ControlFlow::Continue(()) => Ok(()),
                // A monitor stops the simulator by failing. `Recording::ending` has the cause.
                ControlFlow::Break(()) => violated("the run cannot continue"),
            }
        })
    }

    /// Returns the scenario of a case, without invariants.
    fn scenario(&self, case: &Arc<Case>) -> Scenario<Cluster> {
        let cluster = Cluster::new(Arc::clone(case), &self.executable, self.cpu_seconds);
        let finished = Goal::event("finished", "The test ends.", |event| *event == Event::Finished);
        let mut simulation = simulate::SimulationConfig::default().progress(finished);
        simulation.recovery_phase = Some(MAX_DURATION);
        simulation.steps = MAX_STEPS;

        let mut scenario =
            Scenario::new(case.workload.name(), cluster, case.clients_id().index() + 1);
        scenario.model = "maelstrom".to_string();
        // The plan has the faults. This only lets a node lose messages while it is down.
        scenario.faults(Faults { drops: 1, ..Faults::NONE }).simulation(simulation)
    }
}
