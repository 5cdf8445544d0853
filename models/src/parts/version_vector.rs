//! Version vectors: the number of events seen from each node.

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::{NodeId, data};

/// The number of events, updates or writes seen from each node; a missing entry means none (Parker
/// et al., *Detection of Mutual Inconsistency in Distributed Systems*, 1983).
///
/// Vectors are partially ordered: one is [before](Causality::Before) another if no entry of it is
/// larger and some entry is smaller. Two distinct vectors are concurrent if neither is before the
/// other.
///
/// ```
/// use splitbrain::NodeId;
/// use splitbrain_models::parts::version_vector::{Causality, VersionVector};
///
/// let (alice, bob) = (NodeId(0), NodeId(1));
/// let mut one = VersionVector::new();
/// one.increment(alice);
/// let mut other = one.clone();
/// other.increment(bob);
/// assert_eq!(one.compare(&other), Causality::Before);
///
/// one.increment(alice); // concurrent with bob's
/// assert!(one.concurrent(&other));
///
/// one.merge(&other); // alice receives it
/// assert!(other.happened_before(&one));
/// assert_eq!(one.to_string(), "[n0:2 n1:1]");
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct VersionVector {
    /// One nonzero entry per node, sorted, so that equal vectors are equal values. The derived
    /// order is lexicographic and unrelated to causality.
    seen: Vec<(NodeId, u32)>,
}

/// How two events, or the vectors that stand for them, are related.
#[data(Copy, Saved)]
#[serde(rename_all = "kebab-case")]
pub enum Causality {
    /// The first happened before the second.
    Before,
    /// The second happened before the first.
    After,
    /// They are the same.
    Equal,
    /// Neither happened before the other.
    Concurrent,
}

impl VersionVector {
    /// Creates an empty vector.
    pub const fn new() -> VersionVector {
        VersionVector { seen: Vec::new() }
    }

    /// Returns the entry of `node`.
    pub fn get(&self, node: NodeId) -> u32 {
        self.search(node).map_or(0, |index| self.seen[index].1)
    }

    /// Returns the nonzero entries, sorted by node.
    pub fn iter(&self) -> impl Iterator<Item = (NodeId, u32)> + '_ {
        self.seen.iter().copied()
    }

    /// Returns whether nothing was seen.
    pub fn is_empty(&self) -> bool {
        self.seen.is_empty()
    }

    /// Increments the entry of `node` and returns its new value.
    pub fn increment(&mut self, node: NodeId) -> u32 {
        let next = self.get(node) + 1;
        self.raise(node, next);
        next
    }

    /// Raises the entry of `node` to at least `seen`.
    pub fn raise(&mut self, node: NodeId, seen: u32) {
        match self.search(node) {
            Ok(index) => self.seen[index].1 = self.seen[index].1.max(seen),
            Err(_) if seen == 0 => {}
            Err(index) => self.seen.insert(index, (node, seen)),
        }
    }

    /// Merges `other` by taking the maximum of each entry.
    pub fn merge(&mut self, other: &VersionVector) {
        for &(node, seen) in &other.seen {
            self.raise(node, seen);
        }
    }

    /// Returns whether no entry of `other` is greater than this vector's.
    pub fn includes(&self, other: &VersionVector) -> bool {
        other.seen.iter().all(|&(node, seen)| self.get(node) >= seen)
    }

    /// Returns this vector's causal relation to `other`.
    pub fn compare(&self, other: &VersionVector) -> Causality {
        match (other.includes(self), self.includes(other)) {
            (true, true) => Causality::Equal,
            (true, false) => Causality::Before,
            (false, true) => Causality::After,
            (false, false) => Causality::Concurrent,
        }
    }

    /// Returns whether this one happened before the other.
    pub fn happened_before(&self, other: &VersionVector) -> bool {
        self.compare(other) == Causality::Before
    }

    /// Returns whether neither happened before the other, and they differ.
    pub fn concurrent(&self, other: &VersionVector) -> bool {
        self.compare(other) == Causality::Concurrent
    }

    fn search(&self, node: NodeId) -> Result<usize, usize> {
        self.seen.binary_search_by_key(&node, |(id, _)| *id)
    }
}

/// If a node has several entries, the largest wins.
impl FromIterator<(NodeId, u32)> for VersionVector {
    fn from_iter<I: IntoIterator<Item = (NodeId, u32)>>(entries: I) -> VersionVector {
        let mut vector = VersionVector::new();
        entries.into_iter().for_each(|(node, seen)| vector.raise(node, seen));
        vector
    }
}

/// Formats as `[n0:2 n1:1]`, omitting zero entries.
impl fmt::Display for VersionVector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[")?;
        for (index, (node, seen)) in self.seen.iter().enumerate() {
            let space = if index == 0 { "" } else { " " };
            write!(f, "{space}{node}:{seen}")?;
        }
        f.write_str("]")
    }
}

debug_as_display!(VersionVector);
