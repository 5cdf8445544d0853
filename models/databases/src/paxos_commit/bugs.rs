//! The deliberate bugs.

splitbrain::internal::tables::bugs! {
    /// A deliberate bug of a leader.
    pub enum Bug;

    table BUGS:
    /// Of 2F + 1 acceptors a leader waits for F, and not for F + 1. One leader commits with the
    /// votes at one acceptor, while another finds a vote missing at the next, and aborts.
    SmallMajority violates "agreement", explore "takeover", simulate "storm",
        source "Gray & Lamport 2006, PaxosCommit.tla, by breaking its assumption that any two \
                majorities share an acceptor";
    /// Paxos lets a leader propose anything where it finds no vote, so it proposes prepared for a
    /// participant that never said yes.
    MissingVoteIsYes violates "all-said-yes", explore "takeover", simulate "storm",
        source "Gray & Lamport 2006, PaxosCommit.tla, action Phase2a, by proposing prepared in \
                place of aborted";
    /// A leader only repeats the votes that it finds. If one was lost, or its participant is down,
    /// leaders take over from each other forever.
    WaitsForMissingVote violates "outcome-known", explore "down", simulate "storm",
        source "Gray & Lamport 2006, PaxosCommit.tla, action Phase2a, by leaving out the case \
                without a vote";
}
