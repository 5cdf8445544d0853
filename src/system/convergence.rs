//! The check of `converges`: from each reached state, one fault-free, timed, fair continuation
//! must reach a state in which the invariant holds. It need not keep holding.
//!
//! A protocol that hangs violates no safety property, and `recovers` has to search every schedule.
//! This check lies between the two. From every reached tuple of nodes it simulates *one* run
//! without further faults: messages take [`LATENCY`], and each node samples its timer delays and
//! choices from its own random stream. A pass therefore means "this run converges from every
//! reached state", not "every run eventually converges".
//!
//! - The messages in flight at the start are lost if the scenario may lose any message
//!   (`Scenario::allows_implicit_loss`). Otherwise, as on FIFO links or with timing assumptions that depend
//!   on messages, only states without messages in flight are checked.
//! - Nodes that are down restart if the scenario has restarts, and otherwise stay down. Messages
//!   wait for the restart, unless they may be lost (`Scenario::delivers_after_restart`).
//! - Byzantine nodes and clients are silent. A perfect failure detector (`InputGuard::About`) keeps
//!   reporting the nodes that are down, at intervals that double.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use splitbrain_invariants::{InvariantError, InvariantResult};

use crate::protocol::Mailbox;
use crate::protocol::connections::Outage;
use crate::protocol::mailbox::Deferred;
use crate::protocol::node::try_user_code;
use crate::protocol::{
    Chooser, Delay, Envelope, NodeId, Nodes, Occurrence, Outbox, Protocol, Shared, Span,
};
use crate::scenario::{CheckResult, NodesFn, Reason, Scenario};
use crate::system::untyped::{
    AnyNode, AnyNodes, AnyOccurrence, AnyOutbox, AnyProtocol, AnyScenario, AnyWorld, Value,
    untyped_nodes, untyped_predicate,
};
use crate::util::random::{Purpose, between, stream};

/// The latency of a message in a continuation.
const LATENCY: Span = Span::millis(10);
/// The delay of a perfect failure detector.
const DETECTION_DELAY: Span = Span::millis(100);
/// The step limit of a continuation. A protocol that sends messages forever does not converge.
const MAX_STEPS: usize = 20_000;
/// The seed of all continuations, fixed so that verdicts are reproducible.
const SEED: u64 = 0x5e77;

/// Checks that the continuation from `nodes` satisfies `predicate` within the given time. The error
/// describes the last state.
pub(crate) fn check_converges<P: Protocol>(
    scenario: &Scenario<P>,
    nodes: &Nodes<P>,
    within: Span,
    predicate: &Arc<NodesFn<P, InvariantResult>>,
) -> CheckResult {
    let Err(error) = predicate(&scenario.protocol, nodes) else { return Ok(()) };
    let nodes = untyped_nodes(nodes);
    Continuation::new(&scenario.erased(), &nodes).check_converges(
        within,
        error,
        &*untyped_predicate(predicate),
    )
}

/// Returns whether a continuation that delivers the messages in flight satisfies `predicate` in time.
pub(crate) fn converges_with_messages(
    scenario: &AnyScenario,
    world: &AnyWorld,
    within: Span,
    predicate: &NodesFn<AnyProtocol, InvariantResult>,
) -> bool {
    let mut run = Continuation::new(scenario, &world.nodes);
    for (to, mailbox) in scenario.node_ids().zip(&world.mail) {
        for Envelope { from, message } in mailbox.envelopes().iter().cloned() {
            run.schedule(LATENCY, to, ScheduledEvent::Arrive { from, message });
        }
    }
    let check = || {
        predicate(&scenario.protocol, &world.nodes)
            .or_else(|error| run.check_converges(within, error, predicate))
    };
    matches!(try_user_code(check), Ok(Ok(())))
}

/// Returns the marks that the continuation from `nodes` hits, in order.
pub(crate) fn convergence_marks(
    scenario: &AnyScenario,
    nodes: &AnyNodes,
    within: Span,
    predicate: &NodesFn<AnyProtocol, InvariantResult>,
) -> Vec<&'static str> {
    let mut run = Continuation::new(scenario, nodes);
    // The result is already known, even if it is a panic.
    let _ = try_user_code(|| match predicate(&scenario.protocol, nodes) {
        Err(error) => run.check_converges(within, error, predicate),
        Ok(()) => Ok(()),
    });
    run.marks
}

/// What happened in a continuation.
#[derive(Default)]
pub(crate) struct Recording {
    /// The first steps, at most `limit`.
    pub(crate) first: Vec<HandledStep>,
    limit: usize,
    /// The number of all steps.
    pub(crate) steps: usize,
    /// Whether the last of them has panicked.
    pub(crate) has_panicked: bool,
    /// The nodes at the end.
    pub(crate) nodes: Vec<Shared<AnyNode>>,
}

/// A step of a continuation.
pub(crate) struct HandledStep {
    pub(crate) node: NodeId,
    pub(crate) occurrence: AnyOccurrence,
    pub(crate) before: Shared<AnyNode>,
    pub(crate) after: Shared<AnyNode>,
    pub(crate) sends: Vec<(NodeId, Value)>,
    pub(crate) events: Vec<Value>,
}

/// Repeats a continuation that does not converge, and records up to `limit` of its steps.
#[inline]
pub(crate) fn record_continuation(
    scenario: &AnyScenario,
    nodes: &AnyNodes,
    within: Span,
    predicate: &NodesFn<AnyProtocol, InvariantResult>,
    limit: usize,
) -> Recording {
    let mut run = Continuation::new(scenario, nodes);
    run.recording.limit = limit;
    // The result is already known, even if it is a panic.
    let _ = try_user_code(|| {
        predicate(&scenario.protocol, nodes)
            .or_else(|error| run.check_converges(within, error, predicate))
    });
    Recording { nodes: run.nodes, ..run.recording }
}

/// A scheduled event.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum ScheduledEvent {
    Arrive { from: NodeId, message: Value },
    Fire { timer: Value, seq: u64 },
    Report { input: Value, subject: NodeId },
    Restart,
}

/// The time in microseconds, a sequence number, the node and the event.
type QueueEntry = Reverse<(u64, u64, NodeId, ScheduledEvent)>;

struct Continuation<'a> {
    scenario: &'a AnyScenario,
    nodes: Vec<Shared<AnyNode>>,
    /// The clocks at the start of the continuation.
    clocks: Vec<Option<u64>>,
    /// For each node: its timers, each with the sequence number of the entry that fires it.
    timers: Vec<Vec<(Value, u64)>>,
    /// The random numbers of each node; `None` until it needs one.
    streams: Vec<Option<Box<ChaCha8Rng>>>,
    queue: BinaryHeap<QueueEntry>,
    deferred: Deferred<Value>,
    sequence: u64,
    now: u64,
    out: AnyOutbox,
    /// The marks that were hit.
    marks: Vec<&'static str>,
    recording: Recording,
}

impl<'a> Continuation<'a> {
    fn new(scenario: &'a AnyScenario, nodes: &AnyNodes) -> Self {
        let ids = || (0..nodes.len()).map(NodeId::at);
        let mut run = Continuation {
            scenario,
            nodes: nodes.to_vec(),
            clocks: nodes.iter().map(|node| node.clock).collect(),
            timers: vec![Vec::new(); nodes.len()],
            streams: vec![None; nodes.len()],
            queue: BinaryHeap::new(),
            deferred: Deferred::new(scenario.links),
            sequence: 0,
            now: 0,
            out: Outbox::new(nodes.len()),
            marks: Vec::new(),
            recording: Recording::default(),
        };
        run.out.choices.forgets_machines = scenario.forgets_machines;
        for me in ids() {
            run.begin_outages(me);
            let node = run.nodes[me.index()].clone();
            if node.up {
                node.timers
                    .iter()
                    .for_each(|(timer, delay)| run.set_timer(me, timer, Some(*delay)));
            } else if scenario.faults.restarts > 0 {
                run.schedule(DETECTION_DELAY, me, ScheduledEvent::Restart);
            }
        }
        run.schedule_reports();
        run
    }

    /// Lets the sends of a node fail if their receiver stays down, under the rules of `with_tcp`.
    fn begin_outages(&mut self, me: NodeId) {
        let scenario = self.scenario;
        if !scenario.has_tcp() || scenario.faults.restarts > 0 || !self.nodes[me].up {
            return;
        }
        let outage = Outage { is_down: true, is_sending: false, confirmations: None };
        for peer in scenario.node_ids() {
            if !self.nodes[peer].up {
                let node = self.nodes[me.index()].make_mut();
                node.begin_outage(&scenario.protocol, me, (peer, outage), &mut self.out);
            }
        }
    }

    /// Runs until `predicate` holds or a limit is reached.
    fn check_converges(
        &mut self,
        within: Span,
        mut error: InvariantError,
        predicate: &NodesFn<AnyProtocol, InvariantResult>,
    ) -> CheckResult {
        let mut steps = 0;
        while steps < MAX_STEPS {
            match self.next(within.as_micros()) {
                Some(Ok(false)) => continue,
                Some(Ok(true)) => steps += 1,
                Some(Err(panic)) => return Err(panic),
                None => return Err(Reason::of_convergence(within, error)),
            }
            match predicate(&self.scenario.protocol, &self.nodes) {
                Ok(()) => return Ok(()),
                Err(latest) => error = latest,
            }
        }
        Err(Reason::stated(format!(
            "without further faults, not after {MAX_STEPS} steps, which take less than {within}"
        )))
    }

    /// Schedules the reports of a perfect failure detector about the nodes that are down.
    fn schedule_reports(&mut self) {
        for (to, input) in self.scenario.scripts.iter().flat_map(|script| &script.inputs) {
            let mut nodes = self.scenario.node_ids().zip(&self.nodes);
            let Some((subject, _)) =
                nodes.find(|(id, node)| self.scenario.is_report(input, *id, node))
            else {
                continue;
            };
            for me in (0..self.nodes.len()).map(NodeId::at).filter(|me| to.admits(*me)) {
                let report = ScheduledEvent::Report { input: input.clone(), subject };
                self.schedule(DETECTION_DELAY, me, report);
            }
        }
    }

    /// Whether node `me` accepts a report, and no guard holds it back.
    fn admits_report(&self, me: NodeId, input: &Value, subject: NodeId) -> bool {
        self.nodes[me].accepts(&self.scenario.protocol, me, input)
            && self.scenario.other_guards_allow((input, subject), me, &|| self.world())
    }

    /// Returns the global state for an input guard.
    fn world(&self) -> AnyWorld {
        let mut mail = vec![Mailbox::default(); self.nodes.len()];
        let mut insert = |to: NodeId, from, message: &Value| {
            mail[to.index()].insert(self.scenario.links, from, message.clone());
        };
        for (to, from, message) in self.deferred.envelopes() {
            insert(*to, *from, message);
        }
        let mut queue = Vec::from_iter(self.queue.iter().map(|Reverse(entry)| entry));
        queue.sort_unstable();
        for (.., to, event) in queue {
            if let ScheduledEvent::Arrive { from, message } = event {
                insert(*to, *from, message);
            }
        }
        AnyWorld { nodes: self.nodes.clone(), mail: mail.into_iter().map(Arc::new).collect() }
    }

    fn schedule(&mut self, after: Span, me: NodeId, event: ScheduledEvent) {
        self.sequence += 1;
        self.queue.push(Reverse((self.now + after.as_micros(), self.sequence, me, event)));
    }

    /// Takes a node's random stream. The caller must put it back.
    fn take_stream(&mut self, me: NodeId) -> Box<ChaCha8Rng> {
        let create = || Box::new(stream(SEED, u64::from(me.0), Purpose::Run));
        self.streams[me.index()].take().unwrap_or_else(create)
    }

    fn set_timer(&mut self, me: NodeId, timer: &Value, delay: Option<Delay>) {
        self.timers[me.index()].retain(|(name, _)| name != timer);
        let delay = if self.scenario.is_certain_failure(&self.nodes[me].state, timer) {
            delay.map(|_| DETECTION_DELAY.into())
        } else {
            delay.filter(|_| !self.scenario.is_fault_timer(timer))
        };
        if let Some(delay) = delay {
            let mut stream = self.take_stream(me);
            let micros = between(&mut *stream, delay.least.as_micros(), delay.most.as_micros());
            self.streams[me.index()] = Some(stream);
            let seq = self.sequence + 1;
            self.timers[me.index()].push((timer.clone(), seq));
            self.schedule(
                Span::micros(micros),
                me,
                ScheduledEvent::Fire { timer: timer.clone(), seq },
            );
        }
    }

    /// Processes the next event, and returns whether a handler was called, or the panic of that
    /// handler. Returns `None` if no event is due by `end`.
    fn next(&mut self, end: u64) -> Option<Result<bool, Reason>> {
        let nodes = &self.nodes;
        let protocol = &self.scenario.protocol;
        let can_receive = |to: NodeId, from, message: &Value| {
            nodes[to.index()].can_receive(protocol, to, from, message)
        };
        if let Some(index) = self.deferred.first_ready(can_receive) {
            let (me, from, message) = self.deferred.take(index);
            return Some(self.handle(me, Occurrence::Message { from, message }));
        }
        let Reverse((time, _, me, event)) = self.queue.pop()?;
        if time > end {
            return None;
        }
        self.now = time;
        if let ScheduledEvent::Report { input, subject } = &event
            && self.scenario.faults.restarts == 0
            && time <= end / 2
        {
            self.schedule(
                Span::micros(time),
                me,
                ScheduledEvent::Report { input: input.clone(), subject: *subject },
            );
        }
        let node = &self.nodes[me.index()];
        let occurrence = match event {
            ScheduledEvent::Restart => Occurrence::Restart,
            ScheduledEvent::Arrive { .. }
                if !node.up && !self.scenario.delivers_after_restart() =>
            {
                return Some(Ok(false));
            }
            ScheduledEvent::Fire { .. } | ScheduledEvent::Report { .. } if !node.up => {
                return Some(Ok(false));
            }
            ScheduledEvent::Arrive { from, message }
                if self.deferred.is_blocked(me, from)
                    || !node.can_receive(&self.scenario.protocol, me, from, &message) =>
            {
                self.deferred.insert(me, from, message);
                return Some(Ok(false));
            }
            ScheduledEvent::Arrive { from, message } => Occurrence::Message { from, message },
            ScheduledEvent::Fire { timer, seq } => {
                let current = self.timers[me.index()].contains(&(timer.clone(), seq));
                if !current || !node.has_set(&timer) {
                    return Some(Ok(false));
                }
                Occurrence::Timeout(timer)
            }
            ScheduledEvent::Report { input, subject }
                if self.admits_report(me, &input, subject) =>
            {
                Occurrence::Input(input)
            }
            ScheduledEvent::Report { .. } => return Some(Ok(false)),
        };
        Some(self.handle(me, occurrence))
    }

    fn handle(&mut self, me: NodeId, occurrence: AnyOccurrence) -> Result<bool, Reason> {
        let ticks = self.now / self.scenario.clocks.tick.as_micros().max(1);
        // The node's choices are sampled from its own stream.
        self.out.choices.chooser = Chooser::Random(self.take_stream(me));
        self.out.choices.now = Some(self.now);
        let is_recorded = self.recording.steps < self.recording.limit;
        let start = is_recorded.then(|| (occurrence.clone(), self.nodes[me.index()].clone()));
        let node = self.nodes[me.index()].make_mut();
        node.clock = self.clocks[me.index()].map(|first| first + ticks);
        let result = node.try_handle(&self.scenario.protocol, me, occurrence, &mut self.out);
        let chooser = std::mem::replace(&mut self.out.choices.chooser, Chooser::Script(Vec::new()));
        let Chooser::Random(stream) = chooser else {
            unreachable!("nothing here follows a script")
        };
        self.streams[me.index()] = Some(stream);

        if result.is_err() {
            // The handler has not finished, so it has no effects.
            self.recording.has_panicked = true;
            self.out.sends.clear();
            self.out.events.clear();
            if let Some((_, before)) = &start {
                self.nodes[me.index()] = before.clone();
            }
        }
        self.recording.steps += 1;
        if let Some((occurrence, before)) = start {
            let after = self.nodes[me.index()].clone();
            let (sends, events) = (self.out.sends.clone(), self.out.events.clone());
            self.recording.first.push(HandledStep {
                node: me,
                occurrence,
                before,
                after,
                sends,
                events,
            });
        }
        result.map_err(|panic| Reason::of_step_panic(me, panic))?;

        self.marks.extend_from_slice(&self.out.marks);
        for (timer, delay) in std::mem::take(&mut self.out.timers) {
            self.set_timer(me, &timer, delay);
        }
        for (to, message) in std::mem::take(&mut self.out.sends) {
            self.schedule(LATENCY, to, ScheduledEvent::Arrive { from: me, message });
        }
        Ok(true)
    }
}
