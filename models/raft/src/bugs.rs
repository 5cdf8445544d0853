//! Raft's known bugs: each a small departure from the protocol, with its source.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug to inject. [`Raft`](super::Raft) branches on it at the one point where it departs
/// from the protocol, and marks the step if that changes the behavior.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A restarted server has forgotten whom it voted for.
    ForgotVote,
    /// An AppendEntries of the server's own term makes it forget its vote.
    StepDownSameTerm,
    /// A server votes for every candidate that asks.
    DoubleVote,
    /// Votes are counted whatever term they were given in.
    StaleVoteCount,
    /// Half of the servers, rounded down, elect a leader.
    MinorityQuorum,
    /// A candidate waits for votes forever.
    CandidateNeverRetries,
    /// A vote is granted to candidates whose log lacks entries of the voter's.
    NoElectionRestriction,
    /// A voter compares log lengths instead of last terms.
    LengthOnly,
    /// A leader commits entries of earlier terms by counting replicas.
    CommitOldTerm,
    /// A follower does not check `prevLogTerm`.
    NoPrevCheck,
    /// A follower truncates its log after the received entries, even without a conflict.
    TruncateOnAnyAppend,
    /// A follower caps `leaderCommit` at its last log index instead of the last new entry.
    CommitBeyondMatch,
    /// A follower reports its last log index as its match index.
    MatchIsLastIndex,
    /// A follower acknowledges entries before they are on its disk.
    AckBeforeDurable,
    /// A command is applied as often as it is in the log.
    DuplicateApply,
    /// A new leader changes the members before an entry of its own term is committed.
    SingleServerNoBarrier,
    /// Joint consensus uses one majority of all voters instead of a majority of each set.
    JointUnionMajority,
    /// A configuration stays in effect after its entry is truncated.
    ConfigNotRolledBack,
    /// A configuration takes effect when it is applied instead of when it is appended.
    ConfigOnCommitOnly,
    /// Many members are changed at once, without joint consensus.
    MultiServerChange,
    /// A leader that no longer votes counts itself.
    NonvotingLeaderSelfCount,
    /// A leader does not end the joint consensus that an earlier one began.
    JointNeverLeft,
    /// A leader answers reads before a majority confirms its leadership.
    ReadNoQuorum,
    /// A leader answers reads before an entry of its own term is committed.
    ReadindexNoNoop,
    /// A leader's lease ignores clock drift.
    LeaseDrift,
    /// A restarted server has forgotten its promise, and does not wait.
    LeaseForgotten,
    /// A leader keeps its lease after it sends TimeoutNow.
    TransferKeepsLease,
    /// A server votes for the target of a leadership transfer without checking its log.
    TransferUnchecked,
    /// A server that asks for pre-votes forgets its vote.
    PreVoteClearsVote,
    /// A server that asks for pre-votes in an old term gets no answer.
    PreVoteMutualBlock,
    /// A server keeps rejecting pre-votes after its leader has timed out.
    LeaderHeardForever,
    /// A leader does not step down when it loses contact with a majority.
    NoStepDown,
    /// A follower discards the entries that follow a received snapshot.
    SnapshotTruncatesSuffix,
    /// A snapshot's last included index is one too low.
    SnapshotMislabel,
    /// A follower treats entries covered by its snapshot as conflicting.
    PurgedPrevDeletesAll,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::ForgotVote.name(),
        about: "A restarted server has forgotten whom it voted for, and votes again in that term.",
        source: "Figure 2, persistent state; atomix/copycat#64, which begins to store it",
        invariant: "election-safety",
        explored: ("election", &[("crashes", 1)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::StepDownSameTerm.name(),
        about: "An AppendEntries of the server's own term makes it forget its vote.",
        source: "camunda/camunda#5356, microsoft/CCF#8094",
        invariant: "election-safety",
        explored: ("election", &[("crashes", 0)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::DoubleVote.name(),
        about: "A server votes for every candidate that asks.",
        source: "Figure 2, RequestVote, 2",
        invariant: "election-safety",
        explored: ("election", &[("crashes", 0)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::StaleVoteCount.name(),
        about: "A candidate counts votes of an earlier term.",
        source: "§5.2, votes of one term",
        invariant: "election-safety",
        explored: ("election", &[("crashes", 0), ("turns", 112)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::MinorityQuorum.name(),
        about: "Half of the servers, rounded down, elect a leader.",
        source: "§5.2",
        invariant: "election-safety",
        explored: ("election", &[("crashes", 0)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::CandidateNeverRetries.name(),
        about: "A candidate does not start a new election when its election times out, so a split \
                vote is never resolved.",
        source: "§5.2, split votes",
        invariant: "leader-in-the-end",
        explored: ("election", &[("crashes", 0)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NoElectionRestriction.name(),
        about: "A server votes for a candidate whose log is less up-to-date than its own.",
        source: "§5.4.1",
        invariant: "leader-completeness",
        explored: ("takeover", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::LengthOnly.name(),
        about: "A voter compares log lengths instead of last terms.",
        source: "§5.4.1",
        invariant: "leader-completeness",
        explored: ("rivals", &[("turns", 121)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::CommitOldTerm.name(),
        about: "A leader commits entries of earlier terms by counting replicas.",
        source: "Figure 8; canonical/raft#336",
        invariant: "leader-completeness",
        explored: ("figure-8", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NoPrevCheck.name(),
        about: "A follower does not check the term of the entry that precedes the new ones.",
        source: "Figure 2, AppendEntries, 2",
        invariant: "log-matching",
        explored: ("rivals", &[("turns", 123), ("commands", 3), ("at", 123)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::TruncateOnAnyAppend.name(),
        about: "A follower truncates its log after the received entries, even without a conflict.",
        source: "Figure 2, AppendEntries, 3; willemt/raft#37",
        invariant: "durability",
        explored: ("replication", &[("commands", 1)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::CommitBeyondMatch.name(),
        about: "A follower caps the leader's commit index at the end of its own log instead of at \
                the last new entry.",
        source: "Figure 2, AppendEntries, 5; atomix/copycat#265, eBay/NuRaft#57",
        invariant: "state-machine-safety",
        explored: ("rivals", &[("heartbeats", 1)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::MatchIsLastIndex.name(),
        about: "A follower reports its last log index as its match index.",
        source: "§5.3: logs agree up to the new entries; ravendb/ravendb#9325; seen in \
                 happy-simulator 0.2.5",
        invariant: "leader-completeness",
        explored: ("rivals", &[("turns", 121)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::AckBeforeDurable.name(),
        about: "A follower acknowledges entries before they are on disk, and a crash loses those \
                that it does not know to be committed.",
        source: "Figure 2, persistent state; cloud-software-foundation/c5#263",
        invariant: "durability",
        explored: ("replication", &[("commands", 1), ("crashes", 1)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::DuplicateApply.name(),
        about: "A command is applied as often as it is in the log.",
        source: "§8; dissertation §6.3",
        invariant: "linearizability",
        explored: ("retry", &[]),
        simulated: ("storm", &[]),
    },
];
