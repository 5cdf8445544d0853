//! The state and messages of the view service and the servers.

use splitbrain::{NodeId, data};

use crate::parts::counted::Request;
use crate::parts::in_order::{InOrder, Sequence};
use crate::parts::view::View;

/// The state of one node, by role.
#[data]
pub enum State {
    /// n0.
    Service(Service),
    /// All other nodes.
    Server(Server),
}

/// The view service. It never fails.
#[data]
pub struct Service {
    /// The current view.
    pub view: View,
    /// Whether its primary has acknowledged it. Until then the view cannot change.
    pub acknowledged: bool,
    /// The servers that have pinged recently, sorted.
    pub alive: Vec<NodeId>,
}

/// A server.
#[data]
pub struct Server {
    /// The newest view it knows.
    pub view: View,
    /// Whether its history belongs to this view: always at the primary, and at a backup after the
    /// state transfer.
    pub ready: bool,
    /// Its updates, in order.
    pub history: InOrder<Request>,
    /// At the primary: the last answered update.
    pub answered: Sequence,
    /// At the primary: each backup's last acknowledged update in this view.
    pub held: Vec<(NodeId, Sequence)>,
    /// At the primary: the pending queries, each with the backups that have confirmed it.
    pub asking: Vec<(Request, Vec<NodeId>)>,
}

/// The messages between nodes.
#[data(Saved)]
pub enum Message {
    /// Server to view service: the sender is alive, and acknowledges the view with this number.
    Ping(u32),
    /// View service to server: the current view.
    View(View),
    /// Primary to backup: a state transfer.
    Transfer {
        /// Its view.
        view: View,
        /// Its history.
        history: Vec<Request>,
    },
    /// Primary to backup: an update.
    Forward {
        /// Its view.
        view: View,
        /// The update's number.
        sequence: Sequence,
        /// The update.
        update: Request,
    },
    /// Backup to primary: it has all updates up to `last`.
    Acknowledge {
        /// The view number of the request.
        view: u32,
        /// The number of the last update.
        last: Sequence,
    },
    /// Primary to backup: asks for confirmation that it is still the primary, for a query.
    Confirm {
        /// Its view.
        view: View,
        /// The query.
        query: Request,
    },
    /// Backup to primary: the confirmation.
    Confirmed {
        /// The view number of the request.
        view: u32,
        /// The query.
        query: Request,
    },
}

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// The view service's timeout for a server's pings.
    Dead(NodeId),
    /// A server pings again, and resends what may be lost.
    Repeat,
}

/// A client's request.
#[data(Copy, Saved)]
pub enum Input {
    /// A client's update.
    Update(Request),
    /// A client's query.
    Query(Request),
}

/// The events emitted by nodes.
#[data(Copy)]
pub enum Event {
    /// A server became the primary of that view.
    Acts(u32),
    /// A backup received the state transfer of its view.
    Transferred,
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
