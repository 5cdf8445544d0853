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
    /// The write it is of.
    pub dot: Dot,
    /// How many writes its leader had seen with it: a Lamport time, for the last writer to win by.
    pub time: u32,
    /// The value: the writes whose content it includes, sorted. That is only its own write, unless
    /// values are merged or users build on the winner.
    pub items: Vec<Dot>,
}

/// The keys of a leader with the versions of each. What is not here was written over, or lost.
pub type Values = Vec<Vec<Version>>;

/// The state of one leader.
#[data(Default)]
pub struct Leader {
    /// Which writes it has seen.
    pub seen: VersionVector,
    /// What they left, by key.
    pub values: Values,
    /// What its users are about to write, by editor.
    pub drafts: Vec<Draft>,
}

/// A user has opened a key, and has not saved it yet.
#[data]
pub struct Draft {
    /// The node at which the event happened.
    pub editor: u8,
    /// Which writes the leader had seen when the user looked: the *context* of what will be saved.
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
    /// All that somebody has.
    Store {
        /// Which writes it has seen.
        seen: VersionVector,
        /// What they left, by key.
        values: Values,
    },
}

/// A write in transit.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct Update {
    /// Which key.
    pub key: u8,
    /// Its name.
    pub dot: Dot,
    /// The writes that its leader had seen before it: its causal dependencies.
    pub after: VersionVector,
    /// Which writes its user had seen: what it replaces.
    pub context: VersionVector,
    /// Returns the value that a reader sees.
    pub items: Vec<Dot>,
}

impl Update {
    /// Returns the version that it makes.
    pub fn version(&self) -> Version {
        let seen: u32 = self.after.iter().map(|(_, number)| number).sum();
        Version { dot: self.dot, time: seen + 1, items: self.items.clone() }
    }
}

/// The names of the timers.
#[data(Copy, Saved)]
pub enum Timer {
    /// Compare with another leader.
    Exchange,
}

/// What users ask of a leader.
#[data(Copy, Saved)]
pub enum Input {
    /// Show that key to that editor, who means to change it.
    Open {
        /// Who looks.
        editor: u8,
        /// At what.
        key: u8,
    },
    /// Replace what that editor was shown by what it made of it.
    Save {
        /// Who writes.
        editor: u8,
        /// Where.
        key: u8,
    },
}

/// The events emitted by leaders.
#[data]
pub enum Event {
    /// An editor was shown a key.
    Opens {
        /// Who looks.
        editor: u8,
        /// The versions it was shown, the one that counts first.
        shown: Vec<Dot>,
    },
    /// The leader took a write.
    Writes {
        /// Who wrote.
        editor: u8,
        /// The write.
        dot: Dot,
        /// Which writes are kept in it: what its user went on from.
        kept: Vec<Dot>,
    },
    /// A write came before one that it depends on.
    Misses(Dot),
    /// The leader has seen these writes now, all at once.
    Sees {
        /// The writes, in order.
        dots: Vec<Dot>,
        /// Whether they arrived by anti-entropy.
        repaired: bool,
    },
    /// Two users wrote without knowing of each other, and this one's write lost.
    Loses(Dot),
}

impl Leader {
    /// Creates a leader with `keys` unwritten keys.
    pub fn new(keys: u8) -> Leader {
        Leader { values: vec![Vec::new(); usize::from(keys)], ..Leader::default() }
    }

    /// Puts a version in place of those that its user had seen.
    pub fn put(&mut self, key: u8, version: Version, context: &VersionVector) {
        let versions = &mut self.values[usize::from(key)];
        versions.retain(|one| !is_in(one.dot, context));
        let at = versions.partition_point(|one| *one < version);
        versions.insert(at, version);
    }

    /// Merges another leader's state. A version that only one side has was overwritten or lost if
    /// the other has seen its write, and is new otherwise.
    pub fn merge(&mut self, seen: &VersionVector, values: &Values) {
        for (ours, theirs) in self.values.iter_mut().zip(values) {
            ours.retain(|one| theirs.contains(one) || !is_in(one.dot, seen));
            ours.extend(theirs.iter().filter(|one| !is_in(one.dot, &self.seen)).cloned());
            ours.sort_unstable();
        }
        self.seen.merge(seen);
    }

    /// Returns the writes that others have seen and this one has not, in order.
    pub fn lacks(&self, seen: &VersionVector) -> Vec<Dot> {
        let ours = &self.seen;
        let of = |(leader, last): (NodeId, u32)| {
            (ours.get(leader) + 1..=last).map(move |number| Dot { by: leader.into(), number })
        };
        seen.iter().flat_map(of).collect()
    }
}

/// Returns the versions of a key, as a user is shown them: the one that counts by the application's
/// rule first. Versions are in order of their leaders, and the rule is that the first leader's
/// users go before the others.
pub fn shown(versions: &[Version]) -> Vec<Dot> {
    versions.iter().map(|one| one.dot).collect()
}

/// What all versions of a key say together, for values that are sets.
pub fn union(versions: &[Version]) -> Vec<Dot> {
    let mut items: Vec<Dot> = versions.iter().flat_map(|one| one.items.iter().copied()).collect();
    items.sort_unstable();
    items.dedup();
    items
}
