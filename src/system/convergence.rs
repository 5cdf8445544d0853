//! The check of `converges`: from each reached state, one fault-free, timed, fair continuation
//! must reach a state in which the invariant holds. It need not keep holding.
//!
//! A protocol that hangs violates no safety property, and `recovers` has to search every schedule.
//! This check lies between the two. It simulates *one* run without further faults, in which each
//! node samples its timer delays and choices from its own random stream. So a pass is a sample.
//!
//! - The run has no message in flight at its start. `ConvergenceRules::can_start` says from which
//!   states that is allowed.
//! - Nodes that are down restart or stay down, as each of `Scenario::restart_cases` says.
//! - Messages take [`LATENCY`]. If the run misses its deadline, and that latency is long for the timers
//!   or the deadline, a run with a shorter one decides.
//! - Byzantine nodes and clients are silent. A perfect failure detector (`InputGuard::About`) keeps
//!   reporting the nodes that are down, at intervals that double.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use splitbrain_invariants::InvariantResult;

use crate::protocol::Mailbox;
use crate::protocol::connections::Outage;
use crate::protocol::mailbox::Deferred;
use crate::protocol::node::try_user_code;
use crate::protocol::{
    Chooser, Delay, Envelope, NodeId, Occurrence, Outbox, Protocol, Shared, Span, World,
};
use crate::scenario::convergence::Receivers;
use crate::scenario::failure::Cause;
use crate::scenario::{
    CheckResult, ConvergenceRules, Invariant, NodeBits, NodesFn, Reason, Scenario, Scope,
};
use crate::system::untyped::{
    AnyInvariant, AnyNode, AnyNodes, AnyOccurrence, AnyOutbox, AnyProtocol, AnyScenario, AnyWorld,
    Value, untyped_nodes, untyped_predicate,
};
use crate::util::random::{Purpose, between, stream};

/// The longest latency of a message in a continuation.
const LATENCY: Span = Span::millis(10);
/// At least this many messages fit in the shortest timeout, one after another, and in the deadline.
const TRIPS_PER_TIMEOUT: u64 = 8;
const TRIPS_PER_DEADLINE: u64 = 100;
/// The delay of a restart and of a perfect failure detector, as a multiple of the latency.
const TRIPS_PER_DETECTION: u64 = 10;
/// The step limit of a continuation, and that of format 1.
const MAX_STEPS: usize = 200_000;
const FORMER_MAX_STEPS: usize = 20_000;

type Predicate = NodesFn<AnyProtocol, InvariantResult>;

/// Checks that the continuations from `world` satisfy a `converges` invariant in time, if any can start
/// there. The error describes the last state.
pub(crate) fn check_converges<P: Protocol>(
    scenario: &Scenario<P>,
    world: &World<P>,
    invariant: &Invariant<P>,
) -> CheckResult {
    let Scope::Converges(rules, predicate) = &invariant.scope else { return Ok(()) };
    let waiting = receivers(world);
    if waiting.up && !rules.loses_all(scenario)
        || invariant.keeps_order() && scenario.has_drifted(&world.nodes)
        || predicate(&scenario.protocol, &world.nodes).is_ok()
    {
        return Ok(());
    }
    let (nodes, predicate) = (untyped_nodes(&world.nodes), untyped_predicate(predicate));
    let is_former = invariant.has_former_rules;
    let check = ConvergenceCheck { rules: *rules, is_former, predicate: &*predicate };
    check.failure(&scenario.erased(), &nodes, waiting).map_or(Ok(()), |it| Err(it.reason))
}

/// Returns who has messages waiting.
pub(crate) fn receivers<P: Protocol>(world: &World<P>) -> Receivers {
    let mut waiting = Receivers::default();
    for (node, _) in world.nodes.iter().zip(&world.mail).filter(|(_, mail)| !mail.is_empty()) {
        *(if node.up { &mut waiting.up } else { &mut waiting.down }) = true;
    }
    waiting
}

fn down_among(nodes: &AnyNodes) -> NodeBits {
    NodeBits::down(nodes.iter().map(|node| node.up))
}

/// A `converges` invariant.
#[derive(Clone, Copy)]
pub(crate) struct ConvergenceCheck<'a> {
    pub(crate) rules: ConvergenceRules,
    /// Whether it replays a file of format 1, where the latency was fixed and the step limit a violation.
    is_former: bool,
    predicate: &'a Predicate,
}

/// A continuation that has not converged.
pub(crate) struct Unconverged<'a> {
    pub(crate) reason: Reason,
    /// Its case of restarts.
    pub(crate) case: Cow<'a, AnyScenario>,
    latency: Span,
}

impl<'c> ConvergenceCheck<'c> {
    /// Returns the check of an invariant, if `converges` has created it.
    pub(crate) fn of(invariant: &'c AnyInvariant) -> Option<Self> {
        let Scope::Converges(rules, predicate) = &invariant.scope else { return None };
        Some(ConvergenceCheck {
            rules: *rules,
            is_former: invariant.has_former_rules,
            predicate: &**predicate,
        })
    }

    /// Returns whether a continuation can start in a state in which these nodes are `down`.
    pub(crate) fn can_start(
        self,
        scenario: &AnyScenario,
        down: NodeBits,
        waiting: Receivers,
    ) -> bool {
        scenario.restart_cases_for(down).any(|case| self.rules.can_start(&case, waiting))
    }

    /// Returns the first continuation from `nodes` that does not converge.
    pub(crate) fn failure<'a>(
        self,
        scenario: &'a AnyScenario,
        nodes: &AnyNodes,
        waiting: Receivers,
    ) -> Option<Unconverged<'a>> {
        let cases = scenario.restart_cases_for(down_among(nodes));
        cases.filter(|case| self.rules.can_start(case, waiting)).find_map(|case| {
            let (reason, latency) = self.decide(&case, nodes, &[])?;
            Some(Unconverged { reason, case, latency })
        })
    }

    /// Returns whether the continuations that deliver the messages in flight converge.
    pub(crate) fn converges_with_messages(self, scenario: &AnyScenario, world: &AnyWorld) -> bool {
        let mut cases = scenario.restart_cases_for(down_among(&world.nodes));
        cases.all(|case| self.decide(&case, &world.nodes, &world.mail).is_none())
    }

    /// Returns why a continuation does not converge, and its latency.
    fn decide(
        self,
        case: &AnyScenario,
        nodes: &AnyNodes,
        mail: &[Arc<Mailbox<Value>>],
    ) -> Option<(Reason, Span)> {
        let mut latency = LATENCY;
        loop {
            let mut run = Continuation::new(case, nodes, self.rules, latency);
            for (to, mailbox) in case.node_ids().zip(mail) {
                for Envelope { from, message } in mailbox.envelopes().iter().cloned() {
                    run.schedule(latency, to, ScheduledEvent::Arrive { from, message });
                }
            }
            let reason = run.check(self).err()?;

            // Only a run shows which timeouts the protocol has.
            let fitting = run.fitting_latency.max(Span::micros(1));
            if fitting >= latency || reason.is_before_deadline() || self.is_former {
                return Some((reason, latency));
            }
            latency = fitting;
        }
    }

    /// Returns the result of a continuation at its limit on steps.
    fn cut_off(self, steps: usize) -> Reason {
        let taken = format!("after {steps} steps, which take less than {}", self.rules.within);
        match self.is_former {
            true => Reason::stated(format!("without further faults, not {taken}")),
            false => {
                Reason::new(Cause::Undecided, format!("its schedule has not converged {taken}"))
            }
        }
    }

    /// Repeats a continuation that does not converge in the scenario `case`, and records up to
    /// `limit` of its steps.
    #[inline]
    pub(crate) fn record(
        self,
        (case, failure): (&AnyScenario, &Unconverged<'_>),
        nodes: &AnyNodes,
        limit: usize,
    ) -> Recording {
        let mut run = Continuation::new(case, nodes, self.rules, failure.latency);
        run.recording.limit = limit;
        // The result is already known.
        let _ = run.check(self);
        Recording { nodes: run.nodes, ..run.recording }
    }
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
    /// The marks that were hit, in order.
    pub(crate) marks: Vec<&'static str>,
    /// The nodes at the end.
    pub(crate) nodes: Vec<Shared<AnyNode>>,
}

/// A step of a continuation.
pub(crate) struct HandledStep {
    pub(crate) node: NodeId,
    pub(crate) occurrence: AnyOccurrence,
    pub(crate) choices: Vec<u32>,
    pub(crate) before: Shared<AnyNode>,
    pub(crate) after: Shared<AnyNode>,
    pub(crate) sends: Vec<(NodeId, Value)>,
    pub(crate) events: Vec<Value>,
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
    rules: ConvergenceRules,
    latency: Span,
    /// The longest latency that suits the deadline and the timers so far.
    fitting_latency: Span,
    nodes: Vec<Shared<AnyNode>>,
    /// The clocks at the start of the continuation.
    clocks: Vec<Option<u64>>,
    /// For each node: its timers, each with the sequence number of the entry that fires it.
    timers: Vec<Vec<(Value, u64)>>,
    /// The random numbers of each node; `None` until it needs one.
    streams: Vec<Option<Box<ChaCha8Rng>>>,
    queue: BinaryHeap<QueueEntry>,
    deferred: Deferred<Value>,
    /// The timers that are due, but wait for a message, in the order in which they came due.
    waiting: Vec<(NodeId, Value)>,
    /// Whether timers wait as the scenario's timing assumptions say.
    obeys_assumptions: bool,
    sequence: u64,
    now: u64,
    out: AnyOutbox,
    recording: Recording,
}

impl<'a> Continuation<'a> {
    fn new(
        scenario: &'a AnyScenario,
        nodes: &AnyNodes,
        rules: ConvergenceRules,
        latency: Span,
    ) -> Self {
        let ids = || (0..nodes.len()).map(NodeId::at);
        let mut run = Continuation {
            scenario,
            rules,
            latency,
            fitting_latency: rules.within / TRIPS_PER_DEADLINE,
            nodes: nodes.to_vec(),
            clocks: nodes.iter().map(|node| node.clock).collect(),
            timers: vec![Vec::new(); nodes.len()],
            streams: vec![None; nodes.len()],
            queue: BinaryHeap::new(),
            deferred: Deferred::new(scenario.links),
            waiting: Vec::new(),
            obeys_assumptions: false,
            sequence: 0,
            now: 0,
            out: Outbox::new(nodes.len()),
            recording: Recording::default(),
        };
        run.out.choices.forgets_machines = scenario.variant.forgets_machines;
        for me in ids() {
            run.begin_outages(me);
            let node = run.nodes[me.index()].clone();
            if node.up {
                node.timers
                    .iter()
                    .for_each(|(timer, delay)| run.set_timer(me, timer, Some(*delay)));
            } else if scenario.restarts_down_nodes() {
                run.schedule(run.detection_delay(), me, ScheduledEvent::Restart);
            }
        }
        run.schedule_reports();
        run
    }

    /// Lets the sends of a node fail if their receiver stays down, under the rules of `with_tcp`.
    fn begin_outages(&mut self, me: NodeId) {
        let scenario = self.scenario;
        if !scenario.has_tcp() || scenario.restarts_down_nodes() || !self.nodes[me].up {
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

    /// Runs until the predicate holds or a limit is reached.
    fn check(&mut self, check: ConvergenceCheck<'_>) -> CheckResult {
        try_user_code(|| self.run(check)).unwrap_or_else(|it| Err(Reason::of_check_panic(it)))
    }

    fn run(&mut self, check: ConvergenceCheck<'_>) -> CheckResult {
        self.obeys_assumptions = !check.is_former && !self.scenario.timing_assumptions.is_empty();
        let within = self.rules.within;
        let max_steps = if check.is_former { FORMER_MAX_STEPS } else { MAX_STEPS };
        while let Err(error) = (check.predicate)(&self.scenario.protocol, &self.nodes) {
            if self.recording.steps == max_steps {
                return Err(check.cut_off(max_steps));
            }
            loop {
                match self.next(within.as_micros()) {
                    Some(Ok(false)) => {}
                    Some(Ok(true)) => break,
                    Some(Err(panic)) => return Err(panic),
                    None => return Err(Reason::of_convergence(within, error)),
                }
            }
        }
        Ok(())
    }

    fn detection_delay(&self) -> Span {
        self.latency * TRIPS_PER_DETECTION
    }

    /// Records the delay of a timer. One that fires at once, or that stands for work, is no timeout.
    fn fit_latency(&mut self, timer: &Value, Delay { least, most }: Delay) {
        let timeout = if least > Span::ZERO { least } else { most };
        if timeout > Span::ZERO && !self.scenario.protocol.is_work(timer) {
            self.fitting_latency = self.fitting_latency.min(timeout / TRIPS_PER_TIMEOUT);
        }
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
                self.schedule(self.detection_delay(), me, report);
            }
        }
    }

    /// Whether node `me` accepts a report, and no guard holds it back.
    fn admits_report(&self, me: NodeId, input: &Value, subject: NodeId) -> bool {
        self.nodes[me].accepts(&self.scenario.protocol, me, input)
            && self.scenario.other_guards_allow((input, subject), me, &|| self.world())
    }

    /// Returns the global state for an input guard or a timing assumption.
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
        let seed = self.rules.seed;
        let create = || Box::new(stream(seed, u64::from(me.0), Purpose::Run));
        self.streams[me.index()].take().unwrap_or_else(create)
    }

    fn set_timer(&mut self, me: NodeId, timer: &Value, delay: Option<Delay>) {
        self.timers[me.index()].retain(|(name, _)| name != timer);
        self.waiting.retain(|(node, name)| (*node, name) != (me, timer));
        let delay = if self.scenario.is_certain_failure(&self.nodes[me].state, timer) {
            delay.map(|_| self.detection_delay().into())
        } else if self.scenario.is_fault_timer(timer) {
            None
        } else {
            delay.inspect(|delay| self.fit_latency(timer, *delay))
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

    fn must_wait(&self, me: NodeId, timer: &Value) -> bool {
        self.obeys_assumptions && self.world().holds_back(self.scenario, me, timer)
    }

    /// Removes the first waiting timer that can fire now.
    fn take_released_timer(&mut self) -> Option<(NodeId, Value)> {
        let can_fire = |(me, timer): &(NodeId, Value)| {
            self.nodes[*me].has_set(timer) && !self.must_wait(*me, timer)
        };
        let index = self.waiting.iter().position(can_fire)?;
        Some(self.waiting.remove(index))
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
        if let Some((me, timer)) = self.take_released_timer() {
            return Some(self.handle(me, Occurrence::Timeout(timer)));
        }
        let Reverse((time, _, me, event)) = self.queue.pop()?;
        if time > end {
            return None;
        }
        self.now = time;
        if let ScheduledEvent::Report { input, subject } = &event
            && !self.scenario.restarts_down_nodes()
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
                if !node.up && !self.rules.delivers_after_restart(self.scenario) =>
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
                if self.must_wait(me, &timer) {
                    self.waiting.push((me, timer));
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
                choices: self.out.choices.taken(),
                before,
                after,
                sends,
                events,
            });
        }
        result.map_err(|panic| Reason::of_step_panic(me, panic))?;

        self.recording.marks.extend_from_slice(&self.out.marks);
        for (timer, delay) in std::mem::take(&mut self.out.timers) {
            self.set_timer(me, &timer, delay);
        }
        for (to, message) in std::mem::take(&mut self.out.sends) {
            self.schedule(self.latency, to, ScheduledEvent::Arrive { from: me, message });
        }
        Ok(true)
    }
}
