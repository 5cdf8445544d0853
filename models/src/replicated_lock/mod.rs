//! A lock service with leases, replicated by Raft.
//!
//! Example program: `models/examples/lock.rs`
//!
//! The first nodes are servers, the last one is the store that the lock protects, and the others
//! are clients. The lock, with its holder and its token counter, is the state machine
//! [`LockMachine`], replicated by an unmodified Raft inside the servers. So an issued token
//! survives any change of leader. This layer adds what the log does not provide: time, and clients
//! that must find the leader.
//!
//! **Sessions.** A client numbers its requests. After a timeout it retries at the next server with
//! the same number; Raft applies a command once and answers every retry (Ongaro's dissertation,
//! §6.3). A late response is recognized by its old number.
//!
//! **Leases.** Replicas cannot read a clock while they apply a command, because each would read a
//! different time. So only the leader times leases. It times each period (*stretch*) of a lease
//! from when it applied the grant or renewal. When a client wants the lock and the period has ended
//! by the leader's clock, the leader proposes [`Command::Expire`], and the lock is free once that
//! is committed. This timing is not logged. A new leader restarts every lease's full duration, as
//! Gray & Cheriton's server does on recovery and etcd's lessor on promotion; Chubby's clients
//! likewise keep their locks across a failover (Burrows 2006).
//!
//! This is safe because a holder counts from before its *request*, and every leader from when it
//! *learned* of the grant, which is later; restarting the count only lengthens it. Clocks are
//! within `skew` of each other, so the leader's may be `skew` behind the holder's at the start and
//! `skew` ahead at the end. The holder therefore gives up `2 * skew` early, and no leader proposes
//! an expiry while the holder still relies on the lease.
//!
//! That alone is not enough. A leader proposes an expiry from its *applied* state, while an
//! uncommitted renewal may already be in the log. So the command names the period that ended, not
//! the lease, and has no effect on a later period. (Old etcd leaders revoked leases that had been
//! renewed: etcd#12528.) Renewals also go through the log, so that no leader can renew a lease that
//! another has ended.
//!
//! None of this protects the store from a write that is sent in time but arrives late. Fencing
//! tokens do, as in [`lock`]. They keep increasing across failovers, because their
//! counter is replicated.
//!
//! Reads carry tokens too. Otherwise the store would learn of a new holder only at its first write,
//! and could accept a delayed write after the new holder's read, which would then be overwritten.
//! Here each client adds 1 to what it has read, and alice's lease expires while her write is in
//! flight:
//!
//! ```text
//! alice, token 1    reads 0    writes 1 ─────────────┐
//! bob, token 2                            reads 0    │    writes 1
//! the store holds   0                                1    1, after two increments
//! ```
//!
//! **Every client is eventually answered**, whichever server leads. This is checked in `retry` and
//! the simulation, where all servers have clocks, on one fault-free run, because checking all
//! runs would need unbounded clocks.
//!
//! Not modelled:
//! - What `raft` and `lock` leave out.
//! - A queue of waiting clients: a client that finds the lock held may ask again, as with Chubby's
//!   `TryAcquire`.
//! - Redirects to the leader: a client finds it by trying each server in turn.
//!
//! Sources: C. Gray, D. Cheriton, *Leases*, SOSP 1989. M. Burrows, *The Chubby Lock Service for
//! Loosely-Coupled Distributed Systems*, OSDI 2006. D. Ongaro, *Consensus: Bridging Theory and
//! Practice*, 2014, §6.3. M. Kleppmann, *How to do distributed locking*, 2016-02-08.

mod bugs;
mod client;
mod invariants;
mod machine;
mod scenarios;
mod server;
mod state;
mod store;
mod view;

use splitbrain::engine::Embeds;
use splitbrain::play::{Label, StateView};
use splitbrain::{ClientId, NodeId, Outbox, Protocol, data};

use crate::lock::{self, Input, Request, Store};
use crate::raft::{self, Raft};

pub use bugs::Bug;
pub use machine::{Answer, Command, Lease, LockMachine, Stretch};
pub use scenarios::ReplicatedLockModel;
pub use state::{Asked, Client, Count, Event, Holding, Message, Server, State, Timer};

/// The embedded protocol: Raft, replicating the lock.
pub type InnerRaft = Raft<LockMachine>;

/// The client id under which the service proposes expiries.
pub const SERVICE: ClientId = ClientId(u8::MAX);

/// The servers of the lock, its clients and the store.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct ReplicatedLock {
    /// The embedded Raft.
    pub raft: InnerRaft,
    /// The number of servers, starting from n0.
    pub servers: u8,
    /// The length of a lease in ticks. It must exceed twice `skew`.
    pub lease: u64,
    /// The maximum clock skew in ticks.
    pub skew: u64,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

impl ReplicatedLock {
    /// Creates a service of `servers` servers, with leases of `lease` ticks and clocks within
    /// `skew` of each other.
    pub fn new(servers: u8, lease: u64, skew: u64) -> ReplicatedLock {
        let raft = Raft::new(LockMachine::default());
        ReplicatedLock { raft, servers, lease, skew, bug: None }
    }

    fn servers(&self) -> usize {
        usize::from(self.servers)
    }
}

impl Protocol for ReplicatedLock {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Input;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        match out.me() {
            server if server.index() < self.servers() => {
                let (raft, _) = out.embed(self.servers(), |inner| self.raft.start(inner));
                State::Server(Box::new(Server { raft, count: None }))
            }
            last if last == lock::store::node(out) => State::Store(Store::default()),
            _ => State::Client(Client::new()),
        }
    }

    fn client_name(&self, client: ClientId) -> Option<&'static str> {
        if client == SERVICE {
            Some("service")
        } else {
            lock::CLIENTS.get(usize::from(client.0)).copied()
        }
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match (&mut *state, message) {
            (State::Server(server), Message::Raft(message)) => {
                self.run_raft(server, out, |raft, state, inner| {
                    raft.on_message(state, from, message, inner);
                });
            }
            (State::Server(server), Message::Ask(request)) => self.serve(server, request, out),
            (State::Client(client), Message::Answer { serial, answer }) => {
                self.on_answer(client, serial, answer, out);
            }
            (State::Client(client), Message::Written(fence)) => {
                client.on_store_response(fence, Event::Wrote, out);
            }
            // A rejection means that another client was granted the lock. An earlier copy of the
            // write may still have been accepted, so its outcome stays unknown.
            (State::Client(client), Message::Refused(fence)) => {
                client.on_store_response(fence, Event::Abandons, out);
            }
            (State::Client(client), Message::Value { of, newest }) => {
                client.on_store_response(of, Event::Found(newest), out);
            }
            (State::Store(store), Message::Write(fence)) => {
                let answer = store.write(fence, self.store_bug(), out);
                out.send(from, answer);
            }
            (State::Store(store), Message::Read(fence)) => {
                let answer = store.read(fence, self.store_bug(), out);
                out.send(from, answer);
            }
            (state, message) => unreachable!("unexpected {message:?} at {state:?}"),
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        match (&mut *state, timer) {
            // A server without a clock could not time a lease, so it never stands for election.
            (State::Server(_), Timer::Raft(raft::Timer::Election)) if !out.has_clock() => {}
            (State::Server(server), Timer::Raft(timer)) => {
                self.run_raft(server, out, |raft, state, inner| {
                    raft.on_timeout(state, timer, inner)
                });
            }
            (State::Client(client), Timer::Retry) => self.retry(client, out),
            (state, timer) => unreachable!("unexpected {timer:?} at {state:?}"),
        }
    }

    fn accepts(&self, _: NodeId, state: &State, input: &Input) -> bool {
        let State::Client(client) = state else { return false };
        match (client.holding, input) {
            // Allow one request to the service and one to the store at a time, so that responses
            // arrive in order.
            (Some(_), Input::Acquire) => false,
            (None, _) | (Some(_), Input::Renew | Input::Release) => client.asked.is_none(),
            (Some(holding), Input::Write | Input::Read) => holding.open.is_none(),
        }
    }

    fn on_input(&self, state: &mut State, input: Input, out: &mut Outbox<Self>) {
        let State::Client(client) = state else {
            unreachable!("only clients accept inputs, not {state:?}")
        };
        match (client.holding, input) {
            (None, Input::Acquire) => {
                let command = Command::Acquire(self.client_at(out.me()));
                self.send_request(client, command, out);
            }
            // The client has lost the lock, so the request is dropped.
            (None, Input::Renew | Input::Write | Input::Read | Input::Release) => {}
            // Releasing an expired lease is harmless, because the release names its token.
            (Some(_), Input::Release) => {
                client.give_up(out);
                self.send_request(client, Command::Release(client.token), out);
            }
            // The client checks its lease here, but its request may still arrive too late.
            (Some(holding), _) if out.now() >= holding.ends => client.give_up(out),
            (Some(_), Input::Renew) => self.send_request(client, Command::Renew(client.token), out),
            (Some(_), Input::Write) => self.send_to_store(client, Request::Write, out),
            (Some(_), Input::Read) => self.send_to_store(client, Request::Read, out),
            (Some(_), Input::Acquire) => unreachable!("a holder does not ask for the lock"),
        }
    }

    /// Ignores Raft's obsolete responses, and old responses to clients, which never reuse a number.
    fn ignores(&self, me: NodeId, state: &State, from: NodeId, message: &Message) -> bool {
        match (state, message) {
            (State::Server(server), Message::Raft(message)) => {
                self.raft.ignores(me, &server.raft, from, message)
            }
            (State::Client(client), Message::Answer { serial, .. }) => {
                *serial < client.serial || *serial == client.serial && client.asked.is_none()
            }
            (
                State::Client(client),
                Message::Written(fence)
                | Message::Refused(fence)
                | Message::Value { of: fence, .. },
            ) => client.is_past(*fence),
            (State::Server(_) | State::Client(_) | State::Store(_), _) => false,
        }
    }

    /// A server keeps Raft's persistent state. A client keeps its last token and its last serial
    /// number, or its next request would look like a duplicate. It forgets that it held the lock,
    /// because new requests under that token would look like duplicates too. The store keeps
    /// everything.
    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        match crashed {
            State::Server(server) => State::Server(Box::new(self.restart_server(server, out))),
            State::Client(client) => {
                State::Client(Client { asked: None, holding: None, ..*client })
            }
            State::Store(store) => State::Store(*store),
        }
    }

    fn visualize(&self, state: &State, view: &mut StateView) {
        if let State::Server(server) = state {
            self.raft.visualize(&server.raft, view);
        }
    }

    fn describe_state(&self, state: &State, view: &mut StateView) {
        view::state(self, state, view);
    }

    fn describe_message(&self, message: &Message) -> Option<Label> {
        view::message(self, message)
    }

    fn describe_event(&self, event: &Event) -> Option<Label> {
        view::event(event)
    }
}

impl Embeds<InnerRaft> for ReplicatedLock {
    fn inner(&self) -> &InnerRaft {
        &self.raft
    }

    fn message_of(inner: raft::Message<LockMachine>) -> Message {
        Message::Raft(inner)
    }

    fn timer_of(inner: raft::Timer) -> Timer {
        Timer::Raft(inner)
    }

    fn state_in(outer: &State) -> Option<&raft::State<LockMachine>> {
        match outer {
            State::Server(server) => Some(&server.raft),
            State::Client(_) | State::Store(_) => None,
        }
    }

    fn timer_in(outer: &Timer) -> Option<raft::Timer> {
        match outer {
            Timer::Raft(inner) => Some(*inner),
            Timer::Retry => None,
        }
    }

    fn event_in(outer: &Event) -> Option<&raft::Event<LockMachine>> {
        match outer {
            Event::Raft(inner) => Some(inner),
            _ => None,
        }
    }
}
