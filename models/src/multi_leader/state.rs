//! The state and messages of a leader.

use splitbrain::{NodeId, data};

use crate::parts::dots::Dot;
use crate::parts::version_vector::VersionVector;

/// Returns whether `seen` includes `write`. A vector counts each leader's writes from the first.
pub fn is_in(write: Dot, seen: &VersionVector) -> bool {
    write.number <= seen.get(write.by.node())
}

/// A version of a key's value.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct Version {
    /// The write that created the version.
    pub dot: Dot,
    /// The Lamport time for last-writer-wins: the number of writes that its leader had seen,
    /// including this one.
    pub time: u32,
    /// The value: the writes whose content it includes, sorted. That is only its own write, unless
    /// values are merged or users build on the winner.
    pub items: Vec<Dot>,
}

/// The current versions of each key. All others were replaced or lost.
pub type Values = Vec<Vec<Version>>;

/// The state of one leader.
#[data(Default)]
pub struct Leader {
    /// The writes that it has seen.
    pub seen: VersionVector,
    /// The current versions, by key.
    pub values: Values,
    /// The users' unsaved drafts, sorted by editor.
    pub drafts: Vec<Draft>,
}

/// A key that a user has opened and not yet saved.
#[data]
pub struct Draft {
    /// The user.
    pub editor: u8,
    /// The writes that the leader had seen when the key was opened: the *context* of the coming
    /// write.
    pub context: VersionVector,
    /// The content that the user builds on.
    pub items: Vec<Dot>,
}

/// The messages between leaders.
#[data(Saved)]
pub enum Message {
    /// A write.
    Update(Update),
    /// Starts a two-way exchange of missing writes.
    Digest(VersionVector),
    /// Requests the writes that the sender lacks.
    Pull(VersionVector),
    /// A leader's full state.
    Store {
        /// The writes that it has seen.
        seen: VersionVector,
        /// The current versions, by key.
        values: Values,
    },
}

/// A write in transit.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct Update {
    /// The key.
    pub key: u8,
    /// The write's id.
    pub dot: Dot,
    /// The writes that its leader had seen before it: its causal dependencies.
    pub after: VersionVector,
    /// The writes that its user had seen, which it replaces.
    pub context: VersionVector,
    /// The value: the writes whose content it includes.
    pub items: Vec<Dot>,
}

impl Update {
    /// Returns the version that this write creates.
    pub fn version(&self) -> Version {
        let seen: u32 = self.after.iter().map(|(_, number)| number).sum();
        Version { dot: self.dot, time: seen + 1, items: self.items.clone() }
    }
}

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// Starts anti-entropy with another leader.
    Exchange,
}

/// A user's request to a leader.
#[data(Copy, Saved)]
pub enum Input {
    /// Open a key for editing.
    Open {
        /// The user.
        editor: u8,
        /// The key.
        key: u8,
    },
    /// Save a key, replacing the versions that the user saw.
    Save {
        /// The user.
        editor: u8,
        /// The key.
        key: u8,
    },
}

/// The events emitted by leaders.
#[data]
pub enum Event {
    /// An editor was shown a key.
    Opens {
        /// The user.
        editor: u8,
        /// The versions that the user saw, with the winner first.
        shown: Vec<Dot>,
    },
    /// The leader accepted a write.
    Writes {
        /// The user.
        editor: u8,
        /// The write.
        dot: Dot,
        /// The writes whose content the user kept.
        kept: Vec<Dot>,
    },
    /// A write arrived before one that it depends on.
    Misses(Dot),
    /// The leader applied these writes atomically.
    Sees {
        /// The writes, in order.
        dots: Vec<Dot>,
        /// Whether they arrived by anti-entropy.
        repaired: bool,
    },
    /// This write lost against a concurrent one.
    Loses(Dot),
}

impl Leader {
    /// Creates a leader with `keys` unwritten keys.
    pub fn new(keys: u8) -> Leader {
        Leader { values: vec![Vec::new(); usize::from(keys)], ..Leader::default() }
    }

    /// Inserts a version, replacing those that its user had seen.
    pub fn put(&mut self, key: u8, version: Version, context: &VersionVector) {
        let versions = &mut self.values[usize::from(key)];
        versions.retain(|v| !is_in(v.dot, context));
        let index = versions.partition_point(|v| *v < version);
        versions.insert(index, version);
    }

    /// Merges another leader's state. A version that only one side has was overwritten or lost if
    /// the other has seen its write, and is new otherwise.
    pub fn merge(&mut self, seen: &VersionVector, values: &Values) {
        for (ours, theirs) in self.values.iter_mut().zip(values) {
            ours.retain(|version| theirs.contains(version) || !is_in(version.dot, seen));
            ours.extend(theirs.iter().filter(|version| !is_in(version.dot, &self.seen)).cloned());
            ours.sort_unstable();
        }
        self.seen.merge(seen);
    }

    /// Returns the writes in `seen` that this leader lacks, in order.
    pub fn lacks(&self, seen: &VersionVector) -> Vec<Dot> {
        let ours = &self.seen;
        let missing = |(leader, last): (NodeId, u32)| {
            (ours.get(leader) + 1..=last).map(move |number| Dot { by: leader.into(), number })
        };
        seen.iter().flat_map(missing).collect()
    }
}

/// Returns a key's versions as a user sees them, with the winner of the application's rule first.
/// That rule gives priority to lower leaders, which is the order in which versions are kept.
pub fn shown(versions: &[Version]) -> Vec<Dot> {
    versions.iter().map(|version| version.dot).collect()
}

/// Returns the union of the versions' contents.
pub fn union(versions: &[Version]) -> Vec<Dot> {
    let mut items: Vec<Dot> =
        versions.iter().flat_map(|version| version.items.iter().copied()).collect();
    items.sort_unstable();
    items.dedup();
    items
}
