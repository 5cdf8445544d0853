//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug in a store.
    pub enum Bug;

    table BUGS:
    /// A replica that learns of a new key copies the peer's value including its replica id, and
    /// keeps counting under that id.
    MergeKeepsRemoteId violates "explained", explore "push" { keys: 1 }, simulate "storm-push",
        source "happy-simulator 0.2.5, its store of replicated types: 13 of 30 increments";
    /// The whole store is merged as one last-writer-wins register: the store with more updates
    /// wins, and the other's updates are lost.
    WholeMapLww violates "explained", explore "push", simulate "storm-push",
        source "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §7.4, on \
                maps, by not merging key by key";
    /// The digest records only the last update seen from each replica, so earlier lost updates
    /// count as seen and are never resent.
    VersionVectorGap violates "digest-true", explore "mail", simulate "storm-pull",
        source "akka/akka-core#22188, akka/akka-core#22331, on deltas that were lost";
    /// A replica that restarts empty keeps its digest, so the updates that it lists are never
    /// resent.
    DigestOutlivesData violates "digest-true", explore "amnesia", simulate "storm-amnesia",
        source "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §6.1: value \
                and number are durable together";
    /// When two writes to a register have the same timestamp, each replica keeps its own, and they
    /// never converge.
    LwwTie violates "converged", explore "push" { keys: 1, first: 2 }, simulate "storm-push",
        source "CBaquero/delta-enabled-crdts#7, Convex-Dev/convex#641";
    /// A replica overwrites its store with a peer's push instead of merging. Digest and values
    /// agree, but updates that only it had are lost.
    StoreReplaced violates "remembers", explore "push" { keys: 1 }, simulate "storm-push",
        source "Demers et al. 1987 on anti-entropy, by copying where differences should be \
                resolved";
    /// A replica runs anti-entropy only once, so later differences are never repaired.
    GossipsOnce violates "heals", explore "push" { keys: 1 }, simulate "storm-push",
        source "Demers et al. 1987 on anti-entropy, by not repeating it";
}
