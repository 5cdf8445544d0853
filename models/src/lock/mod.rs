//! A lock service that hands out leases with fencing tokens.
//!
//! Example program: `models/examples/lock.rs`
//!
//! Node n0 is the service, the last node is a store that the lock protects, and the others are
//! clients. When the lock is free, the service *grants* a client a **lease** (Gray & Cheriton 1989)
//! with a token and an expiry time. A lease lets the lock survive its holder's crash: the service
//! grants the lock again once the lease has expired by its own clock. The holder must therefore
//! stop relying on it earlier. Clocks are assumed to be within `skew` ticks of each other, and the
//! holder gives up `skew` ticks early (Gray & Cheriton's ε). While its clock reads less than
//! `until - skew`, the service's reads less than `until`. So at any moment at most one client
//! believes that it holds the lock.
//!
//! That does not protect the store. A client may check its lease, send a write and then pause, or
//! the write may be delayed in the network until another client holds the lock (Kleppmann 2016,
//! "Protecting a resource with a lock"). The client cannot prevent this. Instead every lease has a
//! **fencing token** higher than all earlier ones, every request to the store carries it, and the
//! store rejects tokens older than the newest that it has seen. Chubby's sequencers are such tokens
//! (Burrows 2006, §2.4). Fencing needs no clocks.
//!
//! Why fence reads too? If only writes carried the token, the store would learn of a new holder
//! only at its first write. A delayed write from the previous holder could arrive after the new
//! holder's read, and then be overwritten. Here each client adds 1 to what it has read, and alice's
//! lease expires while her write is in flight:
//!
//! ```text
//! alice, token 1    reads 0    writes 1 ─────────────┐
//! bob, token 2                            reads 0    │    writes 1
//! the store holds   0                                1    1, after two increments
//! ```
//!
//! So reads carry the token too: once bob has read, alice's write is rejected.
//!
//! **Every waiting client is eventually granted the lock**, even if a holder never releases it.
//! This is checked on one fault-free run, because checking all runs would need unbounded clocks.
//!
//! Not modelled:
//! - More than one lock, because locks are independent.
//! - A replicated service, because this is the state machine one would replicate.
//! - Chubby's lock-delay: it is for stores that check no tokens, and makes the race rarer but not
//!   impossible.
//! - Unbounded clock skew, under which no lease is safe and only fencing is. `--excess-skew 1` shows
//!   what happens beyond the margin.
//!
//! Sources: C. Gray, D. Cheriton, *Leases: An Efficient Fault-Tolerant Mechanism for Distributed
//! File Cache Consistency*, SOSP 1989. M. Burrows, *The Chubby Lock Service for Loosely-Coupled
//! Distributed Systems*, OSDI 2006. M. Kleppmann, *How to do distributed locking*, 2016-02-08.

mod bugs;
mod invariants;
pub(crate) mod scenarios;
mod state;
pub(crate) mod store;
pub(crate) mod store_invariants;
pub(crate) mod view;

use splitbrain::play::{Label, StateView, remark};
use splitbrain::{ClientId, NodeId, Outbox, Protocol, Units, data};

pub use bugs::Bug;
pub use scenarios::LockModel;
pub use splitbrain::invariants::{FencedOperation, FencedOutput, FencedRegister};
pub use state::{
    Client, Event, Fence, Input, Lease, Message, Request, Service, Stance, State, Store, Timer,
    Token,
};

/// The lock service, its clients and the store.
#[data(Saved)]
pub struct Lock {
    /// The length of a lease in ticks. It must exceed `skew`.
    pub lease: u64,
    /// The maximum clock skew in ticks. A client gives up its lease that much early.
    pub skew: u64,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// The lock service's node.
pub const SERVICE: NodeId = NodeId(0);

/// The names of the clients, which are also nodes.
pub(crate) const CLIENTS: [&str; 4] = ["alice", "bob", "carol", "dave"];

impl Protocol for Lock {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        match out.me() {
            SERVICE => State::Service(Service::default()),
            last if last == store::node(out) => State::Store(Store::default()),
            _ => State::Client(Client::default()),
        }
    }

    fn client_name(&self, client: ClientId) -> Option<&'static str> {
        CLIENTS.get(usize::from(client.0)).copied()
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match (&mut *state, message) {
            (State::Service(service), Message::Acquire) => self.acquire(service, from, out),
            (State::Service(service), Message::Renew(token)) => {
                self.renew(service, from, token, out);
            }
            (State::Service(service), Message::Release(token)) => {
                self.release(service, token, out);
            }

            (State::Client(client), Message::Granted { token, until }) => {
                self.on_granted(client, token, until, out);
            }
            (State::Client(client), Message::Renewed { token, until }) => {
                self.on_renewed(client, token, until, out);
            }
            (State::Client(client), Message::Written(fence)) => {
                client.on_response(fence, Event::Wrote, out);
            }
            // A rejection means that another client was granted the lock. An earlier copy of the
            // write may still have been accepted, so its outcome stays unknown.
            (State::Client(client), Message::Refused(fence)) => {
                client.on_response(fence, Event::Abandons, out);
            }
            (State::Client(client), Message::Value { of, newest }) => {
                client.on_response(of, Event::Found(newest), out);
            }

            (State::Store(store), Message::Write(fence)) => {
                let response = store.write(fence, self.bug, out);
                out.send(from, response);
            }
            (State::Store(store), Message::Read(fence)) => {
                let response = store.read(fence, self.bug, out);
                out.send(from, response);
            }

            (state, message) => unreachable!("unexpected {message:?} at {state:?}"),
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match (&mut *state, timer) {
            (State::Service(service), Timer::Expire) => self.grant_next(service, None, out),
            (State::Client(client), Timer::Retry) => client.retry(out),
            (state, timer) => unreachable!("unexpected {timer:?} at {state:?}"),
        }
    }

    fn accepts(&self, _me: NodeId, state: &State, input: &Input) -> bool {
        let State::Client(client) = state else { return false };
        match (client.stance, input) {
            (Stance::Idle, _) => true,
            (Stance::Waiting, _) | (Stance::Holding { .. }, Input::Acquire) => false,
            (Stance::Holding { .. }, Input::Renew | Input::Release) => true,
            // Allow one request at a time, so that responses arrive in order.
            (Stance::Holding { open, .. }, Input::Write | Input::Read) => open.is_none(),
        }
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        let State::Client(client) = state else {
            unreachable!("only clients accept inputs, not {state:?}")
        };
        match (client.stance, input) {
            (Stance::Idle, Input::Acquire) => {
                client.stance = Stance::Waiting;
                send_acquire(out);
            }
            // The client has lost the lock, so the request is dropped.
            (Stance::Idle, Input::Renew | Input::Write | Input::Read | Input::Release) => {}
            // Releasing an expired lease is harmless, because the release names its token.
            (Stance::Holding { .. }, Input::Release) => {
                out.send(SERVICE, Message::Release(client.token));
                client.give_up(out);
            }
            // The client checks its lease here, but its request may still arrive too late.
            (Stance::Holding { ends, .. }, _) if out.now() >= ends => {
                let me = out.me();
                remark(|| format!("{me} sees that the lease has ended, and sends nothing"));
                client.give_up(out);
            }
            (Stance::Holding { .. }, Input::Renew) => {
                out.send(SERVICE, Message::Renew(client.token));
            }
            (Stance::Holding { ends, asked, value, .. }, Input::Write | Input::Read) => {
                let request = if input == Input::Write { Request::Write } else { Request::Read };
                let asked = asked + 1;
                client.stance = Stance::Holding { ends, asked, open: Some(request), value };
                store::invoke(request, Fence { token: client.token, number: asked }, out);
            }
            (stance, input) => unreachable!("unexpected {input:?} at a client that is {stance:?}"),
        }
    }

    /// The service keeps the last token and the lease in one record, which it writes before it
    /// grants or renews. Its queue is lost, so waiting clients retry. (With only the token, it
    /// would have to grant nothing for a full lease after a restart: Gray & Cheriton 1989.)
    ///
    /// A client keeps its highest token, or a delayed duplicate grant would revive a released
    /// lease. It forgets that it held the lock, because new requests under that token would look
    /// like duplicates of earlier ones. The store keeps everything.
    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        match crashed {
            State::Service(service) => {
                let mut issued = service.issued;
                if issued > Token::default() && out.triggers(self.bug, Bug::TokenReset, Bug::name) {
                    issued = Token::default();
                }
                let lease = service
                    .lease
                    .filter(|_| !out.triggers(self.bug, Bug::LeaseForgotten, Bug::name));
                State::Service(Service { issued, lease, waiting: Vec::new() })
            }
            State::Client(client) => {
                State::Client(Client { token: client.token, stance: Stance::Idle })
            }
            State::Store(store) => State::Store(*store),
        }
    }

    fn describe_state(&self, state: &State, view: &mut StateView) {
        view::state(state, view);
    }

    fn describe_message(&self, message: &Message) -> Option<Label> {
        view::message(message)
    }

    fn describe_event(&self, event: &Event) -> Option<Label> {
        view::event(event)
    }
}

impl store::UsesStore for Lock {
    const RETRY: Timer = Timer::Retry;

    fn message(message: Message) -> Message {
        message
    }

    fn event(event: Event) -> Event {
        event
    }

    fn as_event(event: &Event) -> Option<Event> {
        Some(*event)
    }

    fn as_client(state: &State) -> Option<Client> {
        if let State::Client(client) = state { Some(*client) } else { None }
    }
}

/// The service.
impl Lock {
    /// Queues a client once, however often its request arrives. The holder may ask too: the service
    /// cannot distinguish a delayed duplicate from a restarted client, so it neither repeats the
    /// grant nor revokes the lease.
    fn acquire(&self, service: &mut Service, from: NodeId, out: &mut Outbox<Self>) {
        if !service.waiting.contains(&from) {
            service.waiting.push(from);
        }
        self.grant_next(service, Some(from), out);
    }

    /// Grants the lock to the first waiting client, if it is free or its lease has expired.
    /// `requester` is the client whose request is being handled.
    fn grant_next(&self, service: &mut Service, requester: Option<NodeId>, out: &mut Outbox<Self>) {
        let Some(&holder) = service.waiting.first() else { return };
        let now = out.now();
        if let Some(lease) = service.lease {
            if lease.lasts(now) || out.triggers(self.bug, Bug::NeverExpires, Bug::name) {
                return out.set_timer(Timer::Expire, 100.ms()..200.ms());
            }
            out.emit(Event::Expired(lease.token));
        }
        service.waiting.remove(0);
        service.issued = service.issued.next();
        let token = service.issued;
        let until = now + self.lease;
        service.lease = Some(Lease { holder, token, until });
        out.send(holder, Message::Granted { token, until });
        out.emit(Event::Issued { token, holder, waited: requester != Some(holder) });
        if service.waiting.is_empty() {
            out.cancel_timer(Timer::Expire)
        } else {
            out.set_timer(Timer::Expire, 100.ms()..200.ms())
        }
    }

    /// Extends the lease by a full duration from now, if it is current and unexpired. The holder of
    /// an expired lease has stopped relying on it, and can request the lock again.
    fn renew(&self, service: &mut Service, from: NodeId, token: Token, out: &mut Outbox<Self>) {
        let now = out.now();
        let until = now + self.lease;
        match &mut service.lease {
            Some(lease) if lease.token == token && lease.lasts(now) => {
                lease.until = until;
                out.send(from, Message::Renewed { token, until });
            }
            _ if out.triggers(self.bug, Bug::RenewAfterExpiry, Bug::name) => {
                out.send(from, Message::Renewed { token, until });
            }
            Some(_) | None => {}
        }
    }

    /// Frees the lock if `token` holds it. A release with an older token is stale, and is ignored.
    fn release(&self, service: &mut Service, token: Token, out: &mut Outbox<Self>) {
        let Some(lease) = service.lease else { return };
        if lease.token != token && !out.triggers(self.bug, Bug::ReleaseNotOwner, Bug::name) {
            return;
        }
        service.lease = None;
        self.grant_next(service, None, out);
    }
}

/// The clients.
impl Lock {
    /// Accepts a grant, unless it is a delayed duplicate or its lease, less the margin, expired in
    /// transit. In that case the application requests the lock again.
    fn on_granted(&self, client: &mut Client, token: Token, until: u64, out: &mut Outbox<Self>) {
        if client.stance != Stance::Waiting || token <= client.token {
            return;
        }
        let mut ends = self.local_expiry(until, out);
        let now = out.now();
        if now >= ends && out.triggers(self.bug, Bug::ReturnAfterExpiry, Bug::name) {
            ends = now + self.lease - self.skew;
        }
        client.token = token;
        out.cancel_timer(Timer::Retry);
        client.stance = Stance::Idle;
        if now < ends {
            client.stance = Stance::Holding { ends, asked: 0, open: None, value: None };
            out.emit(Event::Acquired(token));
        }
    }

    /// Extends the lease, and never shortens it, because renewals may be reordered. A renewal of an
    /// abandoned lease is ignored.
    fn on_renewed(&self, client: &mut Client, token: Token, until: u64, out: &mut Outbox<Self>) {
        let renewed = self.local_expiry(until, out);
        if let Stance::Holding { ends, .. } = &mut client.stance
            && client.token == token
            && *ends < renewed
        {
            *ends = renewed;
            out.emit(Event::Prolonged(token));
        }
    }

    /// Returns the local tick at which a client stops relying on a lease that lasts `until` a tick
    /// of the service's clock, allowing for the maximum skew.
    fn local_expiry(&self, until: u64, out: &mut Outbox<Self>) -> u64 {
        if self.skew > 0 && out.triggers(self.bug, Bug::ClockSkew, Bug::name) {
            return until;
        }
        until.saturating_sub(self.skew)
    }
}

impl Client {
    /// Returns whether the client believes that it holds the lock when its clock reads `now`.
    pub fn believes(&self, now: u64) -> bool {
        matches!(self.stance, Stance::Holding { ends, .. } if now < ends)
    }

    /// Returns the write that produced the value that the client builds on, if it knows one.
    pub fn value(&self) -> Option<Fence> {
        match self.stance {
            Stance::Holding { value, .. } => value,
            Stance::Idle | Stance::Waiting => None,
        }
    }

    /// Repeats the pending request. A message may have been lost, or the service may have lost its
    /// queue in a crash.
    fn retry(&mut self, out: &mut Outbox<Lock>) {
        match self.stance {
            Stance::Waiting => send_acquire(out),
            Stance::Holding { ends, .. } if out.now() >= ends => self.give_up(out),
            Stance::Holding { asked, open: Some(request), .. } => {
                store::send(request, Fence { token: self.token, number: asked }, out);
            }
            stance => unreachable!("a client that is {stance:?} has nothing to retry"),
        }
    }

    /// Gives up the lock, and abandons any pending request.
    fn give_up(&mut self, out: &mut Outbox<Lock>) {
        if matches!(self.stance, Stance::Holding { open: Some(_), .. }) {
            out.emit(Event::Abandons);
            out.cancel_timer(Timer::Retry);
        }
        self.stance = Stance::Idle;
    }

    /// Handles the store's response to the pending request, and ignores duplicates of earlier ones.
    fn on_response(&mut self, fence: Fence, event: Event, out: &mut Outbox<Lock>) {
        if let Stance::Holding { asked, open, value, .. } = &mut self.stance
            && open.is_some()
            && fence == (Fence { token: self.token, number: *asked })
        {
            *open = None;
            // After a rejection the value does not matter, because all further writes are rejected
            // too.
            *value = Some(if let Event::Found(newest) = event { newest } else { fence });
            out.cancel_timer(Timer::Retry);
            out.emit(event);
        }
    }
}

/// Requests the lock and sets the retry timer.
fn send_acquire(out: &mut Outbox<Lock>) {
    out.send(SERVICE, Message::Acquire);
    store::set_retry(out);
}
