//! The transition relation after faults stop, on interned states.
//!
//! Each local state and each message has an id. A handler is called once for each pair of a local
//! state and an action.

use std::sync::Arc;

use indexmap::{IndexMap, IndexSet};
use rustc_hash::FxBuildHasher;

use crate::protocol::{
    Act, Chooser, ClientId, Delay, Envelope, InFlightRef, Links, NodeId, Occurrence, Protocol,
    Shared, Step,
};
use crate::recovery::obsolete::ObsoleteCache;
use crate::recovery::terms::TermTables;
use crate::scenario::RecoveryRules;
use crate::system::untyped::{
    AnyNode, AnyOutbox, AnyProtocol, AnyScenario, AnyStep, AnyWorld, Value,
};

/// A global state in normal form: the ids of its nodes, then how often each set timer was
/// overtaken, then the ids of the messages in flight.
pub(super) type Key = Vec<u32>;

/// Added to the overtake count of a timer that was set at an unknown time before faults stopped.
const SET_BEFORE_RECOVERY: u32 = 1 << 16;

/// A message or a failure report in flight to a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct InFlight {
    to: NodeId,
    pub(super) payload: InFlightPayload,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum InFlightPayload {
    Message {
        from: NodeId,
        message: Value,
    },
    /// A perfect failure detector's report that a node is down.
    Report {
        client: ClientId,
        input: Value,
    },
}

/// An action at a node. Messages are given by id.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum RecoveryAction {
    Deliver(u32),
    /// The receiver is down, or the report no longer applies.
    Lost(u32),
    /// The timer with this index among those that are set fires.
    Timeout(u32),
    Restart,
}

impl RecoveryAction {
    /// Returns the message that the action delivers or loses.
    pub(crate) fn message(self) -> Option<u32> {
        match self {
            RecoveryAction::Deliver(message) | RecoveryAction::Lost(message) => Some(message),
            RecoveryAction::Timeout(_) | RecoveryAction::Restart => None,
        }
    }

    /// Returns the same action with its message replaced.
    pub(crate) fn with_message(self, other: impl Fn(u32) -> u32) -> RecoveryAction {
        match self {
            RecoveryAction::Deliver(message) => RecoveryAction::Deliver(other(message)),
            RecoveryAction::Lost(message) => RecoveryAction::Lost(other(message)),
            RecoveryAction::Timeout(_) | RecoveryAction::Restart => self,
        }
    }
}

/// The result of an action for one combination of the handler's choices.
pub(crate) struct RecoveryOutcome {
    pub(crate) choices: Vec<u32>,
    pub(crate) node: u32,
    pub(crate) messages: Vec<u32>,
    /// For each timer that is set: its previous index, or `None` if the handler set it.
    pub(crate) kept: Vec<Option<u32>>,
    pub(crate) panicked: Option<String>,
}

/// A step between two global states.
pub(super) struct WorldStep {
    pub(super) node: usize,
    /// The id of the node's local state before the step.
    pub(super) before: u32,
    pub(super) action: RecoveryAction,
    pub(super) choices: Vec<u32>,
    /// The obsolete messages that are delivered right after it.
    pub(super) flushed: Vec<u32>,
    pub(super) panicked: Option<String>,
}

impl WorldStep {
    pub(super) fn fires(&self) -> bool {
        matches!(self.action, RecoveryAction::Timeout(_))
    }
}

/// What happens to the messages that are in flight when faults stop.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum InFlightFate {
    Delivered,
    Lost,
}

/// Something that a fair run cannot put off forever.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Obligation {
    /// A delivery or a restart that is enabled at this node.
    Action(usize, RecoveryAction),
    /// A timer that is set at this node.
    Timer(usize, Value),
    /// A message that can be delivered again and again, although its node defers it in between.
    Deferred(u32),
    /// Any timeout.
    Timeout,
}

pub(crate) struct InternedParts<'a> {
    pub(super) scenario: &'a AnyScenario,
    pub(super) rules: RecoveryRules,
    pub(super) nodes: IndexSet<(NodeId, Shared<AnyNode>), FxBuildHasher>,
    pub(super) messages: IndexSet<InFlight, FxBuildHasher>,
    calls: IndexMap<(u32, RecoveryAction), Arc<[RecoveryOutcome]>, FxBuildHasher>,
    pub(crate) terms: TermTables,
    pub(super) obsolete: ObsoleteCache,
    /// The pairs of a local state and a message that it deferred.
    waiting: IndexSet<(u32, u32), FxBuildHasher>,
    /// The nodes of the last starting state, with their numbers.
    last_nodes: Vec<Option<(Shared<AnyNode>, u32)>>,
    out: AnyOutbox,
}

impl<'a> InternedParts<'a> {
    pub(super) fn new(scenario: &'a AnyScenario, rules: RecoveryRules) -> InternedParts<'a> {
        InternedParts {
            scenario,
            rules,
            nodes: IndexSet::default(),
            messages: IndexSet::default(),
            calls: IndexMap::default(),
            terms: TermTables::default(),
            obsolete: ObsoleteCache::new(scenario.links),
            waiting: IndexSet::default(),
            last_nodes: vec![None; scenario.nodes],
            out: scenario.outbox(),
        }
    }

    /// Returns the approximate size of the tables in bytes, excluding the heap memory of values.
    pub(super) fn bytes(&self) -> usize {
        let (node, message) = self.scenario.protocol.sizes();
        self.nodes.len() * (size_of::<AnyNode>() + node + 64)
            + self.messages.len() * (size_of::<InFlight>() + message + 32)
            + self.calls.len() * (size_of::<RecoveryOutcome>() + 96)
    }

    /// Returns the id of a local state. Byzantine nodes are silent after faults stop, so the timers
    /// that represent their messages are removed.
    pub(crate) fn intern_node(&mut self, me: NodeId, node: &Shared<AnyNode>) -> u32 {
        let mut node = node.clone();
        if let Some(byzantine) = self.scenario.protocol.byzantine_nodes() {
            node.make_mut().timers.retain(|(timer, _)| byzantine.forgery_in(timer).is_none());
        }
        self.nodes.insert_full((me, node)).0 as u32
    }

    /// Returns the id of a message to a node.
    pub(crate) fn intern_message(&mut self, to: NodeId, envelope: &Envelope<Value>) -> u32 {
        let Envelope { from, message } = envelope.clone();
        let payload = InFlightPayload::Message { from, message };
        self.messages.insert_full(InFlight { to, payload }).0 as u32
    }

    /// Returns the node and the local state with this id.
    pub(crate) fn node_of(&self, number: u32) -> &(NodeId, Shared<AnyNode>) {
        &self.nodes[number as usize]
    }

    /// Returns the receiver of a message.
    pub(crate) fn receiver(&self, message: u32) -> NodeId {
        self.messages[message as usize].to
    }

    /// Returns the pairs of a local state and a message that it deferred.
    pub(crate) fn waiting(&self) -> Vec<(u32, u32)> {
        self.waiting.iter().copied().collect()
    }

    /// Whether any message was deferred so far.
    pub(super) fn has_deferred(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Whether the local state with this id defers a message.
    pub(crate) fn defers(&self, node: u32, message_id: u32) -> bool {
        let (me, node) = self.node_of(node);
        let InFlightPayload::Message { from, message } =
            &self.messages[message_id as usize].payload
        else {
            return false;
        };
        node.up && node.defers(&self.scenario.protocol, *me, *from, message)
    }

    /// Returns the local state and the action of every cached handler call.
    pub(crate) fn calls(&self) -> Vec<(u32, RecoveryAction)> {
        self.calls.keys().copied().collect()
    }

    /// Returns the state in which recovery starts. Messages in flight that are lost are left out.
    pub(super) fn initial_key(&mut self, world: &AnyWorld, fate: InFlightFate) -> Key {
        let mut key = self.intern_nodes(world);
        let timers: usize = (0..key.len()).map(|index| self.node(&key, index).timers.len()).sum();
        key.resize(key.len() + timers, SET_BEFORE_RECOVERY);
        let mut messages = Vec::new();
        if fate == InFlightFate::Delivered {
            for (to, mailbox) in self.scenario.node_ids().zip(&world.mail) {
                messages.extend(
                    mailbox.envelopes().iter().map(|envelope| self.intern_message(to, envelope)),
                );
            }
            if self.scenario.links == Links::Set {
                let sent = messages.clone();
                messages.retain(|&message| self.has_effect(&key, message, &sent));
            }
        }
        let mut reports = Vec::new();
        self.add_reports(world, &mut reports);
        messages
            .extend(reports.into_iter().map(|report| self.messages.insert_full(report).0 as u32));
        self.enqueue(&mut key, &messages);
        key
    }

    /// Returns the numbers of the nodes. Consecutive states share most nodes, which are not hashed
    /// again.
    pub(super) fn intern_nodes(&mut self, world: &AnyWorld) -> Key {
        let mut numbers = Key::with_capacity(world.nodes.len());
        for (index, node) in world.nodes.iter().enumerate() {
            let number = match &self.last_nodes[index] {
                Some((last, number)) if std::ptr::eq(&**last, &**node) => *number,
                _ => {
                    let number = self.intern_node(NodeId::at(index), node);
                    self.last_nodes[index] = Some((node.clone(), number));
                    number
                }
            };
            numbers.push(number);
        }
        numbers
    }

    /// Set links keep every message that was ever `sent`. As in TLA+, one counts as in flight if
    /// delivering it would change its node or add a message.
    fn has_effect(&mut self, key: &[u32], message: u32, sent: &[u32]) -> bool {
        let index = self.receiver(message).index();
        let node = key[index];
        if !self.node(key, index).up || self.is_obsolete(node, message) {
            return false;
        }
        if self.defers(node, message) {
            self.waiting.insert((node, message));
            return true;
        }
        self.outcomes(node, RecoveryAction::Deliver(message)).iter().any(|outcome| {
            let is_new = |reply: &u32| {
                !sent.contains(reply)
                    && !self.is_obsolete(key[self.receiver(*reply).index()], *reply)
            };
            outcome.node != node
                || outcome.panicked.is_some()
                || outcome.messages.iter().any(is_new)
        })
    }

    /// Adds the reports of a perfect failure detector about the nodes that are down.
    fn add_reports(&self, world: &AnyWorld, messages: &mut Vec<InFlight>) {
        let scenario = self.scenario;
        for (script, client) in scenario.lanes.iter().zip(0..) {
            for (to, input) in &script.inputs {
                let subject =
                    scenario.input_subject(input).and_then(|node| world.nodes.get(node.index()));
                if subject.is_some_and(|node| {
                    !node.up && scenario.rules().guard_allows_about(input, node)
                }) {
                    let report = |_| InFlightPayload::Report {
                        client: ClientId(client),
                        input: input.clone(),
                    };
                    let nodes = scenario.node_ids().filter(|me| to.admits(*me));
                    messages.extend(nodes.map(|to| InFlight { to, payload: report(to) }));
                }
            }
        }
    }

    /// Adds messages in flight to `key`. A message to a node that never restarts is lost.
    pub(super) fn enqueue(&self, key: &mut Key, messages: &[u32]) {
        let first = key.len() - self.in_flight(key).len();
        for &message in messages {
            let to = self.messages[message as usize].to;
            if self.scenario.faults.restarts == 0 && !self.node(key, to.index()).up {
                continue;
            }
            let in_flight = &key[first..];
            let index = match self.scenario.links {
                Links::Fifo => {
                    let link = self.link(message);
                    in_flight.partition_point(|&other| self.link(other) <= link)
                }
                Links::Unordered | Links::Set => {
                    in_flight.partition_point(|&other| other < message)
                }
            };
            key.insert(first + index, message);
        }
    }

    /// Returns the receiver and the sender of a message. Clients sort after all nodes.
    fn link(&self, message: u32) -> (NodeId, u16) {
        let InFlight { to, payload } = &self.messages[message as usize];
        match payload {
            InFlightPayload::Message { from, .. } => (*to, u16::from(from.0)),
            InFlightPayload::Report { client, .. } => (*to, 256 + u16::from(client.0)),
        }
    }

    fn node(&self, key: &[u32], index: usize) -> &Shared<AnyNode> {
        &self.nodes[key[index] as usize].1
    }

    /// Returns the nodes of a state.
    pub(super) fn nodes(&self, key: &[u32]) -> Vec<Shared<AnyNode>> {
        (0..self.scenario.nodes).map(|index| self.node(key, index).clone()).collect()
    }

    /// Returns the messages in flight.
    pub(super) fn in_flight<'k>(&self, key: &'k [u32]) -> &'k [u32] {
        let timers: usize =
            (0..self.scenario.nodes).map(|index| self.node(key, index).timers.len()).sum();
        &key[self.scenario.nodes + timers..]
    }

    /// Returns what is pending in a state. A timer that the scenario holds back is not.
    pub(super) fn obligations(&self, key: &[u32]) -> Vec<Obligation> {
        let actions = self.pending(key, &mut Vec::new()).into_iter();
        let mut obligations: Vec<Obligation> =
            actions.map(|(node, action)| Obligation::Action(node, action)).collect();
        for index in 0..self.scenario.nodes {
            let timers = self.node(key, index).timers.iter().map(|(timer, _)| timer);
            let running = timers.filter(|timer| !self.is_held_back(key, index, timer));
            obligations.extend(running.map(|timer| Obligation::Timer(index, timer.clone())));
        }
        obligations
    }

    /// Whether a step sets a timer again, so that its delay starts afresh.
    pub(super) fn resets(&mut self, taken: &WorldStep, timer: &Value) -> bool {
        let outcomes = self.outcomes(taken.before, taken.action);
        outcomes.iter().filter(|outcome| outcome.choices == taken.choices).any(|outcome| {
            let mut timers = self.node_of(outcome.node).1.timers.iter().zip(&outcome.kept);
            timers.any(|((set, _), kept)| set == timer && kept.is_none())
        })
    }

    /// Calls `visit` with every enabled step and the state after it.
    pub(super) fn steps(&mut self, key: &[u32], mut visit: impl FnMut(WorldStep, Key)) {
        for action in self.actions(key) {
            self.take(key, action, &mut visit);
        }
    }

    /// Returns the enabled actions, each with its node.
    pub(super) fn actions(&mut self, key: &[u32]) -> Vec<(usize, RecoveryAction)> {
        let mut deferred = Vec::new();
        let actions = self.enabled(key, &mut deferred);
        self.waiting.extend(deferred);
        actions
    }

    /// Like [`actions`](Self::actions), but adds to `deferred` the pairs that `waiting` lacks.
    fn enabled(&self, key: &[u32], deferred: &mut Vec<(u32, u32)>) -> Vec<(usize, RecoveryAction)> {
        let pending = self.pending(key, deferred);
        if pending.is_empty() { self.timeouts(key) } else { pending }
    }

    /// Like [`steps`](Self::steps), but only reads the tables. `visit` receives the action and the
    /// next state. Returns `None` if an entry is missing, a handler panics or `visit` fails.
    pub(super) fn cached_steps(
        &self,
        key: &[u32],
        mut visit: impl FnMut((usize, RecoveryAction), &[u32]) -> Option<()>,
    ) -> Option<()> {
        let mut deferred = Vec::new();
        for (node, action) in self.enabled(key, &mut deferred) {
            for outcome in &**self.calls.get(&(key[node], action))? {
                outcome.panicked.is_none().then_some(())?;
                let mut next = self.after_step(key, node, action, outcome);
                self.cached_flush(&mut next, |to, message| {
                    to == node || outcome.messages.contains(&message)
                })?;
                visit((node, action), &next)?;
            }
        }
        deferred.is_empty().then_some(())
    }

    /// Takes an action, and calls `visit` once for each combination of its handler's choices.
    pub(super) fn take(
        &mut self,
        key: &[u32],
        (node, action): (usize, RecoveryAction),
        mut visit: impl FnMut(WorldStep, Key),
    ) {
        for outcome in &*self.outcomes(key[node], action) {
            let mut next = Vec::new();
            let mut flushed = Vec::new();
            if outcome.panicked.is_none() {
                next = self.after_step(key, node, action, outcome);
                flushed = self.flush(&mut next, |to, message| {
                    to == node || outcome.messages.contains(&message)
                });
            }
            let choices = outcome.choices.clone();
            let panicked = outcome.panicked.clone();
            visit(WorldStep { node, before: key[node], action, choices, flushed, panicked }, next);
        }
    }

    /// Returns the deliveries and restarts that must happen before any timer fires.
    fn pending(&self, key: &[u32], deferred: &mut Vec<(u32, u32)>) -> Vec<(usize, RecoveryAction)> {
        let mut actions = Vec::new();
        let mut last = None;
        for &message in self.in_flight(key) {
            let is_next = match (self.scenario.links, last) {
                (_, None) => true,
                (Links::Fifo, Some(last)) => self.link(last) != self.link(message),
                (Links::Unordered | Links::Set, Some(last)) => last != message,
            };
            last = Some(message);
            if is_next {
                actions.extend(self.delivery_action(key, message, deferred));
            }
        }
        if self.scenario.faults.restarts > 0 {
            let down = (0..self.scenario.nodes).filter(|&index| !self.node(key, index).up);
            actions.extend(down.map(|index| (index, RecoveryAction::Restart)));
        }
        actions
    }

    /// Returns the action that delivers or loses a message now, or `None` if the message waits.
    fn delivery_action(
        &self,
        key: &[u32],
        message_id: u32,
        deferred: &mut Vec<(u32, u32)>,
    ) -> Option<(usize, RecoveryAction)> {
        let InFlight { to, payload } = &self.messages[message_id as usize];
        let index = to.index();
        let protocol = &self.scenario.protocol;
        let node = self.node(key, index);
        let arrives = match payload {
            // It waits for the restart.
            InFlightPayload::Message { .. }
                if !node.up && !self.rules.may_lose_while_down(self.scenario) =>
            {
                return None;
            }
            _ if !node.up => false,
            InFlightPayload::Message { from, message }
                if node.defers(protocol, *to, *from, message) =>
            {
                let pair = (key[index], message_id);
                deferred.extend((!self.waiting.contains(&pair)).then_some(pair));
                return None;
            }
            InFlightPayload::Message { .. } => true,
            InFlightPayload::Report { input, .. } => {
                let subject = self.scenario.input_subject(input).expect("a report is about a node");
                let is_true = self
                    .scenario
                    .rules()
                    .guard_allows_about(input, self.node(key, subject.index()));
                if is_true && !node.accepts(protocol, *to, input) {
                    // The report stays pending.
                    return None;
                }
                is_true
            }
        };
        Some((
            index,
            if arrives {
                RecoveryAction::Deliver(message_id)
            } else {
                RecoveryAction::Lost(message_id)
            },
        ))
    }

    /// Returns the timers that may fire.
    ///
    /// A timer that was overtaken too often fires first. A timer also precedes another if it was
    /// set no later and its longest delay is below the other's shortest. Messages take no time, so
    /// a timer was set no later if it was overtaken at least as often.
    fn timeouts(&self, key: &[u32]) -> Vec<(usize, RecoveryAction)> {
        let mut ages = key[self.scenario.nodes..].iter();
        let mut all = Vec::new();
        for index in 0..self.scenario.nodes {
            for (timer_index, (timer, delay)) in (0..).zip(&self.node(key, index).timers) {
                let age = *ages.next().expect("an age for each timer");
                if !self.is_held_back(key, index, timer) {
                    all.push((age, *delay, (index, RecoveryAction::Timeout(timer_index))));
                }
            }
        }
        let overtaken = |age: u32| age % SET_BEFORE_RECOVERY;
        let oldest = all.iter().map(|(age, ..)| overtaken(*age)).max().unwrap_or(0);
        let may_fire = |(age, delay, _): &&(u32, Delay, _)| {
            let comes_first = |(other, before, _): &(u32, Delay, _)| {
                *age < SET_BEFORE_RECOVERY && other >= age && before.most < delay.least
            };
            (oldest < u32::from(self.rules.config.overtaken) || overtaken(*age) == oldest)
                && !all.iter().any(comes_first)
        };
        all.iter().filter(may_fire).map(|(.., action)| *action).collect()
    }

    /// Whether a timing assumption makes a timer wait for a message that is deferred.
    fn is_held_back(&self, key: &[u32], index: usize, timer: &Value) -> bool {
        let scenario = self.scenario;
        let mut rules =
            (0..scenario.patience.len()).filter(|&rule| scenario.rules().is_held_back(rule, timer));
        rules.any(|rule| {
            self.in_flight(key).iter().any(|&message_id| {
                match &self.messages[message_id as usize] {
                    InFlight { to, payload: InFlightPayload::Message { from, message } } => {
                        let flight = InFlightRef::<AnyProtocol> { from: *from, to: *to, message };
                        scenario.rules().awaits(rule, NodeId::at(index), &flight)
                    }
                    InFlight { payload: InFlightPayload::Report { .. }, .. } => false,
                }
            })
        })
    }

    /// Returns the outcomes of an action, calling the handler if they are not cached.
    pub(crate) fn outcomes(
        &mut self,
        before: u32,
        action: RecoveryAction,
    ) -> Arc<[RecoveryOutcome]> {
        if let Some(cached) = self.calls.get(&(before, action)) {
            return Arc::clone(cached);
        }
        let outcomes: Arc<[RecoveryOutcome]> = self.call(before, action).into();
        self.check_terms(before, action, &outcomes);
        self.calls.insert((before, action), Arc::clone(&outcomes));
        outcomes
    }

    /// Calls the handler once for each combination of its choices.
    pub(super) fn call(&mut self, before: u32, action: RecoveryAction) -> Vec<RecoveryOutcome> {
        let (me, node) = self.nodes[before as usize].clone();
        let mut outcomes = Vec::new();
        let mut script = Vec::new();
        loop {
            let mut next = AnyNode::clone(&node);
            self.out.choices.chooser = Chooser::Script(script);
            let panicked = match self.occurrence(&node, action) {
                Some(occurrence) => {
                    next.try_handle(&self.scenario.protocol, me, occurrence, &mut self.out).err()
                }
                None => {
                    self.out.reset(me, None);
                    None
                }
            };
            let next = self.intern_node(me, &Shared::new(next));
            let set = |timer: &Value| {
                self.out.timers.iter().any(|(set, delay)| set == timer && delay.is_some())
            };
            let index = |timer: &Value| node.timers.iter().position(|(other, _)| other == timer);
            let timers = self.node_of(next).1.timers.iter().map(|(timer, _)| timer);
            let kept = timers
                .map(|timer| index(timer).filter(|_| !set(timer)).map(|index| index as u32))
                .collect();
            let sends = std::mem::take(&mut self.out.sends).into_iter();
            let messages = sends
                .map(|(to, message)| InFlight {
                    to,
                    payload: InFlightPayload::Message { from: me, message },
                })
                .map(|message_id| self.messages.insert_full(message_id).0 as u32)
                .collect();
            outcomes.push(RecoveryOutcome {
                choices: self.out.choices.taken(),
                node: next,
                messages,
                kept,
                panicked: panicked.map(|panicked| panicked.reason(me)),
            });
            match self.out.choices.next_script() {
                Some(next) => script = next,
                None => return outcomes,
            }
        }
    }

    fn occurrence(
        &self,
        node: &AnyNode,
        action: RecoveryAction,
    ) -> Option<Occurrence<AnyProtocol>> {
        Some(match action {
            RecoveryAction::Lost(_) => return None,
            RecoveryAction::Timeout(index) => {
                Occurrence::Timeout(node.timers[index as usize].0.clone())
            }
            RecoveryAction::Restart => Occurrence::Restart,
            RecoveryAction::Deliver(message_id) => match self.messages[message_id as usize]
                .payload
                .clone()
            {
                InFlightPayload::Message { from, message } => Occurrence::Message { from, message },
                InFlightPayload::Report { input, .. } => Occurrence::Input(input),
            },
        })
    }

    /// Returns the state after a step.
    fn after_step(
        &self,
        key: &[u32],
        node: usize,
        action: RecoveryAction,
        outcome: &RecoveryOutcome,
    ) -> Key {
        let mut next = Key::with_capacity(key.len() + outcome.kept.len() + outcome.messages.len());
        next.extend_from_slice(&key[..self.scenario.nodes]);
        next[node] = outcome.node;
        let fired = u32::from(matches!(action, RecoveryAction::Timeout(_)));
        let mut ages = &key[self.scenario.nodes..];
        for index in 0..self.scenario.nodes {
            let (own, others) = ages.split_at(self.node(key, index).timers.len());
            ages = others;
            if index == node {
                let age = |kept: &Option<u32>| kept.map_or(0, |old| own[old as usize] + fired);
                next.extend(outcome.kept.iter().map(age));
            } else {
                next.extend(own.iter().map(|age| age + fired));
            }
        }
        next.extend_from_slice(ages);
        if let RecoveryAction::Deliver(message) | RecoveryAction::Lost(message) = action {
            let first = next.len() - ages.len();
            let index = ages.iter().position(|&other| other == message);
            next.remove(first + index.expect("a message that was in flight"));
        }
        self.enqueue(&mut next, &outcome.messages);
        next
    }

    /// Converts a step to trace steps, followed by the deliveries that it flushed.
    pub(super) fn steps_of(&self, taken: &WorldStep) -> impl Iterator<Item = AnyStep> {
        let step = self.step_of(taken.before, taken.action);
        let step = step.map(|step| Step { choices: taken.choices.clone(), ..step });
        step.into_iter().chain(self.deliveries(&taken.flushed))
    }

    /// Returns the steps that deliver these messages.
    pub(super) fn deliveries(&self, messages: &[u32]) -> impl Iterator<Item = AnyStep> {
        messages.iter().map(|&message| Step::new(self.receiver(message), self.arrival(message)))
    }

    fn arrival(&self, message_id: u32) -> Act<AnyProtocol> {
        match self.messages[message_id as usize].payload.clone() {
            InFlightPayload::Message { from, message } => Act::Deliver { from, message },
            InFlightPayload::Report { client, input } => Act::Input { client, input },
        }
    }

    /// Returns an action of the node with this number as a step. Withdrawing a report is no step.
    pub(super) fn step_of(&self, node: u32, action: RecoveryAction) -> Option<AnyStep> {
        let (me, node) = self.node_of(node);
        let act = match action {
            RecoveryAction::Deliver(message_id) => self.arrival(message_id),
            RecoveryAction::Lost(message_id) => {
                match self.messages[message_id as usize].payload.clone() {
                    InFlightPayload::Message { from, message } => Act::Drop { from, message },
                    InFlightPayload::Report { .. } => return None,
                }
            }
            RecoveryAction::Timeout(index) => Act::Timeout(node.timers[index as usize].0.clone()),
            RecoveryAction::Restart => Act::Restart,
        };
        Some(Step::new(*me, act))
    }
}
