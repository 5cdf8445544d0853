//! Links that stay cut after faults stop, and the nodes that can still reach each other.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::protocol::NodeId;

/// A set of nodes, with a bit for each.
type NodeSet = u16;

/// The links that stay cut after faults stop; see
/// [`Invariant::despite_cuts`](crate::Invariant::despite_cuts).
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub struct Cuts {
    /// By sender: the nodes that it does not reach.
    unreachable: [NodeSet; Cuts::MAX_NODES],
}

impl Cuts {
    /// The largest cluster whose links can stay cut.
    pub(crate) const MAX_NODES: usize = NodeSet::BITS as usize;
    // Saved reasons contain these, so they are frozen.
    pub(crate) const ONE_WAY: &str = "→";
    pub(crate) const BOTH_WAYS: &str = "↔";

    /// Returns whether every message from `from` to `to` is lost.
    #[inline]
    pub fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.unreachable.get(from.index()).is_some_and(|set| contains(*set, to))
    }

    /// Returns whether no link is cut.
    pub fn is_empty(&self) -> bool {
        *self == Cuts::default()
    }

    /// Returns whether every direction that `other` cuts is cut.
    pub(crate) fn includes(self, other: Cuts) -> bool {
        other.directions().all(|(from, to)| self.is_cut(from, to))
    }

    /// Also cuts the direction from `from` to `to`. Returns `None` if there can be no such link.
    pub(crate) fn with(mut self, from: NodeId, to: NodeId) -> Option<Cuts> {
        let bit = NodeSet::checked_shl(1, to.0.into()).filter(|_| from != to)?;
        *self.unreachable.get_mut(from.index())? |= bit;
        Some(self)
    }

    /// Returns the sender and the receiver of each direction that is cut.
    fn directions(self) -> impl Iterator<Item = (NodeId, NodeId)> {
        let all = || members(NodeSet::MAX);
        let pairs = all().flat_map(move |from| all().map(move |to| (from, to)));
        pairs.filter(move |(from, to)| self.is_cut(*from, *to))
    }

    /// Returns every way to cut 1 to `max` links among `nodes` nodes, with the fewest links first.
    /// Returns `None` if there are more than `limit`.
    pub(crate) fn all(nodes: usize, max: u8, limit: usize) -> Option<Vec<Cuts>> {
        let ids = || (0..nodes).map(NodeId::at);
        let links =
            Vec::from_iter(ids().flat_map(|a| ids().skip(a.index() + 1).map(move |b| (a, b))));
        // Each with the index of the first link that may be added to it.
        let mut level = vec![(Cuts::default(), 0)];
        let mut all = Vec::new();
        for _ in 0..max {
            let mut next = Vec::new();
            for (cuts, first) in level {
                for (index, &(a, b)) in links.iter().enumerate().skip(first) {
                    let ways = [cuts.with(a, b)?.with(b, a)?, cuts.with(a, b)?, cuts.with(b, a)?];
                    next.extend(ways.map(|cuts| (cuts, index + 1)));
                }
                (all.len() + next.len() <= limit).then_some(())?;
            }
            all.extend(next.iter().map(|(cuts, _)| *cuts));
            level = next;
        }
        Some(all)
    }
}

/// Formats as `link n0 ↔ n2`, or as `links n0 → n1 and n1 ↔ n2`.
impl fmt::Display for Cuts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let links = self.directions().filter_map(|(from, to)| match self.is_cut(to, from) {
            true => (from < to).then(|| format!("{from} {} {to}", Cuts::BOTH_WAYS)),
            false => Some(format!("{from} {} {to}", Cuts::ONE_WAY)),
        });
        let links = Vec::from_iter(links);
        write!(f, "{} {}", if links.len() == 1 { "link" } else { "links" }, links.join(" and "))
    }
}

impl fmt::Debug for Cuts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.directions()).finish()
    }
}

/// Serializes as a list with the sender and the receiver of each direction that is cut.
impl Serialize for Cuts {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(self.directions())
    }
}

impl<'de> Deserialize<'de> for Cuts {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Cuts, D::Error> {
        let directions = Vec::<(NodeId, NodeId)>::deserialize(from)?;
        directions.into_iter().try_fold(Cuts::default(), |cuts, (from, to)| {
            let error =
                || serde::de::Error::custom(format!("no link from {from} to {to} can be cut"));
            cuts.with(from, to).ok_or_else(error)
        })
    }
}

/// Which nodes can reach each other while some links stay cut; see
/// [`Invariant::when_cut`](crate::Invariant::when_cut).
///
/// A node is *live* unless it stays down or is Byzantine.
#[derive(Clone, Copy, Debug)]
pub struct Connectivity {
    cuts: Cuts,
    nodes: usize,
    pub(crate) live: NodeSet,
}

impl Connectivity {
    pub(crate) fn new(cuts: Cuts, nodes: usize, is_live: impl Fn(NodeId) -> bool) -> Connectivity {
        let live = members(NodeSet::MAX).take(nodes).filter(|node| is_live(*node));
        Connectivity { cuts, nodes, live: live.fold(0, |set, node| set | 1 << node.0) }
    }

    /// Returns the links that are cut.
    pub fn cuts(&self) -> Cuts {
        self.cuts
    }

    /// Returns whether both nodes are live, and their link works in both directions.
    pub fn are_connected(&self, one: NodeId, other: NodeId) -> bool {
        contains(self.live, one)
            && contains(self.live, other)
            && !self.cuts.is_cut(one, other)
            && !self.cuts.is_cut(other, one)
    }

    /// Returns each largest set of live nodes that are all connected to each other, if it is more than
    /// half of the cluster. There is at least one.
    ///
    /// If the link between n0 and n2 is cut in a cluster of three, they are `[n0, n1]` and `[n1, n2]`.
    pub fn majorities(&self) -> Vec<Vec<NodeId>> {
        // A set comes after all that contain it.
        let mut largest: Vec<NodeSet> = Vec::new();
        for set in self.connected_majorities() {
            if largest.iter().all(|other| other & set != set) {
                largest.push(set);
            }
        }
        largest.iter().rev().map(|set| members(*set).collect()).collect()
    }

    /// Returns whether `node` is in one of the [`majorities`](Self::majorities).
    pub fn is_in_majority(&self, node: NodeId) -> bool {
        self.connected_majorities().any(|set| contains(set, node))
    }

    /// Whether liveness can be demanded: the links exist, and leave a majority connected.
    pub(crate) fn is_viable(&self) -> bool {
        self.cuts.directions().all(|(from, to)| from.max(to).index() < self.nodes)
            && self.connected_majorities().next().is_some()
    }

    /// Whether a link between two live nodes is cut.
    pub(crate) fn separates_live_nodes(&self) -> bool {
        self.cuts
            .directions()
            .any(|(from, to)| contains(self.live, from) && contains(self.live, to))
    }

    fn connected_majorities(&self) -> impl Iterator<Item = NodeSet> {
        (0..=self.live).rev().filter(|&set| {
            set & self.live == set
                && set.count_ones() as usize > self.nodes / 2
                && members(set).all(|node| self.cuts.unreachable[node.index()] & set == 0)
        })
    }
}

fn contains(set: NodeSet, node: NodeId) -> bool {
    set.checked_shr(node.0.into()).is_some_and(|bits| bits & 1 == 1)
}

fn members(set: NodeSet) -> impl Iterator<Item = NodeId> {
    (0..Cuts::MAX_NODES).map(NodeId::at).filter(move |node| contains(set, *node))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_link_is_cut_in_three_ways() {
        let count = |nodes, max| Cuts::all(nodes, max, 1_000).map(|all| all.len());
        assert_eq!(count(1, 1), Some(0));
        assert_eq!(count(3, 1), Some(9));
        assert_eq!(count(3, 9), Some(4 * 4 * 4 - 1));
        assert_eq!(count(5, 2), Some(30 + 45 * 9));
        assert_eq!(count(5, 3), None);
        assert_eq!(count(17, 1), None);
    }

    #[test]
    fn a_majority_is_live_and_connected_in_both_directions() {
        let [a, b, c, d, e] = [0, 1, 2, 3, 4].map(NodeId);
        let one_way = Cuts::default().with(c, a).unwrap();
        assert_eq!(Connectivity::new(one_way, 3, |_| true).majorities(), [[a, b], [b, c]]);
        assert_eq!(Connectivity::new(one_way, 3, |node| node != a).majorities(), [[b, c]]);
        assert!(!Connectivity::new(one_way, 3, |node| node != b).is_viable());
        assert!(!Connectivity::new(one_way, 2, |_| true).is_viable());

        let two = one_way.with(a, b).unwrap();
        let five = |is_live: &dyn Fn(NodeId) -> bool| Connectivity::new(two, 5, is_live);
        assert_eq!(five(&|_| true).majorities(), [vec![a, d, e], vec![b, c, d, e]]);
        assert!(five(&|_| true).is_in_majority(a));
        assert!(!five(&|node| node != e).is_in_majority(a));
    }
}
