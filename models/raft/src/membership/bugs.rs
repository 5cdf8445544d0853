//! Known bugs in membership changes, each with its source.

use splitbrain::catalog::BugInfo;

use super::super::Bug;

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::SingleServerNoBarrier.name(),
        about: "A new leader changes the configuration before an entry of its own term is \
                committed, so the leaders of two terms may begin changes unaware of each other.",
        source: "Ongaro, Safety of Raft single-server membership changes (gist.github.com), on \
                 the patch to dissertation §4.1; atomix/copycat#23, AxonIQ/axon-server-se#120",
        invariant: "leader-completeness",
        explored: ("rival-changes", &[]),
        simulated: ("storm", &[("nodes", 4), ("noop", 0), ("loyal", 0)]),
    },
    BugInfo {
        name: Bug::JointUnionMajority.name(),
        about: "Joint consensus uses one majority of all voters instead of separate majorities of \
                the old and the new.",
        source: "§6; microsoft/CCF#3948",
        invariant: "leader-completeness",
        explored: ("joint-takeover", &[("nodes", 5), ("members", 3), ("joint", 145)]),
        simulated: ("storm-joint", &[]),
    },
    BugInfo {
        name: Bug::ConfigNotRolledBack.name(),
        about: "A configuration stays in effect after its entry is truncated.",
        source: "§6, dissertation §4.1; camunda/camunda#57393",
        invariant: "leader-completeness",
        explored: ("rival-changes", &[]),
        simulated: ("storm", &[("nodes", 4), ("noop", 0), ("loyal", 0)]),
    },
    BugInfo {
        name: Bug::ConfigOnCommitOnly.name(),
        about: "A configuration takes effect when it is applied instead of when it is appended. A \
                server that lags two changes behind uses quorums that need not intersect those of \
                the latest configuration.",
        source: "§6, dissertation §4.1; etcd-io/etcd#7280, etcd-io/etcd#11284",
        invariant: "election-safety",
        explored: ("one-by-one", &[("turns", 1312)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::MultiServerChange.name(),
        about: "Several members are changed at once, without joint consensus.",
        source: "§6, Figure 10",
        invariant: "election-safety",
        explored: (
            "joint-takeover",
            &[("nodes", 5), ("members", 3), ("joint", 12345), ("turns", 341)],
        ),
        simulated: ("storm-joint", &[]),
    },
    BugInfo {
        name: Bug::NonvotingLeaderSelfCount.name(),
        about: "A leader that has removed itself still counts itself.",
        source: "dissertation §4.2.2; RedisLabs/raft#13",
        invariant: "durability",
        explored: ("leader-removed", &[("nodes", 2)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::JointNeverLeft.name(),
        about: "A new leader does not complete the joint consensus that an earlier leader began, \
                so the cluster stays in it forever and no other change can begin.",
        source: "§6; etcd-io/etcd#12136",
        invariant: "changes-end",
        explored: ("joint", &[]),
        simulated: ("storm-joint", &[("nodes", 3)]),
    },
];
