//! What the controller and the brokers remember, and what they say to each other.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use splitbrain::{NodeId, data};
use splitbrain_models::parts::detector::Suspect;

/// A leader epoch. They count from 1, and 0 stands for none.
#[data(Copy, Default, Saved)]
pub struct Epoch(pub u32);

impl fmt::Display for Epoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// How often the controller has changed the state of the partition.
#[data(Copy, Default, Saved)]
pub struct Version(pub u32);

/// The state of the partition, as the controller decides it.
#[data(Saved)]
pub struct Partition {
    /// It grows with every election.
    pub epoch: Epoch,
    /// Who leads in that epoch.
    pub leader: NodeId,
    /// The in-sync replicas, the leader among them.
    pub isr: BTreeSet<NodeId>,
    /// It grows with every change, be it of the in-sync replicas alone.
    pub version: Version,
}

/// A log. A leader writes each offset once, so a record is known by its offset and its epoch.
#[data(Default)]
pub struct Log(pub Vec<Epoch>);

impl Log {
    /// The offset of the next record.
    pub fn end(&self) -> usize {
        self.0.len()
    }

    /// The offset at which the records of that epoch and of all earlier ones end.
    pub fn end_of(&self, epoch: Epoch) -> usize {
        self.0.partition_point(|written| *written <= epoch)
    }

    /// The epoch of the record before that offset; 0 if there is no such record.
    pub fn epoch_before(&self, offset: usize) -> Epoch {
        offset.checked_sub(1).and_then(|last| self.0.get(last)).copied().unwrap_or_default()
    }

    /// The epoch of the last record; 0 if there is none.
    pub fn last_epoch(&self) -> Epoch {
        self.epoch_before(self.end())
    }
}

/// What a node remembers.
#[data]
pub enum State {
    /// The controller, n0.
    Controller(Partition),
    /// Any other node.
    Broker(Broker),
}

/// What a broker remembers.
#[data]
pub struct Broker {
    /// The newest state of the partition that it has heard of.
    pub partition: Partition,
    /// What it does in that epoch.
    pub role: Role,
    /// Its replica of the partition.
    pub log: Log,
    /// As far as it knows, the records before this offset are committed.
    pub high_watermark: usize,
}

/// What a broker does in its epoch.
#[data]
pub enum Role {
    /// It takes records, and answers followers.
    Leader {
        /// Up to which offset each follower has the log, by its fetches in this epoch.
        fetched: BTreeMap<NodeId, usize>,
        /// The in-sync replicas that it has asked the controller for, until it hears of a change.
        proposed: Option<BTreeSet<NodeId>>,
    },
    /// It asks the leader where their logs part.
    Truncating,
    /// It fetches from the leader.
    Follower,
    /// It has crashed in this epoch, and waits for the next.
    Restarted,
}

/// What nodes say to each other.
#[data(Saved)]
pub enum Message {
    /// The controller tells the state of the partition.
    LeaderAndIsr(Partition),
    /// A leader asks the controller for other in-sync replicas.
    AlterIsr {
        /// The version of the state that it means to change.
        version: Version,
        /// The replicas that it asks for.
        isr: BTreeSet<NodeId>,
    },
    /// A broker tells the controller that it runs again.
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
    /// The leader answers that.
    EpochEnd {
        /// The epoch of the request.
        epoch: Epoch,
        /// The epoch that was asked about.
        last: Epoch,
        /// The latest epoch up to that one of which the leader has records.
        found: Epoch,
        /// Where these end.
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
    /// The leader answers that.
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
    /// A node says again what may be lost.
    Repeat,
    /// The high watermark of a leader has stood behind the end of its log for long.
    Lag,
}

/// What the outside asks.
#[data(Copy, Saved)]
pub enum Input {
    /// A producer gives the leader a record.
    Produce,
    /// The controller is to elect that broker: to balance the load, or on a false suspicion.
    Elect(NodeId),
    /// The controller learns that a broker is down.
    Report(Suspect),
}

/// What a broker tells the outside.
#[data(Copy)]
pub enum Event {
    /// It leads a new epoch.
    Leads,
    /// Its high watermark has passed a record: the producer is answered, and consumers may read it.
    Committed {
        /// The offset of the record.
        offset: usize,
    },
    /// It has cut records from its log.
    Truncated,
    /// As the leader it has learned that the in-sync replicas are fewer.
    Shrunk,
    /// As the leader it has learned that they are more.
    Expanded,
}
