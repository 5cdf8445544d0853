//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in a store.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A replica that copies a peer's value keeps the peer's id.
    MergeKeepsRemoteId,
    /// Merging keeps the whole store with more updates.
    WholeMapLww,
    /// A digest records only each replica's last update, and has no gaps.
    VersionVectorGap,
    /// A digest survives a crash that its values do not.
    DigestOutlivesData,
    /// On a timestamp tie, each replica keeps its own write.
    LwwTie,
    /// A peer's store replaces the replica's own.
    StoreReplaced,
    /// Anti-entropy runs only once.
    GossipsOnce,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::MergeKeepsRemoteId.name(),
        about: "A replica that learns of a new key copies the peer's value including its replica \
                id, and keeps counting under that id.",
        source: "happy-simulator 0.2.5, its store of replicated types: 13 of 30 increments",
        invariant: "explained",
        explored: ("push", &[("keys", 1)]),
        simulated: ("storm-push", &[]),
    },
    BugInfo {
        name: Bug::WholeMapLww.name(),
        about: "The whole store is merged as one last-writer-wins register: the store with more \
                updates wins, and the other's updates are lost.",
        source: "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §7.4, on \
                 maps, by not merging key by key",
        invariant: "explained",
        explored: ("push", &[]),
        simulated: ("storm-push", &[]),
    },
    BugInfo {
        name: Bug::VersionVectorGap.name(),
        about: "The digest records only the last update seen from each replica, so earlier lost \
                updates count as seen and are never resent.",
        source: "akka/akka-core#22188, akka/akka-core#22331, on deltas that were lost",
        invariant: "digest-true",
        explored: ("mail", &[]),
        simulated: ("storm-pull", &[]),
    },
    BugInfo {
        name: Bug::DigestOutlivesData.name(),
        about: "A replica that restarts empty keeps its digest, so the updates that it lists are \
                never resent.",
        source: "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §6.1: value \
                 and number are durable together",
        invariant: "digest-true",
        explored: ("amnesia", &[]),
        simulated: ("storm-amnesia", &[]),
    },
    BugInfo {
        name: Bug::LwwTie.name(),
        about: "When two writes to a register have the same timestamp, each replica keeps its own, \
                and they never converge.",
        source: "CBaquero/delta-enabled-crdts#7, Convex-Dev/convex#641",
        invariant: "converged",
        explored: ("push", &[("keys", 1), ("first", 2)]),
        simulated: ("storm-push", &[]),
    },
    BugInfo {
        name: Bug::StoreReplaced.name(),
        about: "A replica overwrites its store with a peer's push instead of merging. Digest and \
                values agree, but updates that only it had are lost.",
        source: "Demers et al. 1987 on anti-entropy, by copying where differences should be \
                 resolved",
        invariant: "remembers",
        explored: ("push", &[("keys", 1)]),
        simulated: ("storm-push", &[]),
    },
    BugInfo {
        name: Bug::GossipsOnce.name(),
        about: "A replica runs anti-entropy only once, so later differences are never repaired.",
        source: "Demers et al. 1987 on anti-entropy, by not repeating it",
        invariant: "heals",
        explored: ("push", &[("keys", 1)]),
        simulated: ("storm-push", &[]),
    },
];
