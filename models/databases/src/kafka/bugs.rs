//! The deliberate bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A deliberate bug of a broker.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// Before KIP-101: a follower truncates its log to its own high watermark.
    TruncatesToHighWatermark,
    /// Before KIP-279: a follower truncates to the leader's offset, whichever epoch ends there.
    EndOffsetAlone,
    /// Before KIP-320: a broker answers `OffsetForEpoch` regardless of its epoch.
    UnfencedTruncation,
    /// The first attempt at KIP-320: a leader checks the last record of a fetch, and not its epoch.
    UnfencedFetch,
    /// A follower joins the ISR at the leader's high watermark, though that lags.
    JoinsAtHighWatermark,
    /// A leader never retries a request to change the ISR.
    AltersIsrOnce,
}

/// The bugs as the catalog lists them.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::TruncatesToHighWatermark.name(),
        about: "A follower truncates to its own high watermark, which lags, and is elected \
                before it has fetched the committed records again.",
        source: "Kafka before KIP-101 (KAFKA-1211); hachikuji/kafka-specification, \
                 KafkaTruncateToHighWatermark.tla",
        invariant: "leader-completeness",
        explored: ("failover", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::EndOffsetAlone.name(),
        about: "After fast changes of leader, a follower asks about an epoch that the leader never \
                saw. It keeps its own records where the leader has others, and the logs diverge.",
        source: "Kafka before KIP-279 (KAFKA-6361); apache/kafka#4882; \
                 hachikuji/kafka-specification, Kip101.tla and Kip279.tla",
        invariant: "no-divergence",
        explored: ("flip", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::UnfencedTruncation.name(),
        about: "A follower truncates on the response of a new leader that is still in an older \
                epoch. That broker then fetches the truncated record, and the old leader \
                commits it.",
        source: "hachikuji/kafka-specification, Kip279.tla; Kip320.tla repairs it in \
                 FencedBecomeFollowerAndTruncate",
        invariant: "strong-isr",
        explored: ("three", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::UnfencedFetch.name(),
        about: "A leader counts a fetch whose last record is in its log, though the follower is in \
                another epoch. It commits a record that a follower truncates for an \
                intermediate leader.",
        source: "The first attempt at KIP-320; hachikuji/kafka-specification, Kip320FirstTry.tla",
        invariant: "strong-isr",
        explored: ("stale", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::JoinsAtHighWatermark.name(),
        about: "A new leader adds a follower to the ISR as soon as the follower reaches its high \
                watermark. The follower lacks what the last leader committed beyond that.",
        source: "KAFKA-7128; hachikuji/kafka-specification, Kip320.tla, at FencedLeaderExpandIsr",
        invariant: "strong-isr",
        explored: ("lag", &[]),
        simulated: ("storm", &[]),
    },
    BugInfo {
        name: Bug::AltersIsrOnce.name(),
        about: "A leader does not repeat a failed request to change the ISR. It asks for one \
                change at a time, so a follower that has caught up never joins.",
        source: "KAFKA-14010; apache/kafka#12329",
        invariant: "in-sync-in-the-end",
        explored: ("rejoin", &[]),
        simulated: ("storm", &[("brokers", 2)]),
    },
];
