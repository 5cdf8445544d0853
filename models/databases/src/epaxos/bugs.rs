//! The deliberate bugs.

splitbrain::internal::tables::bugs! {
    /// A deliberate bug of a replica.
    pub enum Bug;

    table BUGS:
    /// A replica keeps one ballot for an instance, and each promise overwrites it. An old vote then
    /// passes for the latest, and a recovery replaces what is committed.
    OneBallot violates "consistency", explore "ballots", simulate "storm-busy",
        source "Figure 3 as published; Sutra 2019; otrack/on-epaxos-correctness, \
                CounterExample.tla";
    /// A recovery goes on with any f equal votes of the first ballot, even if they have added
    /// dependencies. The leader has committed without these, on another replica's answer.
    AnyPreAccept violates "consistency", explore "recovery", simulate "storm",
        source "Figure 3, line 32, if `PreAccept` goes to all three replicas; Figure 2 sends it to \
                one fast quorum";
    /// A replica answers `PreAccept` before its vote is on disk. After a crash it helps a second
    /// command on the fast path, and neither depends on the other.
    PreAcceptForgotten violates "interference-ordered", explore "crash", simulate "storm",
        source "efficient/epaxos#28";
    /// Of commands that depend on each other, a replica executes last the one that it committed
    /// last. Another replica commits them in another order.
    CycleAsCommitted violates "execution-consistency", explore "conflict", simulate "storm",
        source "§4.3.3, which breaks ties of sequence numbers by \"arbitrary criteria\"; \
                efficient/epaxos#11";
    /// A replica answers a read from its own counter, and misses an update that another replica has
    /// answered.
    LocalReads violates "linearizability", explore "reads", simulate "storm",
        source "§4.1, by which a read is a command that interferes with updates";
    /// A replica waits for a dependency of which no message has reached it, and never takes that
    /// instance over.
    WaitsForUnseen violates "all-executed", explore "conflict", simulate "storm",
        source "§4.3.2, step 1; efficient/epaxos#26";
}
