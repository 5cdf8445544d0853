//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug in the replicated lock. The embedded Raft is always correct.
    pub enum Bug;

    table BUGS:
    /// The token counter is local to the leader, so a new leader counts from 1 again.
    TokenResetOnFailover violates "one-holder-per-token",
        explore "retry" { from: 3, heartbeats: 1, releases: 1 }, simulate "storm",
        source "Kleppmann 2016 on Redlock: a counter on one node is not enough, because that node \
                may fail";
    /// A leader grants the lock before it replicates the grant, and the next leader grants it
    /// again.
    AsyncFailover violates "mutual-exclusion", explore "elections", simulate "storm" { lease: 40 },
        source "Redis documentation, Distributed Locks, on why fail-over is not enough";
    /// A client accepts a grant without checking whether the lease expired in transit.
    ReturnAfterExpiry violates "mutual-exclusion",
        explore "expiry" { from: 1, writes: 0 }, simulate "storm",
        source "etcd-io/etcd#11456";
    /// A restarted server has forgotten its vote and its log, and helps to elect a leader that does
    /// not know the lock's holder.
    RedlockRestart violates "mutual-exclusion",
        explore "restart" { clients: 2, retries: 1 }, simulate "storm",
        source "Kleppmann 2016 on Redlock, whose nodes may forget their locks in a restart";
    /// A new leader treats a lease that it has not timed itself as expired.
    LeaseNotRenewedOnFailover violates "mutual-exclusion",
        explore "retry" { from: 3, heartbeats: 1 }, simulate "storm",
        source "etcd-io/etcd#2660";
    /// An expiry entry names only the lease and not its renewal period, so it undoes a renewal that
    /// precedes it in the log.
    ExpiryNamesLease violates "mutual-exclusion",
        explore "renewal" { lease: 5, ticks: 5 }, simulate "storm" { lease: 5, skew: 1 },
        source "etcd-io/etcd#12528, etcd-io/etcd#15247: an old leader revokes leases that were \
                renewed";
    /// A leader renews a lease without logging it, so neither a logged expiry nor the next leader
    /// knows of the renewal.
    RenewWithoutLog violates "linearizability", explore "renewal", simulate "storm",
        source "etcd-io/etcd#7029: renewing does not go through consensus";
    /// The store accepts every write, so a write sent under an expired lease overwrites the next
    /// holder's, however well the lock is replicated.
    NoFencing violates "tokens-never-decrease", explore "release", simulate "storm",
        source "Kleppmann 2016, \"Making the lock safe with fencing\"; etcd-io/etcd#11457";
    /// The store checks the tokens of writes but not of reads. It accepts a delayed write after the
    /// next holder has read, and that holder then overwrites it.
    ReadsUnfenced violates "updates-add-up",
        explore "reads", simulate "storm" { servers: 1, turns: [1] },
        source "Kleppmann 2016, \"Making the lock safe with fencing\", taken literally: a token \
                with every write";
    /// A client always retries at the same server, even if that server is down or no longer the
    /// leader.
    AsksOneServer violates "answered-in-the-end", explore "retry", simulate "storm",
        source "kurrent-io/EventStore-Client-Go#14, etcd-io/etcd#8559";
}
