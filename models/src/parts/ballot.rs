//! Ballots: proposal numbers in Paxos.

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::NodeId;

use crate::formatting::Text;

/// A ballot, ordered by round and then by proposer. It names its proposer, so that no two proposers
/// ever use the same one (Lamport, *Paxos Made Simple*, §2.5: disjoint sets of numbers).
///
/// Rounds count from 1. The default, [`NONE`](Ballot::NONE), is lower than every ballot in use and
/// means that no promise has been made. To handle "none" separately, use an `Option`, which orders
/// the same way.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ballot {
    /// The round, from 1.
    pub round: u32,
    /// The proposer that owns the ballot.
    pub proposer: NodeId,
}

impl Ballot {
    /// Below every ballot in use.
    pub const NONE: Ballot = Ballot { round: 0, proposer: NodeId(0) };

    /// Explains the notation of ballots in diagrams.
    pub(crate) const LEGEND: &str = "a ballot is written round.proposer, and ordered in that way";

    /// Returns it as views show it. [`Ballot::NONE`] belongs to no node.
    pub(crate) fn shown(self) -> Text {
        Text(if self == Ballot::NONE { "None".to_string() } else { self.to_string() })
    }

    /// Returns the first ballot of this proposer.
    pub fn first_of(me: NodeId) -> Ballot {
        Ballot::NONE.next_for(me)
    }

    /// Returns the smallest ballot of this proposer above this one.
    pub fn next_for(self, me: NodeId) -> Ballot {
        let is_above = self.round > 0 && me > self.proposer;
        Ballot { round: if is_above { self.round } else { self.round + 1 }, proposer: me }
    }
}

/// Formats the second round of n1 as `2.n1`.
impl fmt::Display for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.round, self.proposer)
    }
}

debug_as_display!(Ballot);
