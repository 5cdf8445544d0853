//! The state and messages of service, clients and store.

use std::fmt;

use splitbrain::{NodeId, data};

/// A fencing token: the service issues 1, 2, 3 and so on, each once. 0 stands for none yet.
///
/// Chubby calls it a sequencer (Burrows 2006, §2.4).
#[data(Copy, Default, Saved)]
pub struct Token(pub u32);

impl Token {
    /// Returns the next one issued.
    pub fn next(self) -> Token {
        Token(self.0 + 1)
    }
}

/// Orders requests to the store: by token, then by sequence number under that token, from 1. The
/// number distinguishes a delayed duplicate from a new request.
#[data(Copy, Default, Saved)]
pub struct Fence {
    /// The token of the lease it was asked under.
    pub token: Token,
    /// The request's sequence number under that lease.
    pub number: u8,
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// `request 2 of token 7`.
impl fmt::Display for Fence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "request {} of token {}", self.number, self.token)
    }
}

/// The state of one node, by role.
#[data]
pub enum State {
    /// n0.
    Service(Service),
    /// n1, n2, and so on.
    Client(Client),
    /// The last node.
    Store(Store),
}

/// The lock service.
#[data(Default)]
pub struct Service {
    /// The last token issued.
    pub issued: Token,
    /// Who has the lock. A lease that expired stays here until the lock is passed on.
    pub lease: Option<Lease>,
    /// The waiting clients, in order of arrival.
    pub waiting: Vec<NodeId>,
}

/// A lease: the lock for a while.
#[data(Copy)]
pub struct Lease {
    /// The client that has it.
    pub holder: NodeId,
    /// Its token.
    pub token: Token,
    /// The first tick of the service's clock at which it has expired.
    pub until: u64,
}

impl Lease {
    /// Returns whether it lasts at this tick of the service's clock.
    pub fn lasts(&self, now: u64) -> bool {
        now < self.until
    }
}

/// A client of the lock.
#[data(Copy, Default)]
pub struct Client {
    /// The highest token it ever took up. Grants that are not newer are late copies.
    pub token: Token,
    /// The client's status with respect to the lock.
    pub stance: Stance,
}

/// A client's status with respect to the lock.
#[data(Copy, Default)]
pub enum Stance {
    /// It neither has the lock nor asks for it.
    #[default]
    Idle,
    /// It has asked for the lock.
    Waiting,
    /// It was handed the lock.
    Holding {
        /// The first tick of its own clock at which it no longer believes that it holds the lock.
        ends: u64,
        /// How many requests it has sent to the store under this lease.
        asked: u8,
        /// The last of them, while it is not answered.
        open: Option<Request>,
        /// The write that produced the value that the client builds on: the one it last read, or
        /// its own later one. `None` if it knows no value yet.
        value: Option<Fence>,
    },
}

/// What a client may want of the store.
#[data(Copy)]
pub enum Request {
    /// Take a write.
    Write,
    /// Say what it holds.
    Read,
}

/// The store that the lock protects. Written values do not matter to the protocol, so a write is
/// identified by its fence, and the store keeps the fence of the last one accepted.
#[data(Copy, Default)]
pub struct Store {
    /// The write it took last.
    pub newest: Fence,
    /// The highest token seen in any write or read.
    pub heard: Token,
}

impl Store {
    /// Returns whether the request is older than one before: of an earlier lease, or of the same
    /// lease and sent before the newest write.
    pub fn is_late(&self, fence: Fence) -> bool {
        fence.token < self.heard || fence < self.newest
    }
}

/// The messages between nodes.
#[data(Copy, Saved)]
pub enum Message {
    /// Client to service: give me the lock.
    Acquire,
    /// Client to service: let my lease last longer.
    Renew(Token),
    /// Client to service: I am done.
    Release(Token),
    /// Service to client: the lock is yours until that tick of the service's clock.
    Granted {
        /// The lease's token.
        token: Token,
        /// The first tick of the service's clock at which the lease has expired.
        until: u64,
    },
    /// Service to client: the lease lasts until that tick of the service's clock.
    Renewed {
        /// The lease's token.
        token: Token,
        /// The first tick of the service's clock at which the lease has expired.
        until: u64,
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
pub enum Timer {
    /// A client that waits, for the lock or for the store's answer, asks again.
    Retry,
    /// The service looks whether the lease that others wait for has expired.
    Expire,
}

/// What a client's application asks of it.
#[data(Copy, Saved)]
pub enum Input {
    /// Get the lock.
    Acquire,
    /// Keep it for longer.
    Renew,
    /// Write to the store.
    Write,
    /// Read from the store.
    Read,
    /// Give the lock back.
    Release,
}

/// The events emitted by nodes.
#[data(Copy)]
pub enum Event {
    /// The service issued a token.
    Issued {
        /// The token.
        token: Token,
        /// To whom.
        holder: NodeId,
        /// Whether it had to wait.
        waited: bool,
    },
    /// The service found that a lease had expired while the lock was wanted.
    Expired(Token),
    /// A client acquired the lock it was handed.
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
    /// A client waits for the answer to its last request no more.
    Abandons,
}
