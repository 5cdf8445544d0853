//! Invariants of leader-based replicated logs, for any protocol that exposes a [`Replica`] view.

use splitbrain_invariants::{
    Agreement, InvariantResult, LeaderCompleteness, common_prefix, violated,
};

use crate::protocol::adapters::{Keyed, Machine, Replayed};
use crate::protocol::{NodeId, Outbox, Protocol};
use crate::scenario::Invariant;
use crate::scenario::invariant::{Goal, Observed};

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

/// Returns the invariants of a replicated log with one leader per term: election safety, log
/// matching, leader completeness and state machine safety.
///
/// They are from Figure 3 of *In Search of an Understandable Consensus Algorithm* (Ongaro and
/// Ousterhout, 2014).
pub fn log_invariants<P: Protocol<State: AsReplica, Event = ReplicaEvent>>() -> [Invariant<P>; 4] {
    [election_safety(), log_matching(), leader_completeness(), state_machine_safety()]
}

/// At most one leader is elected in a term.
fn election_safety<P: Protocol<Event = ReplicaEvent>>() -> Invariant<P> {
    Invariant::history(
        "election-safety",
        "At most one leader is elected in a term.",
        Agreement::<u64, NodeId>::new(),
        |leaders, observed| match observed {
            Observed::Event { node, event: ReplicaEvent::Leads { term }, .. } => {
                leaders.agree_named("term", "leader", *term, *node)
            }
            _ => Ok(()),
        },
    )
}

/// Two logs that have the same term at an index are equal up to that index.
fn log_matching<P: Protocol<State: AsReplica>>() -> Invariant<P> {
    Invariant::nodes(
        "log-matching",
        "Two logs with an entry of the same place and term are equal up to there.",
        |_, nodes| {
            let logs: Vec<_> = nodes.iter().map(|node| node.state.replica().log).collect();
            for (index, log) in logs.iter().enumerate() {
                logs[..index].iter().try_for_each(|other| check_logs_match(other, log))?;
            }
            Ok(())
        },
    )
}

fn check_logs_match(one: &[u64], other: &[u64]) -> InvariantResult {
    let common = common_prefix(one, other);
    let next_match = one.iter().zip(other).skip(common).position(|(one, other)| one == other);
    match next_match {
        Some(offset) => violated(format!(
            "two logs have the same entry {} and part at entry {}: {one:?} and {other:?}",
            common + offset + 1,
            common + 1
        )),
        None => Ok(()),
    }
}

/// An entry committed in one term is in the log of every leader of a later term.
fn leader_completeness<P: Protocol<State: AsReplica, Event = ReplicaEvent>>() -> Invariant<P> {
    Invariant::history(
        "leader-completeness",
        "An entry committed in one term is in the log of every leader of a later term.",
        LeaderCompleteness::<usize, u64, u64>::new(),
        |committed, observed| match observed {
            Observed::Event {
                event: ReplicaEvent::Committed { place: index, entry },
                state,
                ..
            } => {
                let Replica { term, leads, .. } = state.replica();
                if leads {
                    committed.commit(index, entry, &term);
                }
                Ok(())
            }
            Observed::Event { node, event: ReplicaEvent::Leads { term }, state } => {
                let log = state.replica().log;
                committed.lead(node, term, |index, entry| log.get(index - 1) == Some(entry))
            }
            _ => Ok(()),
        },
    )
}

/// Returns the invariant that no two nodes commit different entries at the same index.
pub fn state_machine_safety<P: Protocol<Event = ReplicaEvent>>() -> Invariant<P> {
    Invariant::history(
        "state-machine-safety",
        "No two nodes ever know different entries to be committed at the same place of the log.",
        Agreement::<usize, u64>::new(),
        |committed, observed| match observed {
            Observed::Event { event: ReplicaEvent::Committed { place: index, entry }, .. } => {
                committed.agree_named("place", "committed entry", *index, *entry)
            }
            _ => Ok(()),
        },
    )
}

/// Returns the goal that some entry is committed. Every check of a replicated log should have it.
pub fn something_committed<P: Protocol<Event = ReplicaEvent>>() -> Goal<P> {
    Goal::event("something-committed", "An entry is known to be committed.", |event| {
        matches!(event, ReplicaEvent::Committed { .. })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn diverged_logs_must_not_match_later() {
        for (one, other, matches) in [
            (&[1, 1, 2][..], &[1, 1][..], true),
            (&[1, 2], &[1, 3], true),
            (&[1, 3], &[2, 3], false),
            (&[1, 1, 4], &[1, 2, 4], false),
        ] {
            assert_eq!(check_logs_match(one, other).is_ok(), matches, "{one:?} and {other:?}");
        }
    }
}
