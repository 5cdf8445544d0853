//! The known bugs: one for each invariant. The model `raft` has these and more.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A rule of Figure 2 that a server breaks.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A server forgets its vote in a crash.
    ForgotVote,
    /// A server votes without checking the candidate's log.
    NoElectionRestriction,
    /// A follower does not check the term of the entry that precedes the new ones.
    NoPrevCheck,
    /// A follower commits up to the end of its own log.
    CommitBeyondMatch,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::ForgotVote.name(),
        about: "A restarted server has forgotten whom it voted for, and votes again in that term.",
        source: "Figure 2, persistent state",
        invariant: "election-safety",
        explored: ("election", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NoElectionRestriction.name(),
        about: "A server votes for a candidate whose log is less up-to-date than its own.",
        source: "Figure 2, RequestVote, 2",
        invariant: "leader-completeness",
        explored: ("takeover", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NoPrevCheck.name(),
        about: "A follower accepts entries although the preceding entry's term differs from the \
                leader's.",
        source: "Figure 2, AppendEntries, 2",
        invariant: "log-matching",
        explored: ("rivals", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::CommitBeyondMatch.name(),
        about: "A follower commits its own entries beyond the last one in the leader's \
                AppendEntries.",
        source: "Figure 2, AppendEntries, 5",
        invariant: "state-machine-safety",
        explored: ("rivals", &[]),
        simulated: ("storm", &[]),
    },
];
