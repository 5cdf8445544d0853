//! The isolation levels and their partial order.

/// An isolation level. The names and the partial order ([`implies`](Isolation::implies)) are those
/// of Elle. `Ord` lists a level after every level that it implies, and means nothing else.
///
/// At each level the committed transactions commit in some order. Only the strong and strict levels
/// tie that order to sessions or to real time; they need a [`Timing`](crate::Timing) for each
/// transaction.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Isolation {
    /// Reads may see uncommitted writes, but all keys order the committed writes in the same way.
    /// This is Adya's PL-1: there is no cycle of `ww` dependencies.
    ReadUncommitted,
    /// Each read sees a state that was committed before its transaction commits. This is Adya's
    /// PL-2: there are no aborted or intermediate reads, and no cycle of `ww` and `wr`
    /// dependencies. As in Elle, a transaction need not see its own writes.
    ReadCommitted,
    /// In addition, a transaction sees its own writes, reads one version of each key, and after
    /// reading from another transaction reads nothing older than that transaction's other writes.
    ReadAtomic,
    /// There is no cycle of dependencies. This is Adya's PL-2.99. Without predicate reads it
    /// differs from [`Serializable`](Isolation::Serializable) only in that, as in Elle, a
    /// transaction need not see its own writes.
    RepeatableRead,
    /// All reads of a transaction see one snapshot, and between the snapshot and the commit no
    /// other transaction commits a write of a key that it writes. Every cycle has two `rw`
    /// dependencies in a row (Cerone and Gotsman, 2016).
    SnapshotIsolation,
    /// Snapshot isolation, where a snapshot includes the earlier transactions of its session.
    StrongSessionSnapshotIsolation,
    /// Snapshot isolation, where a snapshot includes every transaction that completed before its
    /// own transaction began.
    StrongSnapshotIsolation,
    /// The transactions appear to run one after the other. This is Adya's PL-3.
    Serializable,
    /// Serializable, in an order that agrees with the order of each session.
    StrongSessionSerializable,
    /// Serializable, in an order that agrees with real time.
    StrictSerializable,
}

use Isolation::{
    ReadAtomic, ReadCommitted, ReadUncommitted, RepeatableRead, Serializable, SnapshotIsolation,
    StrictSerializable, StrongSessionSerializable, StrongSessionSnapshotIsolation,
    StrongSnapshotIsolation,
};

impl Isolation {
    /// All levels, each after the levels that it implies.
    pub const ALL: &'static [Isolation] = &[
        ReadUncommitted,
        ReadCommitted,
        ReadAtomic,
        RepeatableRead,
        SnapshotIsolation,
        StrongSessionSnapshotIsolation,
        StrongSnapshotIsolation,
        Serializable,
        StrongSessionSerializable,
        StrictSerializable,
    ];

    /// Returns the name of the level as it appears in a sentence.
    pub fn words(self) -> &'static str {
        match self {
            ReadUncommitted => "read uncommitted",
            ReadCommitted => "read committed",
            ReadAtomic => "read atomic",
            RepeatableRead => "repeatable read",
            SnapshotIsolation => "snapshot isolation",
            StrongSessionSnapshotIsolation => "strong session snapshot isolation",
            StrongSnapshotIsolation => "strong snapshot isolation",
            Serializable => "serializable",
            StrongSessionSerializable => "strong session serializable",
            StrictSerializable => "strict serializable",
        }
    }

    /// Returns the strongest of serializable, snapshot isolation and read committed that is weaker
    /// than this level. [`implies`](Isolation::implies) gives the whole partial order.
    pub fn weaker(self) -> Option<Isolation> {
        let classic = [Serializable, SnapshotIsolation, ReadCommitted];
        classic.into_iter().find(|other| *other != self && self.implies(*other))
    }

    /// Returns whether every history that satisfies this level also satisfies `other`.
    pub fn implies(self, other: Isolation) -> bool {
        let below: &[Isolation] = match self {
            ReadUncommitted => &[],
            ReadCommitted => &[ReadUncommitted],
            ReadAtomic | RepeatableRead => &[ReadCommitted],
            SnapshotIsolation => &[ReadAtomic],
            StrongSessionSnapshotIsolation => &[SnapshotIsolation],
            StrongSnapshotIsolation => &[StrongSessionSnapshotIsolation],
            Serializable => &[SnapshotIsolation, RepeatableRead],
            StrongSessionSerializable => &[Serializable, StrongSessionSnapshotIsolation],
            StrictSerializable => &[StrongSessionSerializable, StrongSnapshotIsolation],
        };
        self == other || below.iter().any(|level| level.implies(other))
    }

    /// Returns whether the level respects the order of the transactions within each session.
    pub fn orders_sessions(self) -> bool {
        self.implies(StrongSessionSnapshotIsolation)
    }

    /// Returns whether the level respects the order of transactions in real time.
    pub fn orders_real_time(self) -> bool {
        self.implies(StrongSnapshotIsolation)
    }

    /// Returns whether a transaction must see its own writes.
    pub(super) fn reads_own_writes(self) -> bool {
        self.implies(ReadAtomic)
    }

    /// Returns whether a transaction may read from a state older than the one that it commits to.
    pub(super) fn has_snapshots(self) -> bool {
        self.implies(SnapshotIsolation) && !self.implies(Serializable)
    }

    /// Returns whether the level forbids some cycles with `rw` dependencies.
    pub(super) fn has_anti_dependencies(self) -> bool {
        self.implies(SnapshotIsolation) || self.implies(RepeatableRead)
    }
}
