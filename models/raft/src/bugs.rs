//! Raft's known bugs: each a small departure from the protocol, with its source.

splitbrain::internal::tables::bugs! {
    /// A known bug to inject. [`Raft`](super::Raft) branches on it at the one point where it
    /// departs from the protocol, and marks the step if that changes the behavior.
    pub enum Bug;

    table BUGS:
    /// A restarted server has forgotten whom it voted for, and votes again in that term.
    ForgotVote violates "election-safety", explore "election" { crashes: 1 }, simulate "storm",
        source "Figure 2, persistent state; atomix/copycat#64, which begins to store it";
    /// An AppendEntries of the server's own term makes it forget its vote.
    StepDownSameTerm violates "election-safety",
        explore "election" { crashes: 0 }, simulate "storm",
        source "camunda/camunda#5356, microsoft/CCF#8094";
    /// A server votes for every candidate that asks.
    DoubleVote violates "election-safety", explore "election" { crashes: 0 }, simulate "storm",
        source "Figure 2, RequestVote, 2";
    /// A candidate counts votes of an earlier term.
    StaleVoteCount violates "election-safety",
        explore "election" { crashes: 0, turns: [1, 1, 2] }, simulate "storm",
        source "§5.2, votes of one term";
    /// Half of the servers, rounded down, elect a leader.
    MinorityQuorum violates "election-safety", explore "election" { crashes: 0 }, simulate "storm",
        source "§5.2";
    /// A candidate does not start a new election when its election times out, so a split vote is
    /// never resolved.
    CandidateNeverRetries violates "leader-in-the-end",
        explore "election" { crashes: 0 }, simulate "storm",
        source "§5.2, split votes";
    /// A server votes for a candidate whose log is less up-to-date than its own.
    NoElectionRestriction violates "leader-completeness", explore "takeover", simulate "storm",
        source "§5.4.1";
    /// A voter compares log lengths instead of last terms.
    LengthOnly violates "leader-completeness",
        explore "rivals" { turns: [1, 2, 1] }, simulate "storm",
        source "§5.4.1";
    /// A leader commits entries of earlier terms by counting replicas.
    CommitOldTerm violates "leader-completeness",
        explore "figure-8" { scripted-heartbeat: 1 }, simulate "storm",
        source "Figure 8; canonical/raft#336";
    /// A follower does not check the term of the entry that precedes the new ones.
    NoPrevCheck violates "log-matching",
        explore "rivals" { turns: [1, 2, 3], commands: 3, at: [1, 2, 3] }, simulate "storm",
        source "Figure 2, AppendEntries, 2";
    /// A follower truncates its log after the received entries, even without a conflict.
    TruncateOnAnyAppend violates "durability",
        explore "replication" { commands: 1 }, simulate "storm",
        source "Figure 2, AppendEntries, 3; willemt/raft#37";
    /// A follower caps the leader's commit index at the end of its own log instead of at the last
    /// new entry.
    CommitBeyondMatch violates "state-machine-safety",
        explore "rivals" { heartbeats: 1 }, simulate "storm",
        source "Figure 2, AppendEntries, 5; atomix/copycat#265, eBay/NuRaft#57";
    /// A follower reports its last log index as its match index.
    MatchIsLastIndex violates "leader-completeness",
        explore "rivals" { turns: [1, 2, 1] }, simulate "storm",
        source "§5.3: logs agree up to the new entries; ravendb/ravendb#9325; seen in \
                happy-simulator 0.2.5";
    /// A follower acknowledges entries before they are on disk, and a crash loses those that it
    /// does not know to be committed.
    AckBeforeDurable violates "durability",
        explore "replication" { commands: 1, crashes: 1 }, simulate "storm",
        source "Figure 2, persistent state; cloud-software-foundation/c5#263";
    /// A command is applied as often as it is in the log.
    DuplicateApply violates "linearizability", explore "retry", simulate "storm",
        source "§8; dissertation §6.3";

    table MEMBERSHIP:
    /// A new leader changes the configuration before an entry of its own term is committed, so the
    /// leaders of two terms may begin changes unaware of each other.
    SingleServerNoBarrier violates "leader-completeness",
        explore "rival-changes", simulate "storm" { nodes: 4, noop: 0, loyal: 0 },
        source "Ongaro, Safety of Raft single-server membership changes (gist.github.com), on the \
                patch to dissertation §4.1; atomix/copycat#23, AxonIQ/axon-server-se#120";
    /// Joint consensus uses one majority of all voters instead of separate majorities of the old
    /// and the new.
    JointUnionMajority violates "leader-completeness",
        explore "joint-takeover" { nodes: 5, members: 3, joint: [1, 4, 5] }, simulate "storm-joint",
        source "§6; microsoft/CCF#3948";
    /// A configuration stays in effect after its entry is truncated.
    ConfigNotRolledBack violates "leader-completeness",
        explore "rival-changes", simulate "storm" { nodes: 4, noop: 0, loyal: 0 },
        source "§6, dissertation §4.1; camunda/camunda#57393";
    /// A configuration takes effect when it is applied instead of when it is appended. A server
    /// that lags two changes behind uses quorums that need not intersect those of the latest
    /// configuration.
    ConfigOnCommitOnly violates "election-safety",
        explore "one-by-one" { turns: [1, 3, 1, 2] }, simulate "storm",
        source "§6, dissertation §4.1; etcd-io/etcd#7280, etcd-io/etcd#11284";
    /// Several members are changed at once, without joint consensus.
    MultiServerChange violates "election-safety",
        explore "joint-takeover" { nodes: 5, members: 3, joint: [1, 2, 3, 4, 5], turns: [3, 4, 1] },
        simulate "storm-joint",
        source "§6, Figure 10";
    /// A leader that has removed itself still counts itself.
    NonvotingLeaderSelfCount violates "durability",
        explore "leader-removed" { nodes: 2 }, simulate "storm",
        source "dissertation §4.2.2; RedisLabs/raft#13";
    /// A new leader does not complete the joint consensus that an earlier leader began, so the
    /// cluster stays in it forever and no other change can begin.
    JointNeverLeft violates "changes-end", explore "joint", simulate "storm-joint" { nodes: 3 },
        source "§6; etcd-io/etcd#12136";

    table EXTENSIONS:
    /// A leader answers reads without waiting for a majority to confirm its leadership.
    ReadNoQuorum violates "linearizability", explore "read-index", simulate "storm",
        source "§8; dissertation §6.4";
    /// A leader answers reads before an entry of its own term is committed.
    ReadindexNoNoop violates "linearizability", explore "no-op", simulate "storm",
        source "§8; etcd-io/etcd#7331, tikv/tikv#6340";
    /// A leader relies on its lease for the full time that its followers promised, ignoring clock
    /// drift.
    LeaseDrift violates "linearizability",
        explore "lease", simulate "storm-lease" { lease: 13, skew: 12 },
        source "dissertation §6.4.1; tikv/tikv#964, etcd-io/etcd#6005";
    /// A restarted server forgets its lease promise and does not wait for it to expire.
    LeaseForgotten violates "linearizability",
        explore "lease" { crashes: 1 }, simulate "storm-lease" { lease: 40, skew: 2 },
        source "dissertation §6.4.1, by letting a restart end the followers' wait";
    /// A leader keeps its lease after it sends TimeoutNow to another server.
    TransferKeepsLease violates "linearizability",
        explore "lease" { transfer: [2] },
        simulate "storm-lease" { transfer: [1], lease: 12, skew: 2 },
        source "dissertation §6.4.1; tikv/tikv#1593";
    /// A server votes for the target of a leadership transfer without checking its log.
    TransferUnchecked violates "leader-completeness", explore "transfer", simulate "storm",
        source "dissertation §3.10";
    /// A server that asks for pre-votes forgets its vote, as if it began a term.
    PreVoteClearsVote violates "election-safety",
        explore "pre-vote" { turns: [1, 2, 3] }, simulate "storm-pre-vote",
        source "dissertation §9.6; canonical/raft#196";
    /// A server that asks for pre-votes in an old term gets no answer, so that two servers may
    /// refuse each other forever.
    PreVoteMutualBlock violates "no-mutual-block",
        explore "pre-vote-terms", simulate "storm-pre-vote",
        source "etcd-io/etcd#8243, etcd-io/etcd#8501, databendlabs/openraft#1796";
    // Crashed servers restart at the end, as they do after a simulation's fault phase.
    /// A server keeps rejecting pre-votes after its leader has timed out. If the old leader has the
    /// longest log, no leader is ever elected again.
    LeaderHeardForever violates "leader-in-the-end",
        explore "pre-vote-terms" { commands: 1, at: [1], crashes: 1 },
        simulate "storm-pre-vote" { crashes: 1 },
        source "dissertation §9.6, by omitting the rule that a server rejects pre-votes only for \
                an election timeout";
    /// A leader that loses contact with a majority does not step down. Its clients wait forever,
    /// although the others could elect a working leader.
    NoStepDown violates "no-unheard-leader", explore "check-quorum", simulate "storm-check-quorum",
        source "dissertation §6.2; etcd-io/etcd#3866, valkey-io/valkey#3861";
    /// A follower discards the entries that follow a received snapshot.
    SnapshotTruncatesSuffix violates "durability", explore "snapshot", simulate "storm",
        source "Figure 13, InstallSnapshot, 6; camunda/camunda#6092";
    /// A snapshot's last included index is one too low, so that entry is applied twice.
    SnapshotMislabel violates "snapshot-matching", explore "snapshot", simulate "storm",
        source "Figure 13; deventlab/d-engine#418";
    /// A follower treats an AppendEntries for entries covered by its snapshot as a conflict, and
    /// deletes its whole log after the snapshot.
    PurgedPrevDeletesAll violates "durability", explore "snapshot", simulate "storm",
        source "§7; databendlabs/openraft#511";
}
