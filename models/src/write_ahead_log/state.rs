//! The server's state, its records, and the clients' requests.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};

use serde::{Deserialize, Serialize};
use splitbrain::engine::Written;
use splitbrain::{ClientId, Disk, data};

/// A log sequence number: a record's position among all records ever logged, from 1. 0 means none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Lsn(pub u32);

impl Lsn {
    /// Returns the next LSN.
    pub fn next(self) -> Lsn {
        Lsn(self.0 + 1)
    }
}

/// Formats as `#3`.
impl Debug for Lsn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", self.0)
    }
}

/// A key of the store.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Key(pub u8);

/// Formats as `k0`.
impl Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "k{}", self.0)
    }
}

/// A stored value. Clients write each value once, counting from 1, so a read identifies its write.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Value(pub u32);

/// Formats as `v10`.
impl Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "v{}", self.0)
    }
}

/// A redo record, which has the new value but not the old one.
#[data(Copy, Default)]
pub struct Record {
    /// Its log sequence number.
    pub lsn: Lsn,
    /// The key.
    pub key: Key,
    /// The new value.
    pub value: Value,
}

/// The key-value store that results from a prefix of the log. A checkpoint is an image of it.
#[data(Default)]
pub struct Store {
    /// The last record that was applied.
    pub lsn: Lsn,
    /// The values, by key.
    pub values: BTreeMap<Key, Value>,
}

impl Store {
    /// Applies a record unless its LSN shows that it was already applied, which makes redo
    /// idempotent (Mohan et al. 1992, on a page's LSN).
    pub fn apply(&mut self, record: &Record) {
        if record.lsn > self.lsn {
            self.lsn = record.lsn;
            self.values.insert(record.key, record.value);
        }
    }
}

/// The server.
#[data(Default)]
pub struct Server {
    /// The log, from the last checkpoint on.
    pub log: Disk<Record>,
    /// Images of the store. The last synced one replaces the log up to it.
    pub images: Disk<Store>,
    /// The store, in memory.
    pub store: Store,
    /// The last record that was written.
    pub last: Lsn,
    /// The last record that the sync in progress covers, if there is one.
    pub syncing: Option<Lsn>,
    /// The clients with unacknowledged writes, in log order.
    pub waiting: Vec<Waiting>,
}

/// A client with an unacknowledged write.
#[data(Copy)]
pub struct Waiting {
    /// The client.
    pub client: ClientId,
    /// The record of its write.
    pub lsn: Lsn,
}

impl Server {
    /// Returns the number of records in the log up to `lsn`.
    pub(super) fn records_to(&self, lsn: Lsn) -> usize {
        let within = |written: &Written<Record>| match written {
            Written::Whole(record) => record.lsn <= lsn,
            Written::Torn => false,
        };
        self.log.records().iter().rposition(within).map_or(0, |index| index + 1)
    }

    /// Applies the records up to `lsn`, in order.
    pub(super) fn apply_to(&mut self, lsn: Lsn) {
        for written in self.log.records() {
            match written {
                Written::Whole(record) if record.lsn <= lsn => self.store.apply(record),
                // Later records wait for their sync, and a torn record is invalid.
                Written::Whole(_) | Written::Torn => {}
            }
        }
    }

    /// Returns the LSN of the last checkpoint that was started, or 0 if there is none.
    pub(super) fn checkpoint(&self) -> Lsn {
        self.images.readable().last().map_or(Lsn::default(), |image| image.lsn)
    }
}

/// A client's request.
#[data(Copy, Saved)]
pub enum Input {
    /// Sets the value of a key.
    Put(ClientId, Key, Value),
    /// Reads the value of a key.
    Get(ClientId, Key),
}

impl Input {
    /// Returns the client.
    pub fn client(self) -> ClientId {
        match self {
            Input::Put(client, ..) | Input::Get(client, _) => client,
        }
    }
}

/// A response to a client.
#[data(Copy)]
pub enum Answer {
    /// The put is durable, as the record with this LSN.
    Written(Lsn),
    /// The result of a get.
    Found(Option<Value>),
}

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// The sync of the log completes.
    Sync,
    /// The image of a checkpoint is synced.
    Checkpoint,
}

/// The events emitted by the server.
#[data(Copy)]
pub enum Event {
    /// A client is answered.
    Answered {
        /// The client.
        client: ClientId,
        /// The response.
        answer: Answer,
    },
    /// A sync completed.
    Synced {
        /// The number of records that it made durable.
        records: usize,
    },
    /// A checkpoint completed, and the log was truncated up to this record.
    Checkpointed(Lsn),
    /// The server has recovered. It cannot know the fate of unacknowledged writes, but the monitors
    /// can.
    Recovered {
        /// The number of those writes that were recovered.
        found: usize,
        /// The number that were lost.
        lost: usize,
        /// Whether the log ended with a torn record.
        torn: bool,
    },
}
