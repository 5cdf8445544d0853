//! What a replica remembers (Figure 2), and what replicas say to each other.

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

/// What a replica remembers.
#[data]
pub struct Replica {
    /// The view that it is in, or changes to. It is on disk.
    pub view: View,
    /// What it does there.
    pub status: Status,
    /// The latest view in which it was the primary or a backup.
    pub last_normal: View,
    /// The operations, in order. The length is the paper's op-number.
    pub log: Vec<Request>,
    /// How many of them it has executed.
    pub commit: usize,
    /// The counter, and the client table: what each client was answered last.
    pub applied: Applied<Total>,
    /// How often it has recovered, or begun to. It is on disk.
    pub nonce: u32,
}

/// What a replica does. The paper calls the first two *normal*.
#[data]
pub enum Status {
    /// It orders requests.
    Primary {
        /// How far backups have the log, where that is beyond what is committed.
        prepared: BTreeMap<NodeId, usize>,
    },
    /// It copies the primary's log.
    Backup,
    /// It has left the old view, and the new one has not started.
    ViewChange {
        /// At a backup of the new view: who else has left the old one.
        agreed: BTreeSet<NodeId>,
        /// At its primary: what the others have handed over.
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

/// A log, or the end of one, as it is sent.
#[data(Saved)]
pub struct Log {
    /// The operations.
    pub entries: Vec<Request>,
    /// The sender's commit-number.
    pub commit: usize,
}

/// What a replica hands to the primary of a new view.
#[data(Saved)]
pub struct Offer {
    /// The latest view in which it was the primary or a backup.
    pub last_normal: View,
    /// Its log.
    pub log: Log,
}

/// What replicas say to each other.
#[data(Saved)]
#[expect(missing_docs, reason = "the fields are those of the sender's `Replica`")]
pub enum Message {
    /// Append this request as operation number `op`.
    Prepare { view: View, op: usize, request: Request, commit: usize },
    /// I have all operations up to `op`.
    PrepareOk { view: View, op: usize },
    /// I am still here, and have committed that far.
    Commit { view: View, commit: usize },
    /// I have left all earlier views.
    StartViewChange { view: View },
    /// A majority has left them: start this one.
    DoViewChange { view: View, offer: Offer },
    /// The view has started, with this log.
    StartView { view: View, log: Log },
    /// I have lost my log. Do not answer from an earlier view.
    Recovery { view: View, nonce: u32 },
    /// I am in this view. Its primary adds its log.
    RecoveryResponse { view: View, nonce: u32, log: Option<Log> },
    /// Send me your log behind operation number `after`.
    GetState { view: View, after: usize },
    /// Here it is.
    NewState { view: View, after: usize, log: Log },
}

/// The names of the timers. A replica has one of them set at any time.
#[data(Copy, Saved)]
pub enum Timer {
    /// The primary has been silent for a while, and speaks.
    Heartbeat,
    /// The primary is silent, or the view does not start.
    GiveUp,
    /// A recovering replica asks again.
    Recovery,
}

/// What a replica tells the outside.
#[data(Copy)]
pub enum Event {
    /// It has left its view for that one.
    Changes(View),
    /// It is the primary of that view, and has chosen its log.
    Leads(View),
    /// It is a backup in that view, and has the log.
    Joins(View, Source),
    /// It has executed a request as the operation of that number.
    Executed(usize, Request),
    /// It answers a request with the total.
    Replied(Request, u32),
}

/// How a backup has come by the log of its view.
#[data(Copy)]
pub enum Source {
    /// The primary sent it when the view started.
    StartView,
    /// The backup missed that, and asked.
    StateTransfer,
    /// The backup had crashed.
    Recovery,
}

impl Replica {
    /// Whether it is the primary or a backup of its view.
    pub fn is_normal(&self) -> bool {
        matches!(self.status, Status::Primary { .. } | Status::Backup)
    }

    /// Whether it is the primary of its view.
    pub fn leads(&self) -> bool {
        matches!(self.status, Status::Primary { .. })
    }

    /// Whether it has lost its log, and not got one since.
    pub fn recovers(&self) -> bool {
        matches!(self.status, Status::Recovering { .. })
    }

    /// Its log behind that operation, to be sent.
    pub(super) fn log_after(&self, op: usize) -> Log {
        Log { entries: self.log.iter().skip(op).copied().collect(), commit: self.commit }
    }

    /// What it brings to a view change.
    pub(super) fn offer(&self) -> Offer {
        Offer { last_normal: self.last_normal, log: self.log_after(0) }
    }
}

impl Message {
    /// The view that it speaks of.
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
