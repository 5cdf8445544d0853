//! The state and messages of the master and the servers.

use splitbrain::{NodeId, data};

use crate::parts::counted::Request;
use crate::parts::detector::Suspect;
use crate::parts::in_order::{InOrder, Sequence};
use crate::parts::layout::{Epoch, Layout, Life};

/// The state of one node, by role.
#[data]
pub enum State {
    /// n0, which decides the chain's membership.
    Master(Master),
    /// All other nodes.
    Server(Server),
}

/// The master. The paper replicates it, so it never crashes.
#[data]
pub struct Master {
    /// The current layout.
    pub layout: Layout,
    /// The last admitted incarnation of each server. A join request from that or an earlier one is
    /// stale.
    pub admitted: Vec<Life>,
}

/// A server, in the chain or outside.
#[data]
pub struct Server {
    /// The server's incarnation.
    pub life: Life,
    /// The server's membership status.
    pub standing: Standing,
    /// The newest layout that it has adopted.
    pub layout: Layout,
    /// Its updates in order (the paper's `Hist`).
    pub history: InOrder<Request>,
    /// The last update that it knows the tail to have. Later updates are dirty in CRAQ's terms, and
    /// form the paper's `Sent`.
    pub clean: Sequence,
}

/// A server's membership status.
#[data(Copy)]
pub enum Standing {
    /// It is not in the chain.
    Outside,
    /// It has the last member's history, and waits for the master to make it the tail.
    Joining,
    /// It is in the chain.
    Member,
}

impl Server {
    /// Returns whether all of its updates are clean.
    pub fn is_clean(&self) -> bool {
        self.clean == self.history.last()
    }

    /// Returns whether it is a member, and the head.
    pub fn is_head(&self, me: NodeId) -> bool {
        self.standing == Standing::Member && self.layout.head() == Some(me)
    }

    /// Returns whether it is a member, and the tail.
    pub fn is_tail(&self, me: NodeId) -> bool {
        self.standing == Standing::Member && self.layout.tail() == Some(me)
    }
}

/// The protocol's messages. Those between servers carry the sender's layout, so that the receiver
/// learns of it.
#[data(Saved)]
pub enum Message {
    /// Server to master: a request to join in this incarnation.
    Join(Life),
    /// Server to master: it has the last member's history in the layout of this epoch.
    CaughtUp(Epoch),
    /// Master to server: the current layout.
    Layout(Layout),
    /// Down the chain: an update.
    Forward {
        /// The sender's layout.
        layout: Layout,
        /// The update's number.
        sequence: Sequence,
        /// The update.
        update: Request,
    },
    /// Down the chain, in a new layout: the updates that the successor may lack.
    Resend {
        /// The sender's layout.
        layout: Layout,
        /// The number before the first update; 0 for the whole history.
        after: Sequence,
        /// The updates.
        updates: Vec<Request>,
    },
    /// Up the chain: the tail has all updates up to `clean`.
    Acknowledge {
        /// The sender's layout.
        layout: Layout,
        /// The number of the last clean update.
        clean: Sequence,
    },
    /// CRAQ, to the tail: a version query from a server with dirty updates.
    AskVersion {
        /// The sender's layout.
        layout: Layout,
        /// The query.
        query: Request,
    },
    /// CRAQ, from the tail: the answer to a version query.
    Version {
        /// The query.
        query: Request,
        /// The number of the tail's last update.
        version: Sequence,
    },
}

impl Message {
    /// Returns the layout that the message carries, if any.
    pub(super) fn layout(&self) -> Option<&Layout> {
        match self {
            Message::Layout(layout)
            | Message::Forward { layout, .. }
            | Message::Resend { layout, .. }
            | Message::Acknowledge { layout, .. }
            | Message::AskVersion { layout, .. } => Some(layout),
            Message::Join(_) | Message::CaughtUp(_) | Message::Version { .. } => None,
        }
    }
}

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// A node resends what may be lost.
    Repeat,
}

/// A request from a client or the failure detector.
#[data(Copy, Saved)]
pub enum Input {
    /// A client's update.
    Update(Request),
    /// A client's query.
    Query(Request),
    /// The failure detector reports a crashed server to the master.
    Report(Suspect),
}

/// The events emitted by nodes.
#[data(Copy)]
pub enum Event {
    /// A server adopted a new layout as a member.
    Adopted {
        /// Whether the server resumes as the sole member after a crash.
        resumes: bool,
    },
    /// An update is answered.
    Updated {
        /// The update.
        request: Request,
        /// The object's value after the update.
        total: u32,
    },
    /// A query is answered.
    Queried {
        /// The query.
        request: Request,
        /// The object's value.
        total: u32,
    },
}
