//! When a client that [awaits its answers](Protocol::awaited_answers) may send its next request. Searches,
//! simulated runs and the shrinker all follow this rule.
//!
//! A request *reaches* the node that accepts it, and every node to which a reached node sends a message
//! after that. A fault can have lost the request if:
//!
//! - a reached node crashes, or is down when it is reached;
//! - a message between two reached nodes is lost;
//! - a connection of a reached node fails.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use crate::protocol::connections::ConnectionFault;
use crate::protocol::{Act, ClientId, Links, NodeId, Outbox, Protocol, Step};
use crate::scenario::{BudgetUsage, Scenario};
use crate::system::Start;
use crate::system::replay::{step_in_place, without_monitors};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyProtocol, AnyScenario, AnyStep, Value};
use crate::util::lists::map_vec;
use crate::util::vec_map::VecMap;

impl<P: Protocol> Scenario<P> {
    /// Whether a client of a search may have to wait before it sends an input.
    #[inline]
    pub(crate) fn has_waiting_scripts(&self) -> bool {
        self.waits_without_retries() && self.scripts.iter().any(|script| script.inputs.len() > 1)
    }

    /// Whether a search has a fault that can lose a request.
    fn may_lose_requests(&self) -> bool {
        self.max_crashes() > 0
            || self.faults.drops > 0
            || self.links == Links::Set
            || self.has_connections()
    }

    /// Returns the requests that a handler has answered, if clients wait.
    #[inline]
    pub(crate) fn answers_in(&self, out: &Outbox<P>) -> Vec<(ClientId, u32)> {
        if out.events.is_empty() || !self.waits_without_retries() {
            return Vec::new();
        }
        out.events.iter().filter_map(|event| self.answered_by(event)).collect()
    }

    /// Returns whether a step of `prefix` answers a request.
    pub(crate) fn has_answer_in(&self, prefix: &[Step<P>]) -> bool {
        let (starts, steps) = prefix.split_at(initial_step_count(prefix));
        if steps.is_empty() {
            return false;
        }

        let (mut state, mut out) = (Start::of_trace(self, starts).state, self.outbox());
        steps.iter().any(|step| {
            state.take(self, step, &mut out);
            out.events.iter().any(|event| self.answered_by(event).is_some())
        })
    }

    /// Returns the client and the number of the request that an event answers.
    fn answered_by(&self, event: &P::Event) -> Option<(ClientId, u32)> {
        let (protocol, erased): (&dyn Any, &dyn Any) = (&self.protocol, event);
        match (protocol.downcast_ref::<AnyProtocol>(), erased.downcast_ref::<Value>()) {
            (Some(protocol), Some(event)) => protocol.answered_by(event),
            _ => self.protocol.awaited_answers()?(event),
        }
    }
}

/// What happens to a node, as far as it concerns the requests that have reached it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Incident {
    /// It accepts a request of this client.
    Request(ClientId),
    Crash,
    Restart,
    /// A message from this sender is lost on the way to it.
    Loss(NodeId),
    /// Its connection to this peer fails.
    Disconnect(NodeId),
}

impl Incident {
    fn of<P: Protocol>(scenario: &Scenario<P>, act: &Act<P>) -> Option<Incident> {
        match act {
            Act::Input { client, .. } => Some(Incident::Request(*client)),
            Act::Crash => Some(Incident::Crash),
            Act::Restart | Act::Wiped => Some(Incident::Restart),
            Act::Drop { from, .. } => Some(Incident::Loss(*from)),
            Act::Timeout(timer) => Incident::of_connection(scenario.connection_fault(timer)?),
            Act::Deliver { .. } | Act::Duplicate { .. } | Act::Tick => None,
        }
    }

    /// Returns the incident of a fault of the connection to a peer, unless that loses nothing.
    pub(crate) fn of_connection((fault, peer): (ConnectionFault, NodeId)) -> Option<Incident> {
        match fault {
            ConnectionFault::Accept | ConnectionFault::Linger => None,
            ConnectionFault::Reset
            | ConnectionFault::LoseRest
            | ConnectionFault::ResetClosed
            | ConnectionFault::LoseOrphan
            | ConnectionFault::PeerDown
            | ConnectionFault::Refused
            | ConnectionFault::TimedOut => Some(Incident::Disconnect(peer)),
        }
    }
}

/// What a step does to the open requests. It does not depend on them, so the fast search caches it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct RequestEffect {
    node: NodeId,
    incident: Option<Incident>,
    receivers: BTreeSet<NodeId>,
    answers: BTreeSet<(ClientId, u32)>,
}

impl RequestEffect {
    /// Returns the effect of a step whose handler has filled `out`.
    fn of<P: Protocol>(scenario: &Scenario<P>, step: &Step<P>, out: &Outbox<P>) -> RequestEffect {
        RequestEffect {
            node: step.node,
            incident: Incident::of(scenario, &step.act),
            receivers: out.sends.iter().map(|(to, _)| *to).collect(),
            answers: out.events.iter().filter_map(|event| scenario.answered_by(event)).collect(),
        }
    }

    /// Returns the effect of a step in a search, if it can have one there.
    #[inline]
    pub(crate) fn in_search<P: Protocol>(
        scenario: &Scenario<P>,
        step: &Step<P>,
        out: &Outbox<P>,
    ) -> Option<RequestEffect> {
        if !scenario.has_waiting_scripts() {
            return None;
        }

        let mut effect = RequestEffect::of(scenario, step, out);
        // The reached nodes would only add states.
        if !scenario.may_lose_requests() {
            effect.receivers.clear();
        }
        let is_empty = effect.receivers.is_empty() && effect.answers.is_empty();
        (effect.incident.is_some() || !is_empty).then_some(effect)
    }

    pub(crate) fn renamed(&self, names: Names<'_>) -> RequestEffect {
        let incident = self.incident.map(|incident| match incident {
            Incident::Request(client) => Incident::Request(names.client(client)),
            Incident::Crash | Incident::Restart => incident,
            Incident::Loss(from) => Incident::Loss(names.node(from)),
            Incident::Disconnect(peer) => Incident::Disconnect(names.node(peer)),
        });
        let answer = |&(client, number): &(ClientId, u32)| (names.client(client), number);
        RequestEffect {
            node: names.node(self.node),
            incident,
            receivers: names.all(&self.receivers),
            answers: self.answers.iter().map(answer).collect(),
        }
    }
}

/// The new index of each node and of each client, for symmetry reduction.
#[derive(Clone, Copy)]
pub(crate) struct Names<'a> {
    pub(crate) nodes: &'a [u8],
    pub(crate) clients: &'a [u8],
}

impl Names<'_> {
    fn node(self, node: NodeId) -> NodeId {
        NodeId(self.nodes[node.index()])
    }

    fn all(self, nodes: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
        nodes.iter().map(|node| self.node(*node)).collect()
    }

    /// An event may name a client that does not exist.
    fn client(self, client: ClientId) -> ClientId {
        self.clients.get(usize::from(client.0)).map_or(client, |index| ClientId(*index))
    }
}

/// The requests that are not answered, and that no fault can have lost.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct OpenRequests {
    by_client: VecMap<ClientId, OpenRequest>,
    down: BTreeSet<NodeId>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct OpenRequest {
    number: u32,
    reached: BTreeSet<NodeId>,
}

impl OpenRequests {
    /// `number` is that of a new request.
    fn observe(&mut self, node: NodeId, incident: Incident, number: u32) {
        match incident {
            Incident::Request(client) => {
                self.by_client.insert(client, OpenRequest { number, reached: [node].into() });
            }
            Incident::Crash => {
                self.down.insert(node);
                self.lose(|reached| reached.contains(&node));
            }
            Incident::Restart => {
                self.down.remove(&node);
            }
            Incident::Loss(from) => {
                self.lose(|reached| reached.contains(&from) && reached.contains(&node));
            }
            // The request may wait in a buffer for a handshake that began before it.
            Incident::Disconnect(peer) => {
                self.lose(|reached| reached.contains(&node) || reached.contains(&peer));
            }
        }
    }

    fn send(&mut self, from: NodeId, to: NodeId) {
        if self.down.contains(&to) {
            return self.lose(|reached| reached.contains(&from));
        }
        for request in self.by_client.values_mut().filter(|it| it.reached.contains(&from)) {
            request.reached.insert(to);
        }
    }

    /// Applies the messages and the answers of a step.
    fn apply_output(&mut self, effect: &RequestEffect, links: Links) {
        for to in &effect.receivers {
            match links {
                // They lose a message without a step, by never delivering it.
                Links::Set => self.lose(|reached| reached.contains(&effect.node)),
                Links::Fifo | Links::Unordered => self.send(effect.node, *to),
            }
        }
        self.by_client.retain(|client, it| !effect.answers.contains(&(*client, it.number)));
    }

    fn lose(&mut self, is_lost: impl Fn(&BTreeSet<NodeId>) -> bool) {
        self.by_client.retain(|_, request| !is_lost(&request.reached));
    }
}

/// The clients that wait in a state of a search. It is `None` if it would be empty.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) struct WaitingClients(Option<Arc<OpenRequests>>);

impl WaitingClients {
    #[inline]
    pub(crate) fn contains(&self, client: ClientId) -> bool {
        self.0.as_ref().is_some_and(|open| open.by_client.contains_key(&client))
    }

    /// Returns the clients that wait after a step. `usage` includes that step.
    pub(crate) fn after<P: Protocol>(
        &self,
        scenario: &Scenario<P>,
        usage: &BudgetUsage,
        effect: &RequestEffect,
    ) -> WaitingClients {
        let mut open = self.0.as_deref().cloned().unwrap_or_default();
        match effect.incident {
            Some(request @ Incident::Request(client)) => {
                let sent = usage.scripts.get(usize::from(client.0)).copied().unwrap_or(0);
                open.observe(effect.node, request, sent.saturating_sub(1).into());
                // To wait after the last input would only add states.
                if scenario.next_input(client, sent).is_none() {
                    open.by_client.remove(&client);
                }
            }
            Some(fault) => open.observe(effect.node, fault, 0),
            None => {}
        }
        open.apply_output(effect, scenario.links);
        WaitingClients((open != OpenRequests::default()).then(|| Arc::new(open)))
    }

    pub(crate) fn renamed(&self, names: Names<'_>) -> WaitingClients {
        let Some(open) = &self.0 else { return WaitingClients::default() };
        let by_client = open.by_client.iter().map(|(client, OpenRequest { number, reached })| {
            (names.client(*client), OpenRequest { number: *number, reached: names.all(reached) })
        });
        let open = OpenRequests { by_client: by_client.collect(), down: names.all(&open.down) };
        WaitingClients(Some(Arc::new(open)))
    }
}

/// Whether a client must wait, from the weakest demand to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Wait {
    /// Its request is answered, or a fault can have lost it.
    Over,
    /// No fault has hit the request. But it may have met what another fault has left, such as a deposed
    /// leader, or a Byzantine node. Only time can tell that from a slow answer, so a search keeps waiting.
    UntilTimeout,
    Required,
}

/// The open requests of one run, with what a search does not keep.
pub(crate) struct RequestLog {
    open: OpenRequests,
    /// The nodes that have had a fault at any time.
    faulty: BTreeSet<NodeId>,
    /// Messages to them are discarded, so it is not known whether a request has reached one.
    has_byzantine_nodes: bool,
    /// By client: the number of its next request.
    sent: VecMap<ClientId, u32>,
    /// By client: the length of its script, whose numbers start again when it repeats.
    script_lengths: Vec<usize>,
}

impl RequestLog {
    pub(crate) fn new<P: Protocol>(scenario: &Scenario<P>) -> RequestLog {
        RequestLog {
            open: OpenRequests::default(),
            faulty: BTreeSet::new(),
            has_byzantine_nodes: scenario.node_ids().any(|node| scenario.is_byzantine_node(node)),
            sent: VecMap::new(),
            script_lengths: map_vec(
                &scenario.scripts[..scenario.scripted_clients().into()],
                |it| it.inputs.len(),
            ),
        }
    }

    pub(crate) fn observe(&mut self, node: NodeId, incident: Incident) {
        let mut number = 0;
        match incident {
            Incident::Request(client) => {
                let sent = self.sent.get_or_default(client);
                number = std::mem::replace(sent, *sent + 1);
                if self.script_lengths.get(usize::from(client.0)) == Some(&(*sent as usize)) {
                    *sent = 0;
                }
            }
            Incident::Restart => {}
            Incident::Crash => self.faulty.extend([node]),
            Incident::Loss(peer) | Incident::Disconnect(peer) => self.faulty.extend([node, peer]),
        }
        self.open.observe(node, incident, number);
    }

    pub(crate) fn send(&mut self, from: NodeId, to: NodeId) {
        self.open.send(from, to);
    }

    pub(crate) fn wait(&self, client: ClientId) -> Wait {
        let Some(OpenRequest { reached, .. }) = self.open.by_client.get(&client) else {
            return Wait::Over;
        };
        // A node that handles a request alone has accepted it after its own faults.
        let meets_fault = reached.len() > 1 && !reached.is_disjoint(&self.faulty);
        if meets_fault || self.has_byzantine_nodes { Wait::UntilTimeout } else { Wait::Required }
    }
}

/// An input that its client has sent without an answer to its last one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct GiveUp {
    /// Its index in the trace.
    pub(crate) step: usize,
    /// The wait that it has ended.
    pub(crate) wait: Wait,
}

/// Returns where waiting clients give up in a trace, apart from the scenario's prefix.
pub(crate) fn give_ups(scenario: &AnyScenario, trace: &[AnyStep]) -> Vec<GiveUp> {
    if !scenario.waits_without_retries() {
        return Vec::new();
    }
    let prefix = scenario.prefix.as_ref().map_or(&[][..], |(_, steps)| steps);
    let scripted = if trace.starts_with(prefix) { prefix.len() } else { 0 };
    let scenario = &without_monitors(scenario);
    let (mut state, mut out) = (Start::of_trace(scenario, trace).state, scenario.outbox());
    let mut log = RequestLog::new(scenario);
    let mut unanswered = VecMap::new();
    let mut found = Vec::new();

    for (index, step) in trace.iter().enumerate().skip(initial_step_count(trace)) {
        if let Act::Input { client, .. } = step.act {
            let number = log.sent.get(&client).copied().unwrap_or(0);
            if unanswered.insert(client, number).is_some() && index >= scripted {
                found.push(GiveUp { step: index, wait: log.wait(client) });
            }
        }
        if step_in_place(scenario, &mut state, step, &mut out).is_err() {
            break;
        }

        let effect = RequestEffect::of(scenario, step, &out);
        if let Some(incident) = effect.incident {
            log.observe(step.node, incident);
        }
        log.open.apply_output(&effect, scenario.links);
        unanswered.retain(|client, number| !effect.answers.contains(&(*client, *number)));
    }
    found
}

/// Returns the strongest demand to wait that a client of a trace has ignored.
pub(crate) fn ignored_wait(scenario: &AnyScenario, trace: &[AnyStep]) -> Wait {
    give_ups(scenario, trace).iter().map(|it| it.wait).max().unwrap_or(Wait::Over)
}
