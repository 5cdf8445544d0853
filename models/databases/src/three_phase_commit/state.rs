//! The state, messages and events.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::{NodeId, Terms, data};
use splitbrain_models::parts::ballot::Ballot;

use crate::atomic_commit::Phase;

/// The state of a site.
#[data]
pub struct Site {
    /// Its phase. The first coordinator is in doubt, too, once it has pre-committed.
    pub phase: Phase,
    /// The highest ballot in which it has taken part. That of the first coordinator is
    /// [`Ballot::NONE`].
    pub ballot: Ballot,
    /// The last pre-commit or pre-abort in its log.
    pub attempt: Option<Attempt>,
    /// Its role in that ballot.
    pub role: Role,
}

/// A pre-commit or a pre-abort.
#[data(Copy, Saved)]
pub struct Attempt {
    /// The ballot of the coordinator that made it.
    pub ballot: Ballot,
    /// The intended outcome.
    pub towards: Towards,
}

/// The outcome that a coordinator tries to reach.
#[data(Copy, Saved)]
pub enum Towards {
    /// All sites commit.
    Commit,
    /// All sites abort.
    Abort,
}

/// The role of a site in its ballot.
#[data]
pub enum Role {
    /// It only replies to requests.
    Participant,
    /// The first coordinator waits for votes.
    Counting {
        /// The participants that have voted yes.
        yes: BTreeSet<NodeId>,
    },
    /// It has taken over, and waits for the states of a majority.
    Polling {
        /// The last attempt of each site that has answered, and its own.
        states: BTreeMap<NodeId, Option<Attempt>>,
    },
    /// It waits until a majority holds its attempt.
    Attempting {
        /// What it will decide then.
        towards: Towards,
        /// The sites that hold the attempt, including itself.
        acknowledged: BTreeSet<NodeId>,
    },
}

/// A message between sites.
#[data(Copy, Saved)]
pub enum Message {
    /// Asks a participant for its vote.
    VoteRequest,
    /// A yes vote, which gives up the right to abort unilaterally.
    Yes,
    /// A no vote. The sender has aborted.
    No,
    /// A new coordinator asks for a site's state.
    StateRequest {
        /// The ballot of the new coordinator.
        ballot: Ballot,
    },
    /// The reply of a site in doubt, which promises to take part in no lower ballot.
    State {
        /// The ballot of the request.
        ballot: Ballot,
        /// The last attempt in the site's log.
        attempt: Option<Attempt>,
    },
    /// Announces the intent to commit, after all have voted yes.
    PreCommit {
        /// The ballot of the coordinator.
        ballot: Ballot,
    },
    /// Announces the intent to abort, when no site has committed.
    PreAbort {
        /// The ballot of the coordinator.
        ballot: Ballot,
    },
    /// Confirms that an attempt is logged.
    Acknowledge {
        /// The ballot of the attempt.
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
        Site { phase, ballot: Ballot::NONE, attempt: None, role: Role::Participant }
    }

    /// Exposes the ballot rounds to `terms`, so that endless takeovers are recognised as a cycle.
    pub(super) fn visit_rounds(&mut self, terms: &mut Terms<'_>) {
        terms.current(&mut self.ballot.round);
        visit_round(&mut self.attempt, terms);
        if let Role::Polling { states } = &mut self.role {
            states.values_mut().for_each(|attempt| visit_round(attempt, terms));
        }
    }
}

impl Message {
    /// Exposes the ballot rounds to `terms`.
    pub(super) fn visit_rounds(&mut self, terms: &mut Terms<'_>) {
        match self {
            Message::State { ballot, attempt } => {
                terms.current(&mut ballot.round);
                visit_round(attempt, terms);
            }
            Message::StateRequest { ballot }
            | Message::PreCommit { ballot }
            | Message::PreAbort { ballot }
            | Message::Acknowledge { ballot } => terms.current(&mut ballot.round),
            // These have no ballot.
            Message::VoteRequest | Message::Yes | Message::No => {}
            Message::Commit | Message::Abort => {}
        }
    }
}

fn visit_round(attempt: &mut Option<Attempt>, terms: &mut Terms<'_>) {
    if let Some(attempt) = attempt {
        terms.recorded(&mut attempt.ballot.round);
    }
}
