//! The known bugs. `bug_effects.rs` implements their effect on values.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in a replicated type, or in how it is replicated.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// Merging adds counts instead of taking the maximum.
    MergeSum,
    /// Merging keeps the counter with the greater total.
    MaxTotal,
    /// A replica that lost its state keeps its old id.
    IdReuse,
    /// Merging takes the maximum of signed counts.
    SignedMax,
    /// On a timestamp tie, each replica keeps its own write.
    LwwTie,
    /// A write is timestamped by a lagging clock.
    ClockBehind,
    /// Concurrent values of a register are merged into one.
    DropSibling,
    /// Additions have no unique tags.
    NoTags,
    /// A removal also cancels additions that it has not observed.
    RemoveUnobserved,
    /// Merging takes the union of the elements, without tombstones.
    UnionMerge,
    /// A tombstone is discarded once it has been sent to one peer.
    EarlyCollection,
    /// Erasing a character also removes those inserted after it.
    EraseOrphans,
    /// Merging a peer's delta discards the replica's unsent deltas.
    DeltaResetOnMerge,
    /// A delta counts as acknowledged once it is sent.
    DeltaNoAck,
    /// A peer's state replaces the replica's own.
    CopyReplaced,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::MergeSum.name(),
        about: "Merging adds a replica's counts instead of taking the maximum, so duplicates are \
                counted twice.",
        source: "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §3, by \
                 adding instead of taking the maximum",
        invariant: "explained",
        explored: ("g-counter", &[]),
        simulated: ("storm-g-counter", &[]),
    },
    BugInfo {
        name: Bug::MaxTotal.name(),
        about: "Merging keeps the whole counter with the greater total, so concurrent increments \
                are lost.",
        source: "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §3, by \
                 comparing totals instead of each replica's count",
        invariant: "explained",
        explored: ("g-counter", &[]),
        simulated: ("storm-g-counter", &[]),
    },
    BugInfo {
        name: Bug::IdReuse.name(),
        about: "A replica that restarts empty counts from zero under its old id, and others \
                mistake its new increments for old ones.",
        source: "pathosDev/actor-ts#955; Almeida et al., Delta State Replicated Data Types (arXiv \
                 1603.01529), §6.1: state and counter are durable",
        invariant: "explained",
        explored: ("amnesia", &[]),
        simulated: ("storm-amnesia", &[]),
    },
    BugInfo {
        name: Bug::SignedMax.name(),
        about: "A replica keeps increments and decrements in one signed count, and merging takes \
                the maximum, so decrements are lost.",
        source: "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §7.3, by \
                 combining its two counts",
        invariant: "explained",
        explored: ("pn-counter", &[]),
        simulated: ("storm-pn-counter", &[]),
    },
    BugInfo {
        name: Bug::LwwTie.name(),
        about: "When two writes have the same timestamp, each replica keeps its own.",
        source: "CBaquero/delta-enabled-crdts#7, Convex-Dev/convex#641",
        invariant: "converged",
        explored: ("lww-register", &[]),
        simulated: ("storm-lww-register", &[]),
    },
    BugInfo {
        name: Bug::ClockBehind.name(),
        about: "A write is stamped by a clock that lags the stored timestamp and has no effect, so \
                its own writer does not see it.",
        source: "Kingsbury, The trouble with timestamps (aphyr.com, 2013)",
        invariant: "explained",
        explored: ("lww-register", &[]),
        simulated: ("storm-lww-register", &[]),
    },
    BugInfo {
        name: Bug::DropSibling.name(),
        about: "Merging keeps only the greatest of a register's concurrent values, and silently \
                drops the others.",
        source: "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §7.4, on \
                 multi-value registers; DeCandia et al., Dynamo (SOSP 2007), §4.4",
        invariant: "explained",
        explored: ("mv-register", &[]),
        simulated: ("storm-mv-register", &[]),
    },
    BugInfo {
        name: Bug::NoTags.name(),
        about: "Additions have no unique tags, so a removal also cancels concurrent and later \
                additions of the element.",
        source: "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §7.4, on \
                 add-wins sets, by omitting the dots",
        invariant: "explained",
        explored: ("or-set", &[]),
        simulated: ("storm-or-set", &[]),
    },
    BugInfo {
        name: Bug::RemoveUnobserved.name(),
        about: "A removal also cancels the next update of every other replica, which it has not \
                observed.",
        source: "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §7.4: a \
                 removal keeps concurrent additions",
        invariant: "explained",
        explored: ("or-set", &[]),
        simulated: ("storm-or-set", &[]),
    },
    BugInfo {
        name: Bug::UnionMerge.name(),
        about: "Merging takes the union of the elements and a removal leaves no tombstone, so \
                removed elements reappear.",
        source: "happy-simulator 0.2.5, its observed-remove set; Almeida et al., Delta State \
                 Replicated Data Types (arXiv 1603.01529), §7.2, by omitting the tombstones",
        invariant: "explained",
        explored: ("or-set", &[]),
        simulated: ("storm-or-set", &[]),
    },
    BugInfo {
        name: Bug::EarlyCollection.name(),
        about: "A replica discards a tombstone once it has sent it to one peer, and an old copy \
                brings the value back.",
        source: "Apache Cassandra's documentation on tombstones and gc_grace_seconds: zombie data",
        invariant: "explained",
        explored: ("lww-map", &[]),
        simulated: ("storm-lww-map", &[]),
    },
    BugInfo {
        name: Bug::EraseOrphans.name(),
        about: "An erased character is dropped instead of kept as a tombstone, so characters \
                inserted after it disappear.",
        source: "trvedata/crdt-isabelle, Ordered_List.thy: a deleted element stays as a \
                 tombstone, because others may insert after it",
        invariant: "explained",
        explored: ("sequence", &[]),
        simulated: ("storm-sequence", &[]),
    },
    BugInfo {
        name: Bug::DeltaResetOnMerge.name(),
        about: "A replica resets its pending delta when it merges a peer's, so unsent updates are \
                never sent.",
        source: "apple/swift-distributed-actors#210",
        invariant: "still-owed",
        explored: ("deltas", &[]),
        simulated: ("storm-deltas", &[]),
    },
    BugInfo {
        name: Bug::DeltaNoAck.name(),
        about: "A delta is discarded when it is sent instead of when it is acknowledged.",
        source: "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §6.1, \
                 algorithm 2, by omitting acknowledgements",
        invariant: "heals",
        explored: ("deltas", &[]),
        simulated: ("storm-deltas", &[]),
    },
    BugInfo {
        name: Bug::CopyReplaced.name(),
        about: "A replica overwrites its state with a peer's instead of merging. Its value still \
                matches the updates that it knows, but it knows fewer than before.",
        source: "Almeida et al., Delta State Replicated Data Types (arXiv 1603.01529), §3, by \
                 omitting the merge",
        invariant: "remembers",
        explored: ("g-counter", &[]),
        simulated: ("storm-g-counter", &[]),
    },
];
