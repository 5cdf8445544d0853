//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in primary-backup replication.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// The primary answers an update before any backup has it, whatever the mode.
    AckBeforeBackup,
    /// A backup that has timed out makes itself the primary.
    SplitBrain,
    /// The primary answers queries without confirming that it is still the primary.
    OldPrimaryReads,
    /// The view service advances to a new view before the primary has acknowledged the current one.
    ViewBeforeAck,
    /// A server does not check the view number of a message.
    NoViewCheck,
    /// A backup applies updates in arrival order.
    UnorderedApply,
    /// Updates made during a state transfer are not forwarded.
    TransferRace,
    /// The state transfer is never resent.
    TransferOnce,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: "ack-before-backup",
        about: "A primary that should wait for its backups answers at once, so acknowledged \
                updates are lost in a failover.",
        source: "Kingsbury, Jepsen: Redis (aphyr.com, 2013), whose replication is asynchronous",
        invariant: "durability",
        explored: ("failover", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "split-brain",
        about: "A backup promotes itself after a timeout, using a view number that the view \
                service assigns to a different view.",
        source: "Berkeley DB's documentation, Network partitions, on two masters; 6.824 lab 2, \
                 whose view service prevents it",
        invariant: "one-primary",
        explored: ("failover", &[("repeats", 1)]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "old-primary-reads",
        about: "A primary that does not yet know that it was replaced answers queries with stale \
                data.",
        source: "6.824 lab 2, part B, on queries at a server that thinks it is the primary",
        invariant: "linearizability",
        explored: ("failover", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "view-before-ack",
        about: "The view service advances to the next view before a backup has received the state \
                transfer, and makes that backup the primary.",
        source: "6.824 lab 2, part A, on views that the primary has to acknowledge",
        invariant: "durability",
        explored: ("join", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "no-view-check",
        about: "A server in a new view accepts and acknowledges updates from the primary of an \
                old one.",
        source: "6.824 lab 2, part B, on forwarded requests that the backup must refuse",
        invariant: "linearizability",
        explored: ("failover", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "unordered-apply",
        about: "A backup applies updates in arrival order instead of the primary's order.",
        source: "happy-simulator 0.2.5, whose backups do this; van Renesse & Schneider 2004, §4: \
                 a primary distributes updates in sequence",
        invariant: "replica-agreement",
        explored: ("small", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "transfer-race",
        about: "Updates made during a state transfer never reach the new backup, but the primary \
                assumes that they did.",
        source: "6.824 lab 2, part B, on the transfer to a new backup",
        invariant: "durability",
        explored: ("join", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: "transfer-once",
        about: "A primary sends the state transfer only once. If it is lost, or a crash erases the \
                record of sending it, no update is ever acknowledged again.",
        source: "University of Washington, CSEP 552 (2024), design questions for lab 2: what if a \
                 state transfer message is dropped?",
        invariant: "recovers",
        explored: ("reboot", &[]),
        simulated: ("storm", &[]),
    },
];
