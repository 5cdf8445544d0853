//! The state and messages of the master and the servers.

use splitbrain::{NodeId, data};

use crate::parts::counted::Request;
use crate::parts::detector::Suspect;
use crate::parts::in_order::{InOrder, Sequence};
use crate::parts::layout::{Epoch, Layout, Life};

/// The state of one node, by role.
#[data]
pub enum State {
    /// n0, which says who is in the chain.
    Master(Master),
    /// All others.
    Server(Server),
}

/// The master. The paper has it replicated, so it never crashes.
#[data]
pub struct Master {
    /// The layout now.
    pub layout: Layout,
    /// The last admitted incarnation of each server. A join request from that or an earlier one is
    /// stale.
    pub admitted: Vec<Life>,
}

/// A server, in the chain or outside.
#[data]
pub struct Server {
    /// Which of its lives this is.
    pub life: Life,
    /// The server's membership status.
    pub standing: Standing,
    /// The newest layout it acts by.
    pub layout: Layout,
    /// The updates it has, in their order: the paper's `Hist`.
    pub history: InOrder<Request>,
    /// Up to here its updates are clean: it knows that the tail has them. Those after it are
    /// dirty, in CRAQ's words; they are the paper's `Sent`.
    pub clean: Sequence,
}

/// A server's membership status.
#[data(Copy)]
pub enum Standing {
    /// It is not in the chain.
    Outside,
    /// It has what the last member has, and waits for the master to say that it is the tail.
    Joining,
    /// It is in the chain.
    Member,
}

impl Server {
    /// Returns whether everything it has is clean.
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
    /// Server to master: I am here, in this life, and not in the chain.
    Join(Life),
    /// Server to master: I have what the last member has in that layout.
    CaughtUp(Epoch),
    /// Master to server: this is the layout now.
    Layout(Layout),
    /// Down the chain: an update.
    Forward {
        /// The layout it is sent under.
        layout: Layout,
        /// The update's number.
        sequence: Sequence,
        /// The update.
        update: Request,
    },
    /// Down the chain, in a new layout: what the successor may lack.
    Resend {
        /// The layout it is sent under.
        layout: Layout,
        /// The number before the first update; 0 if these are all there are.
        after: Sequence,
        /// The updates.
        updates: Vec<Request>,
    },
    /// Up the chain: the tail has everything up to that number.
    Acknowledge {
        /// The layout it is sent under.
        layout: Layout,
        /// The number.
        clean: Sequence,
    },
    /// CRAQ, to the tail: a version query from a server with dirty updates.
    AskVersion {
        /// The layout it is sent under.
        layout: Layout,
        /// The query.
        query: Request,
    },
    /// CRAQ, from the tail: the answer to a version query.
    Version {
        /// The query.
        query: Request,
        /// The number of the update that the tail has last.
        version: Sequence,
    },
}

impl Message {
    /// Returns the layout it names.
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

/// What the outside asks.
#[data(Copy, Saved)]
pub enum Input {
    /// A client: change the object.
    Update(Request),
    /// A client's query.
    Query(Request),
    /// The failure detector, to the master: that server is down.
    Report(Suspect),
}

/// The events emitted by nodes.
#[data(Copy)]
pub enum Event {
    /// A server acts by a new layout, as a member.
    Adopted {
        /// Whether the server resumes as the sole member after a crash.
        resumes: bool,
    },
    /// An update is answered.
    Updated {
        /// The update.
        request: Request,
        /// The object after it.
        total: u32,
    },
    /// A query is answered.
    Queried {
        /// The query.
        request: Request,
        /// The object.
        total: u32,
    },
}
