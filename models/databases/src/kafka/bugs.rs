//! The deliberate bugs.

splitbrain::internal::tables::bugs! {
    /// A deliberate bug of a broker.
    pub enum Bug;

    table BUGS:
    /// A follower truncates to its own high watermark, which lags, and is elected before it has
    /// fetched the committed records again.
    TruncatesToHighWatermark violates "leader-completeness", explore "failover", simulate "storm",
        source "Kafka before KIP-101 (KAFKA-1211); hachikuji/kafka-specification, \
                KafkaTruncateToHighWatermark.tla";
    /// After fast changes of leader, a follower asks about an epoch that the leader never saw. It
    /// keeps its own records where the leader has others, and the logs diverge.
    EndOffsetAlone violates "no-divergence", explore "flip", simulate "storm",
        source "Kafka before KIP-279 (KAFKA-6361); apache/kafka#4882; \
                hachikuji/kafka-specification, Kip101.tla and Kip279.tla";
    /// A follower truncates on the response of a new leader that is still in an older epoch. That
    /// broker then fetches the truncated record, and the old leader commits it.
    UnfencedTruncation violates "strong-isr", explore "three", simulate "storm",
        source "hachikuji/kafka-specification, Kip279.tla; Kip320.tla repairs it in \
                FencedBecomeFollowerAndTruncate";
    /// A leader counts a fetch whose last record is in its log, though the follower is in another
    /// epoch. It commits a record that a follower truncates for an intermediate leader.
    UnfencedFetch violates "strong-isr", explore "stale", simulate "storm",
        source "The first attempt at KIP-320; hachikuji/kafka-specification, Kip320FirstTry.tla";
    /// A new leader adds a follower to the ISR as soon as the follower reaches its high watermark.
    /// The follower lacks what the last leader committed beyond that.
    JoinsAtHighWatermark violates "strong-isr", explore "lag", simulate "storm",
        source "KAFKA-7128; hachikuji/kafka-specification, Kip320.tla, at FencedLeaderExpandIsr";
    /// A leader does not repeat a failed request to change the ISR. It asks for one change at a
    /// time, so a follower that has caught up never joins.
    AltersIsrOnce violates "in-sync-in-the-end", explore "rejoin", simulate "storm" { brokers: 2 },
        source "KAFKA-14010; apache/kafka#12329";
}
