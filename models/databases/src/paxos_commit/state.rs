//! The state, messages and events.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::{NodeId, Terms, data};
use splitbrain_models::parts::ballot::Ballot;

use crate::atomic_commit::Phase;

/// What an instance of Paxos chooses.
#[data(Copy, Saved)]
pub enum Vote {
    /// Its participant has said yes.
    Prepared,
    /// A leader found no yes of its participant.
    Aborted,
}

/// Votes, by the participant of their instance.
pub type Votes = BTreeMap<NodeId, Vote>;

/// Votes that were accepted, each with its ballot, by the participant of their instance.
pub type Accepted = BTreeMap<NodeId, (Ballot, Vote)>;

/// The state of a site.
#[data]
pub struct Site {
    /// Its phase in the transaction.
    pub phase: Phase,
    /// The highest ballot that it has led, promised or accepted. Ballot 0 is [`Ballot::NONE`].
    pub ballot: Ballot,
    /// What its acceptor has accepted last in each instance.
    pub accepted: Accepted,
    /// Its role in that ballot.
    pub role: Role,
}

/// The role of a site in its ballot.
#[data]
pub enum Role {
    /// It does not lead.
    Follower,
    /// It leads, and waits for the promises of a majority.
    Preparing {
        /// The acceptors that have promised.
        promised: BTreeSet<NodeId>,
        /// In each instance, the vote with the highest ballot that these have accepted.
        found: Accepted,
    },
    /// It leads, and waits until a majority has accepted a vote in every instance.
    Proposing {
        /// Whether all these votes are prepared, as they are in ballot 0.
        commits: bool,
        /// The acceptors that have accepted them.
        accepted: BTreeSet<NodeId>,
    },
}

/// A message between sites.
#[data(Saved)]
pub enum Message {
    /// Asks a participant to send its vote to the acceptors.
    Prepare,
    /// Asks the acceptors to promise a ballot.
    Phase1a {
        /// The ballot of the new leader.
        ballot: Ballot,
    },
    /// An acceptor's promise.
    Phase1b {
        /// The ballot of the request.
        ballot: Ballot,
        /// What the acceptor has accepted so far.
        accepted: Accepted,
    },
    /// Asks the acceptors to accept votes.
    Phase2a {
        /// The ballot of the leader, or 0 from a participant.
        ballot: Ballot,
        /// A vote for every instance, or the participant's own.
        votes: Votes,
    },
    /// Acknowledges that the acceptor has accepted a vote in every instance.
    Phase2b {
        /// The ballot of these votes.
        ballot: Ballot,
    },
    /// The transaction is committed.
    Commit,
    /// The transaction is aborted.
    Abort,
}

impl Site {
    /// A site in that phase with nothing else in its log.
    pub(super) fn new(phase: Phase) -> Site {
        Site { phase, ballot: Ballot::NONE, accepted: Accepted::new(), role: Role::Follower }
    }

    /// Exposes the ballot rounds to `terms`, so that endless takeovers are recognised as a cycle.
    pub(super) fn visit_rounds(&mut self, terms: &mut Terms<'_>) {
        terms.current(&mut self.ballot.round);
        visit_rounds(&mut self.accepted, terms);
        if let Role::Preparing { found, .. } = &mut self.role {
            visit_rounds(found, terms);
        }
    }
}

impl Message {
    /// Exposes the ballot rounds to `terms`.
    pub(super) fn visit_rounds(&mut self, terms: &mut Terms<'_>) {
        match self {
            Message::Phase1b { ballot, accepted } => {
                terms.current(&mut ballot.round);
                visit_rounds(accepted, terms);
            }
            Message::Phase1a { ballot }
            | Message::Phase2a { ballot, .. }
            | Message::Phase2b { ballot } => terms.current(&mut ballot.round),
            // These have no ballot.
            Message::Prepare | Message::Commit | Message::Abort => {}
        }
    }
}

fn visit_rounds(accepted: &mut Accepted, terms: &mut Terms<'_>) {
    accepted.values_mut().for_each(|(ballot, _)| terms.recorded(&mut ballot.round));
}
