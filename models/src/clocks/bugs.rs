//! The known bugs.
//!
//! One apparent bug is harmless: a Lamport or vector clock that counts each event twice
//! (hetu-project/Setu#22). It is the parameter `increment`, and is listed in `Model::equivalents`.

splitbrain::internal::tables::bugs! {
    /// A known bug in a clock.
    pub enum Bug;

    table BUGS:
    /// On receipt, a clock increments but does not advance past the message's timestamp, so an
    /// effect may precede its cause.
    NoMax violates "clock-condition", explore "lamport", simulate "storm-lamport",
        source "Lamport 1978, by omitting rule IR2(b)";
    /// A timestamp has no process id, so concurrent events of two processes can have the same one.
    NoTieBreak violates "total-order", explore "lamport", simulate "storm-lamport",
        source "Lamport 1978, the relation ⇒, by omitting the order of processes";
    /// A restarted process resets its clock to below its own earlier events.
    ClockForgotten violates "clock-condition", explore "lamport-restart", simulate "storm-lamport",
        source "Lamport 1978, rule IR1, across a restart";
    /// On receipt, a vector clock increments its own entry but does not merge, so an effect appears
    /// concurrent with its cause.
    NoMerge violates "vectors-tell-causality", explore "vector", simulate "storm-vector",
        source "ChrisWhealy/DistributedSystemNotes, Lecture 5 (of L. Kuper), by omitting the \
                entrywise maximum";
    /// Two vectors are treated as concurrent if only one has an entry for some process, although a
    /// missing entry means 0.
    MissingEntry violates "judgements-are-right", explore "vector", simulate "storm-vector",
        source "hetu-project/Setu#39";
    /// The counter is not incremented when physical time has not advanced, so two events of a
    /// process have the same timestamp.
    EqualNoBump violates "clock-condition", explore "hybrid", simulate "storm-hybrid",
        source "calimero-network/core#2635, at receipts";
    /// On receipt of a later physical time, the counter resets to 0 instead of exceeding the
    /// message's, so the receive is not later than the send.
    CounterReset violates "clock-condition", explore "hybrid", simulate "storm-hybrid",
        source "calimero-network/core#2635";
    /// The counter is not reset when physical time advances, so it grows without bound and
    /// overflows.
    CounterGoesOn violates "counter-counts-causes", explore "hybrid", simulate "storm-hybrid",
        source "CharlieTap/hlc#1";
    /// The clock is not updated when a message is received.
    Unwired violates "clock-condition", explore "hybrid", simulate "storm-hybrid",
        source "NodeDB-Lab/nodedb#264";
    /// On receipt, a clock considers its own time and the message's but not the physical time, so
    /// the receive appears too early.
    IgnoresNow violates "not-behind-physical-time", explore "hybrid", simulate "storm-hybrid",
        source "cockroachdb/cockroach, hlc.go, by omitting the physical time at a receipt";
    /// A clock accepts timestamps arbitrarily far in the future, and stays far ahead of physical
    /// time from then on.
    NoDriftGuard violates "near-physical-time", explore "hybrid-jump", simulate "storm-hybrid",
        source "cockroachdb/cockroach#3087, yugabyte/yugabyte-db#10628";
    /// A member delivers any broadcast newer than its sender's last one, without checking for a
    /// gap.
    VectorGap violates "causal-delivery", explore "broadcast", simulate "storm-broadcast",
        source "ChrisWhealy/DistributedSystemNotes, Lecture 7 (of L. Kuper), by accepting any \
                later broadcast instead of the next";
    /// A member checks only the sender's entry, and delivers a reply before the message that it
    /// answers.
    FifoOnly violates "causal-delivery", explore "broadcast", simulate "storm-broadcast",
        source "ChrisWhealy/DistributedSystemNotes, Lecture 7 (of L. Kuper), by omitting its \
                second rule of delivery";
    /// A member does not check for duplicates, and delivers a broadcast twice.
    DeliversAgain violates "delivered-once", explore "broadcast-copies", simulate "storm-broadcast",
        source "ChrisWhealy/DistributedSystemNotes, Lecture 7 (of L. Kuper), by letting a \
                duplicate pass its first rule of delivery";
    /// After a delivery, the buffered broadcasts that were waiting for it are not rechecked.
    NoRecheck violates "all-delivered", explore "broadcast", simulate "storm-broadcast",
        source "ChrisWhealy/DistributedSystemNotes, Lecture 7 (of L. Kuper), by not rechecking the \
                queue";
}
