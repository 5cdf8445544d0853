//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug in the log.
    pub enum Bug;

    table BUGS:
    /// A write is applied and answered as soon as its record is written, and the power fails before
    /// it is synced.
    AckBeforeSync violates "durability", explore "crash", simulate "storm",
        source "nats-io/nats-server#7564";
    /// A completed sync acknowledges all writes, including those made after it began.
    SyncAnswersLaterWrites violates "durability", explore "crash", simulate "storm",
        source "group commit, by letting a group grow while it is being synced";
    /// A write is applied and read before its record is durable, so a crash undoes a value that a
    /// client has seen.
    AppliedBeforeLogged violates "linearizability", explore "reads", simulate "storm",
        source "by letting readers see a record before it is durable";
    /// Recovery stops at a torn record but does not remove it. Later records are synced and
    /// acknowledged, but the next recovery stops at the same point.
    TornTailKept violates "durability", explore "again", simulate "storm",
        source "pmcfadin/cqlite#1390";
    /// Recovery ignores checksums and treats a torn record as complete.
    TornReadAsWhole violates "validity", explore "crash", simulate "storm",
        source "by omitting the checksums";
    /// After a process crash, recovery reads unsynced records from the page cache. A client sees
    /// them, and then the power fails.
    RecoveredUnsynced violates "linearizability", explore "reads", simulate "storm",
        source "kuzudb/kuzu#5843";
    /// The log is truncated when the checkpoint is written, and the power fails before the
    /// checkpoint is synced.
    CheckpointTruncatesUnsynced violates "durability", explore "checkpoint", simulate "storm",
        source "tursodatabase/turso#4652";
    /// A checkpoint is labelled with the last record written, which it does not include, so
    /// recovery does not redo that record.
    CheckpointMislabelled violates "prefix-order", explore "checkpoint", simulate "storm",
        source "postgres/postgres, transam/README: a page bears the LSN of the latest record that \
                changed it";
    /// When a sync completes, none is started for writes made meanwhile, so their clients wait
    /// until the next write.
    NextSyncForgotten violates "written-in-the-end", explore "again", simulate "storm",
        source "DeWitt et al. 1984, by omitting the next group";
}
