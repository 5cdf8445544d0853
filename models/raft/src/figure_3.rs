//! The properties of Figure 3 that do not depend on how a server stores its log, for any
//! implementation of Raft.

use std::borrow::Cow;

use splitbrain::engine::Data;
use splitbrain::invariants::{Agreement, LeaderCompleteness};
use splitbrain::{Goal, Invariant, NodeId, Observed, Protocol};

use crate::{Index, Term};

/// A protocol that elects leaders and replicates a log as Raft does.
pub trait RaftLike: Protocol {
    /// An entry of the log.
    type Entry: Data;

    /// Returns the term that the server now leads, if `event` reports an election.
    fn elected(event: &Self::Event) -> Option<Term>;

    /// Returns the index, the entry and the leader's term, if `event` reports that a leader has
    /// committed an entry.
    fn committed<'a>(
        event: &'a Self::Event,
        server: &Self::State,
    ) -> Option<(Index, Cow<'a, Self::Entry>, Term)>;

    /// Returns whether `server` has `entry` at `index`, in its log or in a snapshot.
    fn has_entry(server: &Self::State, index: Index, entry: &Self::Entry) -> bool;
}

/// *Election safety*: at most one leader is elected in a term.
pub fn election_safety<P: RaftLike>() -> Invariant<P> {
    Invariant::history(
        "election-safety",
        "At most one leader is elected in a term.",
        Agreement::<Term, NodeId>::new(),
        |leaders, observed| {
            let Observed::Event { node, event, .. } = observed else { return Ok(()) };
            let Some(term) = P::elected(event) else { return Ok(()) };
            leaders.agree_named("term", "leader", term, *node)
        },
    )
}

/// *Leader completeness*: an entry committed in one term is in the log of every later leader.
///
/// A leader may learn of its election after a later leader has already committed entries. It need
/// not have those.
pub fn leader_completeness<P: RaftLike>() -> Invariant<P> {
    Invariant::history(
        "leader-completeness",
        "An entry committed in one term is in the log of every leader of a later term.",
        LeaderCompleteness::<Index, P::Entry, Term>::new(),
        |committed, observed| {
            let Observed::Event { node, event, state } = observed else { return Ok(()) };
            if let Some((index, entry, term)) = P::committed(event, state) {
                committed.commit(&index, &entry, &term);
            }
            let Some(term) = P::elected(event) else { return Ok(()) };
            committed.lead(node, &term, |index, entry| P::has_entry(state, *index, entry))
        },
    )
}

/// The goal that a leader is elected. Without it, the properties hold vacuously.
pub fn leader_elected<P: RaftLike>() -> Goal<P> {
    Goal::event("leader-elected", "A leader is elected.", |event| P::elected(event).is_some())
}
