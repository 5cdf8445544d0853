//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug to inject. [`Paxos`](super::Paxos) branches on it at the one point where it departs
/// from the protocol, and marks the step if that changes the behavior.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// An acceptor accepts proposals below its promise.
    AcceptBelowPromise,
    /// An acceptor does not record its promise.
    PromiseNotStored,
    /// An acceptor's promise and vote do not survive its restart.
    Amnesia,
    /// A proposer proposes its own value, whatever was reported.
    IgnoreAccepted,
    /// A proposer adopts the value reported last, whatever its ballot.
    AnyAccepted,
    /// An acceptor's promise does not report its accepted value.
    PromiseHidesAccepted,
    /// All proposers use the same ballot numbers.
    BallotCollision,
    /// One acceptor less than a quorum is enough, in both phases.
    QuorumTooSmall,
    /// An acceptor accepts a lower proposal after a higher one, and forgets the higher.
    NoBumpOnAccept,
    /// A promise beyond the quorum makes the proposer choose its value again.
    Rephase2,
    /// A retrying proposer forgets its value.
    ValueForgotten,
    /// A proposer's last ballot does not survive its restart.
    BallotForgotten,
    /// A proposer retries with the same ballot.
    SameBallotAgain,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::AcceptBelowPromise.name(),
        about: "An acceptor accepts a proposal though it has promised a higher ballot.",
        source: "Lamport 2001, §2.2, P1a, by omitting it",
        invariant: "agreement",
        explored: ("race", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::PromiseNotStored.name(),
        about: "An acceptor sends a promise but does not record it.",
        source: "Lamport 2001, §2.5: an acceptor records its response before it sends it",
        invariant: "agreement",
        explored: ("race", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::Amnesia.name(),
        about: "A restarted acceptor has forgotten its promise and its vote.",
        source: "Chandra, Griesemer, Redstone, Paxos Made Live (2007), §5.1 on corrupted disks; \
                 scylladb/scylladb#6149, where Paxos state expired",
        invariant: "agreement",
        explored: ("restart", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::IgnoreAccepted.name(),
        about: "A proposer proposes its own value, whatever the promises report.",
        source: "Lamport 2001, §2.2, P2c, by omitting it",
        invariant: "agreement",
        explored: ("race", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::AnyAccepted.name(),
        about: "A proposer adopts the value reported last instead of that of the highest ballot. \
                It takes three ballots to matter.",
        source: "Lamport 2001, §2.2, P2c, (b)",
        invariant: "agreement",
        explored: ("rivals", &[]),
        simulated: ("storm", &[("acceptors", 5), ("prepare", 2), ("accept", 4), ("nacks", 0)]),
    },
    BugInfo {
        name: Bug::PromiseHidesAccepted.name(),
        about: "An acceptor's promise does not report its accepted value.",
        source: "Lamport 2001, §2.2, the prepare request, (b)",
        invariant: "agreement",
        explored: ("race", &[]),
        simulated: ("storm", &[]),
    },
    // An acceptor promises each ballot to only one proposer, so with majorities at most one of two
    // proposers with the same ballot completes phase 1. This bug therefore needs disjoint phase 1
    // quorums. They intersect those of phase 2, so the correct protocol is safe with them.
    BugInfo {
        name: Bug::BallotCollision.name(),
        about: "All proposers use the same ballot numbers, and two issue different proposals under \
                one number. This needs disjoint phase 1 quorums.",
        source: "Lamport 2001, §2.5: different proposers choose from disjoint sets of numbers",
        invariant: "one-value-per-ballot",
        explored: ("race", &[("acceptors", 2), ("prepare", 1), ("accept", 2)]),
        simulated: ("storm", &[("acceptors", 2), ("prepare", 1), ("accept", 2)]),
    },
    BugInfo {
        name: Bug::QuorumTooSmall.name(),
        about: "One acceptor less than a quorum is enough in both phases: 1 of 3, 2 of 4.",
        source: "Lamport 2001, §2.2: any two majorities have an acceptor in common",
        invariant: "agreement",
        explored: ("race", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NoBumpOnAccept.name(),
        about: "An acceptor accepts a lower proposal after a higher one, and forgets the higher, \
                which may have been chosen. Either of two rules would prevent it: treat accepting \
                as promising, or remember the highest accepted proposal instead of the last. It \
                takes three ballots to matter.",
        source: "Brooker, The Bug in Paxos Made Simple (brooker.co.za, 2021-11-16); Lamport 2001, \
                 §2.2, has an acceptor remember the highest proposal it has accepted",
        invariant: "agreement",
        explored: ("rivals", &[]),
        simulated: ("storm", &[("prepare", 1), ("accept", 3), ("nacks", 0)]),
    },
    BugInfo {
        name: Bug::Rephase2.name(),
        about: "Each promise beyond the quorum restarts phase 2 and selects the value again.",
        source: "seen in happy-simulator 0.2.5",
        invariant: "agreement",
        explored: ("race", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::ValueForgotten.name(),
        about: "A retrying proposer has dropped its client's value, and proposes an empty one.",
        source: "after happy-simulator 0.2.5, which decides a value that a retry has deleted",
        invariant: "validity",
        explored: ("race", &[("turns", 1)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::BallotForgotten.name(),
        about: "A restarted proposer forgets its last ballot and reuses it, so old promises count \
                toward a different value.",
        source: "Lamport 2001, §2.5: a proposer remembers the highest number it has used",
        invariant: "one-value-per-ballot",
        explored: ("reborn", &[]),
        simulated: ("storm", &[("prepare", 1), ("accept", 3), ("nacks", 0)]),
    },
    BugInfo {
        name: Bug::SameBallotAgain.name(),
        about: "A proposer without a quorum retries with the same ballot, and acceptors that \
                already promised it do not respond again.",
        source: "Lamport 2001, §2.2, and the notes of MIT 6.824 (2015), by omitting the rule that \
                 each attempt takes a higher number",
        invariant: "learned-in-the-end",
        explored: ("race", &[]),
        simulated: ("storm", &[]),
    },
];
