//! Clients for workloads with keys, operations, retries or open-loop arrivals.
//!
//! Each outstanding request has its own session, which the model sees as a client. In a closed
//! loop, a client has one session and starts its think time when a request completes. In an open
//! loop it has several, and arriving requests queue for the next free one.

use std::collections::VecDeque;

use rand_chacha::ChaCha8Rng;

use crate::protocol::{ClientId, Span};
use crate::scenario::clients::ClientRule;
use crate::scenario::{Operations, SampledOperation, SimulationConfig};
use crate::simulate::plan::Plan;
use crate::simulate::plan::weighted::WeightedIndex;
use crate::simulate::plan::workload::{Arrivals, Keys, Retries};
use crate::simulate::run::Run;
use crate::simulate::run::clients::HEALED_THINK;
use crate::system::untyped::AnyProtocol;
use crate::system::untyped::numbered_cluster::AnyRequest;
use crate::util::random::{Purpose, chance, exponential, stream};

/// The sessions of a run and their random distributions.
pub(in crate::simulate) struct Sessions {
    stream: ChaCha8Rng,
    keys: WeightedIndex,
    /// The weights of the operations.
    mix: WeightedIndex,
    /// The sessions, grouped by client.
    sessions: Vec<Session>,
    /// The arrival times of each client's queued requests, in an open loop.
    queues: Vec<VecDeque<u64>>,
}

/// A session, which has at most one outstanding request.
#[derive(Clone, Default)]
struct Session {
    /// The number of its request, from 0.
    number: u32,
    /// Its request, if it has one.
    request: Option<OpenRequest>,
    /// The arrival time of the request that it is about to send, in an open loop.
    arrived: Option<u64>,
    /// The number of requests that it has given up.
    given_up: u8,
    /// Whether it has a request, or is about to have one.
    busy: bool,
    /// Whether it has run out of requests.
    done: bool,
}

/// An outstanding request.
#[derive(Clone, Copy)]
struct OpenRequest {
    operation: &'static str,
    key: u32,
    /// The number of attempts.
    tries: u32,
    /// When a node first accepted it.
    accepted_at: Option<u64>,
}

impl Sessions {
    /// Creates the sessions of a run, or returns `None` if the workload is plain.
    pub(in crate::simulate) fn new(
        config: &SimulationConfig<AnyProtocol>,
        plan: &Plan,
        (seed, run): (u64, u64),
    ) -> Option<Sessions> {
        let workload = &plan.workload;
        let operations = config.operations.as_ref();
        if !config.generates_requests() || operations.is_none() && workload.is_plain() {
            return None;
        }
        let all = operations.map_or(1, |operations| operations.keys);
        let weight = |name: &&str| {
            if workload.mix.is_empty() {
                1
            } else {
                workload.mix.get(*name).map_or(0, |weight| u64::from(*weight))
            }
        };
        let names = operations.map_or(&[][..], |operations| operations.names);
        Some(Sessions {
            stream: stream(seed, run, Purpose::Workload),
            keys: WeightedIndex::of_keys(workload.keys.unwrap_or(Keys::Uniform { of: all })),
            mix: WeightedIndex::new(names.iter().map(weight)),
            sessions: vec![Session::default(); workload.sessions()],
            queues: match workload.arrivals {
                Some(_) => vec![VecDeque::new(); usize::from(workload.clients)],
                None => Vec::new(),
            },
        })
    }

    /// Returns the number of client ids in use: the sessions, then one arrival queue per client.
    pub(in crate::simulate) fn client_count(&self) -> usize {
        self.sessions.len() + self.queues.len()
    }

    /// Sets the number of a session's next request.
    pub(super) fn skip_to(&mut self, client: ClientId, number: u32) {
        self.sessions[usize::from(client.0)].number = number;
    }

    pub(super) fn are_done(&self) -> bool {
        self.sessions.iter().all(|session| session.done)
    }

    /// Returns whether a session or an arrival queue may act at any time. A retry keeps the schedule
    /// that a written plan gives it.
    pub(super) fn may_ask(&self, plan: &Plan, client: ClientId) -> bool {
        match self.sessions.get(usize::from(client.0)) {
            Some(Session { request: Some(_), .. }) => plan.workload.retries.is_none(),
            Some(session) => plan.workload.arrivals.is_none() && !session.done,
            None => true,
        }
    }

    /// Returns the queue that `client` stands for, or `None` if it is a session.
    fn queue(&self, client: ClientId) -> Option<usize> {
        usize::from(client.0).checked_sub(self.sessions.len())
    }

    /// Returns the queue that a session serves.
    fn queue_of(&self, session: usize) -> usize {
        session * self.queues.len() / self.sessions.len()
    }

    /// Gives a session a random request.
    fn request(&mut self, session: usize, operations: Option<&Operations<AnyProtocol>>) {
        let mut operation = "";
        let mut key = 0;
        if let Some(operations) = operations {
            key = self.keys.sample(&mut self.stream) as u32;
            let index = self.mix.sample(&mut self.stream);
            operation = operations.names.get(index).copied().unwrap_or("");
        }
        let request = OpenRequest { operation, key, tries: 0, accepted_at: None };
        let session = &mut self.sessions[session];
        session.request = Some(request);
        session.busy = true;
    }
}

impl Session {
    /// Ends the current request, whether answered or given up.
    fn end_request(&mut self) -> Option<OpenRequest> {
        self.number += 1;
        self.request.take()
    }
}

impl Run<'_> {
    fn sessions(&mut self) -> &mut Sessions {
        self.clients.sessions.as_mut().expect("the workload has sessions")
    }

    /// Schedules an idle client or an arrival queue, at the start of the run and when faults stop.
    pub(super) fn think_in_session(&mut self, client: ClientId) {
        let closed = self.plan.workload.arrivals.is_none();
        if self.sessions().queue(client).is_some() {
            self.await_arrival(client);
        } else if closed && self.sessions().sessions[usize::from(client.0)].request.is_none() {
            self.schedule_next(client);
        }
    }

    /// Samples an exponential delay. The mean is capped after faults stop.
    fn sample_pause(&mut self, mean: Span) -> u64 {
        let mean = self.cap_think_time(mean);
        exponential(&mut self.sessions().stream, mean.as_micros()).max(1)
    }

    /// Schedules the next request of a closed-loop client.
    fn schedule_next(&mut self, client: ClientId) {
        let pause = self.sample_pause(self.plan.workload.think);
        self.schedule(client, self.end_of_think_time(pause));
    }

    /// Schedules the next arrival at an open-loop client.
    fn await_arrival(&mut self, client: ClientId) {
        let pause = match self.plan.workload.arrivals {
            Some(Arrivals::Poisson { every, .. }) => self.sample_pause(every),
            Some(Arrivals::Constant { every, .. }) => self.cap_think_time(every).as_micros(),
            None => return,
        };
        self.schedule(client, self.now + pause);
    }

    /// Handles a due event of a session or an arrival queue.
    pub(super) fn on_session_event(&mut self, client: ClientId) {
        if let Some(queue) = self.sessions().queue(client) {
            let now = self.now;
            let sessions = self.sessions();
            sessions.queues[queue].push_back(now);
            let per_client = sessions.sessions.len() / sessions.queues.len();
            let range = queue * per_client..(queue + 1) * per_client;
            if range.clone().all(|session| sessions.sessions[session].done) {
                return;
            }
            self.await_arrival(client);
            for session in range {
                self.take_next(session);
            }
            return;
        }
        let session = usize::from(client.0);
        if let Some(OpenRequest { accepted_at: Some(since), .. }) =
            self.sessions().sessions[session].request
            && self.clients.rule == ClientRule::Waits
        {
            if !self.is_overdue(client, since) {
                let next = self.next_try(session);
                return self.schedule(client, next);
            }
            self.metrics.on_give_up(client, self.now);
            return self.complete_request(session);
        }
        if self.try_give_up(session) && self.plan.workload.arrivals.is_some() {
            return self.free_session(session);
        }
        let operations = self.scenario.simulation.operations.as_ref();
        if self.sessions().sessions[session].request.is_none() {
            self.sessions().request(session, operations);
        }
        self.send_in_session(client);
    }

    /// Gives the next queued request to a session, if it is free.
    fn take_next(&mut self, session: usize) {
        let sessions = self.clients.sessions.as_mut().expect("the workload has sessions");
        let queue = sessions.queue_of(session);
        let state = &mut sessions.sessions[session];
        if state.busy || state.done || sessions.queues[queue].is_empty() {
            return;
        }
        state.busy = true;
        state.arrived = sessions.queues[queue].pop_front();
        // Not immediately: the step that freed the session may still be in progress.
        self.schedule(ClientId(session as u8), self.now + 1);
    }

    /// Gives up an accepted but unanswered request if it is time to. Returns whether the session is
    /// left without a request.
    fn try_give_up(&mut self, session: usize) -> bool {
        let now = self.now;
        let workload = &self.plan.workload;
        let sessions = self.clients.sessions.as_mut().expect("the workload has sessions");
        let state = &mut sessions.sessions[session];
        let Some(OpenRequest { accepted_at: Some(since), .. }) = state.request else {
            return false;
        };
        if state.given_up >= workload.gives_up {
            return false;
        }
        let abandoned = match (workload.retries, workload.waits) {
            (_, Some(waits)) if now >= since + waits.as_micros() => true,
            (Some(Retries::Anew(_)), _) => {
                state.given_up += 1;
                self.metrics.on_give_up(ClientId(session as u8), now);
                // Retry the same operation under a new number.
                let retry =
                    state.end_request().map(|request| OpenRequest { accepted_at: None, ..request });
                state.request = retry;
                return false;
            }
            (_, Some(_)) => false,
            (_, None) => chance(&mut sessions.stream, 100_000),
        };
        if abandoned {
            self.metrics.on_give_up(ClientId(session as u8), now);
            state.given_up += 1;
            state.end_request();
        }
        abandoned
    }

    /// Sends a session's request and schedules the retry.
    fn send_in_session(&mut self, client: ClientId) {
        let session = usize::from(client.0);
        if !self.build_request(client) {
            let state = &mut self.sessions().sessions[session];
            state.request = None;
            state.done = true;
            return;
        }
        let now = self.now;
        let queued_at = self.sessions().sessions[session].arrived.take().unwrap_or(now);
        self.metrics.on_queued_request(client, queued_at, now);
        let node = self.pick_acceptor();
        let state = &mut self.sessions().sessions[session];
        let is_retry = state.request.is_some_and(|request| request.accepted_at.is_some());
        if let Some(request) = &mut state.request {
            request.tries += 1;
            request.accepted_at = request.accepted_at.or(node.map(|_| now));
        }
        let next = self.next_try(session);
        self.schedule(client, next);
        let Some(node) = node else { return };
        if !is_retry {
            self.accept_request(client);
        }
        if self.clients.rule == ClientRule::Continues {
            self.complete_request(session);
        }
        self.deliver_request(client, node);
    }

    /// Builds the session's request and finds the nodes that accept it. Returns false if the client
    /// has no more requests.
    fn build_request(&mut self, client: ClientId) -> bool {
        let Session { number, request, .. } = self.sessions().sessions[usize::from(client.0)];
        let Some(OpenRequest { operation, key, .. }) = request else { return false };
        let sampled = SampledOperation { client, number, operation, key };
        self.generate_request(AnyRequest::Sampled(sampled))
    }

    /// Returns when the session retries or gives up, whichever is first.
    fn next_try(&mut self, session: usize) -> u64 {
        let now = self.now;
        let workload = &self.plan.workload;
        let state = &self.sessions().sessions[session];
        let request = state.request.expect("it has just tried");
        let may_give_up = state.given_up < workload.gives_up;
        let until = request.accepted_at.filter(|_| may_give_up).zip(workload.waits);
        let until = until.map(|(since, waits)| (since + waits.as_micros()).max(now + 1));
        let retry = match (workload.retries, until) {
            _ if self.clients.rule == ClientRule::Waits => {
                now + self.sample_pause(workload.think.min(HEALED_THINK))
            }
            (Some(Retries::Never), Some(until)) => return until,
            (Some(Retries::Same(spacing) | Retries::Anew(spacing)), _) => {
                now + spacing.after(request.tries).as_micros()
            }
            (Some(Retries::Never) | None, _) => now + self.sample_pause(self.retry_time()),
        };
        until.map_or(retry, |until| until.min(retry))
    }

    /// Completes a session's request and moves on to the next.
    fn complete_request(&mut self, session: usize) {
        let state = &mut self.sessions().sessions[session];
        state.end_request();
        match self.plan.workload.arrivals {
            None => self.schedule_next(ClientId(session as u8)),
            Some(_) => self.free_session(session),
        }
    }

    /// Frees an open-loop session.
    fn free_session(&mut self, session: usize) {
        self.sessions().sessions[session].busy = false;
        // Cancel the pending retry.
        self.clients.cursors[session].scheduled = 0;
        self.take_next(session);
    }

    /// Advances a session whose request was just answered.
    pub(super) fn on_session_response(&mut self, client: ClientId, number: u32) {
        let state = self.sessions().sessions.get(usize::from(client.0));
        if state.is_some_and(|state| state.number == number && state.request.is_some()) {
            self.metrics.on_response(client, self.now);
            self.cluster.record_answer(client);
            self.complete_request(usize::from(client.0));
        }
    }
}
