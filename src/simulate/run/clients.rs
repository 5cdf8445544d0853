//! The clients of a run: when they send, retry and give up requests.

use std::collections::BTreeMap;

use crate::protocol::{ClientId, Node, NodeId, Span};
use crate::scenario::To;
use crate::scenario::clients::ClientRule;
use crate::simulate::plan::idle::SHORTEST_GAP;
use crate::simulate::run::event_queue::SimEvent;
use crate::simulate::run::random_clients::RandomClients;
use crate::simulate::run::sessions::Sessions;
use crate::simulate::run::{PreparedScenario, Run};
use crate::simulate::{Plan, RunKey};
use crate::system::Unaccepted;
use crate::system::untyped::numbered_cluster::{AnyRequest, ClusterEvent, RecordLevel};
use crate::system::untyped::{AnyScenario, Value};
use crate::system::waiting::RequestLog;
use crate::util::random::{below, chance, exponential};

/// The maximum mean think time after faults stop.
pub(super) const HEALED_THINK: Span = Span::millis(200);
/// That mean also fits this many times into the time for the progress goal.
const THINKS_PER_DEADLINE: u64 = 100;

/// The most generated requests in one burst.
const MAX_GENERATED_BURST: u32 = 64;

/// Returns the maximum mean think time after faults stop.
pub(super) fn healed_think(scenario: &AnyScenario) -> Span {
    match scenario.has_eager_clients() {
        true => HEALED_THINK.min(scenario.simulation.progress_timeout() / THINKS_PER_DEADLINE),
        false => HEALED_THINK,
    }
}

/// By client and number: the target and the input that were last offered for a request.
pub(crate) type GeneratedRequests = BTreeMap<(ClientId, u32), (To, Value)>;

impl PreparedScenario<'_> {
    /// Repeats a run, and returns the requests of the clients that have no script.
    pub(in crate::simulate) fn generated_requests(
        &self,
        plan: &Plan,
        key: RunKey,
        only: &str,
    ) -> GeneratedRequests {
        let mut cluster =
            self.clusters.create(key.streams(), Some(only), RecordLevel::Nothing, None);
        let mut run = Run::new(self, &mut *cluster, plan, key, Some(only));
        run.clients.generated = Some(GeneratedRequests::new());
        run.execute();
        run.clients.generated.take().unwrap_or_default()
    }
}

/// The clients of a run.
pub(super) struct Clients {
    pub(super) rule: ClientRule,
    pub(super) cursors: Vec<ClientCursor>,
    /// Their sessions, unless the workload is plain.
    pub(super) sessions: Option<Sessions>,
    /// Their inputs, if those come from a strategy.
    pub(super) random: Option<RandomClients>,
    /// The requests that come from no script, if they are recorded.
    pub(super) generated: Option<GeneratedRequests>,
    /// The nodes that would accept the current request.
    pub(super) acceptors: Vec<NodeId>,
    pub(super) unaccepted: Unaccepted,
    /// Their open requests, if they wait and never retry.
    pub(super) log: Option<RequestLog>,
    /// Whether they may send bursts.
    has_uneven_load: bool,
    healed_think: Span,
}

impl Clients {
    pub(super) fn new(prepared: &PreparedScenario<'_>, plan: &Plan, key: RunKey) -> Clients {
        let scenario = prepared.scenario;
        let config = &scenario.simulation;
        let sessions = Sessions::new(config, plan, key.streams());
        let random = RandomClients::new(scenario, plan, key.streams());
        let count = match (&sessions, &random) {
            (Some(sessions), _) => sessions.client_count(),
            (_, Some(random)) => random.client_count(),
            _ if config.generates_requests() => usize::from(plan.workload.clients),
            _ => scenario.scripts.len(),
        };
        Clients {
            rule: scenario.client_rule(),
            cursors: vec![ClientCursor::default(); count],
            sessions,
            random,
            generated: None,
            acceptors: Vec::new(),
            unaccepted: Unaccepted::of_simulation(scenario),
            log: scenario.waits_without_retries().then(|| RequestLog::new(scenario)),
            has_uneven_load: scenario.profile().has_uneven_load,
            healed_think: prepared.healed_think,
        }
    }

    /// Called after a tick, which may change what an input guard allows.
    pub(super) fn forget_refusals(&mut self) {
        self.cursors.iter_mut().for_each(|cursor| cursor.refused = None);
    }
}

/// The state of a client.
#[derive(Clone, Copy, Default)]
pub(in crate::simulate) struct ClientCursor {
    /// The index of its current request.
    pub(in crate::simulate) request: u32,
    /// When a node last accepted the request, if one has.
    pub(super) accepted_at: Option<u64>,
    /// The number of [losses](Run::losses) at that time.
    pub(super) losses: u64,
    /// Whether it has run out of requests.
    is_done: bool,
    /// The last request that no node would accept, and the number of steps at that time.
    refused: Option<(u32, u64)>,
    /// The number of requests that it has given up.
    given_up: u8,
    /// The sequence number of its current `SimEvent::Request` event. Others are stale.
    pub(in crate::simulate) scheduled: u64,
}

/// How far a client has come in a trace that a run continues.
#[derive(Clone, Copy, Default)]
pub(crate) struct ClientPosition {
    pub(crate) request: u32,
    /// Whether a node has accepted that request, and none has answered it.
    pub(crate) is_open: bool,
}

impl Run<'_> {
    pub(super) fn resume_client(&mut self, client: ClientId, position: ClientPosition) {
        let ClientPosition { request, is_open } = position;
        let cursor = &mut self.clients.cursors[usize::from(client.0)];
        if self.clients.random.as_ref().is_some_and(|it| it.inputs.has_client(client)) {
            // A retry would be another input, so the client gives the open request up.
            if is_open && self.clients.rule == ClientRule::Retries {
                cursor.request = request + 1;
                return self.think(client);
            }
        }
        match &mut self.clients.sessions {
            // A session would sample another operation for an open request. It gives that up if it may.
            Some(_) if is_open && self.clients.rule == ClientRule::Waits => return,
            Some(sessions) => sessions.skip_to(client, request + u32::from(is_open)),
            None => (cursor.request, cursor.accepted_at) = (request, is_open.then_some(self.now)),
        }
        self.think(client);
    }

    /// Whether the clients have found that they have no further request. The reports of a failure
    /// detector are no requests.
    pub(super) fn are_clients_done(&self) -> bool {
        if let Some(sessions) = &self.clients.sessions {
            return sessions.are_done();
        }
        let cursors = &self.clients.cursors;
        let has_no_request = |client: usize| cursors[client].is_done || self.is_detector(client);
        cursors.iter().any(|cursor| cursor.is_done) && (0..cursors.len()).all(has_no_request)
    }

    /// Whether a client's script only reports that nodes are down.
    fn is_detector(&self, client: usize) -> bool {
        let (scenario, nodes) = (self.scenario, self.cluster.world(&[]).nodes);
        let is_report = |input| {
            scenario.node_ids().zip(&nodes).any(|(subject, node)| {
                scenario.is_report(input, subject, &Node { up: false, ..Node::clone(node) })
            })
        };
        let script = scenario.scripts.get(client);
        !scenario.simulation.generates_requests()
            && script.is_some_and(|script| script.inputs.iter().all(|(_, input)| is_report(input)))
    }

    /// Called when faults stop.
    pub(super) fn wake_clients(&mut self) {
        for client in (0..self.clients.cursors.len()).map(|index| ClientId(index as u8)) {
            if !self.scenario.has_eager_clients() {
                self.think(client);
            } else if self.clients.sessions.as_ref().is_none_or(|it| it.may_ask(self.plan, client))
            {
                self.schedule(client, self.now);
            }
        }
    }

    /// Schedules the client's next request after a random think time.
    pub(super) fn think(&mut self, client: ClientId) {
        if self.clients.sessions.is_some() {
            return self.think_in_session(client);
        }
        let is_retry = self.clients.cursors[usize::from(client.0)].accepted_at.is_some()
            && self.clients.rule != ClientRule::Continues;
        let mean = if is_retry { self.retry_time() } else { self.plan.workload.think };
        let mean = self.cap_think_time(mean);
        let pause = exponential(&mut self.stream, mean.as_micros()).max(1);
        self.schedule(client, self.end_of_think_time(pause));
    }

    /// Returns when a think time of `pause` microseconds ends. An idle gap ends shortly before the
    /// fault phase does, so that even a shortened run has a request after all its time has passed.
    pub(super) fn end_of_think_time(&self, pause: u64) -> u64 {
        let end = self.now + pause;
        if !self.traits.has_idle_gaps {
            return end;
        }
        let last = self.faults.end.saturating_sub(SHORTEST_GAP).as_micros();
        if self.now < last { end.min(last) } else { end }
    }

    /// Returns the mean time until a retry. An idle gap comes only before a new request.
    pub(super) fn retry_time(&self) -> Span {
        if self.traits.has_idle_gaps { Span::seconds(1) } else { self.plan.workload.think }
    }

    /// Returns `span`, capped after faults stop. The cap grows with an extended recovery phase.
    pub(super) fn cap_think_time(&self, span: Span) -> Span {
        if self.in_fault_phase {
            return span;
        }
        span.min(self.clients.healed_think * self.deadline.slowdown())
    }

    /// Schedules the client's next action, replacing the previous one.
    pub(super) fn schedule(&mut self, client: ClientId, at: u64) {
        let scheduled = self.queue.next_seq();
        self.clients.cursors[usize::from(client.0)].scheduled = scheduled;
        self.queue.push_with_seq(at, scheduled, SimEvent::Request(client));
    }

    /// Sends the client's request if a node accepts it, and schedules the next attempt.
    pub(super) fn send_request(&mut self, client: ClientId) {
        if self.clients.sessions.is_some() {
            return self.on_session_event(client);
        }
        if let Some(since) = self.clients.cursors[usize::from(client.0)].accepted_at
            && self.clients.rule == ClientRule::Waits
        {
            if !self.is_overdue(client, since) {
                return self.think(client);
            }
            self.metrics.on_give_up(client, self.now);
            self.clients.cursors[usize::from(client.0)].accepted_at = None;
            self.next_request(client);
        }
        let request = self.current_request(client);
        if !self.find_acceptors(client, request) {
            self.clients.cursors[usize::from(client.0)].is_done = true;
            return;
        }
        self.metrics.on_request(client, self.now);
        self.think(client);
        if let Some(node) = self.pick_acceptor() {
            let before = self.clients.cursors[usize::from(client.0)].accepted_at.replace(self.now);
            if before.is_none() || self.clients.rule == ClientRule::Continues {
                self.accept_request(client);
            }
            if self.clients.rule == ClientRule::Continues {
                self.next_request(client);
            }
            self.deliver_request(client, node);
            if self.continues_burst(client, node) {
                self.schedule(client, self.now + 1);
            } else if self.traits.has_idle_gaps {
                // Only now is it known whether a retry comes next.
                self.think(client);
            }
            if !self.output.outside_constraint {
                self.count_accepted(client, request + 1);
            }
        }
    }

    /// Records that nodes have accepted the first `count` requests of a client.
    pub(super) fn count_accepted(&mut self, client: ClientId, count: u32) {
        let (Clients { unaccepted, random, .. }, count) = (&mut self.clients, count as usize);
        match random.as_ref().filter(|it| it.inputs.has_client(client)) {
            Some(random) => unaccepted.accept_random(&random.inputs, count),
            None => unaccepted.accept(self.scenario, client.0.into(), count),
        }
    }

    /// Returns whether the client sends its next request at once. It must not be waiting for an
    /// answer, and a burst ends with its script.
    fn continues_burst(&self, client: ClientId, node: NodeId) -> bool {
        let next = self.clients.cursors[usize::from(client.0)].request;
        self.clients.has_uneven_load
            && self.clients.rule == ClientRule::Continues
            && next > 0
            && !(next.is_multiple_of(MAX_GENERATED_BURST) && self.scenario.generates_requests())
            && self.cluster.collects_burst(node)
    }

    /// Lists the nodes that accept a request. Returns `false` if the client has no such request.
    fn find_acceptors(&mut self, client: ClientId, request: u32) -> bool {
        if self.clients.random.as_ref().is_some_and(|it| it.inputs.has_client(client)) {
            return self.find_random_input(client, request);
        }
        let cursor = &self.clients.cursors[usize::from(client.0)];
        let attempt = Some((request, self.outcome.tally.steps));
        // Only a step changes a node, but a message can be lost without one.
        if cursor.refused == attempt && !self.scenario.guard_reads_messages() {
            self.clients.acceptors.clear();
            return true;
        }

        self.clients.acceptors.clear();
        let exists = if self.scenario.simulation.generates_requests() {
            self.generate_request(AnyRequest::Next(client, request))
        } else if let Some((to, input)) = self.scenario.next_input(client, request as u16) {
            self.cluster.offer(*to, input, &mut self.clients.acceptors);
            true
        } else {
            false
        };
        let is_refused = exists && self.clients.acceptors.is_empty();
        self.clients.cursors[usize::from(client.0)].refused =
            if is_refused { attempt } else { None };
        exists
    }

    /// Like [`find_acceptors`](Self::find_acceptors), for a request that the scenario's function makes.
    pub(super) fn generate_request(&mut self, request: AnyRequest) -> bool {
        if let Some(generated) = &mut self.clients.generated {
            let (protocol, config) = (&self.scenario.protocol, &self.scenario.simulation);
            let id = match request {
                AnyRequest::Next(client, number) => (client, number),
                AnyRequest::Sampled(operation) => (operation.client, operation.number),
            };
            let made = match (request, &config.operations) {
                (AnyRequest::Sampled(operation), Some(all)) => (all.request)(protocol, &operation),
                _ => config.request.and_then(|make| make(protocol, id.0, id.1)),
            };
            generated.extend(made.map(|made| (id, made)));
        }
        self.cluster.generate_request(request, &mut self.clients.acceptors)
    }

    /// Called before a node gets a request that is no retry.
    pub(super) fn accept_request(&mut self, client: ClientId) {
        self.clients.cursors[usize::from(client.0)].losses = self.losses();
    }

    /// Picks a random node among those that accept the current request and are not paused.
    pub(super) fn pick_acceptor(&mut self) -> Option<NodeId> {
        let nodes = &self.nodes;
        self.clients.acceptors.retain(|node| nodes[node.index()].paused == 0);
        let count = self.clients.acceptors.len() as u64;
        (count > 0).then(|| self.clients.acceptors[below(&mut self.stream, count) as usize])
    }

    /// Delivers the client's request to `node`.
    pub(super) fn deliver_request(&mut self, client: ClientId, node: NodeId) {
        self.outcome.tally.requests += 1;
        if let Some(random) = &mut self.clients.random {
            random.record(client);
        }
        self.step(node, ClusterEvent::Input(client));
    }

    /// Advances the client to its next request. A repeating client wraps around its script.
    fn next_request(&mut self, client: ClientId) {
        let next = self.clients.cursors[usize::from(client.0)].request + 1;
        self.clients.cursors[usize::from(client.0)].request = self.position(client, next);
        self.clients.unaccepted.release(self.scenario, client.0.into(), next as usize);
    }

    /// Returns the index by which a client knows its request with this number.
    pub(super) fn position(&self, client: ClientId, number: u32) -> u32 {
        let is_random = self.clients.random.as_ref().is_some_and(|it| it.inputs.has_client(client));
        self.scenario.script_position(client, number, self.plan.workload.repeats && !is_random)
    }

    /// Returns the index of the request to send. The client may first give up one that was accepted
    /// but not answered.
    fn current_request(&mut self, client: ClientId) -> u32 {
        let cursor = &mut self.clients.cursors[usize::from(client.0)];
        let waits = cursor.accepted_at.is_some() && self.clients.rule != ClientRule::Continues;
        if waits
            && cursor.given_up < self.plan.workload.gives_up
            && chance(&mut self.stream, 100_000)
        {
            self.metrics.on_give_up(client, self.now);
            cursor.given_up += 1;
            cursor.accepted_at = None;
            self.next_request(client);
        }
        self.clients.cursors[usize::from(client.0)].request
    }

    /// Advances the clients whose requests were answered in the last step.
    pub(super) fn handle_responses(&mut self) {
        let mut answers = std::mem::take(&mut self.output.answers);
        for (client, request) in answers.drain(..) {
            if self.clients.sessions.is_some() {
                self.on_session_response(client, request);
            } else if self.clients.rule != ClientRule::Continues
                && let request = self.position(client, request)
                && let Some(cursor) = self.clients.cursors.get_mut(usize::from(client.0))
                && cursor.request == request
            {
                cursor.accepted_at = None;
                self.next_request(client);
                self.metrics.on_response(client, self.now);
                self.cluster.record_answer(client);
                if self.traits.has_idle_gaps {
                    self.think(client);
                }
            }
        }
        self.output.answers = answers;
    }
}
