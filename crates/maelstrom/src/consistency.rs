//! Elle's names for consistency models.

use splitbrain::invariants::Isolation::{self, *};

/// A model, the strongest level that it implies, and the weakest level that implies it. The two
/// differ if the model has no checker of its own.
const MODELS: [(&str, Isolation, Isolation); 25] = [
    ("read-uncommitted", ReadUncommitted, ReadUncommitted),
    ("read-committed", ReadCommitted, ReadCommitted),
    ("read-atomic", ReadAtomic, ReadAtomic),
    ("repeatable-read", RepeatableRead, RepeatableRead),
    ("snapshot-isolation", SnapshotIsolation, SnapshotIsolation),
    (
        "strong-session-snapshot-isolation",
        StrongSessionSnapshotIsolation,
        StrongSessionSnapshotIsolation,
    ),
    ("strong-snapshot-isolation", StrongSnapshotIsolation, StrongSnapshotIsolation),
    ("serializable", Serializable, Serializable),
    ("strong-session-serializable", StrongSessionSerializable, StrongSessionSerializable),
    ("strong-serializable", StrictSerializable, StrictSerializable),
    ("strict-serializable", StrictSerializable, StrictSerializable),
    ("conflict-serializable", Serializable, Serializable),
    ("causal-cerone", ReadAtomic, StrongSessionSnapshotIsolation),
    ("cursor-stability", ReadCommitted, RepeatableRead),
    ("monotonic-atomic-view", ReadCommitted, ReadAtomic),
    ("monotonic-view", ReadCommitted, SnapshotIsolation),
    ("monotonic-snapshot-read", ReadCommitted, SnapshotIsolation),
    ("consistent-view", ReadCommitted, SnapshotIsolation),
    ("forward-consistent-view", ReadCommitted, SnapshotIsolation),
    ("parallel-snapshot-isolation", ReadAtomic, SnapshotIsolation),
    ("update-serializable", ReadCommitted, Serializable),
    ("strong-session-read-uncommitted", ReadUncommitted, StrongSessionSnapshotIsolation),
    ("strong-session-read-committed", ReadCommitted, StrongSessionSnapshotIsolation),
    ("strong-read-uncommitted", ReadUncommitted, StrongSnapshotIsolation),
    ("strong-read-committed", ReadCommitted, StrongSnapshotIsolation),
];

/// Returns a level that is necessary for `model`, and one that is sufficient.
pub(crate) fn levels(model: &str) -> Result<[Isolation; 2], String> {
    let found = MODELS.iter().find(|(name, ..)| *name == model);
    found.map(|(_, necessary, sufficient)| [*necessary, *sufficient]).ok_or_else(|| {
        let names = MODELS.map(|(name, ..)| name).join(", ");
        format!("`{model}` is not a supported consistency model; choose from {names}")
    })
}
