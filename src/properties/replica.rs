//! Invariants of leader-based replicated logs, for any protocol that exposes a [`Replica`] view.

use crate::adapters::{Keyed, Machine, Replayed};
use crate::properties::figure_3::{self, Log, Source};
use crate::properties::replicated_log::{self, Mismatch, compacted_log_matching};
use crate::{Goal, Invariant, NodeId, Outbox, Protocol};

/// A node's view of a replicated log.
///
/// To use [`log_invariants`], implement [`AsReplica`] for the state, and call [`emit_changes`](Replica::emit_changes)
/// at the end of each handler.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Replica {
    /// The current term, ballot or view.
    pub term: u64,
    /// Whether the node is the leader of that term.
    pub leads: bool,
    /// The number of entries that the node knows to be committed.
    pub committed: usize,
    /// The log from its first entry: the term of each entry, or another number that identifies its
    /// content.
    pub log: Vec<u64>,
}

/// A state that can be viewed as a [`Replica`].
pub trait AsReplica {
    /// Returns the current view.
    fn replica(&self) -> Replica;
}

impl<T: AsReplica> AsReplica for Keyed<T> {
    fn replica(&self) -> Replica {
        T::replica(self)
    }
}

impl<M: Machine<View: AsReplica>> AsReplica for Replayed<M> {
    fn replica(&self) -> Replica {
        self.view().replica()
    }
}

impl AsReplica for Replica {
    fn replica(&self) -> Replica {
        self.clone()
    }
}

/// An event that the log invariants monitor.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ReplicaEvent {
    /// The node became the leader of a term.
    Leads {
        /// The term.
        term: u64,
    },
    /// The node learned that an entry is committed.
    Committed {
        /// The index of the entry, from 1.
        place: usize,
        /// The value of [`Replica::log`] at that index.
        entry: u64,
    },
}

impl ReplicaEvent {
    fn committed(&self) -> Option<(usize, u64)> {
        if let ReplicaEvent::Committed { place, entry } = *self {
            Some((place, entry))
        } else {
            None
        }
    }
}

impl Replica {
    /// Emits an event for each change since `before`: a new leadership, and newly committed
    /// entries. Call it at the end of each handler.
    pub fn emit_changes<P: Protocol<Event = ReplicaEvent>>(
        &self,
        before: &Replica,
        out: &mut Outbox<P>,
    ) {
        if self.leads && !(before.leads && before.term == self.term) {
            out.emit(ReplicaEvent::Leads { term: self.term });
        }
        let new = (1..).zip(&self.log).take(self.committed).skip(before.committed);
        new.for_each(|(index, &entry)| out.emit(ReplicaEvent::Committed { place: index, entry }));
    }
}

/// Returns the [five rules](replicated_log::invariants) of a replicated log with one leader per term.
pub fn log_invariants<P: Protocol<State: AsReplica, Event = ReplicaEvent>>() -> [Invariant<P>; 5] {
    [
        figure_3::election_safety::<P, OfReplica>(),
        // The number of an entry is both its term and its content.
        compacted_log_matching::<P, ()>(
            |_| 0,
            |state| state.replica().log.iter().map(|&term| (term, &())).collect(),
            |Mismatch { terms: [one, other], diverged_at, same_at, .. }| {
                format!(
                    "two logs have the same entry {same_at} and part at entry {diverged_at}: \
                     {one:?} and {other:?}"
                )
            },
        ),
        figure_3::leader_completeness::<P, OfReplica>(),
        figure_3::state_machine_safety::<P, OfReplica>(),
        figure_3::leader_append_only::<P, OfReplica>(),
    ]
}

/// Reads a log through [`AsReplica`].
struct OfReplica;

impl<P: Protocol<State: AsReplica, Event = ReplicaEvent>> Source<P> for OfReplica {
    type Entry = u64;

    fn leads(state: &P::State) -> Option<u64> {
        let Replica { term, leads, .. } = state.replica();
        leads.then_some(term)
    }
    fn commit_index(state: &P::State) -> usize {
        state.replica().committed
    }
    fn log(state: &P::State, last: usize) -> Log<u64> {
        let mut entries = state.replica().log;
        entries.truncate(last);
        Log { compacted: 0, entries }
    }
    fn committed(event: &ReplicaEvent, _: &P::State) -> Option<(usize, u64)> {
        event.committed()
    }
    fn conflict(_: NodeId, index: usize, first: &u64, second: &u64) -> String {
        describe_conflict(index, *first, *second)
    }
}

fn describe_conflict(index: usize, first: u64, second: u64) -> String {
    format!("place {index} has two committed entries: {first}, then {second}")
}

/// Returns the invariant that no two nodes commit different entries at the same index.
pub fn state_machine_safety<P: Protocol<Event = ReplicaEvent>>() -> Invariant<P> {
    replicated_log::state_machine_safety::<P, usize, u64>(
        |event, _| event.committed(),
        |_, index, first, second| describe_conflict(*index, *first, *second),
    )
}

/// Returns the goal that some entry is committed. Every check of a replicated log should have it.
pub fn something_committed<P: Protocol<Event = ReplicaEvent>>() -> Goal<P> {
    Goal::event("something-committed", "An entry is known to be committed.", |event| {
        matches!(event, ReplicaEvent::Committed { .. })
    })
}
