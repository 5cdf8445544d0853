//! What sites remember, and what they say to each other.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::{NodeId, Terms, data};
use splitbrain_models::parts::ballot::Ballot;

use crate::atomic_commit::Phase;

/// What a site remembers.
#[data]
pub struct Site {
    /// How far it is. The first coordinator is in doubt, too, once it has pre-committed.
    pub phase: Phase,
    /// The highest ballot in which it has taken part. That of the first coordinator is
    /// [`Ballot::NONE`].
    pub ballot: Ballot,
    /// The last pre-commit or pre-abort in its log.
    pub attempt: Option<Attempt>,
    /// What it does under its ballot.
    pub role: Role,
}

/// A pre-commit or a pre-abort.
#[data(Copy, Saved)]
pub struct Attempt {
    /// The ballot of the coordinator that made it.
    pub ballot: Ballot,
    /// Which of the two it is.
    pub towards: Towards,
}

/// The outcome that a coordinator tries to reach.
#[data(Copy, Saved)]
pub enum Towards {
    /// That all commit.
    Commit,
    /// That all abort.
    Abort,
}

/// What a site does under its ballot.
#[data]
pub enum Role {
    /// It answers.
    Participant,
    /// The first coordinator waits for votes.
    Counting {
        /// Who has said yes.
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
        /// Who holds the attempt, itself included.
        acknowledged: BTreeSet<NodeId>,
    },
}

/// What sites say to each other.
#[data(Copy, Saved)]
pub enum Message {
    /// Can you commit?
    VoteRequest,
    /// I can, and I shall not abort alone.
    Yes,
    /// I cannot, and have aborted.
    No,
    /// I take over: how far are you?
    StateRequest {
        /// The ballot of the new coordinator.
        ballot: Ballot,
    },
    /// I am in doubt, and take part in no lower ballot.
    State {
        /// The ballot of the request.
        ballot: Ballot,
        /// The last attempt in the site's log.
        attempt: Option<Attempt>,
    },
    /// All have said yes, and I mean to commit.
    PreCommit {
        /// The ballot of the coordinator.
        ballot: Ballot,
    },
    /// Nobody has committed, and I mean to abort.
    PreAbort {
        /// The ballot of the coordinator.
        ballot: Ballot,
    },
    /// Your attempt is in my log.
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

    /// Shows the rounds of its ballots, so that sites which take over for ever are seen to go
    /// round.
    pub(super) fn show_rounds(&mut self, terms: &mut Terms<'_>) {
        terms.current(&mut self.ballot.round);
        show_round(&mut self.attempt, terms);
        if let Role::Polling { states } = &mut self.role {
            states.values_mut().for_each(|attempt| show_round(attempt, terms));
        }
    }
}

impl Message {
    /// Shows the rounds of its ballots.
    pub(super) fn show_rounds(&mut self, terms: &mut Terms<'_>) {
        match self {
            Message::State { ballot, attempt } => {
                terms.current(&mut ballot.round);
                show_round(attempt, terms);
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

fn show_round(attempt: &mut Option<Attempt>, terms: &mut Terms<'_>) {
    if let Some(attempt) = attempt {
        terms.recorded(&mut attempt.ballot.round);
    }
}
