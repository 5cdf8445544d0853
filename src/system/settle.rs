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
//!   (`Scenario::loses_freely`). Otherwise, as on FIFO links or with timing assumptions that depend
//!   on messages, only states without messages in flight are checked.
//! - Nodes that are down restart if the scenario has restarts, and otherwise stay down. Messages
//!   wait for the restart, unless they may be lost (`Scenario::delivers_after_restart`).
//! - Byzantine nodes and clients are silent. A perfect failure detector (`Offered::About`) still
//!   reports the nodes that are down.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use splitbrain_invariants::{Broken, Held, broken};

use crate::protocol::choices::Chooser;
use crate::protocol::cluster::Nodes;
use crate::protocol::mail::{Deferred, Letter};
use crate::protocol::node::{Occurrence, asked};
use crate::protocol::shared::Shared;
use crate::protocol::time::{Delay, Span};
use crate::protocol::{NodeId, Outbox, Protocol};
use crate::random::{Purpose, between, stream};
use crate::scenario::Scenario;
use crate::scenario::invariant::OfNodes;
use crate::system::untyped::{
    AnyNode, AnyNodes, AnyOccurrence, AnyOutbox, AnyProtocol, AnyScenario, AnyWorld, Value,
    untyped_look, untyped_nodes,
};

/// The latency of a message in a continuation.
const LATENCY: Span = Span::millis(10);
/// The delay of a perfect failure detector.
const DETECTION: Span = Span::millis(100);
/// The step limit of a continuation. A protocol that sends messages for ever does not converge.
const MOST: usize = 20_000;
/// The seed of all continuations, fixed so that verdicts are reproducible.
const SEED: u64 = 0x5e77;

/// Checks that the continuation from `nodes` satisfies `well` within the given time. The error
/// describes the last state.
pub(crate) fn settles<P: Protocol>(
    scenario: &Scenario<P>,
    nodes: &Nodes<P>,
    within: Span,
    well: &Arc<OfNodes<P, Held>>,
) -> Held {
    let Err(wrong) = well(&scenario.protocol, nodes) else { return Ok(()) };
    let nodes = untyped_nodes(nodes);
    Continuation::from(&scenario.system(), &nodes).settles(within, wrong, &*untyped_look(well))
}

/// Returns whether a continuation that delivers the messages in flight satisfies `well` in time.
pub(crate) fn converges_with_messages(
    scenario: &AnyScenario,
    world: &AnyWorld,
    within: Span,
    well: &OfNodes<AnyProtocol, Held>,
) -> bool {
    let mut run = Continuation::from(scenario, &world.nodes);
    for (to, mail) in scenario.node_ids().zip(&world.mail) {
        for Letter { from, message } in mail.letters().iter().cloned() {
            run.put(LATENCY, to, SettleEvent::Arrive { from, message });
        }
    }
    let check =
        || well(&scenario.protocol, &world.nodes).or_else(|wrong| run.settles(within, wrong, well));
    matches!(asked(check), Ok(Ok(())))
}

/// Returns the marks that the continuation from `nodes` hits, in order.
pub(crate) fn lines_while_settling(
    scenario: &AnyScenario,
    nodes: &AnyNodes,
    within: Span,
    well: &OfNodes<AnyProtocol, Held>,
) -> Vec<&'static str> {
    let mut run = Continuation::from(scenario, nodes);
    // The result is already known, even if it is a panic.
    let _ = asked(|| match well(&scenario.protocol, nodes) {
        Err(wrong) => run.settles(within, wrong, well),
        Ok(()) => Ok(()),
    });
    run.marks
}

/// A scheduled event.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum SettleEvent {
    Arrive { from: NodeId, message: Value },
    Fire { timer: Value, set: u64 },
    Report(Value),
    Restart,
}

/// The time in microseconds, a sequence number, the node and the event.
type SettleEntry = Reverse<(u64, u64, NodeId, SettleEvent)>;

struct Continuation<'a> {
    scenario: &'a AnyScenario,
    nodes: Vec<Shared<AnyNode>>,
    /// The clocks at the start of the continuation.
    clocks: Vec<Option<u64>>,
    /// For each node: its timers, each with the sequence number of the entry that fires it.
    settings: Vec<Vec<(Value, u64)>>,
    /// The random numbers of each node; `None` until it needs one.
    streams: Vec<Option<Box<ChaCha8Rng>>>,
    agenda: BinaryHeap<SettleEntry>,
    deferred: Deferred<Value>,
    numbers: u64,
    now: u64,
    out: AnyOutbox,
    /// The marks that were hit.
    marks: Vec<&'static str>,
}

impl<'a> Continuation<'a> {
    fn from(scenario: &'a AnyScenario, nodes: &AnyNodes) -> Self {
        let ids = || (0..nodes.len()).map(NodeId::at);
        let mut run = Continuation {
            scenario,
            nodes: nodes.to_vec(),
            clocks: nodes.iter().map(|node| node.clock).collect(),
            settings: vec![Vec::new(); nodes.len()],
            streams: vec![None; nodes.len()],
            agenda: BinaryHeap::new(),
            deferred: Deferred::none(scenario.links),
            numbers: 0,
            now: 0,
            out: Outbox::new(nodes.len()),
            marks: Vec::new(),
        };
        for me in ids() {
            let node = run.nodes[me.index()].clone();
            if node.up {
                node.timers.iter().for_each(|(timer, delay)| run.set(me, timer, Some(*delay)));
            } else if scenario.faults.restarts > 0 {
                run.put(DETECTION, me, SettleEvent::Restart);
            }
        }
        run.put_reports();
        run
    }

    /// Runs until `well` holds or a limit is reached.
    fn settles(
        &mut self,
        within: Span,
        mut wrong: Broken,
        well: &OfNodes<AnyProtocol, Held>,
    ) -> Held {
        let mut happened = 0;
        while happened < MOST {
            match self.next(within.as_micros()) {
                Some(Ok(false)) => continue,
                Some(Ok(true)) => happened += 1,
                Some(Err(panicked)) => return broken(panicked),
                None => {
                    return broken(format!("without further faults, not within {within}: {wrong}"));
                }
            }
            match well(&self.scenario.protocol, &self.nodes) {
                Ok(()) => return Ok(()),
                Err(still) => wrong = still,
            }
        }
        broken(format!("without further faults, not though {MOST} things happened within {within}"))
    }

    /// Schedules the reports of a perfect failure detector about the nodes that are down.
    fn put_reports(&mut self) {
        for (to, input) in self.scenario.lanes.iter().flat_map(|lane| &lane.inputs) {
            let about = self.scenario.about(input).and_then(|node| self.nodes.get(node.index()));
            if !about.is_some_and(|node| !node.up && self.scenario.offers_about(input, node)) {
                continue;
            }
            for me in (0..self.nodes.len()).map(NodeId::at).filter(|me| to.admits(*me)) {
                self.put(DETECTION, me, SettleEvent::Report(input.clone()));
            }
        }
    }

    fn put(&mut self, after: Span, me: NodeId, due: SettleEvent) {
        self.numbers += 1;
        self.agenda.push(Reverse((self.now + after.as_micros(), self.numbers, me, due)));
    }

    /// Takes a node's random stream. The caller must put it back.
    fn take_stream(&mut self, me: NodeId) -> Box<ChaCha8Rng> {
        let begin = || Box::new(stream(SEED, u64::from(me.0), Purpose::Run));
        self.streams[me.index()].take().unwrap_or_else(begin)
    }

    fn set(&mut self, me: NodeId, timer: &Value, delay: Option<Delay>) {
        self.settings[me.index()].retain(|(name, _)| name != timer);
        if let Some(delay) = delay.filter(|_| self.scenario.lie_in(timer).is_none()) {
            let mut stream = self.take_stream(me);
            let runs = between(&mut *stream, delay.least.as_micros(), delay.most.as_micros());
            self.streams[me.index()] = Some(stream);
            let set = self.numbers + 1;
            self.settings[me.index()].push((timer.clone(), set));
            self.put(Span::micros(runs), me, SettleEvent::Fire { timer: timer.clone(), set });
        }
    }

    /// Processes the next event, and returns whether a handler was called, or the panic of that
    /// handler. Returns `None` if no event is due by `end`.
    fn next(&mut self, end: u64) -> Option<Result<bool, String>> {
        let (nodes, protocol) = (&self.nodes, &self.scenario.protocol);
        let takes = |to: NodeId, from, message: &Value| {
            nodes[to.index()].takes(protocol, to, from, message)
        };
        if let Some(place) = self.deferred.first(takes) {
            let (me, from, message) = self.deferred.take(place);
            return Some(self.happen(me, Occurrence::Message { from, message }));
        }
        let Reverse((at, _, me, due)) = self.agenda.pop()?;
        if at > end {
            return None;
        }
        self.now = at;
        let node = &self.nodes[me.index()];
        let what = match due {
            SettleEvent::Restart => Occurrence::Restart,
            SettleEvent::Arrive { .. } if !node.up && !self.scenario.delivers_after_restart() => {
                return Some(Ok(false));
            }
            SettleEvent::Fire { .. } | SettleEvent::Report(_) if !node.up => {
                return Some(Ok(false));
            }
            SettleEvent::Arrive { from, message }
                if self.deferred.hold_back(me, from)
                    || !node.takes(&self.scenario.protocol, me, from, &message) =>
            {
                self.deferred.put(me, from, message);
                return Some(Ok(false));
            }
            SettleEvent::Arrive { from, message } => Occurrence::Message { from, message },
            SettleEvent::Fire { timer, set } => {
                let current = self.settings[me.index()].contains(&(timer.clone(), set));
                if !current || !node.has_set(&timer) {
                    return Some(Ok(false));
                }
                Occurrence::Timeout(timer)
            }
            SettleEvent::Report(input) if node.accepts(&self.scenario.protocol, me, &input) => {
                Occurrence::Input(input)
            }
            SettleEvent::Report(_) => return Some(Ok(false)),
        };
        Some(self.happen(me, what))
    }

    fn happen(&mut self, me: NodeId, what: AnyOccurrence) -> Result<bool, String> {
        let ticks = self.now / self.scenario.clocks.tick.as_micros().max(1);
        // The node's choices are sampled from its own stream.
        self.out.choices.chooser = Chooser::Draw(self.take_stream(me));
        self.out.choices.now = Some(self.now);
        let node = self.nodes[me.index()].make_mut();
        node.clock = self.clocks[me.index()].map(|first| first + ticks);
        let happened = node.happen(&self.scenario.protocol, me, what, &mut self.out);
        let chooser = std::mem::replace(&mut self.out.choices.chooser, Chooser::Script(Vec::new()));
        let Chooser::Draw(stream) = chooser else { unreachable!("nothing here follows a script") };
        self.streams[me.index()] = Some(stream);
        happened.map_err(|panicked| format!("{me}'s handler panicked: {}", panicked.0))?;
        self.marks.extend_from_slice(&self.out.marks);
        for (timer, delay) in std::mem::take(&mut self.out.timers) {
            self.set(me, &timer, delay);
        }
        for (to, message) in std::mem::take(&mut self.out.sends) {
            self.put(LATENCY, to, SettleEvent::Arrive { from: me, message });
        }
        Ok(true)
    }
}
