//! The state, messages and events.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use splitbrain::{NodeId, data};
use splitbrain_models::parts::detector::Suspect;

/// A leader epoch. Epochs count from 1; 0 means none.
#[data(Copy, Default, Saved)]
pub struct Epoch(pub u32);

impl fmt::Display for Epoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A counter of the controller's changes to the partition state.
#[data(Copy, Default, Saved)]
pub struct Version(pub u32);

/// The state of the partition, as the controller decides it.
#[data(Saved)]
pub struct Partition {
    /// The leader epoch, incremented by every election.
    pub epoch: Epoch,
    /// The leader in that epoch.
    pub leader: NodeId,
    /// The in-sync replicas, including the leader.
    pub isr: BTreeSet<NodeId>,
    /// The version, incremented by every change, including changes of the ISR alone.
    pub version: Version,
}

/// A log. A leader writes each offset once, so offset and epoch identify a record.
#[data(Default)]
pub struct Log(pub Vec<Epoch>);

impl Log {
    /// Returns the offset of the next record.
    pub fn end(&self) -> usize {
        self.0.len()
    }

    /// Returns the end offset of the records up to and including `epoch`.
    pub fn end_of(&self, epoch: Epoch) -> usize {
        self.0.partition_point(|written| *written <= epoch)
    }

    /// Returns the epoch of the record before `offset`, or 0 if there is none.
    pub fn epoch_before(&self, offset: usize) -> Epoch {
        offset.checked_sub(1).and_then(|last| self.0.get(last)).copied().unwrap_or_default()
    }

    /// Returns the epoch of the last record, or 0 if there is none.
    pub fn last_epoch(&self) -> Epoch {
        self.epoch_before(self.end())
    }
}

/// The state of a node.
#[data]
pub enum State {
    /// The controller, n0.
    Controller(Partition),
    /// Any other node.
    Broker(Broker),
}

/// The state of a broker.
#[data]
pub struct Broker {
    /// The newest partition state that it has received.
    pub partition: Partition,
    /// Its role in that epoch.
    pub role: Role,
    /// Its replica of the partition.
    pub log: Log,
    /// As far as it knows, the records before this offset are committed.
    pub high_watermark: usize,
}

/// The role of a broker in its epoch.
#[data]
pub enum Role {
    /// Appends records and serves fetches.
    Leader {
        /// The last fetch offset of each follower in this epoch.
        fetched: BTreeMap<NodeId, usize>,
        /// The ISR that it has requested from the controller, until it learns of a change.
        proposed: Option<BTreeSet<NodeId>>,
    },
    /// Asks the leader where their logs diverge.
    Truncating,
    /// Fetches from the leader.
    Follower,
    /// Crashed in this epoch, and waits for the next.
    Restarted,
}

/// A message between nodes.
#[data(Saved)]
pub enum Message {
    /// The controller announces the state of the partition.
    LeaderAndIsr(Partition),
    /// A leader asks the controller to change the ISR.
    AlterIsr {
        /// The version of the state that it means to change.
        version: Version,
        /// The replicas that it asks for.
        isr: BTreeSet<NodeId>,
    },
    /// A broker reports to the controller that it has restarted.
    Register {
        /// The epoch in which it crashed.
        epoch: Epoch,
    },
    /// A follower asks where an epoch ends in the leader's log.
    OffsetForEpoch {
        /// The epoch that the follower is in.
        epoch: Epoch,
        /// The epoch of its last record.
        last: Epoch,
    },
    /// The response to `OffsetForEpoch`.
    EpochEnd {
        /// The epoch of the request.
        epoch: Epoch,
        /// The epoch that was asked about.
        last: Epoch,
        /// The latest epoch up to `last` for which the leader has records.
        found: Epoch,
        /// The end offset of those records.
        end: usize,
    },
    /// A follower asks for records, and so acknowledges those that it has.
    Fetch {
        /// The epoch that the follower is in.
        epoch: Epoch,
        /// The end of its log.
        offset: usize,
        /// The epoch of its last record. Only the first attempt at KIP-320 looks at it.
        last: Epoch,
    },
    /// The response to `Fetch`.
    Records {
        /// The epoch of the request.
        epoch: Epoch,
        /// The offset of the first record.
        offset: usize,
        /// The leader's log from there on.
        records: Vec<Epoch>,
        /// The leader's high watermark.
        high_watermark: usize,
    },
}

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// The retransmission timer.
    Repeat,
    /// A leader's high watermark has lagged the end of its log for too long.
    Lag,
}

/// An input from a client or an operator.
#[data(Copy, Saved)]
pub enum Input {
    /// A producer gives the leader a record.
    Produce,
    /// Makes the controller elect a broker, to balance load or on a false suspicion.
    Elect(NodeId),
    /// The controller learns that a broker is down.
    Report(Suspect),
}

/// An event that a broker emits.
#[data(Copy)]
pub enum Event {
    /// The broker became the leader of a new epoch.
    Leads,
    /// The high watermark passed a record, which is now acknowledged and readable.
    Committed {
        /// The offset of the record.
        offset: usize,
    },
    /// The broker truncated its log.
    Truncated,
    /// The leader learned that the ISR has shrunk.
    Shrunk,
    /// The leader learned that the ISR has grown.
    Expanded,
}
