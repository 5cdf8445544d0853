//! The state and messages of servers and clients.

use splitbrain::invariants::Specification;
use splitbrain::{ClientId, NodeId, data};

use super::machine::{Answer, Command, LockMachine, Stretch};
use crate::lock::{self, Fence, Store, Token};
use crate::parts::machine::{Request, Serial};
use crate::raft;

/// The state of one node, by role.
#[data]
pub enum State {
    /// n0, n1, and so on.
    Server(Box<Server>),
    /// The nodes between the servers and the store.
    Client(Client),
    /// The last node.
    Store(Store),
}

/// A server of the lock service.
#[data]
pub struct Server {
    /// Raft's state, with the lock as its state machine.
    pub raft: raft::State<LockMachine>,
    /// The timing of the current lease, at the leader. Volatile, and never replicated.
    pub count: Option<Count>,
}

/// A leader's timing of a lease period.
#[data(Copy)]
pub struct Count {
    /// The period.
    pub stretch: Stretch,
    /// The first tick of the leader's clock at which the period has expired.
    pub until: u64,
}

impl Server {
    /// Returns whether the server believes that it is the leader.
    pub fn leads(&self) -> bool {
        self.raft.leads()
    }

    /// Returns the lock's state after the entries that this server knows to be committed.
    pub fn lock(&self) -> &LockMachine {
        &self.raft.applied.machine
    }

    /// Returns the lock's state after all entries in the log, committed or not.
    pub(super) fn speculative_lock(&self) -> LockMachine {
        let mut lock = *self.lock();
        let pending = self.raft.log.after(self.raft.commit);
        for request in pending.filter_map(|entry| entry.payload.request()) {
            lock.apply(&request.command);
        }
        lock
    }

    /// Returns whether the whole log is known to be committed.
    pub(super) fn is_fully_committed(&self) -> bool {
        self.raft.commit == self.raft.log.last()
    }

    /// Returns whether this leader has appended `request` in its current term and not yet applied
    /// it. An entry of an earlier term does not count, because it is only committed with one of the
    /// current term (Raft, §5.4.2).
    pub(super) fn has_proposed(&self, request: &Request<Command>) -> bool {
        let pending = self.raft.log.after(self.raft.commit);
        let mut own = pending.filter(|entry| entry.term == self.raft.term);
        own.any(|entry| entry.payload.request() == Some(request))
    }
}

/// A client of the lock.
#[data(Copy)]
pub struct Client {
    /// The number of its last request to the service; 0 before the first.
    pub serial: Serial,
    /// The server to which it sends requests.
    pub server: NodeId,
    /// The last token that it accepted.
    pub token: Token,
    /// Its pending request to the service, if any.
    pub asked: Option<Asked>,
    /// Its lease, if it holds the lock.
    pub holding: Option<Holding>,
}

/// A pending request to the service.
#[data(Copy)]
pub struct Asked {
    /// The command.
    pub command: Command,
    /// The client's clock at the first attempt. A retry may be answered with that attempt's result.
    pub since: u64,
}

/// A client's state while it holds the lock.
#[data(Copy)]
pub struct Holding {
    /// The first tick of its own clock at which it no longer believes that it holds the lock.
    pub ends: u64,
    /// The number of requests that it has sent to the store under this lease.
    pub requests: u8,
    /// The last of those requests, if it is pending.
    pub open: Option<lock::Request>,
    /// The write that produced the value that the client builds on: the one it last read, or its
    /// own later one. `None` if it knows no value yet.
    pub value: Option<Fence>,
}

impl Client {
    /// Returns whether the client believes that it holds the lock when its clock reads `now`.
    pub fn believes(&self, now: u64) -> bool {
        self.holding.is_some_and(|holding| now < holding.ends)
    }

    /// Returns whether the store's response to the request `fence` is permanently obsolete.
    pub fn is_past(&self, fence: Fence) -> bool {
        let answered = |holding: Holding| {
            fence.number < holding.requests
                || fence.number == holding.requests && holding.open.is_none()
        };
        fence.token < self.token || fence.token == self.token && self.holding.is_none_or(answered)
    }
}

/// The messages between nodes.
#[data(Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Message {
    /// Server to server: a Raft message.
    Raft(raft::Message<LockMachine>),
    /// Client to server: a request.
    Ask(Request<Command>),
    /// Server to client: a response.
    Answer {
        /// The serial number of the request.
        serial: Serial,
        /// The answer.
        answer: Answer,
    },
    /// Client to store: a write.
    Write(Fence),
    /// Client to store: a read.
    Read(Fence),
    /// Store to client: the write was accepted.
    Written(Fence),
    /// Store to client: the request was rejected as stale.
    Refused(Fence),
    /// Store to client: the answer to a read.
    Value {
        /// The read.
        of: Fence,
        /// The last accepted write.
        newest: Fence,
    },
}

/// The names of the timers.
#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
pub enum Timer {
    /// A Raft timer at a server.
    Raft(raft::Timer),
    /// A client repeats its pending requests, at the next server.
    Retry,
}

/// The events emitted by nodes.
#[data]
pub enum Event {
    /// An event of the embedded Raft.
    Raft(raft::Event<LockMachine>),
    /// A client sent a new request to the service, or a leader proposed an expiry.
    Asks(Request<Command>),
    /// A client received the response to its pending request.
    Answered {
        /// The client.
        client: ClientId,
        /// The serial number of the request.
        serial: Serial,
        /// The answer.
        answer: Answer,
    },
    /// A client acquired the lock.
    Acquired(Token),
    /// A client learned that its lease was renewed.
    Prolonged(Token),
    /// The store accepted a write.
    Stored(Fence),
    /// The store rejected a write.
    Fenced(Fence),
    /// A client sent a write to the store.
    Writes(Fence),
    /// A client sent a read to the store.
    Reads,
    /// A client learned that its write was accepted.
    Wrote,
    /// A client received the result of a read.
    Found(Fence),
    /// A client abandoned its pending request to the store.
    Abandons,
}
