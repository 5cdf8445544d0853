//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in the log.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A write is acknowledged before its record is synced.
    AckBeforeSync,
    /// A sync also acknowledges writes made after it began.
    SyncAnswersLaterWrites,
    /// A write is applied before its record is durable.
    AppliedBeforeLogged,
    /// Recovery stops at a torn record without truncating it.
    TornTailKept,
    /// Recovery ignores checksums.
    TornReadAsWhole,
    /// Recovery does not sync the records that it has read.
    RecoveredUnsynced,
    /// The log is truncated before the checkpoint is synced.
    CheckpointTruncatesUnsynced,
    /// A checkpoint is labelled with the last record written instead of the last one applied.
    CheckpointMislabelled,
    /// When a sync completes, none is started for writes made meanwhile.
    NextSyncForgotten,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::AckBeforeSync.name(),
        about: "A write is applied and answered as soon as its record is written, and the power \
                fails before it is synced.",
        source: "nats-io/nats-server#7564",
        invariant: "durability",
        explored: ("crash", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::SyncAnswersLaterWrites.name(),
        about: "A completed sync acknowledges all writes, including those made after it began.",
        source: "group commit, by letting a group grow while it is being synced",
        invariant: "durability",
        explored: ("crash", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::AppliedBeforeLogged.name(),
        about: "A write is applied and read before its record is durable, so a crash undoes a \
                value that a client has seen.",
        source: "by letting readers see a record before it is durable",
        invariant: "linearizability",
        explored: ("reads", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::TornTailKept.name(),
        about: "Recovery stops at a torn record but does not remove it. Later records are synced \
                and acknowledged, but the next recovery stops at the same point.",
        source: "pmcfadin/cqlite#1390",
        invariant: "durability",
        explored: ("again", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::TornReadAsWhole.name(),
        about: "Recovery ignores checksums and treats a torn record as complete.",
        source: "by omitting the checksums",
        invariant: "validity",
        explored: ("crash", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::RecoveredUnsynced.name(),
        about: "After a process crash, recovery reads unsynced records from the page cache. A \
                client sees them, and then the power fails.",
        source: "kuzudb/kuzu#5843",
        invariant: "linearizability",
        explored: ("reads", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::CheckpointTruncatesUnsynced.name(),
        about: "The log is truncated when the checkpoint is written, and the power fails before \
                the checkpoint is synced.",
        source: "tursodatabase/turso#4652",
        invariant: "durability",
        explored: ("checkpoint", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::CheckpointMislabelled.name(),
        about: "A checkpoint is labelled with the last record written, which it does not include, \
                so recovery does not redo that record.",
        source: "postgres/postgres, transam/README: a page bears the LSN of the latest record that \
                 changed it",
        invariant: "prefix-order",
        explored: ("checkpoint", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NextSyncForgotten.name(),
        about: "When a sync completes, none is started for writes made meanwhile, so their clients \
                wait until the next write.",
        source: "DeWitt et al. 1984, by omitting the next group",
        invariant: "written-in-the-end",
        explored: ("again", &[]),
        simulated: ("storm", &[]),
    },
];
