//! The deliberate bugs.

splitbrain::internal::tables::bugs! {
    /// A deliberate bug of a client or of a row.
    pub enum Bug;

    table BUGS:
    /// A transaction that comes too late takes a new start timestamp and writes again, without
    /// reading again. It overwrites a write that it never saw.
    LostUpdate violates "snapshot-isolation", explore "counter", simulate "storm",
        source "Jepsen, TiDB 2.1.7 (2019): automatic retries, on by default";
    /// A read for update locks only rows that exist. Two transactions each find the other's row
    /// empty, and both commit.
    WriteSkew violates "serializable", explore "on-call", simulate "storm-for-update",
        source "pingcap/tidb#10444";
    /// A withdrawal commits though a row that it has only read was written meanwhile: it can count
    /// as the earlier of the two. But a report has seen the deposit without it.
    ReadOnlyAnomaly violates "serializable", explore "bank", simulate "storm-for-update",
        source "Fekete, O'Neil & O'Neil 2004, against the belief that readers are safe where the \
                writers alone are serializable";
    /// A reader cleans up the primary lock of a slow client, and rolls back its other row. The
    /// owner does not look for its lock, and commits half of a transaction.
    CleanedUpAlive violates "snapshot-isolation", explore "transfer", simulate "storm",
        source "Peng & Dabek 2010, Figure 6, without the check for \"aborted while working\"";
    /// A row does not remember which transactions it has rolled back. A late copy of a prewrite
    /// brings the primary lock back, and its owner commits half of a transaction.
    ForgetsRollback violates "snapshot-isolation", explore "retry", simulate "storm",
        source "tikv/tikv#7364, where a pessimistic transaction locks its primary again after the \
                record of its rollback is dropped";
    /// A reader does not wait for a lock, and takes the value under it. Its owner aborts.
    DirtyRead violates "read-committed", explore "conflict", simulate "storm",
        source "Peng & Dabek 2010, Figure 6, with a Get that does not back off";
    /// A reader only waits for a lock. Its owner has crashed, so the reader waits forever.
    NeverCleansUp violates "transactions-end", explore "crash", simulate "storm",
        source "Peng & Dabek 2010, Figure 6, with a Get that backs off and never cleans up";
}
