//! Cluster configurations and their quorums.

use std::collections::BTreeSet;

use splitbrain::{NodeId, data};

use super::log::Index;

/// A cluster configuration, as stored in a log entry (§6). A majority of the voters is a quorum.
/// Any two majorities intersect, on which all of Raft's safety arguments depend (§5.2).
///
/// In joint consensus, C_old,new, there are old and new voters, and a quorum needs a majority of
/// each.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct Configuration {
    /// The voters, sorted: C, or C_old in joint consensus.
    pub voters: Vec<NodeId>,
    /// The new voters, sorted: C_new in joint consensus.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<Vec<NodeId>>,
    /// The non-voting members, sorted, which only receive the log (dissertation §4.2.1).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub learners: Vec<NodeId>,
}

/// Formats as `the voters [n0] jointly with [n1, n2]`.
impl std::fmt::Display for Configuration {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the voters {:?}", self.voters)?;
        if let Some(next) = &self.next {
            write!(f, " jointly with {next:?}")?;
        }
        if self.learners.is_empty() {
            Ok(())
        } else {
            write!(f, " with the learners {:?}", self.learners)
        }
    }
}

impl Configuration {
    /// Creates a configuration in which all of `voters` vote.
    pub fn of(voters: impl IntoIterator<Item = NodeId>) -> Configuration {
        Configuration { voters: voters.into_iter().collect(), next: None, learners: Vec::new() }
    }

    /// Returns the size of a majority of the voters: 2 of 3, 3 of 4, 3 of 5.
    pub fn majority(&self) -> usize {
        majority(&self.voters)
    }

    /// Returns how many of `nodes` are voters.
    pub fn count(&self, nodes: &[NodeId]) -> usize {
        count(&self.voters, nodes)
    }

    /// Returns whether `nodes` contain a quorum: a majority of the voters, and in joint consensus
    /// also of the new voters.
    pub fn decided_by(&self, nodes: &[NodeId]) -> bool {
        self.decided_if(|voter| nodes.contains(&voter))
    }

    /// Returns whether the nodes that satisfy `agrees` contain a quorum. Stops once enough agree.
    pub fn decided_if(&self, agrees: impl Fn(NodeId) -> bool) -> bool {
        self.voter_sets().all(|voters| {
            let mut needed = majority(voters);
            voters.iter().any(|&voter| {
                needed -= usize::from(agrees(voter));
                needed == 0
            })
        })
    }

    /// Returns the highest index replicated on a quorum, given each voter's match index.
    pub fn quorum_index(&self, matched: impl Fn(NodeId) -> Index) -> Index {
        let majority_index = |voters: &Vec<NodeId>| {
            let mut matched: Vec<Index> = voters.iter().map(|&voter| matched(voter)).collect();
            matched.sort_unstable();
            let position = voters.len().checked_sub(majority(voters));
            matched[position.expect("a configuration has voters")]
        };
        self.voter_sets().map(majority_index).min().expect("a configuration has voters")
    }

    /// Returns whether this is a joint configuration.
    pub fn is_joint(&self) -> bool {
        self.next.is_some()
    }

    /// Returns whether the node votes.
    pub fn votes(&self, node: NodeId) -> bool {
        self.voters.contains(&node) || self.next.as_ref().is_some_and(|next| next.contains(&node))
    }

    /// Returns all old and new voters, sorted and without duplicates.
    pub fn electors(&self) -> Vec<NodeId> {
        sorted(self.voter_sets().flatten().copied())
    }

    /// Returns all voters and learners, sorted and without duplicates.
    pub fn all(&self) -> Vec<NodeId> {
        sorted(self.voter_sets().flatten().chain(&self.learners).copied())
    }

    /// Returns whether the node is a voter or a learner.
    pub fn include(&self, node: NodeId) -> bool {
        self.votes(node) || self.learners.contains(&node)
    }

    /// Returns whether every quorum of this configuration intersects every quorum of `other`. Tries
    /// every subset of the voters.
    pub fn meets(&self, other: &Configuration) -> bool {
        let electors = self.electors();
        (0..1_u32 << electors.len()).all(|set| {
            let is_in = |index: usize| set & (1 << index) != 0;
            let subset: Vec<NodeId> = (0..electors.len())
                .filter(|&index| is_in(index))
                .map(|index| electors[index])
                .collect();
            let others = other.electors().into_iter().filter(|node| !subset.contains(node));
            !(self.decided_by(&subset) && other.decided_by(&others.collect::<Vec<_>>()))
        })
    }

    /// Returns the sets of voters, each of which must agree.
    fn voter_sets(&self) -> impl Iterator<Item = &Vec<NodeId>> {
        [&self.voters].into_iter().chain(&self.next)
    }
}

/// Returns the size of a majority of `voters`.
fn majority(voters: &[NodeId]) -> usize {
    voters.len() / 2 + 1
}

/// Returns how many of `nodes` are voters.
fn count(voters: &[NodeId], nodes: &[NodeId]) -> usize {
    voters.iter().filter(|voter| nodes.contains(voter)).count()
}

/// Sorts `nodes` and removes duplicates.
pub(super) fn sorted(nodes: impl IntoIterator<Item = NodeId>) -> Vec<NodeId> {
    nodes.into_iter().collect::<BTreeSet<_>>().into_iter().collect()
}
