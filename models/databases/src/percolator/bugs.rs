//! The deliberate bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A deliberate bug of a client or of a row.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// After a conflict a client writes again under a new timestamp, and does not read again.
    LostUpdate,
    /// A read for update locks nothing where the row has no value yet.
    WriteSkew,
    /// A read for update is locked though the row has been written since.
    ReadOnlyAnomaly,
    /// The primary commits without checking that its lock still exists.
    CleanedUpAlive,
    /// A row takes a late prewrite of a transaction that it has rolled back.
    ForgetsRollback,
    /// A read returns what a lock is about to write.
    DirtyRead,
    /// A reader waits for a lock indefinitely.
    NeverCleansUp,
}

/// The bugs as the catalog lists them.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::LostUpdate.name(),
        about: "A transaction that comes too late takes a new start timestamp and writes again, \
                without reading again. It overwrites a write that it never saw.",
        source: "Jepsen, TiDB 2.1.7 (2019): automatic retries, on by default",
        invariant: "snapshot-isolation",
        explored: ("counter", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::WriteSkew.name(),
        about: "A read for update locks only rows that exist. Two transactions each find the \
                other's row empty, and both commit.",
        source: "pingcap/tidb#10444",
        invariant: "serializable",
        explored: ("on-call", &[]),
        simulated: ("storm-for-update", &[]),
    },
    BugInfo {
        name: Bug::ReadOnlyAnomaly.name(),
        about: "A withdrawal commits though a row that it has only read was written meanwhile: it \
                can count as the earlier of the two. But a report has seen the deposit without it.",
        source: "Fekete, O'Neil & O'Neil 2004, against the belief that readers are safe where the \
                 writers alone are serializable",
        invariant: "serializable",
        explored: ("bank", &[]),
        simulated: ("storm-for-update", &[]),
    },
    BugInfo {
        name: Bug::CleanedUpAlive.name(),
        about: "A reader cleans up the primary lock of a slow client, and rolls back its other \
                row. The owner does not look for its lock, and commits half of a transaction.",
        source: "Peng & Dabek 2010, Figure 6, without the check for \"aborted while working\"",
        invariant: "snapshot-isolation",
        explored: ("transfer", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::ForgetsRollback.name(),
        about: "A row does not remember which transactions it has rolled back. A late copy of a \
                prewrite brings the primary lock back, and its owner commits half of a \
                transaction.",
        source: "tikv/tikv#7364, where a pessimistic transaction locks its primary again after the \
                 record of its rollback is dropped",
        invariant: "snapshot-isolation",
        explored: ("retry", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::DirtyRead.name(),
        about: "A reader does not wait for a lock, and takes the value under it. Its owner aborts.",
        source: "Peng & Dabek 2010, Figure 6, with a Get that does not back off",
        invariant: "read-committed",
        explored: ("conflict", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::NeverCleansUp.name(),
        about: "A reader only waits for a lock. Its owner has crashed, so the reader waits for ever.",
        source: "Peng & Dabek 2010, Figure 6, with a Get that backs off and never cleans up",
        invariant: "transactions-end",
        explored: ("crash", &[]),
        simulated: ("storm", &[]),
    },
];
