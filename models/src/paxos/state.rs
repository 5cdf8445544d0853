//! The state, messages and events of proposers and acceptors.

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::{NodeId, data};

use crate::parts::ballot::Ballot;

/// An opaque value to be proposed and chosen.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Value(pub u8);

impl Value {
    /// The placeholder of a proposer without a request. It is never proposed.
    pub const NOTHING: Value = Value(0);
}

/// Formats as `v1`.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Value::NOTHING => write!(f, "nothing"),
            Value(number) => write!(f, "v{number}"),
        }
    }
}

debug_as_display!(Value);

/// A proposal that an acceptor has accepted (§2.2). Proposals are ordered by ballot.
#[data(Copy, Saved)]
#[serde(deny_unknown_fields)]
pub struct Vote {
    /// The proposal's ballot.
    pub ballot: Ballot,
    /// Its value.
    pub value: Value,
}

/// The state of a node.
#[data]
pub enum State {
    /// An acceptor.
    Acceptor(Acceptor),
    /// A proposer, which is also a learner.
    Proposer(Proposer),
}

/// The state of an acceptor, all of which is in stable storage (§2.5).
#[data(Copy, Default)]
pub struct Acceptor {
    /// The highest ballot seen. The acceptor rejects lower ones.
    pub promised: Ballot,
    /// The highest accepted proposal. It is also the last one, because accepting counts as
    /// promising.
    pub accepted: Option<Vote>,
}

/// The state of a proposer. Only its ballot is in stable storage (§2.5).
#[data(Default)]
pub struct Proposer {
    /// The highest ballot that it has started.
    pub ballot: Ballot,
    /// Its client's value, until it learns the chosen one.
    pub own: Value,
    /// The progress of its ballot.
    pub phase: Phase,
}

/// The progress of a ballot.
#[data(Default)]
pub enum Phase {
    /// There is no request.
    #[default]
    Idle,
    /// Phase 1: it waits for promises.
    Preparing {
        /// The acceptors that have promised, sorted.
        promised: Vec<NodeId>,
        /// The highest proposal that any of them had accepted.
        highest: Option<Vote>,
    },
    /// Phase 2: it waits for its proposal to be accepted.
    Proposing {
        /// The proposed value.
        value: Value,
        /// The acceptors that have accepted, sorted.
        accepted: Vec<NodeId>,
    },
    /// An acceptor has promised a higher ballot. The proposer retries after a delay.
    Refused {
        /// The higher ballot.
        by: Ballot,
    },
    /// A quorum has accepted its proposal, so this value is chosen.
    Learned(Value),
}

/// Proposers' requests and acceptors' responses. A response carries the ballot of its request.
#[data(Copy, Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Message {
    /// Phase 1a: requests a promise and the acceptor's accepted proposal.
    Prepare {
        /// The proposer's ballot.
        ballot: Ballot,
    },
    /// Phase 1b: a promise to reject lower ballots.
    Promise {
        /// The ballot of the request.
        ballot: Ballot,
        /// The acceptor's accepted proposal, if any.
        accepted: Option<Vote>,
    },
    /// Phase 2a: accept this proposal.
    Accept {
        /// The proposal's ballot.
        ballot: Ballot,
        /// Its value.
        value: Value,
    },
    /// Phase 2b: accepted.
    Accepted {
        /// The proposal's ballot.
        ballot: Ballot,
    },
    /// A rejection, because a higher ballot was promised.
    Nack {
        /// The ballot of the request.
        ballot: Ballot,
        /// The higher ballot.
        promised: Ballot,
    },
}

/// The names of timers.
#[data(Copy, Saved)]
#[serde(rename_all = "snake_case")]
pub enum Timer {
    /// A proposer's ballot times out.
    Retry,
}

/// A client's request to propose this value. The client accepts whichever value is chosen.
#[data(Copy, Saved)]
#[serde(transparent)]
pub struct Propose(pub Value);

/// The events emitted by nodes.
#[data(Copy)]
pub enum Event {
    /// A proposer issues a proposal (§2.2).
    Proposed {
        /// The proposal.
        proposal: Vote,
        /// Whether the value was reported by an acceptor, rather than being the proposer's own.
        adopted: bool,
    },
    /// An acceptor accepts a proposal.
    Accepted(Vote),
    /// A rejected proposer retries above the ballot that preempted it.
    TriedHigher {
        /// The ballot that preempted it.
        above: Ballot,
    },
    /// A proposer learns that a value is chosen.
    Learned(Value),
}
