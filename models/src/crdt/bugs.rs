//! The known bugs. `bug_effects.rs` implements their effect on values.

splitbrain::internal::tables::bugs! {
    /// A known bug in a replicated type, or in how it is replicated.
    pub enum Bug;

    table BUGS:
    /// Merging adds a replica's counts instead of taking the maximum, so duplicates are counted
    /// twice.
    MergeSum violates "explained", explore "g-counter", simulate "storm-g-counter",
        source "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §3, by \
                adding instead of taking the maximum";
    /// Merging keeps the whole counter with the greater total, so concurrent increments are lost.
    MaxTotal violates "explained", explore "g-counter", simulate "storm-g-counter",
        source "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §3, by \
                comparing totals instead of each replica's count";
    /// A replica that restarts empty counts from zero under its old id, and others mistake its new
    /// increments for old ones.
    IdReuse violates "explained", explore "amnesia", simulate "storm-amnesia",
        source "pathosDev/actor-ts#955; Almeida et al., Delta State Replicated Data Types (arXiv \
                1603.01529), §6.1: state and counter are durable";
    /// A replica keeps increments and decrements in one signed count, and merging takes the
    /// maximum, so decrements are lost.
    SignedMax violates "explained", explore "pn-counter", simulate "storm-pn-counter",
        source "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §7.3, by \
                combining its two counts";
    /// When two writes have the same timestamp, each replica keeps its own.
    LwwTie violates "converged", explore "lww-register", simulate "storm-lww-register",
        source "CBaquero/delta-enabled-crdts#7, Convex-Dev/convex#641";
    /// A write is stamped by a clock that lags the stored timestamp and has no effect, so its own
    /// writer does not see it.
    ClockBehind violates "explained", explore "lww-register", simulate "storm-lww-register",
        source "Kingsbury, The trouble with timestamps (aphyr.com, 2013)";
    /// Merging keeps only the greatest of a register's concurrent values, and silently drops the
    /// others.
    DropSibling violates "explained", explore "mv-register", simulate "storm-mv-register",
        source "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §7.4, on \
                multi-value registers; DeCandia et al., Dynamo (SOSP 2007), §4.4";
    /// Additions have no unique tags, so a removal also cancels concurrent and later additions of
    /// the element.
    NoTags violates "explained", explore "or-set", simulate "storm-or-set",
        source "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §7.4, on \
                add-wins sets, by omitting the dots";
    /// A removal also cancels the next update of every other replica, which it has not observed.
    RemoveUnobserved violates "explained", explore "or-set", simulate "storm-or-set",
        source "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §7.4: a \
                removal keeps concurrent additions";
    /// Merging takes the union of the elements and a removal leaves no tombstone, so removed
    /// elements reappear.
    UnionMerge violates "explained", explore "or-set", simulate "storm-or-set",
        source "happy-simulator 0.2.5, its observed-remove set; Almeida et al., Delta State \
                Replicated Data Types (arXiv 1603.01529), §7.2, by omitting the tombstones";
    /// A replica discards a tombstone once it has sent it to one peer, and an old copy brings the
    /// value back.
    EarlyCollection violates "explained", explore "lww-map", simulate "storm-lww-map",
        source "Apache Cassandra's documentation on tombstones and gc_grace_seconds: zombie data";
    /// An erased character is dropped instead of kept as a tombstone, so characters inserted after
    /// it disappear.
    EraseOrphans violates "explained", explore "sequence", simulate "storm-sequence",
        source "trvedata/crdt-isabelle, Ordered_List.thy: a deleted element stays as a tombstone, \
                because others may insert after it";
    /// A replica resets its pending delta when it merges a peer's, so unsent updates are never
    /// sent.
    DeltaResetOnMerge violates "still-owed", explore "deltas", simulate "storm-deltas",
        source "apple/swift-distributed-actors#210";
    /// A delta is discarded when it is sent instead of when it is acknowledged.
    DeltaNoAck violates "heals", explore "deltas", simulate "storm-deltas",
        source "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §6.1, \
                algorithm 2, by omitting acknowledgements";
    /// A replica overwrites its state with a peer's instead of merging. Its value still matches the
    /// updates that it knows, but it knows fewer than before.
    CopyReplaced violates "remembers", explore "g-counter", simulate "storm-g-counter",
        source "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §3, by \
                omitting the merge";
}
