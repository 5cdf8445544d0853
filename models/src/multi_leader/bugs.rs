//! The known bugs.

use splitbrain::catalog::BugInfo;
use splitbrain::data;

/// A known bug in multi-leader replication.
#[data(Copy, Saved, Named)]
pub enum Bug {
    /// The last writer wins by timestamps alone, and lost writes are not reported.
    LwwLostUpdate,
    /// On a timestamp tie, a leader keeps its own write.
    LwwTie,
    /// Timestamps come from unsynchronized clocks.
    WallClocks,
    /// An update is applied although one of its dependencies is missing.
    Order,
    /// A write's number is chosen when its user opens the key.
    CheckThenSet,
    /// A write's context is taken when it is saved.
    ContextAtSave,
    /// The application's rule discards the losing versions.
    RuleDrops,
    /// Stores merge as the union of their versions.
    UnionMerge,
    /// Leaders run anti-entropy only once.
    ExchangesOnce,
}

/// The catalog entries of the bugs.
pub(super) const BUGS: &[BugInfo] = &[
    BugInfo {
        name: Bug::LwwLostUpdate.name(),
        about: "The version with the later timestamp is assumed to supersede the other, so a \
                concurrent write is silently lost.",
        source: "DeCandia et al. 2007, §4.4, by omitting the vectors",
        invariant: "no-silent-loss",
        explored: ("last-writer", &[]),
        simulated: ("storm-last-writer", &[]),
    },
    BugInfo {
        name: Bug::LwwTie.name(),
        about: "When two writes have the same timestamp, each leader keeps its own, and they \
                diverge.",
        source: "CBaquero/delta-enabled-crdts#7",
        invariant: "same-writes-same-values",
        explored: ("last-writer", &[]),
        simulated: ("storm-last-writer", &[]),
    },
    BugInfo {
        name: Bug::WallClocks.name(),
        about: "Timestamps come from skewed wall clocks, so a write can be older than the one that \
                it replaces. Whether it loses to writes that had already lost depends on arrival \
                order.",
        source: "Kingsbury, The trouble with timestamps (aphyr.com, 2013)",
        invariant: "same-writes-same-values",
        explored: ("last-writer", &[]),
        simulated: ("storm-last-writer", &[("keys", 1)]),
    },
    BugInfo {
        name: Bug::Order.name(),
        about: "A leader applies updates on arrival, and shows an effect without its cause.",
        source: "ChrisWhealy/DistributedSystemNotes, Lecture 7 (of L. Kuper), by omitting the \
                 dependencies of updates",
        invariant: "causal-order",
        explored: ("causes", &[]),
        simulated: ("storm-siblings", &[]),
    },
    BugInfo {
        name: Bug::CheckThenSet.name(),
        about: "A leader reads the next version number when a user opens a key and uses it on \
                save. Two users get the same number, and other leaders keep only one of the \
                writes.",
        source: "happy-simulator 0.2.5, whose writes check a version, wait and set",
        invariant: "same-writes-same-values",
        explored: ("editors", &[]),
        simulated: ("storm-siblings", &[]),
    },
    BugInfo {
        name: Bug::ContextAtSave.name(),
        about: "A write replaces the versions that its leader has when it is saved, instead of \
                those that its user saw.",
        source: "the README of ricardobcl/Dotted-Version-Vectors, by using the server's context \
                 instead of the client's",
        invariant: "no-silent-loss",
        explored: ("siblings", &[]),
        simulated: ("storm-siblings", &[]),
    },
    BugInfo {
        name: Bug::RuleDrops.name(),
        about: "The application's conflict rule discards losing versions, so the result depends on \
                whether they arrive before or after the winner is replaced.",
        source: "CouchDB's documentation, Replication and conflict model, by dropping the losers",
        invariant: "same-writes-same-values",
        explored: ("custom", &[]),
        simulated: ("storm-custom", &[]),
    },
    BugInfo {
        name: Bug::UnionMerge.name(),
        about: "Stores merge as the union of their versions, so a replaced version reappears.",
        source: "happy-simulator 0.2.5, whose OR-set merges this way",
        invariant: "no-silent-loss",
        explored: ("repair", &[]),
        simulated: ("storm-siblings", &[]),
    },
    BugInfo {
        name: Bug::ExchangesOnce.name(),
        about: "A leader runs anti-entropy only once, so later losses are never repaired.",
        source: "Demers et al. 1987, §1.3, by not repeating anti-entropy",
        invariant: "converges",
        explored: ("repair", &[]),
        simulated: ("storm-siblings", &[]),
    },
];
