//! Clients for workloads with keys, operations, retries or open-loop arrivals.
//!
//! Each outstanding request has its own session, which the model sees as a client. In a closed
//! loop, a client has one session and starts its think time when a request completes. In an open
//! loop it has several, and arriving requests queue for the next free one.

use std::collections::VecDeque;

use rand_chacha::ChaCha8Rng;

use crate::protocol::ClientId;
use crate::protocol::time::Span;
use crate::random::{Purpose, chance, exponential, stream};
use crate::scenario::storm::{Asked, Operations, Storm};
use crate::simulate::plan::Plan;
use crate::simulate::plan::shares::Shares;
use crate::simulate::plan::workload::{Arrivals, Keys, Retries};
use crate::simulate::run::Run;
use crate::system::untyped::AnyProtocol;
use crate::system::untyped::numbered_cluster::AnyRequest;

/// The sessions of a run and their random distributions.
pub(in crate::simulate) struct Sessions {
    stream: ChaCha8Rng,
    keys: Shares,
    /// The weights of the operations.
    mix: Shares,
    /// The sessions, grouped by client.
    sessions: Vec<Session>,
    /// The arrival times of each client's queued requests, in an open loop.
    lines: Vec<VecDeque<u64>>,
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
    taken: Option<u64>,
}

impl Sessions {
    /// Creates the sessions of a run, or returns `None` if the workload is plain.
    pub(in crate::simulate) fn of(
        storm: &Storm<AnyProtocol>,
        plan: &Plan,
        (seed, run): (u64, u64),
    ) -> Option<Sessions> {
        let workload = &plan.workload;
        let operations = storm.operations.as_ref();
        if !storm.says_requests() || operations.is_none() && workload.is_plain() {
            return None;
        }
        let all = operations.map_or(1, |operations| operations.keys);
        let weight = |name: &&str| match workload.mix.is_empty() {
            true => 1,
            false => workload.mix.get(*name).map_or(0, |weight| u64::from(*weight)),
        };
        let names = operations.map_or(&[][..], |operations| operations.names);
        Some(Sessions {
            stream: stream(seed, run, Purpose::Workload),
            keys: Shares::of_keys(workload.keys.unwrap_or(Keys::Uniform { of: all })),
            mix: Shares::of(names.iter().map(weight)),
            sessions: vec![Session::default(); workload.sessions()],
            lines: match workload.arrivals {
                Some(_) => vec![VecDeque::new(); usize::from(workload.clients)],
                None => Vec::new(),
            },
        })
    }

    /// Returns the number of client ids in use: the sessions, then one arrival queue per client.
    pub(in crate::simulate) fn many(&self) -> usize {
        self.sessions.len() + self.lines.len()
    }

    /// Returns the queue that `who` stands for, or `None` if it is a session.
    fn line(&self, who: ClientId) -> Option<usize> {
        usize::from(who.0).checked_sub(self.sessions.len())
    }

    /// Returns the queue that a session serves.
    fn line_of(&self, session: usize) -> usize {
        session * self.lines.len() / self.sessions.len()
    }

    /// Gives a session a random request.
    fn request(&mut self, session: usize, operations: Option<&Operations<AnyProtocol>>) {
        let (mut operation, mut key) = ("", 0);
        if let Some(operations) = operations {
            key = self.keys.sample(&mut self.stream) as u32;
            let index = self.mix.sample(&mut self.stream);
            operation = operations.names.get(index).copied().unwrap_or("");
        }
        let request = OpenRequest { operation, key, tries: 0, taken: None };
        let session = &mut self.sessions[session];
        (session.request, session.busy) = (Some(request), true);
    }
}

impl Session {
    /// Ends the current request, whether answered or given up.
    fn leaves(&mut self) -> Option<OpenRequest> {
        self.number += 1;
        self.request.take()
    }
}

impl Run<'_> {
    fn sessions(&mut self) -> &mut Sessions {
        self.sessions.as_mut().expect("the workload has sessions")
    }

    /// Schedules an idle client or an arrival queue, at the start of the run and when faults stop.
    pub(in crate::simulate) fn think_in_session(&mut self, who: ClientId) {
        let closed = self.plan.workload.arrivals.is_none();
        if self.sessions().line(who).is_some() {
            self.await_arrival(who);
        } else if closed && self.sessions().sessions[usize::from(who.0)].request.is_none() {
            self.rest(who);
        }
    }

    /// Samples an exponential delay. The mean is capped after faults stop.
    fn sample_pause(&mut self, mean: Span) -> u64 {
        let mean = self.pace(mean);
        exponential(&mut self.sessions().stream, mean.as_micros()).max(1)
    }

    /// Schedules the next request of a closed-loop client.
    fn rest(&mut self, who: ClientId) {
        let pause = self.sample_pause(self.plan.workload.think);
        self.schedule(who, self.now + pause);
    }

    /// Schedules the next arrival at an open-loop client.
    fn await_arrival(&mut self, who: ClientId) {
        let pause = match self.plan.workload.arrivals {
            Some(Arrivals::Poisson { every, .. }) => self.sample_pause(every),
            Some(Arrivals::Constant { every, .. }) => self.pace(every).as_micros(),
            None => return,
        };
        self.schedule(who, self.now + pause);
    }

    /// Handles a due event of a session or an arrival queue.
    pub(in crate::simulate) fn ask_in_session(&mut self, who: ClientId) {
        if let Some(line) = self.sessions().line(who) {
            let now = self.now;
            let sessions = self.sessions();
            sessions.lines[line].push_back(now);
            let each = sessions.sessions.len() / sessions.lines.len();
            let own = line * each..(line + 1) * each;
            if own.clone().all(|session| sessions.sessions[session].done) {
                return;
            }
            self.await_arrival(who);
            for session in own {
                self.take_next(session);
            }
            return;
        }
        let session = usize::from(who.0);
        if self.gives_up(session) && self.plan.workload.arrivals.is_some() {
            return self.is_free(session);
        }
        let operations = self.scenario.storm.operations.as_ref();
        if self.sessions().sessions[session].request.is_none() {
            self.sessions().request(session, operations);
        }
        self.try_in_session(who);
    }

    /// Gives the next queued request to a session, if it is free.
    fn take_next(&mut self, session: usize) {
        let sessions = self.sessions.as_mut().expect("the workload has sessions");
        let line = sessions.line_of(session);
        let own = &mut sessions.sessions[session];
        if own.busy || own.done || sessions.lines[line].is_empty() {
            return;
        }
        own.busy = true;
        own.arrived = sessions.lines[line].pop_front();
        // Not immediately: the step that freed the session may still be in progress.
        self.schedule(ClientId(session as u8), self.now + 1);
    }

    /// Gives up an accepted but unanswered request if it is time to. Returns whether the session is
    /// left without a request.
    fn gives_up(&mut self, session: usize) -> bool {
        let (now, workload) = (self.now, &self.plan.workload);
        let sessions = self.sessions.as_mut().expect("the workload has sessions");
        let own = &mut sessions.sessions[session];
        let Some(OpenRequest { taken: Some(since), .. }) = own.request else { return false };
        if own.given_up >= workload.gives_up {
            return false;
        }
        let gone = match (workload.retries, workload.waits) {
            (_, Some(waits)) if now >= since + waits.as_micros() => true,
            (Some(Retries::Anew(_)), _) => {
                own.given_up += 1;
                self.gauge.gives_up(ClientId(session as u8), now);
                // Retry the same operation under a new number.
                let again = own.leaves().map(|request| OpenRequest { taken: None, ..request });
                own.request = again;
                return false;
            }
            (_, Some(_)) => false,
            (_, None) => chance(&mut sessions.stream, 100_000),
        };
        if gone {
            self.gauge.gives_up(ClientId(session as u8), now);
            own.given_up += 1;
            own.leaves();
        }
        gone
    }

    /// Sends a session's request and schedules the retry.
    fn try_in_session(&mut self, who: ClientId) {
        let session = usize::from(who.0);
        if !self.build_request(who) {
            let own = &mut self.sessions().sessions[session];
            (own.request, own.done) = (None, true);
            return;
        }
        let now = self.now;
        let wanted = self.sessions().sessions[session].arrived.take().unwrap_or(now);
        self.gauge.asks_late(who, wanted, now);
        let node = self.pick_acceptor();
        let own = &mut self.sessions().sessions[session];
        if let Some(request) = &mut own.request {
            request.tries += 1;
            request.taken = request.taken.or(node.map(|_| now));
        }
        let next = self.next_try(session);
        self.schedule(who, next);
        let Some(node) = node else { return };
        if self.scenario.storm.answered.is_none() {
            self.is_done(session);
        }
        self.take_request(who, node);
    }

    /// Builds the session's request and finds the nodes that accept it. Returns false if the client
    /// has no more requests.
    fn build_request(&mut self, client: ClientId) -> bool {
        let Session { number, request, .. } = self.sessions().sessions[usize::from(client.0)];
        let Some(OpenRequest { operation, key, .. }) = request else { return false };
        let asked = Asked { client, number, operation, key };
        self.cluster.ask(AnyRequest::Drawn(asked), &mut self.acceptors)
    }

    /// Returns when the session retries or gives up, whichever is first.
    fn next_try(&mut self, session: usize) -> u64 {
        let (now, workload) = (self.now, &self.plan.workload);
        let own = &self.sessions().sessions[session];
        let request = own.request.expect("it has just tried");
        let forgets = own.given_up < workload.gives_up;
        let until = request.taken.filter(|_| forgets).zip(workload.waits);
        let until = until.map(|(since, waits)| (since + waits.as_micros()).max(now + 1));
        let again = match (workload.retries, until) {
            (Some(Retries::Never), Some(until)) => return until,
            (Some(Retries::Same(spacing) | Retries::Anew(spacing)), _) => {
                now + spacing.after(request.tries).as_micros()
            }
            (Some(Retries::Never) | None, _) => now + self.sample_pause(workload.think),
        };
        until.map_or(again, |until| until.min(again))
    }

    /// Completes a session's request and moves on to the next.
    fn is_done(&mut self, session: usize) {
        let own = &mut self.sessions().sessions[session];
        own.leaves();
        match self.plan.workload.arrivals {
            None => self.rest(ClientId(session as u8)),
            Some(_) => self.is_free(session),
        }
    }

    /// Frees an open-loop session.
    fn is_free(&mut self, session: usize) {
        self.sessions().sessions[session].busy = false;
        // Cancel the pending retry.
        self.asked[session].scheduled = 0;
        self.take_next(session);
    }

    /// Advances a session whose request was just answered.
    pub(in crate::simulate) fn note_answer_in_session(&mut self, client: ClientId, number: u32) {
        let own = self.sessions().sessions.get(usize::from(client.0));
        if own.is_some_and(|own| own.number == number && own.request.is_some()) {
            self.gauge.answers(client, self.now);
            self.is_done(usize::from(client.0));
        }
    }
}
