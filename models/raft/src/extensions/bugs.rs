//! The known bugs of the extensions, as the catalog lists them.
//!
//! Only exploration finds [`Bug::PreVoteMutualBlock`]. The stall needs one lost message
//! (`pre-vote-terms`) and no help from any other server, which happened in none of 20,000 simulated
//! runs.

use splitbrain::catalog::BugInfo;

use super::super::Bug;

pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::ReadNoQuorum.name(),
        about: "A leader answers reads without waiting for a majority to confirm its leadership.",
        source: "§8; dissertation §6.4",
        invariant: "linearizability",
        explored: ("read-index", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::ReadindexNoNoop.name(),
        about: "A leader answers reads before an entry of its own term is committed.",
        source: "§8; etcd-io/etcd#7331, tikv/tikv#6340",
        invariant: "linearizability",
        explored: ("no-op", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::LeaseDrift.name(),
        about: "A leader relies on its lease for the full time that its followers promised, \
                ignoring clock drift.",
        source: "dissertation §6.4.1; tikv/tikv#964, etcd-io/etcd#6005",
        invariant: "linearizability",
        explored: ("lease", &[]),
        simulated: ("storm-lease", &[("lease", 13), ("skew", 12)]),
    },
    BugInfo {
        name: Bug::LeaseForgotten.name(),
        about: "A restarted server forgets its lease promise and does not wait for it to expire.",
        source: "dissertation §6.4.1, by letting a restart end the followers' wait",
        invariant: "linearizability",
        explored: ("lease", &[("crashes", 1)]),
        simulated: ("storm-lease", &[("lease", 40), ("skew", 2)]),
    },
    BugInfo {
        name: Bug::TransferKeepsLease.name(),
        about: "A leader keeps its lease after it sends TimeoutNow to another server.",
        source: "dissertation §6.4.1; tikv/tikv#1593",
        invariant: "linearizability",
        explored: ("lease", &[("transfer", 2)]),
        simulated: ("storm-lease", &[("transfer", 1), ("lease", 12), ("skew", 2)]),
    },
    BugInfo {
        name: Bug::TransferUnchecked.name(),
        about: "A server votes for the target of a leadership transfer without checking its log.",
        source: "dissertation §3.10",
        invariant: "leader-completeness",
        explored: ("transfer", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::PreVoteClearsVote.name(),
        about: "A server that asks for pre-votes forgets its vote, as if it began a term.",
        source: "dissertation §9.6; canonical/raft#196",
        invariant: "election-safety",
        explored: ("pre-vote", &[("turns", 123)]),
        simulated: ("storm-pre-vote", &[]),
    },
    BugInfo {
        name: Bug::PreVoteMutualBlock.name(),
        about: "A server that asks for pre-votes in an old term gets no answer, so that two \
                servers may refuse each other forever.",
        source: "etcd-io/etcd#8243, etcd-io/etcd#8501, databendlabs/openraft#1796",
        invariant: "no-mutual-block",
        explored: ("pre-vote-terms", &[]),
        simulated: ("storm-pre-vote", &[]),
    },
    BugInfo {
        name: Bug::LeaderHeardForever.name(),
        about: "A server keeps rejecting pre-votes after its leader has timed out. If the old \
                leader has the longest log, no leader is ever elected again.",
        source: "dissertation §9.6, by omitting the rule that a server rejects pre-votes only for \
                 an election timeout",
        invariant: "leader-in-the-end",
        explored: ("pre-vote-terms", &[("commands", 1), ("at", 1), ("crashes", 1)]),
        // Crashed servers restart at the end, as they do after a simulation's fault phase.
        simulated: ("storm-pre-vote", &[("crashes", 1)]),
    },
    BugInfo {
        name: Bug::NoStepDown.name(),
        about: "A leader that loses contact with a majority does not step down. Its clients wait \
                forever, although the others could elect a working leader.",
        source: "dissertation §6.2; etcd-io/etcd#3866, valkey-io/valkey#3861",
        invariant: "no-unheard-leader",
        explored: ("check-quorum", &[]),
        simulated: ("storm-check-quorum", &[]),
    },
    BugInfo {
        name: Bug::SnapshotTruncatesSuffix.name(),
        about: "A follower discards the entries that follow a received snapshot.",
        source: "Figure 13, InstallSnapshot, 6; camunda/camunda#6092",
        invariant: "durability",
        explored: ("snapshot", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::SnapshotMislabel.name(),
        about: "A snapshot's last included index is one too low, so that entry is applied twice.",
        source: "Figure 13; deventlab/d-engine#418",
        invariant: "snapshot-matching",
        explored: ("snapshot", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::PurgedPrevDeletesAll.name(),
        about: "A follower treats an AppendEntries for entries covered by its snapshot as a \
                conflict, and deletes its whole log after the snapshot.",
        source: "§7; databendlabs/openraft#511",
        invariant: "durability",
        explored: ("snapshot", &[]),
        simulated: ("storm", &[]),
    },
];
