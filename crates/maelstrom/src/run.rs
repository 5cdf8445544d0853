//! Executes a case with the engine's simulator, and checks its history.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};

use splitbrain::counterexample::{Counterexample, FoundBy};
use splitbrain::explain::Timeline;
use splitbrain::invariants::interrupt::abandon;
use splitbrain::play::Play;
use splitbrain::shrink::Minimality;
use splitbrain::simulate::{self, Tally};
use splitbrain::{
    Faults, Goal, Invariant, InvariantResult, NodeId, Observed, Scenario, Span, violated,
};
use splitbrain_process::Executable;
use splitbrain_process::executable::LogTail;

use crate::case::{Case, MAX_DURATION, Workload};
use crate::check::{self, Property};
use crate::failure::{Failure, NodeLog, Signature};
use crate::history::Operation;
use crate::json::excerpt;
use crate::message::Message;
use crate::nemesis;
use crate::protocol::{Cluster, Event, INIT_TIMEOUT, REQUEST_TIMEOUT};
use crate::services::{SERVICES, ServiceName};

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
/// The bytes that each line counts for in addition to its text.
const LINE_OVERHEAD: u64 = 100;
const MEBIBYTE: u64 = 1 << 20;

/// The program under test.
pub(crate) struct Runner {
    pub executable: Executable,
    /// The limit on the output of all nodes in a run, in MiB.
    pub max_output: u32,
    pub cpu_seconds: u32,
    /// What may explain a node that crashes or does not start.
    pub hints: Vec<String>,
    pub progress: RunProgress,
}

/// How far the current run is. An [`Observer`](splitbrain::engine::Observer) is called only between
/// runs, but its interrupt can read this during one.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct RunProgress(Arc<[AtomicUsize; 2]>);

impl RunProgress {
    /// Returns the numbers of completed and of scheduled requests.
    pub fn requests(&self) -> [usize; 2] {
        self.0.each_ref().map(|count| count.load(Relaxed))
    }

    fn start(&self, requests: usize) {
        self.0[0].store(0, Relaxed);
        self.0[1].store(requests, Relaxed);
    }

    fn advance(&self) {
        self.0[0].fetch_add(1, Relaxed);
    }
}

/// What happened in a run.
#[derive(Default)]
pub(crate) struct Journal {
    /// The messages and log lines.
    pub events: Vec<(NodeId, Event)>,
    pub history: Vec<Operation>,
    pub failure: Option<Failure>,
    failed_node: Option<NodeId>,
    is_slow: bool,
    is_finished: bool,
    output: u64,
}

pub(crate) struct Run {
    pub case: Arc<Case>,
    pub journal: Journal,
    pub undecided: Vec<String>,
    pub tally: Tally,
    pub lasted: Span,
}

impl Run {
    pub fn signature(&self) -> Option<Signature> {
        Some(self.journal.failure.as_ref()?.signature(&self.case.nodes))
    }
}

impl Journal {
    /// Adds its circumstances to a failure that has ended the run at `time`.
    fn with_context(&self, failure: Failure, case: &Case, time: Span) -> Failure {
        let mut tail = LogTail::default();
        for (node, event) in &self.events {
            if let (true, Event::Log(at, line)) = (Some(*node) == self.failed_node, event) {
                tail.push(*at, line);
            }
        }
        let log = Some(Box::new(NodeLog { tail, time }));
        Failure { is_at_start: time < case.start, log, ..failure }
    }

    fn record(&mut self, node: NodeId, event: &Event) -> InvariantResult {
        match event {
            Event::Sent(_, Message { body: text, .. }) | Event::Log(_, text) => {
                self.output += text.len() as u64 + LINE_OVERHEAD;
                self.events.push((node, event.clone()));
            }
            Event::Received(..) => self.events.push((node, event.clone())),
            Event::Completed(operation) => self.history.push(Operation::clone(operation)),
            Event::Failed(failure) => {
                self.failure = Some(failure.clone());
                self.failed_node = Some(node);
                return violated(failure.reason.clone());
            }
            Event::SlowStart => {
                self.is_slow = true;
                return violated("the nodes need more time to start");
            }
            Event::Finished => self.is_finished = true,
        }
        Ok(())
    }
}

impl Runner {
    /// Executes and checks a case. Abandons the test if the run cannot be finished.
    pub fn run(&self, case: Case) -> Run {
        let case = Arc::new(case);
        self.progress.start(case.requests.len());
        let shared = Arc::new(Mutex::new(Journal::default()));
        let scenario = self.scenario(&case).invariant(self.recorder(Arc::clone(&shared)));
        let outcome = simulate::run(&scenario, &nemesis::plan(&case), case.seed);
        let mut journal = std::mem::take(&mut *shared.lock().expect("the run has ended"));
        if journal.is_slow {
            let start = STARTS.into_iter().find(|start| *start > case.start);
            return self.run(Case { start: start.expect("a timeout"), ..Case::clone(&case) });
        }
        let mut undecided = Vec::new();
        if let Some(violation) = outcome.violation {
            let panic = || Failure::new(Property::NoCrash, violation.reason, &[]);
            let failure = journal.failure.take().unwrap_or_else(panic);
            journal.failure = Some(journal.with_context(failure, &case, outcome.lasted));
        } else if journal.is_finished {
            match check::check(&case, &journal.history) {
                Ok(reasons) => undecided = reasons,
                Err(failure) => journal.failure = Some(failure),
            }
        } else {
            abandon(format!(
                "the run has taken {MAX_STEPS} steps in {}; lower --time-limit or --rate, or let \
                 the nodes wake up less often",
                outcome.lasted
            ));
        }
        Run { case, journal, undecided, tally: outcome.tally, lasted: outcome.lasted }
    }

    /// Returns a monitor that fills the journal, and ends the run if a node violates the protocol.
    fn recorder(&self, journal: Arc<Mutex<Journal>>) -> Invariant<Cluster> {
        let limit = self.max_output;
        let progress = self.progress.clone();
        Invariant::history_capturing("protocol", "Nodes obey the protocol.", (), move |(), seen| {
            let Observed::Event { node, event, .. } = seen else { return Ok(()) };
            let mut journal = journal.lock().expect("a panic ends the run");
            if journal.output > u64::from(limit) * MEBIBYTE
                && let Event::Sent(_, Message { body: text, .. }) | Event::Log(_, text) = event
            {
                abandon(format!(
                    "the messages and logs of a run exceed {limit} MiB. Look for a message that \
                     is forwarded or answered forever, or raise --max-output. The last was {}",
                    excerpt(text)
                ));
            }
            if matches!(event, Event::Completed(operation) if operation.origin.index().is_some()) {
                progress.advance();
            }
            journal.record(*node, event)
        })
    }

    fn scenario(&self, case: &Arc<Case>) -> Scenario<Cluster> {
        let cluster = Cluster::new(Arc::clone(case), &self.executable, self.cpu_seconds);
        let finished = Goal::event("finished", "The test ends.", |event| *event == Event::Finished);
        let mut simulation = simulate::SimulationConfig::default().progress(finished);
        simulation.healed = MAX_DURATION;
        simulation.steps = MAX_STEPS;
        let mut scenario =
            Scenario::new(case.workload.name(), cluster, case.clients_id().index() + 1);
        scenario.model = "maelstrom".to_string();
        // The plan has the faults. This only lets a node lose messages while it is down.
        scenario.faults(Faults { drops: 1, ..Faults::NONE }).simulation(simulation)
    }

    /// Returns the scenario for displaying a case, in which the checkers are an invariant.
    fn checked_scenario(&self, case: &Arc<Case>, focus: Option<Failure>) -> Scenario<Cluster> {
        // The engine takes static names. A command displays only one case.
        let nodes = case.nodes.iter().map(|name| &*name.clone().leak());
        let names = Vec::from_iter(nodes.chain(SERVICES.map(ServiceName::name)).chain(["clients"]));
        let mut scenario = self.scenario(case).names(&names);
        scenario.protocol.focus.clone_from(&focus);
        let case = Arc::clone(case);
        let name = case.workload.name();
        let check = move |history: &mut Vec<Operation>, seen: &Observed<'_, Cluster>| {
            let Observed::Event { event, .. } = seen else { return Ok(()) };
            match event {
                Event::Completed(operation) => history.push(Operation::clone(operation)),
                Event::Failed(failure) => {
                    // Only the known failure has its node's log.
                    let known = focus.as_ref().filter(|known| known.reason == failure.reason);
                    return violated(known.unwrap_or(failure).signed(&case.nodes));
                }
                Event::Finished => {
                    check::check(&case, history)
                        .map(drop)
                        .or_else(|found| violated(found.signed(&case.nodes)))?;
                }
                _ => {}
            }
            Ok(())
        };
        let description = "The nodes obey the protocol and the workload's specification.";
        scenario.invariant(Invariant::history_capturing(name, description, Vec::new(), check))
    }

    /// Returns the timeline of a case up to the operation that shows its failure.
    pub fn timeline(&self, case: &Arc<Case>, failure: &Failure) -> Option<Timeline> {
        let mut scenario = self.checked_scenario(case, Some(failure.clone()));
        // Some failures depend on later operations, which the checkers do not name. Others show in
        // final reads, and a cut would leave the replies to the other ones undelivered.
        let needs_the_end = matches!(
            failure.property,
            Property::Isolation | Property::Linearizable | Property::CounterSum
        ) || failure.property == Property::NoLostValues
            && case.workload != Workload::Kafka;
        if !needs_the_end {
            scenario = scenario.invariant(stop_at(failure.clone(), case));
            scenario.invariants.reverse();
        }
        let (outcome, steps) =
            simulate::record(&scenario, &nemesis::plan(case), (case.seed, 0), None);
        let found_by = FoundBy::Simulate { seed: case.seed, run: 0 };
        Counterexample::new(&scenario, steps, outcome.violation?, found_by, Minimality::AsFound)
            .timeline(&scenario)
    }

    pub fn play(&self, Run { case, journal, .. }: &Run) -> Play {
        let scenario = self.checked_scenario(case, journal.failure.clone());
        let (_, steps) = simulate::record(&scenario, &nemesis::plan(case), (case.seed, 0), None);
        Play::new(&scenario, &steps)
    }
}

/// Returns a monitor that reports a known failure as soon as its last witness is complete.
fn stop_at(failure: Failure, case: &Case) -> Invariant<Cluster> {
    let reason = failure.signed(&case.nodes);
    Invariant::history_capturing("reply", "Each reply is right.", (), move |(), seen| match seen {
        Observed::Event { event: Event::Completed(operation), .. }
            if failure.completions.last() == Some(&operation.completed) =>
        {
            violated(reason.clone())
        }
        _ => Ok(()),
    })
}
