//! The known bugs: one for each invariant. The model `raft` has these and more.

splitbrain::internal::tables::bugs! {
    /// A rule of Figure 2 that a server breaks.
    pub enum Bug;

    table BUGS:
    /// A restarted server has forgotten whom it voted for, and votes again in that term.
    ForgotVote violates "election-safety", explore "election", simulate "storm",
        source "Figure 2, persistent state";
    /// A server votes for a candidate whose log is less up-to-date than its own.
    NoElectionRestriction violates "leader-completeness", explore "takeover", simulate "storm",
        source "Figure 2, RequestVote, 2";
    /// A follower accepts entries although the preceding entry's term differs from the leader's.
    NoPrevCheck violates "log-matching", explore "rivals", simulate "storm",
        source "Figure 2, AppendEntries, 2";
    /// A follower commits its own entries beyond the last one in the leader's AppendEntries.
    CommitBeyondMatch violates "state-machine-safety", explore "rivals", simulate "storm",
        source "Figure 2, AppendEntries, 5";
}
