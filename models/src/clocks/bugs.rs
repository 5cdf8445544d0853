//! The known bugs.
//!
//! One apparent bug is harmless: a Lamport or vector clock that counts each event twice
//! (hetu-project/Setu#22). It is the parameter `increment`, and is listed in `Model::equivalents`.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in a clock.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// A Lamport clock does not merge received timestamps.
    NoMax,
    /// A timestamp has no process id.
    NoTieBreak,
    /// A clock resets when its process restarts.
    ClockForgotten,
    /// A vector clock does not merge received vectors.
    NoMerge,
    /// Vectors with entries for different processes are treated as concurrent.
    MissingEntry,
    /// A hybrid clock does not increment its counter at an unchanged physical time.
    EqualNoBump,
    /// A hybrid clock resets its counter on receiving a later physical time.
    CounterReset,
    /// A hybrid clock does not reset its counter when physical time advances.
    CounterGoesOn,
    /// A hybrid clock ignores received timestamps.
    Unwired,
    /// A hybrid clock ignores physical time on receipt.
    IgnoresNow,
    /// A hybrid clock accepts any timestamp.
    NoDriftGuard,
    /// A broadcast is delivered although an earlier one from its sender is missing.
    VectorGap,
    /// Broadcasts are delivered in FIFO order instead of causal order.
    FifoOnly,
    /// A duplicate is delivered again.
    DeliversAgain,
    /// Buffered broadcasts are not rechecked after a delivery.
    NoRecheck,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::NoMax.name(),
        about: "On receipt, a clock increments but does not advance past the message's timestamp, \
                so an effect may precede its cause.",
        source: "Lamport 1978, by omitting rule IR2(b)",
        invariant: "clock-condition",
        explored: ("lamport", &[]),
        simulated: ("storm-lamport", &[]),
    },
    BugInfo {
        name: Bug::NoTieBreak.name(),
        about: "A timestamp has no process id, so concurrent events of two processes can have the \
                same one.",
        source: "Lamport 1978, the relation ⇒, by omitting the order of processes",
        invariant: "total-order",
        explored: ("lamport", &[]),
        simulated: ("storm-lamport", &[]),
    },
    BugInfo {
        name: Bug::ClockForgotten.name(),
        about: "A restarted process resets its clock to below its own earlier events.",
        source: "Lamport 1978, rule IR1, across a restart",
        invariant: "clock-condition",
        explored: ("lamport-restart", &[]),
        simulated: ("storm-lamport", &[]),
    },
    BugInfo {
        name: Bug::NoMerge.name(),
        about: "On receipt, a vector clock increments its own entry but does not merge, so an \
                effect appears concurrent with its cause.",
        source: "ChrisWhealy/DistributedSystemNotes, Lecture 5 (of L. Kuper), by omitting the \
                 entrywise maximum",
        invariant: "vectors-tell-causality",
        explored: ("vector", &[]),
        simulated: ("storm-vector", &[]),
    },
    BugInfo {
        name: Bug::MissingEntry.name(),
        about: "Two vectors are treated as concurrent if only one has an entry for some process, \
                although a missing entry means 0.",
        source: "hetu-project/Setu#39",
        invariant: "judgements-are-right",
        explored: ("vector", &[]),
        simulated: ("storm-vector", &[]),
    },
    BugInfo {
        name: Bug::EqualNoBump.name(),
        about: "The counter is not incremented when physical time has not advanced, so two events \
                of a process have the same timestamp.",
        source: "calimero-network/core#2635, at receipts",
        invariant: "clock-condition",
        explored: ("hybrid", &[]),
        simulated: ("storm-hybrid", &[]),
    },
    BugInfo {
        name: Bug::CounterReset.name(),
        about: "On receipt of a later physical time, the counter resets to 0 instead of exceeding \
                the message's, so the receive is not later than the send.",
        source: "calimero-network/core#2635",
        invariant: "clock-condition",
        explored: ("hybrid", &[]),
        simulated: ("storm-hybrid", &[]),
    },
    BugInfo {
        name: Bug::CounterGoesOn.name(),
        about: "The counter is not reset when physical time advances, so it grows without bound \
                and overflows.",
        source: "CharlieTap/hlc#1",
        invariant: "counter-counts-causes",
        explored: ("hybrid", &[]),
        simulated: ("storm-hybrid", &[]),
    },
    BugInfo {
        name: Bug::Unwired.name(),
        about: "The clock is not updated when a message is received.",
        source: "NodeDB-Lab/nodedb#264",
        invariant: "clock-condition",
        explored: ("hybrid", &[]),
        simulated: ("storm-hybrid", &[]),
    },
    BugInfo {
        name: Bug::IgnoresNow.name(),
        about: "On receipt, a clock considers its own time and the message's but not the physical \
                time, so the receive appears too early.",
        source: "cockroachdb/cockroach, hlc.go, by omitting the physical time at a receipt",
        invariant: "not-behind-physical-time",
        explored: ("hybrid", &[]),
        simulated: ("storm-hybrid", &[]),
    },
    BugInfo {
        name: Bug::NoDriftGuard.name(),
        about: "A clock accepts timestamps arbitrarily far in the future, and stays far ahead of \
                physical time from then on.",
        source: "cockroachdb/cockroach#3087, yugabyte/yugabyte-db#10628",
        invariant: "near-physical-time",
        explored: ("hybrid-jump", &[]),
        simulated: ("storm-hybrid", &[]),
    },
    BugInfo {
        name: Bug::VectorGap.name(),
        about: "A member delivers any broadcast newer than its sender's last one, without checking \
                for a gap.",
        source: "ChrisWhealy/DistributedSystemNotes, Lecture 7 (of L. Kuper), by accepting any \
                 later broadcast instead of the next",
        invariant: "causal-delivery",
        explored: ("broadcast", &[]),
        simulated: ("storm-broadcast", &[]),
    },
    BugInfo {
        name: Bug::FifoOnly.name(),
        about: "A member checks only the sender's entry, and delivers a reply before the message \
                that it answers.",
        source: "ChrisWhealy/DistributedSystemNotes, Lecture 7 (of L. Kuper), by omitting its \
                 second rule of delivery",
        invariant: "causal-delivery",
        explored: ("broadcast", &[]),
        simulated: ("storm-broadcast", &[]),
    },
    BugInfo {
        name: Bug::DeliversAgain.name(),
        about: "A member does not check for duplicates, and delivers a broadcast twice.",
        source: "ChrisWhealy/DistributedSystemNotes, Lecture 7 (of L. Kuper), by letting a \
                 duplicate pass its first rule of delivery",
        invariant: "delivered-once",
        explored: ("broadcast-copies", &[]),
        simulated: ("storm-broadcast", &[]),
    },
    BugInfo {
        name: Bug::NoRecheck.name(),
        about: "After a delivery, the buffered broadcasts that were waiting for it are not \
                rechecked.",
        source: "ChrisWhealy/DistributedSystemNotes, Lecture 7 (of L. Kuper), by not rechecking \
                 the queue",
        invariant: "all-delivered",
        explored: ("broadcast", &[]),
        simulated: ("storm-broadcast", &[]),
    },
];
