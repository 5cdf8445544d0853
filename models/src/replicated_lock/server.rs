//! The servers: the embedded Raft, and the leader's timing of leases.

use splitbrain::invariants::Specification;
use splitbrain::{ClientId, NodeId, Outbox, Protocol};

use super::machine::{Answer, Command, LockMachine, Stretch};
use super::state::{Count, Event, Message, Server};
use super::{Bug, InnerRaft, ReplicatedLock, SERVICE};
use crate::lock::Token;
use crate::parts::machine::{Request, Seen, Serial};
use crate::raft;

/// The outbox for Raft's messages and events, which are passed on to the server's own.
type RaftOutbox = Outbox<InnerRaft>;

impl ReplicatedLock {
    /// Runs one of Raft's handlers, forwards its responses to the clients, and starts timing any
    /// new lease period.
    pub(super) fn run_raft(
        &self,
        server: &mut Server,
        out: &mut Outbox<Self>,
        handler: impl FnOnce(&InnerRaft, &mut raft::State<LockMachine>, &mut RaftOutbox),
    ) {
        let was_leader = server.leads();
        let ((), events) =
            out.embed(self.servers(), |inner| handler(&self.raft, &mut server.raft, inner));
        for event in events {
            if let raft::Event::Replied { client, serial, output } = event {
                self.answer(client, serial, output, out);
            }
            out.emit(Event::Raft(event));
        }
        let took_over = server.leads() && !was_leader;
        if took_over && self.bug == Some(Bug::TokenResetOnFailover) && server.lock().issued.0 > 0 {
            out.mark(Bug::TokenResetOnFailover.name());
            server.raft.applied.machine.issued = Token(0);
        }
        self.update_lease_timer(server, took_over, out);
    }

    /// Times the current lease period on the leader's clock, from when it applies the grant or
    /// renewal, or takes over. Other servers time nothing.
    fn update_lease_timer(&self, server: &mut Server, took_over: bool, out: &mut Outbox<Self>) {
        let current = server.lock().lease.filter(|_| server.leads()).map(|lease| lease.stretch);
        let timed = server.count.map(|count| count.stretch);
        if current == timed {
            return;
        }
        server.count = current.map(|stretch| {
            let mut until = out.now() + self.lease;
            if took_over && out.triggers(self.bug, Bug::LeaseNotRenewedOnFailover, Bug::name) {
                until = out.now();
            }
            Count { stretch, until }
        });
    }

    /// Handles a client's request. A server that is not the leader stays silent, and the client
    /// tries the next one.
    ///
    /// An expired period is ended only when a client requests the lock. Until then its holder may
    /// renew it.
    pub(super) fn serve(
        &self,
        server: &mut Server,
        request: Request<Command>,
        out: &mut Outbox<Self>,
    ) {
        if !server.leads() {
            return;
        }
        if let Command::Acquire(_) = request.command
            && let Some(count) = server.count
            && out.now() >= count.until
        {
            let stretch = self.period_to_expire(server, count, out);
            // The service acts as its own client, and requests each period's expiry once.
            let client = SERVICE;
            let serial = Serial(stretch.0);
            let command = Command::Expire(stretch);
            self.propose(server, Request { client, serial, command }, out);
        }
        if let Command::Renew(token) = request.command
            && self.bug == Some(Bug::RenewWithoutLog)
            && let Some(lease) = server.lock().lease.filter(|lease| lease.token == token)
        {
            out.mark(Bug::RenewWithoutLog.name());
            server.count = Some(Count { stretch: lease.stretch, until: out.now() + self.lease });
            return self.answer(request.client, request.serial, Answer::Done, out);
        }
        self.propose(server, request, out);
    }

    /// Returns the period to expire: the one that was timed, not the one that is current when the
    /// expiry commits.
    fn period_to_expire(&self, server: &Server, count: Count, out: &mut Outbox<Self>) -> Stretch {
        if self.bug == Some(Bug::ExpiryNamesLease)
            && let Some(lease) = server.speculative_lock().lease
            && lease.stretch != count.stretch
        {
            out.mark(Bug::ExpiryNamesLease.name());
            return lease.stretch;
        }
        count.stretch
    }

    /// Appends a request to the log, unless it is already pending there.
    fn propose(&self, server: &mut Server, request: Request<Command>, out: &mut Outbox<Self>) {
        if server.has_proposed(&request) {
            return;
        }
        let client = request.client;
        let serial = request.serial;
        if client == SERVICE {
            out.emit(Event::Asks(request.clone()));
        }
        let is_new = server.raft.applied.seen(client, serial) == Seen::New;
        if self.bug == Some(Bug::AsyncFailover) && is_new && server.is_fully_committed() {
            out.mark(Bug::AsyncFailover.name());
            let answer = server.lock().clone().apply(&request.command);
            self.answer(client, serial, answer, out);
        }
        self.run_raft(server, out, |raft, state, inner| {
            raft.on_input(state, raft::Input::Command(request), inner);
        });
    }

    /// Answers a client. The service itself waits for no answer.
    fn answer(&self, client: ClientId, serial: Serial, answer: Answer, out: &mut Outbox<Self>) {
        if client != SERVICE {
            let node = NodeId::at(self.servers() + usize::from(client.0));
            out.send(node, Message::Answer { serial, answer });
        }
    }

    /// Keeps only Raft's persistent state; a clock reading is useless after a crash.
    pub(super) fn restart_server(&self, crashed: &Server, out: &mut Outbox<Self>) -> Server {
        let forgets = self.bug == Some(Bug::RedlockRestart) && crashed.raft.term.0 > 0;
        if forgets {
            out.mark(Bug::RedlockRestart.name());
        }
        let (raft, _) = out.embed(self.servers(), |inner: &mut RaftOutbox| {
            if forgets { self.raft.start(inner) } else { self.raft.restart(&crashed.raft, inner) }
        });
        Server { raft, count: None }
    }
}
