//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug in the lock.
    pub enum Bug;

    // A short lease and margin keep the traces short.
    table BUGS:
    /// The store accepts every write, so a write sent under an expired lease overwrites the next
    /// holder's.
    NoFencing violates "tokens-never-decrease", explore "small", simulate "storm",
        source "Kleppmann 2016, \"Making the lock safe with fencing\"; etcd-io/etcd#10811, \
                etcd-io/etcd#11457";
    /// The store accepts every write whose token is at least the newest, so a holder's delayed
    /// duplicate overwrites its next write.
    TokenGe violates "tokens-never-decrease",
        explore "copies" { clients: 1, writes: 2, ticks: 0, releases: 0 }, simulate "storm",
        source "derived from Kleppmann 2016, whose tokens order holders but not one holder's \
                writes";
    /// The service forgets its last token in a restart and issues it a second time.
    TokenReset violates "one-holder-per-token",
        explore "restart" { ticks: 0, writes: 0, retries: 0 },
        simulate "storm" { lease: 3, skew: 1 },
        source "Kleppmann 2016, \"Making the lock safe with fencing\": a token is greater than all \
                before, by forgetting the last";
    /// The service forgets on restart that the lock is held, and grants it again.
    LeaseForgotten violates "mutual-exclusion",
        explore "restart" { ticks: 0, writes: 0, releases: 0, retries: 0 }, simulate "storm",
        source "Kleppmann 2016 on Redlock, whose nodes may forget their locks in a restart";
    /// A client ignores clock skew and relies on its lease after the service, whose clock is
    /// faster, has granted the lock to another.
    ClockSkew violates "mutual-exclusion", explore "small", simulate "storm" { lease: 3, skew: 1 },
        source "etcd-io/etcd#11490";
    /// The service frees the lock on any release, even a delayed one for an expired lease.
    ReleaseNotOwner violates "mutual-exclusion", explore "release", simulate "storm",
        source "Redis documentation of SET NX, on releasing with a random value";
    /// A waiting client accepts a grant without checking whether the lease expired in transit.
    ReturnAfterExpiry violates "mutual-exclusion",
        explore "small", simulate "storm" { lease: 3, skew: 1 },
        source "etcd-io/etcd#11456";
    /// The service renews an expired lease although another client now holds the lock.
    RenewAfterExpiry violates "mutual-exclusion",
        explore "renewal", simulate "storm" { lease: 3, skew: 1 },
        source "etcd-io/etcd#21389";
    /// The store checks the tokens of writes but not of reads. It accepts a delayed write after the
    /// next holder has read, and that holder then overwrites it.
    ReadsUnfenced violates "updates-add-up", explore "reads", simulate "storm",
        source "Kleppmann 2016, \"Making the lock safe with fencing\", taken literally: a token \
                with every write";
    /// The service passes the lock on after a release, but not after a lease expires. If the holder
    /// crashes or a grant is lost, the lock is never granted again.
    NeverExpires violates "served-in-the-end", explore "small", simulate "storm",
        source "hazelcast/hazelcast#1348, ThoughtWire/hazelcast-locks#2";
}
