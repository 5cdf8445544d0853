//! The state, messages and events.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use splitbrain::{NodeId, data};
use splitbrain_models::parts::counted::Request;
use splitbrain_models::parts::machine::{Applied, Total};

/// The number of a view, from 0.
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct View(pub u32);

impl fmt::Display for View {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The state of a replica.
#[data]
pub struct Replica {
    /// The view that it is in, or changes to. It is on disk.
    pub view: View,
    /// Its status in that view.
    pub status: Status,
    /// The latest view in which it was the primary or a backup.
    pub last_normal: View,
    /// The operations, in order. The length is the paper's op-number.
    pub log: Vec<Request>,
    /// The number of operations that it has executed.
    pub commit: usize,
    /// The counter, and the client table: the last reply to each client.
    pub applied: Applied<Total>,
    /// The number of recoveries that it has started. It is on disk.
    pub nonce: u32,
}

/// The status of a replica. The paper calls the first two *normal*.
#[data]
pub enum Status {
    /// It orders requests.
    Primary {
        /// The op-number that each backup has acknowledged, if it is above the commit-number.
        prepared: BTreeMap<NodeId, usize>,
    },
    /// It copies the primary's log.
    Backup,
    /// It has left the old view, and the new one has not started.
    ViewChange {
        /// At a backup of the new view, the other replicas that have left the old one.
        agreed: BTreeSet<NodeId>,
        /// At the new primary, the logs received from the others.
        offers: BTreeMap<NodeId, Offer>,
    },
    /// It has lost its log in a crash.
    Recovering {
        /// The latest view that each replica has answered from.
        views: BTreeMap<NodeId, View>,
        /// The log of the primary of the latest of them, once that has answered.
        log: Option<Log>,
    },
}

/// A log or a log suffix in a message.
#[data(Saved)]
pub struct Log {
    /// The operations.
    pub entries: Vec<Request>,
    /// The sender's commit-number.
    pub commit: usize,
}

/// The state that a replica sends to the primary of a new view.
#[data(Saved)]
pub struct Offer {
    /// The latest view in which it was the primary or a backup.
    pub last_normal: View,
    /// Its log.
    pub log: Log,
}

/// A message between replicas.
#[data(Saved)]
#[expect(missing_docs, reason = "the fields are those of the sender's `Replica`")]
pub enum Message {
    /// Asks a backup to append `request` as operation `op`.
    Prepare { view: View, op: usize, request: Request, commit: usize },
    /// Acknowledges all operations up to `op`.
    PrepareOk { view: View, op: usize },
    /// The primary's heartbeat, with its commit-number.
    Commit { view: View, commit: usize },
    /// Announces that the sender has left all earlier views.
    StartViewChange { view: View },
    /// Asks the new primary to start the view, after a majority has left the earlier ones.
    DoViewChange { view: View, offer: Offer },
    /// The view has started, with this log.
    StartView { view: View, log: Log },
    /// Requests recovery after a crash, from `view` or a later one.
    Recovery { view: View, nonce: u32 },
    /// Reports the sender's view and, if it is the primary, its log.
    RecoveryResponse { view: View, nonce: u32, log: Option<Log> },
    /// Requests the log after operation `after`.
    GetState { view: View, after: usize },
    /// The response to `GetState`.
    NewState { view: View, after: usize, log: Log },
}

/// The names of the timers. A replica has one of them set at any time.
#[data(Copy, Saved)]
pub enum Timer {
    /// The heartbeat timer of an idle primary.
    Heartbeat,
    /// The primary is silent, or the view does not start.
    GiveUp,
    /// A recovering replica asks again.
    Recovery,
}

/// An event that a replica emits.
#[data(Copy)]
pub enum Event {
    /// The replica started a change to this view.
    Changes(View),
    /// The replica became the primary of this view, and chose its log.
    Leads(View),
    /// The replica became a backup in this view, and has its log.
    Joins(View, Source),
    /// The replica executed a request with this op-number.
    Executed(usize, Request),
    /// The replica replied to a request with this total.
    Replied(Request, u32),
}

/// How a backup obtained the log of its view.
#[data(Copy)]
pub enum Source {
    /// The primary sent it when the view started.
    StartView,
    /// The backup missed `StartView` and requested the log.
    StateTransfer,
    /// The backup had crashed.
    Recovery,
}

impl Replica {
    /// Returns whether the replica is the primary or a backup of its view.
    pub fn is_normal(&self) -> bool {
        matches!(self.status, Status::Primary { .. } | Status::Backup)
    }

    /// Returns whether the replica is the primary of its view.
    pub fn leads(&self) -> bool {
        matches!(self.status, Status::Primary { .. })
    }

    /// Returns whether the replica is still recovering its log.
    pub fn recovers(&self) -> bool {
        matches!(self.status, Status::Recovering { .. })
    }

    /// Returns the log after operation `op`.
    pub(super) fn log_after(&self, op: usize) -> Log {
        Log { entries: self.log.iter().skip(op).copied().collect(), commit: self.commit }
    }

    /// Returns the state that the replica contributes to a view change.
    pub(super) fn offer(&self) -> Offer {
        Offer { last_normal: self.last_normal, log: self.log_after(0) }
    }
}

impl Message {
    /// Returns the view that the message concerns.
    pub fn view(&self) -> View {
        match self {
            Message::Prepare { view, .. }
            | Message::PrepareOk { view, .. }
            | Message::Commit { view, .. }
            | Message::StartViewChange { view }
            | Message::DoViewChange { view, .. }
            | Message::StartView { view, .. }
            | Message::Recovery { view, .. }
            | Message::RecoveryResponse { view, .. }
            | Message::GetState { view, .. }
            | Message::NewState { view, .. } => *view,
        }
    }
}
