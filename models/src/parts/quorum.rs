//! Quorum systems: the sets of nodes that can make a decision.
//!
//! Lamport's Synod protocol requires any two quorums to intersect. Howard, Malkhi and Spiegelman,
//! *Flexible Paxos: Quorum Intersection Revisited* (2016), showed that it is enough for every
//! quorum of one phase to intersect every quorum of the *other* phase.
//!
//! The nodes of a system are the first ones of the cluster: n0, n1 and so on.

use std::fmt;

use splitbrain::play::StateView;
use splitbrain::{NodeId, data};

/// Defines which sets of nodes are quorums. Every superset of a quorum is a quorum.
#[data(Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum QuorumSystem {
    /// Any sufficient number of nodes.
    Count {
        /// The number of nodes.
        of: u8,
        /// The size of a quorum.
        least: u8,
    },
    /// Any nodes with a sufficient total weight (Gifford, *Weighted Voting for Replicated Data*,
    /// 1979).
    Weights {
        /// The weight of each node, from n0.
        weights: Vec<u32>,
        /// The minimum weight of a quorum.
        least: u32,
    },
    /// A whole row of a grid, whose node in row r and column c is r * columns + c.
    Rows {
        /// The number of rows.
        rows: u8,
        /// The number of columns.
        columns: u8,
    },
    /// A whole column of such a grid. It intersects every row.
    Columns {
        /// The number of rows.
        rows: u8,
        /// The number of columns.
        columns: u8,
    },
}

/// The maximum number of nodes for enumerating quorums, which takes exponential time.
const MAX_ENUMERATED: u8 = 16;

impl QuorumSystem {
    /// Returns the majorities of `size` nodes: 2 of 3, 3 of 4, 3 of 5.
    pub fn majority(size: u8) -> QuorumSystem {
        QuorumSystem::Count { of: size, least: size / 2 + 1 }
    }

    /// Returns the number of nodes in the system.
    pub fn size(&self) -> u8 {
        match self {
            QuorumSystem::Count { of, .. } => *of,
            QuorumSystem::Weights { weights, .. } => {
                u8::try_from(weights.len()).expect("a cluster has at most 255 nodes")
            }
            QuorumSystem::Rows { rows, columns } | QuorumSystem::Columns { rows, columns } => {
                rows.checked_mul(*columns).expect("a cluster has at most 255 nodes")
            }
        }
    }

    /// Returns whether `nodes` contain a quorum. Order, duplicates and nodes outside the system are
    /// ignored.
    pub fn is_quorum(&self, nodes: &[NodeId]) -> bool {
        let has = |node: u8| nodes.contains(&NodeId(node));
        match self {
            QuorumSystem::Count { of, least } => {
                (0..*of).filter(|&node| has(node)).count() >= usize::from(*least)
            }
            QuorumSystem::Weights { weights, least } => {
                let of = |(node, weight): (usize, &u32)| {
                    if nodes.contains(&NodeId::at(node)) { u64::from(*weight) } else { 0 }
                };
                weights.iter().enumerate().map(of).sum::<u64>() >= u64::from(*least)
            }
            QuorumSystem::Rows { rows, columns } => {
                (0..*rows).any(|row| (0..*columns).all(|column| has(row * columns + column)))
            }
            QuorumSystem::Columns { rows, columns } => {
                (0..*columns).any(|column| (0..*rows).all(|row| has(row * columns + column)))
            }
        }
    }

    /// Describes the system, with the nodes of each row or column of a grid.
    fn in_words(&self) -> String {
        let line = match self {
            QuorumSystem::Rows { .. } => "row",
            QuorumSystem::Columns { .. } => "column",
            QuorumSystem::Count { .. } | QuorumSystem::Weights { .. } => return self.to_string(),
        };
        let quorums = self.minimal_quorums().into_iter().map(|quorum| format_nodes(&quorum));
        format!("a {line} ({})", Vec::from_iter(quorums).join(" or "))
    }

    /// Returns the minimal quorums, each sorted, ordered by size and then lexicographically.
    ///
    /// # Panics
    /// Panics if there are more than 16 nodes.
    pub fn minimal_quorums(&self) -> Vec<Vec<NodeId>> {
        let size = self.size();
        assert!(size <= MAX_ENUMERATED, "the quorums of {size} nodes are too many to list");
        let members = |set: u32| (0..size).filter(move |node| set & (1 << node) != 0).map(NodeId);
        let is_minimal = |quorum: &Vec<NodeId>| {
            let without = |excluded: &NodeId| -> Vec<NodeId> {
                quorum.iter().copied().filter(|node| node != excluded).collect()
            };
            self.is_quorum(quorum) && quorum.iter().all(|node| !self.is_quorum(&without(node)))
        };
        let mut minimal: Vec<Vec<NodeId>> = (0..1_u32 << size)
            .map(|set| members(set).collect::<Vec<NodeId>>())
            .filter(is_minimal)
            .collect();
        minimal.sort_by(|one, other| (one.len(), one).cmp(&(other.len(), other)));
        minimal
    }

    /// Returns the first smallest pair of disjoint quorums of this system and `other`, or `None` if
    /// all their quorums intersect.
    ///
    /// # Panics
    /// Panics if there are more than 16 nodes.
    pub fn disjoint_from(&self, other: &QuorumSystem) -> Option<(Vec<NodeId>, Vec<NodeId>)> {
        let theirs = other.minimal_quorums();
        let pairs = self.minimal_quorums().into_iter().flat_map(|mine| {
            let disjoint = theirs
                .iter()
                .filter(|their| mine.iter().all(|node| !their.contains(node)))
                .cloned();
            disjoint.map(|their| (mine.clone(), their)).collect::<Vec<_>>()
        });
        pairs.min_by_key(|(mine, their)| mine.len() + their.len())
    }
}

/// Formats as `any 2 of 3`, `weight 3 of 2+1+1+1` or `a row of 2x2`.
impl fmt::Display for QuorumSystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            QuorumSystem::Count { of, least } => write!(f, "any {least} of {of}"),
            QuorumSystem::Weights { weights, least } => {
                let weights: Vec<String> = weights.iter().map(u32::to_string).collect();
                write!(f, "weight {least} of {}", weights.join("+"))
            }
            QuorumSystem::Rows { rows, columns } => write!(f, "a row of {rows}x{columns}"),
            QuorumSystem::Columns { rows, columns } => write!(f, "a column of {rows}x{columns}"),
        }
    }
}

/// The quorums of the two phases of Paxos.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct Phases {
    /// The quorums that must promise before a value is proposed (phase 1).
    pub prepare: QuorumSystem,
    /// The quorums that must accept before a value is chosen (phase 2).
    pub accept: QuorumSystem,
}

impl Phases {
    /// Returns majorities for both phases.
    pub fn majority(size: u8) -> Phases {
        Phases::unchecked(QuorumSystem::majority(size), QuorumSystem::majority(size))
    }

    /// Creates the phases, checking that every phase 1 quorum intersects every phase 2 quorum.
    ///
    /// # Errors
    /// Fails if two quorums are disjoint (the message names them), if a system has no quorum, or if
    /// the systems have different nodes.
    pub fn checked(prepare: QuorumSystem, accept: QuorumSystem) -> Result<Phases, String> {
        for system in [&prepare, &accept] {
            let size = system.size();
            if size > MAX_ENUMERATED {
                return Err(format!(
                    "{size} nodes are too many to see whether quorums meet: take at most \
                     {MAX_ENUMERATED}"
                ));
            }
            if system.minimal_quorums().is_empty() {
                return Err(format!("{system} is never reached: all nodes together are no quorum"));
            }
        }
        if prepare.size() != accept.size() {
            return Err(format!(
                "the phases are about different nodes: {prepare} promise, {accept} accept"
            ));
        }
        match prepare.disjoint_from(&accept) {
            Some((promise, accept)) => Err(format!(
                "{} may promise while {} accept: each quorum of one phase must meet each of the \
                 other",
                format_nodes(&promise),
                format_nodes(&accept)
            )),
            None => Ok(Phases { prepare, accept }),
        }
    }

    /// Adds both quorum systems to the legend of a diagram.
    pub(crate) fn explain(&self, view: &mut StateView) {
        let [prepare, accept] = [&self.prepare, &self.accept].map(QuorumSystem::in_words);
        view.legend(&format!("quorums: {prepare} must promise, and {accept} must accept"));
    }

    /// Creates the phases without checking intersection, to demonstrate what goes wrong.
    pub fn unchecked(prepare: QuorumSystem, accept: QuorumSystem) -> Phases {
        Phases { prepare, accept }
    }
}

/// Formats nodes as `{n0, n1}`.
fn format_nodes(nodes: &[NodeId]) -> String {
    let names: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
    format!("{{{}}}", names.join(", "))
}
