//! The transition relation after faults stop, on interned states.
//!
//! Each local state and each message has an id.

use std::sync::Arc;

use indexmap::{IndexMap, IndexSet};
use rustc_hash::FxBuildHasher;

use crate::protocol::adapters::usage::Usage;
use crate::protocol::cuts::{Connectivity, Cuts};
use crate::protocol::{
    Act, ClientId, Delay, Envelope, InFlightRef, Links, NodeId, Protocol, Shared, Step,
};
use crate::recovery::calls::RecoveryOutcome;
use crate::recovery::obsolete::ObsoleteCache;
use crate::recovery::origins::OriginCache;
use crate::recovery::responses::ResponseTables;
use crate::recovery::statuses::Statuses;
use crate::recovery::tables::{KeySet, PairMap};
use crate::recovery::terms::TermTables;
use crate::recovery::ticking::Ticking;
use crate::recovery::timing::{TimerModel, Timings, UNTRACKED};
use crate::scenario::connections::Buffers;
use crate::scenario::recovery::RecoveryConfig;
use crate::scenario::{Reason, RecoveryRules};
use crate::system::untyped::{
    AnyInvariant, AnyNode, AnyOutbox, AnyProtocol, AnyScenario, AnyStep, Value,
};

/// A global state: the ids of its nodes, of its open obligations and of its timing, and then those
/// of the messages in flight.
pub(super) type Key = Vec<u32>;

/// The number of ids between the nodes and the messages of a key.
const SHARED_IDS: usize = 2;

/// The number of the first client among the senders of messages.
const FIRST_CLIENT: u16 = 256;

/// The id of a local state, and an action in it.
type Call = (u32, RecoveryAction);

/// An action with the index of its node.
pub(super) type NodeAction = (usize, RecoveryAction);

/// A message or a failure report in flight to a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct InFlight {
    pub(super) to: NodeId,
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
        subject: NodeId,
    },
}

/// An action at a node. Messages are given by id.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum RecoveryAction {
    Deliver(u32),
    /// The receiver is down, the report no longer applies, or a set link loses the message.
    Lost(u32),
    /// The timer with this index among those that are set fires.
    Timeout(u32),
    Restart,
    /// The connection from this peer begins to linger, because its next message is deferred.
    Linger(NodeId),
    /// That message is lost with the rest of its connection, because a send has failed.
    LoseRest(NodeId),
}

impl RecoveryAction {
    /// Returns a number that identifies the action.
    #[inline]
    pub(super) fn code(self) -> u32 {
        match self {
            RecoveryAction::Restart => 0,
            RecoveryAction::Deliver(message) => 3 * message + 1,
            RecoveryAction::Lost(message) => 3 * message + 2,
            RecoveryAction::Timeout(index) => 6 * index + 3,
            RecoveryAction::Linger(peer) => 12 * u32::from(peer.0) + 6,
            RecoveryAction::LoseRest(peer) => 12 * u32::from(peer.0) + 12,
        }
    }

    /// Whether the action is a timeout.
    #[inline]
    pub(super) fn fires(self) -> bool {
        matches!(self, RecoveryAction::Timeout(_))
    }

    /// Returns the message that the action delivers or loses.
    #[inline]
    pub(crate) fn message(self) -> Option<u32> {
        match self {
            RecoveryAction::Deliver(message) | RecoveryAction::Lost(message) => Some(message),
            RecoveryAction::Timeout(_)
            | RecoveryAction::Restart
            | RecoveryAction::Linger(_)
            | RecoveryAction::LoseRest(_) => None,
        }
    }

    /// Returns the same action with its message replaced.
    pub(crate) fn with_message(self, other: impl Fn(u32) -> u32) -> RecoveryAction {
        match self {
            RecoveryAction::Deliver(message) => RecoveryAction::Deliver(other(message)),
            RecoveryAction::Lost(message) => RecoveryAction::Lost(other(message)),
            RecoveryAction::Timeout(_)
            | RecoveryAction::Restart
            | RecoveryAction::Linger(_)
            | RecoveryAction::LoseRest(_) => self,
        }
    }
}

/// A step between two global states.
pub(super) struct WorldStep {
    pub(super) node: usize,
    /// The id of the node's local state before the step.
    pub(super) before: u32,
    pub(super) action: RecoveryAction,
    pub(super) choices: Vec<u32>,
    /// Whether some of those are samples.
    pub(super) has_samples: bool,
    /// The id of its change to the timers, if there is one.
    pub(super) timers: Option<u32>,
    /// The obsolete messages that are delivered right after it.
    pub(super) flushed: Vec<u32>,
    /// The messages that it sends on links that are cut.
    pub(super) cut: Vec<u32>,
    pub(super) panicked: Option<Reason>,
}

impl WorldStep {
    pub(super) fn fires(&self) -> bool {
        self.action.fires()
    }
}

/// What happens to the messages that are in flight when faults stop.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum InFlightFate {
    Delivered,
    Lost,
    /// Set links deliver those that can circulate forever, and lose the others.
    Circulating,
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
    /// A report that can be repeated.
    Report(u32),
    /// Any timeout.
    Timeout,
}

pub(crate) struct InternedParts<'a> {
    pub(super) scenario: &'a AnyScenario,
    pub(super) invariant: &'a AnyInvariant,
    pub(super) rules: RecoveryRules,
    /// Whether the timers of an origin keep their order, if it has one.
    pub(super) keeps_order: bool,
    pub(super) cuts: Cuts,
    pub(super) nodes: IndexSet<(NodeId, Shared<AnyNode>), FxBuildHasher>,
    pub(super) messages: IndexSet<InFlight, FxBuildHasher>,
    /// What the inner loops read of each local state and message: whether the node is up, and the
    /// [link](Self::link).
    is_up: Vec<bool>,
    links: Vec<(NodeId, u16)>,
    /// By message: whether its link is cut.
    is_cut: Vec<bool>,
    pub(super) calls: Vec<(Call, Arc<[RecoveryOutcome]>)>,
    /// By local state and the code of an action: the index in `calls`.
    pub(super) call_indices: PairMap,
    pub(super) statuses: Statuses,
    pub(super) timings: Timings,
    pub(super) ticking: Option<Ticking>,
    pub(crate) responses: ResponseTables,
    pub(crate) terms: TermTables,
    pub(super) obsolete: ObsoleteCache,
    /// The pairs of a local state and a message that it deferred.
    pub(super) waiting: IndexSet<(u32, u32), FxBuildHasher>,
    pub(super) origins: OriginCache,
    /// By local state that is down: the reports on it.
    pub(super) reports: IndexMap<u32, Vec<u32>, FxBuildHasher>,
    /// Whether a repeated report has had an effect.
    pub(super) has_repeats: bool,
    /// Whether any outcome has samples.
    pub(crate) has_samples: bool,
    /// The wrappers that the handler calls have used.
    pub(super) usage: Usage,
    pub(super) out: AnyOutbox,
}

impl<'a> InternedParts<'a> {
    pub(super) fn new(
        scenario: &'a AnyScenario,
        invariant: &'a AnyInvariant,
        cuts: Cuts,
    ) -> InternedParts<'a> {
        let rules = invariant.recovery_rules().expect("a recovery invariant");
        InternedParts {
            scenario,
            invariant,
            rules,
            keeps_order: invariant.keeps_order(),
            cuts,
            nodes: IndexSet::default(),
            messages: IndexSet::default(),
            is_up: Vec::new(),
            links: Vec::new(),
            is_cut: Vec::new(),
            calls: Vec::new(),
            call_indices: PairMap::default(),
            statuses: Statuses::new(),
            timings: Timings::new(rules),
            responses: ResponseTables::new(scenario, invariant),
            terms: TermTables::default(),
            obsolete: ObsoleteCache::new(scenario.links),
            waiting: IndexSet::default(),
            origins: OriginCache::default(),
            reports: IndexMap::default(),
            has_repeats: false,
            has_samples: false,
            usage: Usage::default(),
            ticking: Ticking::new(scenario, rules),
            out: scenario.outbox(),
        }
    }

    /// Sets the rules for timers, which makes earlier timings invalid. Returns the limits of a run.
    pub(super) fn use_model(&mut self, model: TimerModel) -> RecoveryConfig {
        self.terms.keeps_actual = false;
        self.terms.take_invalidated();
        self.timings.set_model(model);

        let mut config = self.rules.config;
        if model == TimerModel::Exact && !self.rules.is_stability() {
            // No count limits the short timeouts that pass while a run waits for a long one.
            let spread = self.timings.spread(self.scenario.has_tcp());
            let timeouts = spread.saturating_mul(config.timeouts.into());
            config.timeouts = timeouts.try_into().unwrap_or(u16::MAX);
        }
        config
    }

    /// Returns the cases to check. The one without messages comes first, because it is much
    /// smaller.
    pub(super) fn cases(&self) -> &'static [InFlightFate] {
        if !self.rules.may_lose_all(self.scenario) {
            &[InFlightFate::Delivered]
        } else if self.scenario.links == Links::Set {
            &[InFlightFate::Lost, InFlightFate::Delivered, InFlightFate::Circulating]
        } else {
            &[InFlightFate::Lost, InFlightFate::Delivered]
        }
    }

    /// Returns an empty set of states.
    pub(super) fn key_set(&self) -> KeySet {
        KeySet::new(self.scenario.nodes + SHARED_IDS)
    }

    /// Returns the approximate size of the tables in bytes, excluding the heap memory of values.
    pub(super) fn bytes(&self) -> usize {
        let (node, message) = self.scenario.protocol.sizes();
        self.nodes.len() * (size_of::<AnyNode>() + node + 64)
            + self.messages.len() * (size_of::<InFlight>() + message + 32)
            + self.calls.len() * (size_of::<RecoveryOutcome>() + 96)
            + self.call_indices.bytes()
            + self.statuses.bytes()
            + self.timings.bytes()
            + self.responses.bytes()
            + self.origins.bytes()
            + self.obsolete.known.bytes()
    }

    /// Returns the id of a local state. The timers that stand for faults are removed, and so is the
    /// order of the others, which is a part of the timing.
    pub(crate) fn intern_node(&mut self, me: NodeId, node: &Shared<AnyNode>) -> u32 {
        let mut node = node.clone();
        if node.state.enforced_order().is_some() {
            node.make_mut().state.order = None;
        }
        let scenario = self.scenario;
        if scenario.protocol.byzantine_nodes().is_some() || scenario.has_connections() {
            let AnyNode { state, timers, .. } = node.make_mut();
            timers.retain(|(timer, _)| {
                !scenario.is_fault_timer(timer) || scenario.is_certain_failure(state, timer)
            });
        }
        self.node_id(me, node)
    }

    pub(super) fn node_id(&mut self, me: NodeId, node: Shared<AnyNode>) -> u32 {
        let is_up = node.up;
        let (id, is_new) = self.nodes.insert_full((me, node));
        self.is_up.extend(is_new.then_some(is_up));
        id as u32
    }

    pub(super) fn message_id(&mut self, message: InFlight) -> u32 {
        let link = match message.payload {
            InFlightPayload::Message { from, .. } => (message.to, u16::from(from.0)),
            InFlightPayload::Report { client, .. } => {
                (message.to, FIRST_CLIENT + u16::from(client.0))
            }
        };
        let is_cut = u8::try_from(link.1).is_ok_and(|from| self.cuts.is_cut(NodeId(from), link.0));
        let (id, is_new) = self.messages.insert_full(message);
        self.is_cut.extend(is_new.then_some(is_cut));
        self.links.extend(is_new.then_some(link));
        id as u32
    }

    /// Returns the id of a message to a node.
    pub(crate) fn intern_message(&mut self, to: NodeId, envelope: &Envelope<Value>) -> u32 {
        let Envelope { from, message } = envelope.clone();
        let payload = InFlightPayload::Message { from, message };
        self.message_id(InFlight { to, payload })
    }

    /// Returns the node and the local state with this id.
    #[inline]
    pub(crate) fn node_of(&self, number: u32) -> &(NodeId, Shared<AnyNode>) {
        &self.nodes[number as usize]
    }

    /// Returns the receiver of a message.
    #[inline]
    pub(crate) fn receiver(&self, message: u32) -> NodeId {
        self.link(message).0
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
    #[inline]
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
        self.calls.iter().map(|(call, _)| *call).collect()
    }

    /// Adds messages in flight to `key`. A message is lost if its link is cut, or if its node never
    /// restarts.
    pub(super) fn enqueue(&self, key: &mut Key, messages: &[u32]) {
        let first = key.len() - self.in_flight(key).len();
        for &message in messages {
            if self.is_cut[message as usize] || !self.is_live(key, self.receiver(message)) {
                continue;
            }
            let mut index = key.len();
            key.push(message);
            let is_after = |other: u32| match self.scenario.links {
                Links::Fifo => self.link(other) > self.link(message),
                Links::Unordered | Links::Set => other > message,
            };
            while index > first && is_after(key[index - 1]) {
                key[index] = key[index - 1];
                index -= 1;
            }
            key[index] = message;
        }
    }

    /// Whether a node is up, or will restart.
    #[inline]
    pub(super) fn is_live(&self, key: &[u32], node: NodeId) -> bool {
        self.scenario.restarts_down_nodes() || self.is_up[key[node.index()] as usize]
    }

    /// Whether a cut loses a message that would otherwise arrive.
    pub(super) fn is_lost_to_cut(&self, key: &[u32], message: u32) -> bool {
        self.is_cut[message as usize] && self.is_live(key, self.receiver(message))
    }

    /// Returns which nodes of a state reach each other, or `None` if no link is cut.
    pub(super) fn connectivity(&self, key: &[u32]) -> Option<Connectivity> {
        let is_up = |node: NodeId| self.is_up[key[node.index()] as usize];
        (!self.cuts.is_empty()).then(|| self.scenario.connectivity(self.cuts, is_up))
    }

    /// Returns the receiver and the sender of a message. Clients sort after all nodes.
    #[inline]
    fn link(&self, message: u32) -> (NodeId, u16) {
        self.links[message as usize]
    }

    #[inline]
    pub(super) fn node(&self, key: &[u32], index: usize) -> &Shared<AnyNode> {
        &self.nodes[key[index] as usize].1
    }

    /// Returns the nodes of a state.
    pub(super) fn nodes(&self, key: &[u32]) -> Vec<Shared<AnyNode>> {
        (0..self.scenario.nodes).map(|index| self.node(key, index).clone()).collect()
    }

    /// Returns the messages in flight.
    #[inline]
    pub(super) fn in_flight<'k>(&self, key: &'k [u32]) -> &'k [u32] {
        &key[self.scenario.nodes + SHARED_IDS..]
    }

    /// Returns the index of the timing in a key. The open obligations come just before it.
    #[inline]
    pub(super) fn timing_index(&self) -> usize {
        self.scenario.nodes + 1
    }

    /// Returns what is pending in a state. A timer that the scenario holds back is not.
    pub(super) fn obligations(&self, key: &[u32]) -> Vec<Obligation> {
        let mut actions = Vec::new();
        self.pending(key, &mut actions, &mut Vec::new());
        let mut obligations: Vec<Obligation> =
            actions.into_iter().map(|(node, action)| Obligation::Action(node, action)).collect();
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
        for (node, action) in self.actions(key) {
            for outcome in &*self.outcomes(key[node], action) {
                let (step, next) = self.take(key, (node, action), outcome);
                visit(step, next);
            }
        }
    }

    /// Returns the enabled actions, each with its node.
    pub(super) fn actions(&mut self, key: &[u32]) -> Vec<(usize, RecoveryAction)> {
        let mut deferred = Vec::new();
        let mut actions = Vec::new();
        self.pending(key, &mut actions, &mut deferred);
        if actions.is_empty() {
            self.timeouts(key, &mut actions);
            self.add_repeats(key, &mut actions);
        }
        self.waiting.extend(deferred);
        actions
    }

    /// Like [`steps`](Self::steps), but only reads the tables, and reuses two buffers. `visit`
    /// receives the action and the next state. Returns `None` if an entry is missing or a handler
    /// panics.
    #[inline]
    pub(super) fn cached_steps(
        &self,
        key: &[u32],
        (actions, next): &mut (Vec<NodeAction>, Key),
        mut visit: impl FnMut(NodeAction, &[u32]),
    ) -> Option<()> {
        let mut deferred = Vec::new();
        let (open, timing) = (self.scenario.nodes, self.timing_index());
        actions.clear();
        self.pending(key, actions, &mut deferred);
        if actions.is_empty() {
            (!self.may_repeat(key)).then_some(())?;
            self.timeouts(key, actions);
        }
        for &(node, action) in &*actions {
            if action.fires() && !self.overdue(key).is_empty() {
                return None;
            }
            for outcome in &**self.cached_outcomes(key[node], action)? {
                outcome.panicked.is_none().then_some(())?;
                self.after_step(key, (node, action), outcome, next);
                if let Some(change) = outcome.timers {
                    next[timing] = self.timings.cached_after(key[timing], change)?;
                }
                if let Some(response) = outcome.response {
                    next[open] = self.responses.cached_after(key[open], response)?;
                }
                let has_changed = outcome.node != key[node];
                if self.obsolete.are_flushed {
                    self.cached_flush(next, has_changed.then_some(node), &outcome.messages)?;
                }
                visit((node, action), next);
            }
        }
        deferred.is_empty().then_some(())
    }

    /// Returns the step with one outcome of an action, and the state after it.
    pub(super) fn take(
        &mut self,
        key: &[u32],
        (node, action): NodeAction,
        outcome: &RecoveryOutcome,
    ) -> (WorldStep, Key) {
        let (open, timing) = (self.scenario.nodes, self.timing_index());
        let mut next = Vec::with_capacity(key.len() + outcome.messages.len());
        let mut flushed = Vec::new();
        let mut cut = Vec::new();
        if outcome.panicked.is_none() {
            cut.extend(outcome.messages.iter().filter(|sent| self.is_lost_to_cut(key, **sent)));
            self.after_step(key, (node, action), outcome, &mut next);
            next[timing] = self.timing_after(key, action, outcome.timers);
            if let Some(response) = outcome.response {
                next[open] = self.after_response(key[open], response);
            }
            flushed = self
                .flush(&mut next, |to, message| to == node || outcome.messages.contains(&message));
        }
        let choices = outcome.choices.clone();
        let panicked = outcome.panicked.clone();
        let (before, timers, has_samples) = (key[node], outcome.timers, outcome.has_samples);
        (
            WorldStep {
                node,
                before,
                action,
                choices,
                has_samples,
                timers,
                flushed,
                cut,
                panicked,
            },
            next,
        )
    }

    /// Returns the timing after an action that makes this `change` to the timers.
    #[inline]
    pub(super) fn timing_after(
        &mut self,
        key: &[u32],
        action: RecoveryAction,
        change: Option<u32>,
    ) -> u32 {
        let mut timing = key[self.timing_index()];
        if self.is_repeat(key, action) {
            timing = self.timings.after_waiting(timing);
        }
        let Some(change) = change else { return timing };
        let overdue = if action.fires() { self.overdue(key) } else { Vec::new() };
        self.timings.after(timing, change, &overdue)
    }

    /// Adds the deliveries and restarts that must happen before any timer fires. Adds to `deferred`
    /// the pairs that `waiting` lacks.
    fn pending(&self, key: &[u32], actions: &mut Vec<NodeAction>, deferred: &mut Vec<(u32, u32)>) {
        let mut last = None;
        for &message in self.in_flight(key) {
            let is_next = match (self.scenario.links, last) {
                (_, None) => true,
                // A report that its node refuses must not block the others.
                (Links::Fifo, Some(last)) if self.link(message).1 < FIRST_CLIENT => {
                    self.link(last) != self.link(message)
                }
                (_, Some(last)) => last != message,
            };
            last = Some(message);
            if is_next {
                let (to, from) = self.link(message);
                let deliver = RecoveryAction::Deliver(message);
                // A handler was called only if the node is up, and does not defer the message.
                if from < FIRST_CLIENT
                    && self.call_indices.get(key[to.index()], deliver.code()).is_some()
                {
                    actions.push((to.index(), deliver));
                } else if let Some(action) = self.delivery_action(key, message, deferred) {
                    actions.push(action);
                } else {
                    actions.extend(self.bypass(key, message));
                }
            }
        }
        if self.may_lose_any(key) {
            let sent = self.in_flight(key).iter().map(|&message| (self.link(message), message));
            for ((to, from), message) in sent {
                if from < FIRST_CLIENT && self.node(key, to.index()).up {
                    actions.push((to.index(), RecoveryAction::Lost(message)));
                }
            }
        }
        if self.scenario.restarts_down_nodes() {
            for (index, &node) in key[..self.scenario.nodes].iter().enumerate() {
                if !self.is_up[node as usize] {
                    actions.push((index, RecoveryAction::Restart));
                }
            }
        }
    }

    /// Whether each message may still be lost. On set links, the main search tries which old
    /// messages arrive around a restart. This search does if that one may have run out of restarts.
    #[inline]
    pub(super) fn may_lose_any(&self, key: &[u32]) -> bool {
        let scenario = self.scenario;
        scenario.links == Links::Set
            && scenario.restarts_down_nodes()
            && scenario.faults.restarts < scenario.max_crashes()
            && scenario.allows_implicit_loss()
            && key[..scenario.nodes].iter().any(|node| !self.is_up[*node as usize])
    }

    /// Returns the action that delivers or loses a message now, or `None` if the message waits.
    pub(super) fn delivery_action(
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
            InFlightPayload::Message { .. } if self.defers(key[index], message_id) => {
                let pair = (key[index], message_id);
                deferred.extend((!self.waiting.contains(&pair)).then_some(pair));
                return None;
            }
            InFlightPayload::Message { .. } => true,
            InFlightPayload::Report { input, subject, .. } => {
                let scenario = self.scenario;
                let is_true =
                    scenario.guards_about_allow(input, *subject, self.node(key, subject.index()));
                let may_arrive = || {
                    node.accepts(protocol, *to, input)
                        && scenario.other_guards_allow((input, *subject), *to, &|| self.world(key))
                };
                if is_true && !may_arrive() {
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

    /// Returns the timers that are held back, or those that are not. Each has its position among
    /// all timers and its delay, and then the action that fires it.
    fn timers(&self, key: &[u32], held_back: bool) -> Vec<((usize, Delay), NodeAction)> {
        let mut timers = Vec::with_capacity(if held_back { 0 } else { 4 * self.scenario.nodes });
        let mut position = 0;
        for node in 0..self.scenario.nodes {
            for (index, (timer, delay)) in (0..).zip(&self.node(key, node).timers) {
                if self.is_held_back(key, node, timer) == held_back {
                    timers.push(((position, *delay), (node, RecoveryAction::Timeout(index))));
                }
                position += 1;
            }
        }
        timers
    }

    /// Adds the timers that may fire. Returns whether only an overtake count keeps another from it.
    fn timeouts(&self, key: &[u32], actions: &mut Vec<NodeAction>) -> bool {
        if self.silent_timeouts(key).is_some() {
            return false;
        }

        let (timings, timing) = (&self.timings, key[self.timing_index()]);
        let running = self.timers(key, false);
        if timing == UNTRACKED {
            actions.extend(running.iter().map(|(_, action)| action));
            return false;
        }

        let mut is_forced = false;
        for &(timer, action) in &running {
            if running.iter().any(|(other, _)| timings.is_due_before(timing, *other, timer)) {
                continue;
            }
            if running.iter().any(|(other, _)| timings.is_forced_before(timing, other.0, timer.0)) {
                is_forced = true;
            } else {
                actions.push(action);
            }
        }
        is_forced
    }

    /// Whether overtake counts may rule out a run that the delays allow, in a state in which a timer
    /// can fire. They force an order, or do not see the time that passes before a repeated report.
    pub(super) fn counts_matter(&self, key: &[u32]) -> bool {
        self.timings.has_overtaken(key[self.timing_index()]) && self.timeouts(key, &mut Vec::new())
            || self.has_repeats
                && self.timings.model() == TimerModel::Counted
                && self.may_repeat(key)
    }

    /// Whether a loop with timeouts may be unfair to a timer or a report.
    pub(super) fn may_starve(&self) -> bool {
        self.timings.may_starve() || self.has_repeats
    }

    /// Returns the timers of a zone that may outlast their delay, because they are held back.
    fn overdue(&self, key: &[u32]) -> Vec<(usize, Delay)> {
        if self.timings.model() != TimerModel::Exact || self.scenario.timing_assumptions.is_empty()
        {
            return Vec::new();
        }
        self.timers(key, true).into_iter().map(|(timer, _)| timer).collect()
    }

    /// Whether a timing assumption makes a timer wait for a message that is deferred.
    fn is_held_back(&self, key: &[u32], index: usize, timer: &Value) -> bool {
        let scenario = self.scenario;
        if scenario.timing_assumptions.is_empty()
            || self.in_flight(key).is_empty() && !scenario.has_tcp()
        {
            return false;
        }
        let mut rules = (0..scenario.timing_assumptions.len())
            .filter(|&rule| scenario.is_held_back(rule, timer));
        rules.any(|rule| {
            self.in_flight(key).iter().any(|&message_id| {
                match &self.messages[message_id as usize] {
                    InFlight { to, payload: InFlightPayload::Message { from, message } } => {
                        let flight = InFlightRef::<AnyProtocol> { from: *from, to: *to, message };
                        self.node(key, to.index()).up
                            && scenario.awaits(rule, NodeId::at(index), &flight)
                    }
                    InFlight { payload: InFlightPayload::Report { .. }, .. } => false,
                }
            }) || scenario.has_tcp()
                && scenario.node_ids().any(|owner| {
                    let node = (owner, &self.node(key, owner.index()).state);
                    scenario.awaits_buffered((rule, NodeId::at(index)), node, Buffers::Unread)
                })
        })
    }

    /// Replaces `next` with the state after a step, but with the old timing and obligations.
    #[inline]
    fn after_step(
        &self,
        key: &[u32],
        (node, action): NodeAction,
        outcome: &RecoveryOutcome,
        next: &mut Key,
    ) {
        next.clear();
        next.extend_from_slice(key);
        next[node] = outcome.node;
        // Equal messages on a FIFO link arrive in order, so remove the first. A repeated report is
        // not in flight.
        if let Some(message) = action.message()
            && let Some(position) = self.in_flight(key).iter().position(|other| *other == message)
        {
            let index = self.scenario.nodes + SHARED_IDS + position;
            next[index..key.len() - 1].copy_from_slice(&key[index + 1..]);
            next.pop();
        }
        if !outcome.messages.is_empty() {
            self.enqueue(next, &outcome.messages);
        }
    }

    /// Converts a step to trace steps, followed by its losses to cuts and the deliveries that it flushed.
    pub(super) fn steps_of(&self, taken: &WorldStep) -> impl Iterator<Item = AnyStep> {
        let step = self.step_of(taken.before, taken.action);
        let step = step.map(|step| Step { choices: taken.choices.clone(), ..step });
        let lost = |message: &u32| {
            let InFlight { to, payload } = self.messages[*message as usize].clone();
            let InFlightPayload::Message { from, message } = payload else { return None };
            Some(Step::new(to, Act::Drop { from, message }))
        };
        let losses = taken.cut.iter().filter_map(lost);
        step.into_iter().chain(losses).chain(self.deliveries(&taken.flushed))
    }

    /// Returns the steps that deliver these messages.
    pub(super) fn deliveries(&self, messages: &[u32]) -> impl Iterator<Item = AnyStep> {
        messages.iter().map(|&message| Step::new(self.receiver(message), self.arrival(message)))
    }

    fn arrival(&self, message_id: u32) -> Act<AnyProtocol> {
        match self.messages[message_id as usize].payload.clone() {
            InFlightPayload::Message { from, message } => Act::Deliver { from, message },
            InFlightPayload::Report { client, input, .. } => Act::Input { client, input },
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
            RecoveryAction::Linger(peer) => Act::Timeout(self.linger_timer(peer)),
            RecoveryAction::LoseRest(peer) => Act::Timeout(self.loss_timer(peer)),
        };
        Some(Step::new(*me, act))
    }
}
