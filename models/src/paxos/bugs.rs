//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug to inject. [`Paxos`](super::Paxos) branches on it at the one point where it
    /// departs from the protocol, and marks the step if that changes the behavior.
    pub enum Bug;

    table BUGS:
    /// An acceptor accepts a proposal though it has promised a higher ballot.
    AcceptBelowPromise violates "agreement", explore "race", simulate "storm",
        source "Lamport 2001, §2.2, P1a, by omitting it";
    /// An acceptor sends a promise but does not record it.
    PromiseNotStored violates "agreement", explore "race", simulate "storm",
        source "Lamport 2001, §2.5: an acceptor records its response before it sends it";
    /// A restarted acceptor has forgotten its promise and its vote.
    Amnesia violates "agreement", explore "restart", simulate "storm",
        source "Chandra, Griesemer, Redstone, Paxos Made Live (2007), §5.1 on corrupted disks; \
                scylladb/scylladb#6149, where Paxos state expired";
    /// A proposer proposes its own value, whatever the promises report.
    IgnoreAccepted violates "agreement", explore "race", simulate "storm",
        source "Lamport 2001, §2.2, P2c, by omitting it";
    /// A proposer adopts the value reported last instead of that of the highest ballot. It takes
    /// three ballots to matter.
    AnyAccepted violates "agreement",
        explore "rivals", simulate "storm" { acceptors: 5, prepare: 2, accept: 4, nacks: 0 },
        source "Lamport 2001, §2.2, P2c, (b)";
    /// An acceptor's promise does not report its accepted value.
    PromiseHidesAccepted violates "agreement", explore "race", simulate "storm",
        source "Lamport 2001, §2.2, the prepare request, (b)";
    // An acceptor promises each ballot to only one proposer, so with majorities at most one of two
    // proposers with the same ballot completes phase 1. This bug therefore needs disjoint phase 1
    // quorums. They intersect those of phase 2, so the correct protocol is safe with them.
    /// All proposers use the same ballot numbers, and two issue different proposals under one
    /// number. This needs disjoint phase 1 quorums.
    BallotCollision violates "one-value-per-ballot",
        explore "race" { acceptors: 2, prepare: 1, accept: 2 },
        simulate "storm" { acceptors: 2, prepare: 1, accept: 2 },
        source "Lamport 2001, §2.5: different proposers choose from disjoint sets of numbers";
    /// One acceptor less than a quorum is enough in both phases: 1 of 3, 2 of 4.
    QuorumTooSmall violates "agreement", explore "race", simulate "storm",
        source "Lamport 2001, §2.2: any two majorities have an acceptor in common";
    /// An acceptor accepts a lower proposal after a higher one, and forgets the higher, which may
    /// have been chosen. Either of two rules would prevent it: treat accepting as promising, or
    /// remember the highest accepted proposal instead of the last. It takes three ballots to
    /// matter.
    NoBumpOnAccept violates "agreement",
        explore "rivals", simulate "storm" { prepare: 1, accept: 3, nacks: 0 },
        source "Brooker, The Bug in Paxos Made Simple (brooker.co.za, 2021-11-16); Lamport 2001, \
                §2.2, has an acceptor remember the highest proposal it has accepted";
    /// Each promise beyond the quorum restarts phase 2 and selects the value again.
    Rephase2 violates "agreement", explore "race", simulate "storm",
        source "seen in happy-simulator 0.2.5";
    /// A retrying proposer has dropped its client's value, and proposes an empty one.
    ValueForgotten violates "validity", explore "race" { turns: [1] }, simulate "storm",
        source "after happy-simulator 0.2.5, which decides a value that a retry has deleted";
    /// A restarted proposer forgets its last ballot and reuses it, so old promises count toward a
    /// different value.
    BallotForgotten violates "one-value-per-ballot",
        explore "reborn", simulate "storm" { prepare: 1, accept: 3, nacks: 0 },
        source "Lamport 2001, §2.5: a proposer remembers the highest number it has used";
    /// A proposer without a quorum retries with the same ballot, and acceptors that already
    /// promised it do not respond again.
    SameBallotAgain violates "learned-in-the-end", explore "race", simulate "storm",
        source "Lamport 2001, §2.2, and the notes of MIT 6.824 (2015), by omitting the rule that \
                each attempt takes a higher number";
}
