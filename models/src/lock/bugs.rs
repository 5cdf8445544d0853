//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in the lock.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// The store accepts every write.
    NoFencing,
    /// The store compares tokens with "at least" and does not check numbers.
    TokenGe,
    /// The service's last token does not survive its restart.
    TokenReset,
    /// The service's lease does not survive its restart.
    LeaseForgotten,
    /// A client relies on its lease until the very end, ignoring clock skew.
    ClockSkew,
    /// The service frees the lock on a release from any client.
    ReleaseNotOwner,
    /// A client accepts a lease that expired in transit, counting it from its arrival.
    ReturnAfterExpiry,
    /// The service renews a lease that has expired.
    RenewAfterExpiry,
    /// The store checks the tokens of writes, but not of reads.
    ReadsUnfenced,
    /// The service frees the lock only on a release.
    NeverExpires,
}

/// The catalog entries of the bugs. A short lease and margin keep the traces short.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: "no-fencing",
        about: "The store accepts every write, so a write sent under an expired lease overwrites \
                the next holder's.",
        source: "Kleppmann 2016, \"Making the lock safe with fencing\"; etcd-io/etcd#10811, etcd-io/etcd#11457",
        invariant: "tokens-never-decrease",
        explored: ("small", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "token-ge",
        about: "The store accepts every write whose token is at least the newest, so a holder's \
                delayed duplicate overwrites its next write.",
        source: "derived from Kleppmann 2016, whose tokens order holders but not one holder's \
                 writes",
        invariant: "tokens-never-decrease",
        explored: ("copies", &[("clients", 1), ("writes", 2), ("ticks", 0), ("releases", 0)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "token-reset",
        about: "The service forgets its last token in a restart and issues it a second time.",
        source: "Kleppmann 2016, \"Making the lock safe with fencing\": a token is greater than \
                 all before, by forgetting the last",
        invariant: "one-holder-per-token",
        explored: ("restart", &[("ticks", 0), ("writes", 0), ("retries", 0)]),
        simulated: ("storm", &[("lease", 3), ("skew", 1)]),
    },
    BugInfo {
        name: "lease-forgotten",
        about: "The service forgets on restart that the lock is held, and grants it again.",
        source: "Kleppmann 2016 on Redlock, whose nodes may forget their locks in a restart",
        invariant: "mutual-exclusion",
        explored: ("restart", &[("ticks", 0), ("writes", 0), ("releases", 0), ("retries", 0)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "clock-skew",
        about: "A client ignores clock skew and relies on its lease after the service, whose clock \
                is faster, has granted the lock to another.",
        source: "etcd-io/etcd#11490",
        invariant: "mutual-exclusion",
        explored: ("small", &[]),
        simulated: ("storm", &[("lease", 3), ("skew", 1)]),
    },
    BugInfo {
        name: "release-not-owner",
        about: "The service frees the lock on any release, even a delayed one for an expired \
                lease.",
        source: "Redis documentation of SET NX, on releasing with a random value",
        invariant: "mutual-exclusion",
        explored: ("release", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "return-after-expiry",
        about: "A waiting client accepts a grant without checking whether the lease expired in \
                transit.",
        source: "etcd-io/etcd#11456",
        invariant: "mutual-exclusion",
        explored: ("small", &[]),
        simulated: ("storm", &[("lease", 3), ("skew", 1)]),
    },
    BugInfo {
        name: "renew-after-expiry",
        about: "The service renews an expired lease although another client now holds the lock.",
        source: "etcd-io/etcd#21389",
        invariant: "mutual-exclusion",
        explored: ("renewal", &[]),
        simulated: ("storm", &[("lease", 3), ("skew", 1)]),
    },
    BugInfo {
        name: "reads-unfenced",
        about: "The store checks the tokens of writes but not of reads. It accepts a delayed \
                write after the next holder has read, and that holder then overwrites it.",
        source: "Kleppmann 2016, \"Making the lock safe with fencing\", taken literally: a token \
                 with every write",
        invariant: "updates-add-up",
        explored: ("reads", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "never-expires",
        about: "The service passes the lock on after a release, but not after a lease expires. If \
                the holder crashes or a grant is lost, the lock is never granted again.",
        source: "hazelcast/hazelcast#1348, ThoughtWire/hazelcast-locks#2",
        invariant: "served-in-the-end",
        explored: ("small", &[]),
        simulated: ("storm", &[]),
    },
];
