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
    /// Those between.
    Client(Client),
    /// The last node.
    Store(Store),
}

/// A server of the lock service.
#[data]
pub struct Server {
    /// Raft's, with the lock as its state machine.
    pub raft: raft::State<LockMachine>,
    /// While it leads and the lock is out: until when. Volatile, and never replicated.
    pub count: Option<Count>,
}

/// What a leader counts.
#[data(Copy)]
pub struct Count {
    /// The stretch it counts.
    pub stretch: Stretch,
    /// The first tick of its own clock at which the stretch is over.
    pub until: u64,
}

impl Server {
    /// Returns whether it leads, as far as it knows.
    pub fn leads(&self) -> bool {
        self.raft.leads()
    }

    /// Returns the lock as it knows it: with everything applied that it knows to be committed.
    pub fn lock(&self) -> &LockMachine {
        &self.raft.applied.machine
    }

    /// Returns the lock as it will be once everything in its log is committed, if it ever is.
    pub(super) fn lock_to_come(&self) -> LockMachine {
        let mut lock = *self.lock();
        let pending = self.raft.log.behind(self.raft.commit);
        for request in pending.filter_map(|entry| entry.payload.request()) {
            lock.apply(&request.command);
        }
        lock
    }

    /// Returns whether its log has nothing that it does not know to be committed.
    pub(super) fn is_settled(&self) -> bool {
        self.raft.commit == self.raft.log.last()
    }

    /// Returns whether it put that request into its log in this term already, and it is not applied
    /// yet. One of an earlier term does not count: it is committed with the next entry of this
    /// term, and not without one (Raft, §5.4.2).
    pub(super) fn has_proposed(&self, request: &Request<Command>) -> bool {
        let pending = self.raft.log.behind(self.raft.commit);
        let mut own = pending.filter(|entry| entry.term == self.raft.term);
        own.any(|entry| entry.payload.request() == Some(request))
    }
}

/// A client of the lock.
#[data(Copy)]
pub struct Client {
    /// The number of its last request to the service; 0 before the first.
    pub serial: Serial,
    /// The server it asks.
    pub server: NodeId,
    /// The last token it took up.
    pub token: Token,
    /// What it has asked of the service, while it is not answered.
    pub asked: Option<Asked>,
    /// How it holds the lock, if it does.
    pub holding: Option<Holding>,
}

/// A request to the service that is not answered yet.
#[data(Copy)]
pub struct Asked {
    /// What it asked.
    pub command: Command,
    /// What its clock read when it asked for the first time. A retry may be answered for the sake
    /// of the first try.
    pub since: u64,
}

/// A client's state while it holds the lock.
#[data(Copy)]
pub struct Holding {
    /// The first tick of its own clock at which it no longer believes that it holds the lock.
    pub ends: u64,
    /// How many requests it has sent to the store under this lease.
    pub requests: u8,
    /// The last of them, while it is not answered.
    pub open: Option<lock::Request>,
    /// The write that produced the value that the client builds on: the one it last read, or its
    /// own later one. `None` if it knows no value yet.
    pub value: Option<Fence>,
}

impl Client {
    /// Returns whether at this tick of its own clock it believes that it holds the lock.
    pub fn believes(&self, now: u64) -> bool {
        self.holding.is_some_and(|holding| now < holding.ends)
    }

    /// Returns whether it is past the answer to that request of its to the store, permanently.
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
    /// Server to server: Raft's own.
    Raft(raft::Message<LockMachine>),
    /// Client to server: do this.
    Ask(Request<Command>),
    /// Server to client: that is done, and this came of it.
    Answer {
        /// The client's number of the request.
        serial: Serial,
        /// The answer.
        answer: Answer,
    },
    /// Client to store: take this write.
    Write(Fence),
    /// Client to store: what do you hold?
    Read(Fence),
    /// Store to client: that write is taken.
    Written(Fence),
    /// Store to client: the request was rejected as stale.
    Refused(Fence),
    /// Store to client: the answer to a read.
    Value {
        /// The read.
        of: Fence,
        /// The write the store took last.
        newest: Fence,
    },
}

/// The names of the timers.
#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
pub enum Timer {
    /// Servers: Raft's own.
    Raft(raft::Timer),
    /// A client that waits for an answer asks again, and the next server.
    Retry,
}

/// The events emitted by nodes.
#[data]
pub enum Event {
    /// An event of Raft's.
    Raft(raft::Event<LockMachine>),
    /// A client asks the service for the first time; or a leader proposes the end of a stretch.
    Asks(Request<Command>),
    /// A client has the answer it waits for.
    Answered {
        /// The client.
        client: ClientId,
        /// Its number of the request.
        serial: Serial,
        /// The answer.
        answer: Answer,
    },
    /// A client acquired the lock.
    Acquired(Token),
    /// A client learned that its lease lasts longer.
    Prolonged(Token),
    /// The store took a write.
    Stored(Fence),
    /// The store turned a write away.
    Fenced(Fence),
    /// A client sent a write to the store.
    Writes(Fence),
    /// A client sent a read to the store.
    Reads,
    /// A client learned that its write is taken.
    Wrote,
    /// A client learned what the store holds.
    Found(Fence),
    /// A client waits for the answer to its last request to the store no more.
    Abandons,
}
