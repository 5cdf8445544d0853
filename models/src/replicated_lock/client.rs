//! The clients.

use splitbrain::{ClientId, NodeId, Outbox};

use super::machine::{Answer, Command};
use super::state::{Asked, Client, Event, Holding, Message, Timer};
use super::{Bug, ReplicatedLock};
use crate::lock::{self, Fence, Token, store};
use crate::parts::machine::{Request, Serial};

impl Client {
    /// Creates a client without any request.
    pub(super) fn new() -> Client {
        Client { serial: Serial(0), server: NodeId(0), token: Token(0), asked: None, holding: None }
    }

    /// Gives up the lock, and abandons any pending request to the store.
    pub(super) fn give_up(&mut self, out: &mut Outbox<ReplicatedLock>) {
        if self.holding.take().is_some_and(|holding| holding.open.is_some()) {
            out.emit(Event::Abandons);
        }
        self.cancel_retry_if_idle(out);
    }

    /// Cancels the retry timer if no request is pending.
    fn cancel_retry_if_idle(&self, out: &mut Outbox<ReplicatedLock>) {
        if self.asked.is_none() && self.holding.is_none_or(|holding| holding.open.is_none()) {
            out.cancel_timer(Timer::Retry);
        }
    }

    /// Handles the store's response to the pending request, and ignores duplicates of earlier ones.
    pub(super) fn on_store_response(
        &mut self,
        fence: Fence,
        event: Event,
        out: &mut Outbox<ReplicatedLock>,
    ) {
        if self.is_past(fence) {
            return;
        }
        if let Some(holding) = &mut self.holding {
            holding.open = None;
            // After a rejection the value does not matter, because all further writes are rejected
            // too.
            holding.value = Some(if let Event::Found(newest) = event { newest } else { fence });
        }
        self.cancel_retry_if_idle(out);
        out.emit(event);
    }
}

/// The clients and the service.
impl ReplicatedLock {
    /// Sends a new request to the service. The clock is read first, so that the service always
    /// starts timing later than the client.
    pub(super) fn send_request(
        &self,
        client: &mut Client,
        command: Command,
        out: &mut Outbox<Self>,
    ) {
        client.serial = Serial(client.serial.0 + 1);
        client.asked = Some(Asked { command, since: out.now() });
        let request = self.request(client, command, out);
        out.emit(Event::Asks(request.clone()));
        out.send(client.server, Message::Ask(request));
        store::set_retry(out);
    }

    /// Repeats the pending requests, trying the next server. A message may have been lost, or the
    /// server may be down or not the leader.
    pub(super) fn retry(&self, client: &mut Client, out: &mut Outbox<Self>) {
        if let Some(pending) = client.asked {
            if !out.triggers(self.bug, Bug::AsksOneServer, Bug::name) {
                client.server = NodeId::at((client.server.index() + 1) % self.servers());
            }
            out.send(client.server, Message::Ask(self.request(client, pending.command, out)));
            store::set_retry(out);
        }
        if let Some(Holding { ends, requests, open: Some(open), .. }) = client.holding {
            if out.now() >= ends {
                return client.give_up(out);
            }
            store::send(open, Fence { token: client.token, number: requests }, out);
        }
    }

    fn request(&self, client: &Client, command: Command, out: &Outbox<Self>) -> Request<Command> {
        Request { client: self.client_at(out.me()), serial: client.serial, command }
    }

    /// Returns the client at that node.
    pub(super) fn client_at(&self, node: NodeId) -> ClientId {
        ClientId(node.0 - self.servers)
    }

    /// Handles the service's response. Its serial number identifies delayed duplicates.
    pub(super) fn on_answer(
        &self,
        client: &mut Client,
        serial: Serial,
        answer: Answer,
        out: &mut Outbox<Self>,
    ) {
        let Some(pending) = client.asked.take_if(|_| serial == client.serial) else { return };
        out.emit(Event::Answered { client: self.client_at(out.me()), serial, answer });
        client.cancel_retry_if_idle(out);
        match (pending.command, answer) {
            (Command::Acquire(_), Answer::Granted(token)) => {
                self.on_granted(client, token, pending.since, out);
            }
            (Command::Renew(token), Answer::Done) => {
                let renewed = self.local_expiry(pending.since);
                if let Some(holding) = &mut client.holding
                    && holding.ends < renewed
                {
                    holding.ends = renewed;
                    out.emit(Event::Prolonged(token));
                }
            }
            (Command::Renew(_), Answer::Gone) => client.give_up(out),
            // If the lock is busy, the application may try again. A release succeeds either way,
            // even if the lease had already ended.
            (Command::Acquire(_), Answer::Busy)
            | (Command::Release(_), Answer::Done | Answer::Gone) => {}
            (command, answer) => unreachable!("unexpected {answer:?} for {command:?}"),
        }
    }

    /// Accepts a grant, unless its lease, less the margin, expired in transit. In that case the
    /// application requests the lock again.
    fn on_granted(&self, client: &mut Client, token: Token, since: u64, out: &mut Outbox<Self>) {
        let mut ends = self.local_expiry(since);
        let now = out.now();
        if now >= ends && out.triggers(self.bug, Bug::ReturnAfterExpiry, Bug::name) {
            ends = self.local_expiry(now);
        }
        if now < ends {
            client.token = token;
            client.holding = Some(Holding { ends, requests: 0, open: None, value: None });
            out.emit(Event::Acquired(token));
        }
    }

    /// Returns the local tick at which a client stops relying on a lease period requested at
    /// `since`. The leader's clock may be `skew` behind when it starts timing, and `skew` ahead
    /// when it stops.
    fn local_expiry(&self, since: u64) -> u64 {
        since + self.lease - 2 * self.skew
    }

    /// Sends a new request to the store, under the lease.
    pub(super) fn send_to_store(
        &self,
        client: &mut Client,
        request: lock::Request,
        out: &mut Outbox<Self>,
    ) {
        let holding = client.holding.as_mut().expect("only holders use the store");
        holding.requests += 1;
        holding.open = Some(request);
        store::invoke(request, Fence { token: client.token, number: holding.requests }, out);
    }
}
