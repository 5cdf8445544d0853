//! Percolator: distributed transactions with snapshot isolation.
//!
//! A server changes one row at a time, and keeps its old versions. An **oracle** hands out
//! timestamps that only grow (§2.3). All the rest is done by the **clients** (§2.2, Figure 6):
//!
//! - **Read.** A transaction takes a start timestamp, and reads the last versions that were
//!   committed before it. A lock of an older transaction may still become such a version, so the
//!   reader waits.
//! - **Prewrite.** It locks each row that it writes. It aborts if the row is locked, or has been
//!   written since it started. The first lock is the *primary*, and the others point to it.
//! - **Commit.** It takes a commit timestamp, and turns the primary lock into a version, if that
//!   lock is still there. This one change commits the transaction. The other locks follow.
//! - **Clean up.** A client that crashes or aborts leaves its locks behind. A reader that has
//!   waited too long asks the primary row. If the transaction has committed there, the reader rolls
//!   the lock *forward*. Otherwise it erases the primary lock, and then rolls the other one *back*.
//!   The owner may only be slow: then its commit finds no lock, and fails.
//!
//! Requests are repeated here until they are answered, so a prewrite may come late. As in TiKV, a
//! row therefore remembers which transactions it has rolled back.
//!
//! **What snapshot isolation allows.** Two transactions may each write what the other has only
//! read: *write skew*, which `skew` reaches. And a transaction that only reads may see a state that
//! no serial order has, though the others alone are serializable: the *read-only anomaly* of
//! Fekete, O'Neil and O'Neil. With `--for-update 1` a transaction that writes also locks the rows
//! that it has only read, as `SELECT … FOR UPDATE` does in TiDB. Then all transactions are
//! serializable, and readers still lock nothing. `on-call` and `bank` check that, and show the two
//! anomalies with `--for-update 0`. A published specification of snapshot isolation shows the
//! read-only anomaly in 12 states; here each request and each answer is a step, so it takes more.
//!
//! The invariants see only what clients saw, as `splitbrain check-isolation` does for a real
//! database. A transaction's start timestamp is both its name and the value that it writes.
//!
//! Not modelled:
//! - Bigtable's replication: a row is one node, and keeps everything through a crash. So does the
//!   oracle.
//! - How a reader detects a dead owner (Chubby, and a time in the lock): here it may suspect one at
//!   any time.
//! - Observers and notifications (§2.4), and the removal of old versions.
//! - More than two rows, and range reads.
//!
//! Sources: D. Peng, F. Dabek, *Large-scale Incremental Processing Using Distributed Transactions
//! and Notifications*, OSDI 2010. A. Fekete, E. O'Neil, P. O'Neil, *A Read-Only Transaction Anomaly
//! Under Snapshot Isolation*, SIGMOD Record, 2004. will62794/snapshot-isolation-spec.

mod bugs;
mod client;
mod invariants;
mod row;
mod scenarios;

use std::fmt;

use splitbrain::play::StateView;
use splitbrain::{NodeId, Outbox, Protocol, data};

pub use bugs::Bug;
pub use client::{Client, Phase, Program, Work};
pub use row::{Lock, Row, Version};
pub use scenarios::PercolatorModel;

/// The oracle, the rows x and y, and clients.
#[data(Saved)]
pub struct Percolator {
    /// Whether a transaction that writes also locks the rows that it has only read.
    pub for_update: bool,
    /// The deliberate bug, if any.
    pub bug: Option<Bug>,
}

/// The node that hands out timestamps.
pub const ORACLE: NodeId = NodeId(0);

/// The nodes from this one on are clients.
pub const FIRST_CLIENT: NodeId = NodeId(3);

/// The name of a row.
#[data(Copy, Saved)]
pub enum Key {
    /// Row x.
    X,
    /// Row y.
    Y,
}

impl Key {
    /// Returns the node that stores the row.
    pub fn node(self) -> NodeId {
        match self {
            Key::X => NodeId(1),
            Key::Y => NodeId(2),
        }
    }
}

/// A timestamp from the oracle, starting at `t1`.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, serde::Serialize, serde::Deserialize,
)]
pub struct Timestamp(pub u32);

impl fmt::Debug for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "t{}", self.0)
    }
}

/// The state of a node.
#[data]
pub enum State {
    /// The last timestamp that was handed out.
    Oracle(Timestamp),
    /// A row.
    Row(Row),
    /// A client.
    Client(Client),
}

/// A request of a client, or its response. `start` identifies a transaction.
#[data(Copy, Saved)]
#[expect(missing_docs, reason = "the fields are described with their messages")]
pub enum Message {
    /// Requests a timestamp. `after`, the client's previous one, identifies the request.
    GetTimestamp { after: Timestamp },
    /// The response to `GetTimestamp`.
    Timestamp { after: Timestamp, now: Timestamp },
    /// Reads the last value committed before `start`.
    Get { start: Timestamp },
    /// The value read, if any.
    Value { start: Timestamp, value: Option<Timestamp> },
    /// The read is blocked by `lock`.
    Locked { start: Timestamp, lock: Lock },
    /// Requests a lock.
    Prewrite(Lock),
    /// The lock was granted.
    Prewritten { start: Timestamp },
    /// The row is locked by another transaction, or the request came too late.
    Conflict { start: Timestamp, locked: bool },
    /// Asks the primary to commit, if the lock still exists.
    Commit { start: Timestamp, commit: Timestamp },
    /// Asks the primary to roll the transaction back, unless it has committed.
    CleanUp { start: Timestamp },
    /// The response to `Commit` and `CleanUp`: the commit timestamp, or `None` for an abort.
    Outcome { start: Timestamp, commit: Option<Timestamp> },
    /// Asks a secondary row to resolve its lock as the primary did.
    Resolve { start: Timestamp, commit: Option<Timestamp> },
}

/// The timers of a client.
#[data(Copy, Saved)]
pub enum Timer {
    /// A request has timed out.
    Retry,
    /// The wait for a lock has timed out.
    Patience,
}

/// An event that a client emits.
#[data]
pub enum Event {
    /// The client starts to prewrite. From now on the transaction may commit.
    Prewrites(Work),
    /// The client learned that the transaction committed.
    Committed(Work),
    /// The client learned that the transaction aborted.
    Aborted(Work),
    /// The client rolls another transaction's lock forward.
    RollsForward(Timestamp),
    /// The client rolls another transaction's lock back.
    RollsBack(Timestamp),
}

type Out = Outbox<Percolator>;

impl Protocol for Percolator {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Program;
    type Event = Event;

    fn start(&self, out: &mut Out) -> State {
        match out.me() {
            ORACLE => State::Oracle(Timestamp(0)),
            me if me < FIRST_CLIENT => State::Row(Row::default()),
            _ => State::Client(Client::default()),
        }
    }

    fn accepts(&self, _: NodeId, state: &State, _: &Program) -> bool {
        matches!(state, State::Client(Client { phase: Phase::Idle, .. }))
    }

    fn on_input(&self, state: &mut State, program: Program, out: &mut Out) {
        let State::Client(client) = state else { unreachable!("only clients accept programs") };
        self.begin(client, program, out);
    }

    fn on_message(&self, state: &mut State, from: NodeId, message: Message, out: &mut Out) {
        match (state, message) {
            (State::Oracle(last), Message::GetTimestamp { after }) => {
                last.0 += 1;
                out.send(from, Message::Timestamp { after, now: *last });
            }
            (State::Oracle(_), _) => unreachable!("the oracle is asked for timestamps alone"),
            (State::Row(row), request) => {
                if let Some(reply) = self.serve(row, request, out) {
                    out.send(from, reply);
                }
            }
            (State::Client(client), reply) => self.on_response(client, from, reply, out),
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Out) {
        let State::Client(client) = state else { unreachable!("only clients set timers") };
        match timer {
            Timer::Retry => self.send_request(client, out),
            Timer::Patience => self.on_lock_timeout(client, out),
        }
    }

    fn visualize(&self, state: &State, view: &mut StateView) {
        view.legend("t3 is a timestamp; a lock shows the start of its transaction");
        match state {
            State::Oracle(last) => view.field("timestamp", last),
            State::Row(row) => {
                view.field("lock", row.lock.map(|lock| lock.start));
                view.field("versions", Vec::from_iter(row.versions.keys()));
                view.optional("rolled_back", &row.rolled_back);
            }
            State::Client(client) => {
                view.field("timestamp", client.last);
                view.optional("program", client.work.as_ref().map(|work| &work.program));
            }
        }
    }

    /// The oracle and the rows keep everything. A client forgets its transaction, but keeps its
    /// last timestamp, which stands in for an ID that distinguishes responses to the old process.
    fn restart(&self, crashed: &State, _: &mut Out) -> State {
        match crashed {
            State::Client(client) => {
                State::Client(Client { last: client.last, ..Client::default() })
            }
            State::Oracle(_) | State::Row(_) => crashed.clone(),
        }
    }
}
