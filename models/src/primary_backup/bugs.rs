//! The known bugs.

splitbrain::internal::tables::bugs! {
    /// A known bug in primary-backup replication.
    pub enum Bug;

    table BUGS:
    /// A primary that should wait for its backups answers at once, so acknowledged updates are lost
    /// in a failover.
    AckBeforeBackup violates "durability", explore "failover", simulate "storm",
        source "Kingsbury, Jepsen: Redis (aphyr.com, 2013), whose replication is asynchronous";
    /// A backup promotes itself after a timeout, using a view number that the view service assigns
    /// to a different view.
    SplitBrain violates "one-primary", explore "failover" { repeats: 1 }, simulate "storm",
        source "Berkeley DB's documentation, Network partitions, on two masters; 6.824 lab 2, \
                whose view service prevents it";
    /// A primary that does not yet know that it was replaced answers queries with stale data.
    OldPrimaryReads violates "linearizability", explore "failover", simulate "storm",
        source "6.824 lab 2, part B, on queries at a server that thinks it is the primary";
    /// The view service advances to the next view before a backup has received the state transfer,
    /// and makes that backup the primary.
    ViewBeforeAck violates "durability", explore "join", simulate "storm",
        source "6.824 lab 2, part A, on views that the primary has to acknowledge";
    /// A server in a new view accepts and acknowledges updates from the primary of an old one.
    NoViewCheck violates "linearizability", explore "failover", simulate "storm",
        source "6.824 lab 2, part B, on forwarded requests that the backup must refuse";
    /// A backup applies updates in arrival order instead of the primary's order.
    UnorderedApply violates "replica-agreement", explore "small", simulate "storm",
        source "happy-simulator 0.2.5, whose backups do this; van Renesse & Schneider 2004, §4: a \
                primary distributes updates in sequence";
    /// Updates made during a state transfer never reach the new backup, but the primary assumes
    /// that they did.
    TransferRace violates "durability", explore "join", simulate "storm",
        source "6.824 lab 2, part B, on the transfer to a new backup";
    /// A primary sends the state transfer only once. If it is lost, or a crash erases the record of
    /// sending it, no update is ever acknowledged again.
    TransferOnce violates "recovers", explore "reboot", simulate "storm",
        source "University of Washington, CSEP 552 (2024), design questions for lab 2: what if a \
                state transfer message is dropped?";
}
