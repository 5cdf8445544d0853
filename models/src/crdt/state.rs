//! The state of a replica.

use splitbrain::{NodeId, data};

use crate::parts::crdt::{AnyCrdt, DeltaBuffer, Kind, Past};
use crate::parts::dots::ReplicaId;

/// The state of one replica.
#[data]
pub struct State {
    /// The number of times it has lost its state. With the node id, this forms the replica id.
    pub life: u8,
    /// Its copy of the value.
    pub copy: Copy,
    /// The deltas that peers may still lack. Always empty if full states are sent.
    pub deltas: DeltaBuffer<Copy>,
}

/// A state or a delta, with the updates that it reflects.
#[data(Saved)]
pub struct Copy {
    /// The value.
    pub value: AnyCrdt,
    /// Its past, for the invariants: no handler reads it.
    pub past: Past,
}

impl State {
    /// Creates a replica without any updates.
    pub(super) fn fresh(kind: Kind, me: NodeId, incarnation: u8) -> State {
        let value = AnyCrdt::new(kind, ReplicaId::with_incarnation(me, incarnation));
        State {
            life: incarnation,
            copy: Copy { value, past: Past::default() },
            deltas: DeltaBuffer::new(),
        }
    }
}

impl Copy {
    /// Returns the join of these parts of a value, at that replica.
    pub(super) fn joined(me: ReplicaId, parts: Vec<&Copy>) -> Copy {
        let mut parts = parts.into_iter().cloned();
        let mut all = parts.next().expect("at least one delta is due");
        all.value = all.value.fork(me);
        for part in parts {
            all.value.merge(&part.value);
            all.past.merge(&part.past);
        }
        all
    }
}
