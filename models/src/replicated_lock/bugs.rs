//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in the replicated lock. The embedded Raft is always correct.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// Each new leader counts tokens from 1.
    TokenResetOnFailover,
    /// A leader answers before anything is committed.
    AsyncFailover,
    /// A client accepts a lease that expired in transit, counting it from its arrival.
    ReturnAfterExpiry,
    /// A server loses its persistent state in a restart.
    RedlockRestart,
    /// A new leader treats leases granted by another as expired.
    LeaseNotRenewedOnFailover,
    /// A leader expires a lease although it was renewed meanwhile.
    ExpiryNamesLease,
    /// A leader renews leases without asking the other servers.
    RenewWithoutLog,
    /// The store accepts every write.
    NoFencing,
    /// The store checks the tokens of writes, but not of reads.
    ReadsUnfenced,
    /// A client always retries at the same server.
    AsksOneServer,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::TokenResetOnFailover.name(),
        about: "The token counter is local to the leader, so a new leader counts from 1 again.",
        source: "Kleppmann 2016 on Redlock: a counter on one node is not enough, because that node \
                 may fail",
        invariant: "one-holder-per-token",
        explored: ("retry", &[("from", 3), ("heartbeats", 1), ("releases", 1)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::AsyncFailover.name(),
        about: "A leader grants the lock before it replicates the grant, and the next leader \
                grants it again.",
        source: "Redis documentation, Distributed Locks, on why fail-over is not enough",
        invariant: "mutual-exclusion",
        explored: ("elections", &[]),
        simulated: ("storm", &[("lease", 40)]),
    },
    BugInfo {
        name: Bug::ReturnAfterExpiry.name(),
        about: "A client accepts a grant without checking whether the lease expired in transit.",
        source: "etcd-io/etcd#11456",
        invariant: "mutual-exclusion",
        explored: ("expiry", &[("from", 1), ("writes", 0)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::RedlockRestart.name(),
        about: "A restarted server has forgotten its vote and its log, and helps to elect a \
                leader that does not know the lock's holder.",
        source: "Kleppmann 2016 on Redlock, whose nodes may forget their locks in a restart",
        invariant: "mutual-exclusion",
        explored: ("restart", &[("clients", 2), ("retries", 1)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::LeaseNotRenewedOnFailover.name(),
        about: "A new leader treats a lease that it has not timed itself as expired.",
        source: "etcd-io/etcd#2660",
        invariant: "mutual-exclusion",
        explored: ("retry", &[("from", 3), ("heartbeats", 1)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::ExpiryNamesLease.name(),
        about: "An expiry entry names only the lease and not its renewal period, so it undoes a \
                renewal that precedes it in the log.",
        source: "etcd-io/etcd#12528, etcd-io/etcd#15247: an old leader revokes leases that were renewed",
        invariant: "mutual-exclusion",
        explored: ("renewal", &[("lease", 5), ("ticks", 5)]),
        simulated: ("storm", &[("lease", 5), ("skew", 1)]),
    },
    BugInfo {
        name: Bug::RenewWithoutLog.name(),
        about: "A leader renews a lease without logging it, so neither a logged expiry nor the \
                next leader knows of the renewal.",
        source: "etcd-io/etcd#7029: renewing does not go through consensus",
        invariant: "linearizability",
        explored: ("renewal", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NoFencing.name(),
        about: "The store accepts every write, so a write sent under an expired lease overwrites \
                the next holder's, however well the lock is replicated.",
        source: "Kleppmann 2016, \"Making the lock safe with fencing\"; etcd-io/etcd#11457",
        invariant: "tokens-never-decrease",
        explored: ("release", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::ReadsUnfenced.name(),
        about: "The store checks the tokens of writes but not of reads. It accepts a delayed \
                write after the next holder has read, and that holder then overwrites it.",
        source: "Kleppmann 2016, \"Making the lock safe with fencing\", taken literally: a token \
                 with every write",
        invariant: "updates-add-up",
        explored: ("reads", &[]),
        simulated: ("storm", &[("servers", 1), ("turns", 1)]),
    },
    BugInfo {
        name: Bug::AsksOneServer.name(),
        about: "A client always retries at the same server, even if that server is down or no \
                longer the leader.",
        source: "kurrent-io/EventStore-Client-Go#14, etcd-io/etcd#8559",
        invariant: "answered-in-the-end",
        explored: ("retry", &[]),
        simulated: ("storm", &[]),
    },
];
