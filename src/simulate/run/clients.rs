//! The clients of a run: when they send, retry and give up requests.

use crate::protocol::time::Span;
use crate::protocol::{ClientId, NodeId};
use crate::random::{below, chance, exponential};
use crate::simulate::run::Run;
use crate::simulate::run::agenda::Due;
use crate::system::untyped::numbered_cluster::{AnyRequest, ClusterEvent};

/// The maximum mean think time after faults stop.
const HEALED_THINK: Span = Span::millis(200);

/// The state of a client.
#[derive(Clone, Copy, Default)]
pub(in crate::simulate) struct ClientCursor {
    /// The index of its current request.
    pub(in crate::simulate) request: u32,
    /// Whether a node has accepted the request.
    taken: bool,
    /// The number of requests that it has given up.
    given_up: u8,
    /// The sequence number of its current `Due::Ask` event. Others are stale.
    pub(in crate::simulate) scheduled: u64,
}

impl Run<'_> {
    /// Schedules the client's next request after a random think time.
    pub(in crate::simulate) fn think(&mut self, client: ClientId) {
        if self.sessions.is_some() {
            return self.think_in_session(client);
        }
        let mean = self.pace(self.plan.workload.think);
        let pause = exponential(&mut self.stream, mean.as_micros()).max(1);
        self.schedule(client, self.now + pause);
    }

    /// Returns `span`, capped at `HEALED_THINK` after faults stop.
    pub(in crate::simulate) fn pace(&self, span: Span) -> Span {
        if self.in_fault_phase { span } else { span.min(HEALED_THINK) }
    }

    /// Schedules the client's next action, replacing the previous one.
    pub(in crate::simulate) fn schedule(&mut self, client: ClientId, at: u64) {
        let scheduled = self.agenda.take_number();
        self.asked[usize::from(client.0)].scheduled = scheduled;
        self.agenda.put_as(at, scheduled, Due::Ask(client));
    }

    /// Sends the client's request if a node accepts it, and schedules the next attempt.
    pub(in crate::simulate) fn ask(&mut self, client: ClientId) {
        if self.sessions.is_some() {
            return self.ask_in_session(client);
        }
        let asking = self.asking(client);
        if !self.cluster.ask(AnyRequest::Next(client, asking), &mut self.acceptors) {
            return;
        }
        self.gauge.asks(client, self.now);
        self.think(client);
        if let Some(node) = self.pick_acceptor() {
            self.asked[usize::from(client.0)].taken = true;
            if self.scenario.storm.answered.is_none() {
                self.next_request(client);
            }
            self.take_request(client, node);
        }
    }

    /// Picks a random node among those that accept the current request and are not paused.
    pub(in crate::simulate) fn pick_acceptor(&mut self) -> Option<NodeId> {
        let nodes = &self.nodes;
        self.acceptors.retain(|node| nodes[node.index()].paused == 0);
        let many = self.acceptors.len() as u64;
        (many > 0).then(|| self.acceptors[below(&mut self.stream, many) as usize])
    }

    /// Delivers the client's request to `node`.
    pub(in crate::simulate) fn take_request(&mut self, client: ClientId, node: NodeId) {
        self.outcome.tally.requests += 1;
        self.step(node, ClusterEvent::Input(client));
    }

    /// Advances the client to its next request. A repeating client wraps around its script.
    fn next_request(&mut self, client: ClientId) {
        let asking = &mut self.asked[usize::from(client.0)];
        asking.request += 1;
        if self.plan.workload.repeats
            && let Some(lane) = self.scenario.lanes.get(usize::from(client.0))
            && asking.request as usize >= lane.inputs.len()
        {
            asking.request = 0;
        }
    }

    /// Returns the index of the request to send. The client may first give up one that was accepted
    /// but not answered.
    fn asking(&mut self, client: ClientId) -> u32 {
        let asking = &mut self.asked[usize::from(client.0)];
        let waits = asking.taken && self.scenario.storm.answered.is_some();
        if waits
            && asking.given_up < self.plan.workload.gives_up
            && chance(&mut self.stream, 100_000)
        {
            self.gauge.gives_up(client, self.now);
            asking.given_up += 1;
            asking.taken = false;
            self.next_request(client);
        }
        self.asked[usize::from(client.0)].request
    }

    /// Advances the clients whose requests were answered in the last step.
    pub(in crate::simulate) fn note_answers(&mut self) {
        let mut answers = std::mem::take(&mut self.output.answers);
        for (client, request) in answers.drain(..) {
            if self.sessions.is_some() {
                self.note_answer_in_session(client, request);
            } else if let Some(asking) = self.asked.get_mut(usize::from(client.0))
                && asking.request == request
            {
                asking.taken = false;
                self.next_request(client);
                self.gauge.answers(client, self.now);
            }
        }
        self.output.answers = answers;
    }
}
