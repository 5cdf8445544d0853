//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug in multi-leader replication.
    pub enum Bug;

    table BUGS:
    /// The version with the later timestamp is assumed to supersede the other, so a concurrent
    /// write is silently lost.
    LwwLostUpdate violates "no-silent-loss", explore "last-writer", simulate "storm-last-writer",
        source "DeCandia et al. 2007, §4.4, by omitting the vectors";
    /// When two writes have the same timestamp, each leader keeps its own, and they diverge.
    LwwTie violates "same-writes-same-values", explore "last-writer", simulate "storm-last-writer",
        source "CBaquero/delta-enabled-crdts#7";
    /// Timestamps come from skewed wall clocks, so a write can be older than the one that it
    /// replaces. Whether it loses to writes that had already lost depends on arrival order.
    WallClocks violates "same-writes-same-values",
        explore "last-writer", simulate "storm-last-writer" { keys: 1 },
        source "Kingsbury, The trouble with timestamps (aphyr.com, 2013)";
    /// A leader applies updates on arrival, and shows an effect without its cause.
    Order violates "causal-order", explore "causes", simulate "storm-siblings",
        source "ChrisWhealy/DistributedSystemNotes, Lecture 7 (of L. Kuper), by omitting the \
                dependencies of updates";
    /// A leader reads the next version number when a user opens a key and uses it on save. Two
    /// users get the same number, and other leaders keep only one of the writes.
    CheckThenSet violates "same-writes-same-values", explore "editors", simulate "storm-siblings",
        source "happy-simulator 0.2.5, whose writes check a version, wait and set";
    /// A write replaces the versions that its leader has when it is saved, instead of those that
    /// its user saw.
    ContextAtSave violates "no-silent-loss", explore "siblings", simulate "storm-siblings",
        source "the README of ricardobcl/Dotted-Version-Vectors, by using the server's context \
                instead of the client's";
    /// The application's conflict rule discards losing versions, so the result depends on whether
    /// they arrive before or after the winner is replaced.
    RuleDrops violates "same-writes-same-values", explore "custom", simulate "storm-custom",
        source "CouchDB's documentation, Replication and conflict model, by dropping the losers";
    /// Stores merge as the union of their versions, so a replaced version reappears.
    UnionMerge violates "no-silent-loss", explore "repair", simulate "storm-siblings",
        source "happy-simulator 0.2.5, whose OR-set merges this way";
    /// A leader runs anti-entropy only once, so later losses are never repaired.
    ExchangesOnce violates "converges", explore "repair", simulate "storm-siblings",
        source "Demers et al. 1987, §1.3, by not repeating anti-entropy";
}
