//! The deliberate bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A deliberate bug of a leader.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// Half of the acceptors, rounded down, count as a majority.
    SmallMajority,
    /// A leader proposes prepared in an instance in which it finds no vote.
    MissingVoteIsYes,
    /// A leader proposes nothing until it has found a vote in every instance.
    WaitsForMissingVote,
}

/// The bugs as the catalog lists them.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::SmallMajority.name(),
        about: "Of 2F + 1 acceptors a leader waits for F, and not for F + 1. One leader commits \
                with the votes at one acceptor, while another finds a vote missing at the next, \
                and aborts.",
        source: "Gray & Lamport 2006, PaxosCommit.tla, by breaking its assumption that any two \
                 majorities share an acceptor",
        invariant: "agreement",
        explored: ("takeover", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::MissingVoteIsYes.name(),
        about: "Paxos lets a leader propose anything where it finds no vote, so it proposes \
                prepared for a participant that never said yes.",
        source: "Gray & Lamport 2006, PaxosCommit.tla, action Phase2a, by proposing prepared in \
                 place of aborted",
        invariant: "all-said-yes",
        explored: ("takeover", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::WaitsForMissingVote.name(),
        about: "A leader only repeats the votes that it finds. If one was lost, or its participant \
                is down, leaders take over from each other for ever.",
        source: "Gray & Lamport 2006, PaxosCommit.tla, action Phase2a, by leaving out the case \
                 without a vote",
        invariant: "outcome-known",
        explored: ("down", &[]),
        simulated: ("storm", &[]),
    },
];
