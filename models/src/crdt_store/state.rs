//! The state of a replica.

use splitbrain::data;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::parts::crdt::{AnyCrdt, Change, Kind, Past};
use crate::parts::dots::{Dot, DotContext, ReplicaId};
use crate::parts::table::Table;

/// A key; written `a`, `b` and so on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Key(pub u8);

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", char::from(b'a' + self.0))
    }
}

/// Keys with their entries, which messages share with the stores that send them.
pub type Entries = Table<Key, Arc<Entry>>;

/// The store of one replica.
#[data(Default)]
pub struct Store {
    /// The number of times it has lost its state. With the node id, this forms the replica id.
    pub life: u8,
    /// The keys that this replica knows to have been updated.
    pub entries: Entries,
    /// The updates of all keys that were seen: the store's digest.
    pub seen: DotContext,
}

/// A key's value and metadata.
#[data(Saved)]
pub struct Entry {
    /// The value.
    pub value: AnyCrdt,
    /// The updates that the value reflects.
    pub version: Arc<DotContext>,
    /// The same updates with their effects, for the invariants. Handlers only ask whether there is
    /// anything to add.
    pub past: Past,
}

impl Entry {
    /// Creates an entry without updates.
    pub fn fresh(kind: Kind, me: ReplicaId) -> Entry {
        let value = AnyCrdt::new(kind, me);
        Entry { value, version: Arc::default(), past: Past::default() }
    }

    /// Records an update that was made here.
    pub fn note(&mut self, dot: Dot, change: Change) {
        Arc::make_mut(&mut self.version).insert(dot);
        self.past.record_as(dot, change);
    }

    /// Records the updates that `other` reflects.
    pub(super) fn record_all(&mut self, other: &Entry) {
        if other.version.includes(&self.version) {
            self.version.clone_from(&other.version);
        } else {
            Arc::make_mut(&mut self.version).merge(&other.version);
        }
        self.past.merge(&other.past);
    }

    /// Returns whether merging `other` would change nothing.
    pub(super) fn includes(&self, other: &Entry) -> bool {
        (self.version == other.version || self.version.includes(&other.version))
            && self.value.includes(&other.value)
            && self.past.includes(&other.past)
    }
}

impl Store {
    /// Returns the keys with updates that a peer with that digest has not seen.
    pub fn unseen_by(&self, seen: &DotContext) -> Entries {
        let unseen = self.entries.iter().filter(|(_, entry)| !seen.includes(&entry.version));
        unseen.map(|(key, entry)| (*key, Arc::clone(entry))).collect()
    }

    /// Returns whether both have seen the same updates of every key.
    pub(super) fn has_same_updates(&self, other: &Store) -> bool {
        let mut pairs = self.entries.iter().zip(&other.entries);
        self.entries.len() == other.entries.len()
            && pairs.all(|((key, mine), (other, theirs))| key == other && mine.past == theirs.past)
    }
}
