//! One leader per term, and the rules of a replicated log.
//!
//! Implement [`ReplicatedLog`] and add its [`invariants`]. If only some rules apply, as in a protocol
//! that elects leaders but has no log, call their functions instead.

use std::fmt::Display;

use crate::invariants::{Agreement, LeaderCompleteness, common_prefix};
use crate::{Data, Invariant, NodeId, Observed, Protocol, violated};

/// A protocol in which a leader replicates a log, as in Raft. [`invariants`] returns its
/// invariants.
///
/// Emit an event when a node wins an election, and one for each entry that a node learns to be
/// committed. Indexes start at 1.
///
/// ```
/// # use splitbrain::*;
/// use splitbrain::properties::replicated_log::{self, ReplicatedLog};
///
/// #[data(Default)]
/// struct Server { term: u64, leads: bool, log: Vec<(u64, char)> }
///
/// #[data]
/// enum Event { Elected(u64), Committed(usize) }
/// # #[data(Saved)]
/// # struct Raft;
/// # impl Protocol for Raft {
/// #     type State = Server;
/// #     type Message = ();
/// #     type Timer = Nothing;
/// #     type Input = Nothing;
/// #     type Event = Event;
/// #     fn start(&self, _: &mut Outbox<Self>) -> Server { Server::default() }
/// #     fn on_message(&self, _: &mut Server, _: NodeId, _: (), _: &mut Outbox<Self>) {}
/// # }
///
/// impl ReplicatedLog for Raft {
///     type Entry = (u64, char);
///
///     fn elected(event: &Event) -> Option<u64> {
///         if let Event::Elected(term) = event { Some(*term) } else { None }
///     }
///     fn committed(event: &Event, server: &Server) -> Option<(usize, (u64, char))> {
///         let Event::Committed(index) = *event else { return None };
///         Some((index, server.log[index - 1]))
///     }
///     fn leads(server: &Server) -> Option<u64> {
///         server.leads.then_some(server.term)
///     }
///     fn log(server: &Server) -> Vec<(u64, &(u64, char))> {
///         server.log.iter().map(|entry| (entry.0, entry)).collect()
///     }
/// }
///
/// let scenario = Scenario::new("raft", Raft, 3).with_invariants(replicated_log::invariants());
/// ```
pub trait ReplicatedLog: Protocol {
    /// An entry of the log. Include its term, so that equal commands of different terms differ.
    type Entry: Data;

    /// Returns the term that the node has won, if `event` reports an election.
    fn elected(event: &Self::Event) -> Option<u64>;

    /// Returns the index and the entry, if `event` reports a commit. `state` is that at the end of
    /// the handler.
    fn committed(event: &Self::Event, state: &Self::State) -> Option<(usize, Self::Entry)>;

    /// Returns the node's term, if it is the leader.
    fn leads(state: &Self::State) -> Option<u64>;

    /// Returns the entries of the node's log in order, each with its term.
    fn log(state: &Self::State) -> Vec<(u64, &Self::Entry)>;

    /// Returns the number of entries before [`log`](Self::log) that a snapshot has replaced. The
    /// invariants assume that those are right. The default is 0.
    fn compacted(state: &Self::State) -> usize {
        let _ = state;
        0
    }
}

/// Returns the invariants of a [`ReplicatedLog`]: [`election_safety`], [`log_matching`],
/// [`leader_completeness`] and [`state_machine_safety`].
///
/// They are from Figure 3 of *In Search of an Understandable Consensus Algorithm* (Ongaro and
/// Ousterhout, 2014). For an example, see the trait.
pub fn invariants<P: ReplicatedLog>() -> [Invariant<P>; 4] {
    let committed_by_leader = |event: &P::Event, state: &P::State| {
        let term = P::leads(state)?;
        P::committed(event, state).map(|(index, entry)| (index, entry, term))
    };
    let has_entry = |state: &P::State, index: &usize, entry: &P::Entry| {
        let Some(position) = index.checked_sub(P::compacted(state) + 1) else { return true };
        P::log(state).get(position).is_some_and(|(_, stored)| *stored == entry)
    };
    [
        election_safety(P::elected),
        compacted_log_matching(P::compacted, P::log, name_nodes),
        leader_completeness(P::elected, committed_by_leader, has_entry),
        state_machine_safety(P::committed, |node, index, first, second| {
            format!("{node} commits {second:?} at index {index}, where {first:?} was committed")
        }),
    ]
}

/// Returns the invariant `election-safety`: at most one leader is elected in a term.
///
/// `elected` returns the term, ballot or view that an event reports as won. Like the arguments of
/// the other rules, it should be a function or a closure that
/// [captures nothing](Invariant#capturing-variables).
///
/// ```
/// use splitbrain::{Invariant, Protocol, properties::replicated_log::election_safety};
///
/// // A node emits the term that it has won.
/// fn one_leader<P: Protocol<Event = u32>>() -> Invariant<P> {
///     election_safety(|term: &u32| Some(*term))
/// }
/// ```
pub fn election_safety<P: Protocol, T: Data + Display>(
    elected: impl Fn(&P::Event) -> Option<T> + Send + Sync + 'static,
) -> Invariant<P> {
    Invariant::<P>::history_capturing(
        "election-safety",
        "At most one leader is elected in a term.",
        Agreement::<T, NodeId>::new(),
        move |leaders, observed| {
            let Observed::Event { node, event, .. } = observed else { return Ok(()) };
            let Some(term) = elected(event) else { return Ok(()) };
            leaders.agree_named("term", "leader", term, *node)
        },
    )
    .requiring_record()
}

/// Returns the invariant `log-matching`: two logs that have an entry with the same index and term
/// are identical up to that entry.
///
/// `log` returns a node's entries from the first, each with its term.
///
/// ```
/// use splitbrain::{Invariant, Protocol, properties::replicated_log::log_matching};
///
/// // The state of a node is its log of terms and commands.
/// fn logs_match<P: Protocol<State = Vec<(u64, char)>>>() -> Invariant<P> {
///     log_matching::<P, _>(|log| log.iter().map(|(term, command)| (*term, command)).collect())
/// }
/// ```
pub fn log_matching<P: Protocol, E: PartialEq + 'static>(
    log: impl Fn(&P::State) -> Vec<(u64, &E)> + Send + Sync + 'static,
) -> Invariant<P> {
    compacted_log_matching(|_| 0, log, name_nodes)
}

/// Like [`log_matching`], for logs that start after `compacted` entries.
pub(super) fn compacted_log_matching<P: Protocol, E: PartialEq + 'static>(
    compacted: impl Fn(&P::State) -> usize + Send + Sync + 'static,
    log: impl Fn(&P::State) -> Vec<(u64, &E)> + Send + Sync + 'static,
    reason: impl Fn(Mismatch) -> String + Send + Sync + 'static,
) -> Invariant<P> {
    Invariant::<P>::nodes_capturing(
        "log-matching",
        "Two logs that have an entry with the same index and term are identical up to that entry.",
        move |_, nodes| {
            let states = nodes.iter().map(|node| &node.state);
            let logs: Vec<_> = states.map(|state| (compacted(state), log(state))).collect();
            first_mismatch(&logs).map_or(Ok(()), |mismatch| violated(reason(mismatch)))
        },
    )
}

/// The number of compacted entries, and the later entries with their terms.
type Log<'a, E> = (usize, Vec<(u64, &'a E)>);

/// Two logs that have diverged, and have the same term at a later index.
pub(super) struct Mismatch {
    nodes: [NodeId; 2],
    /// The terms of their entries.
    pub(super) terms: [Vec<u64>; 2],
    pub(super) diverged_at: usize,
    pub(super) same_at: usize,
}

fn name_nodes(Mismatch { nodes: [one, other], same_at, .. }: Mismatch) -> String {
    format!("{one} and {other} have entry {same_at} of the same term, and differ up to there")
}

fn first_mismatch<E: PartialEq>(logs: &[Log<'_, E>]) -> Option<Mismatch> {
    let mut pairs =
        (0..logs.len()).flat_map(|later| (0..later).map(move |earlier| [earlier, later]));
    pairs.find_map(|pair| {
        let [one, other] = pair.map(|node| &logs[node]);
        let compacted = one.0.max(other.0);
        let (one, other) = (one.1.get(compacted - one.0..)?, other.1.get(compacted - other.0..)?);
        let equal = common_prefix(one, other);
        let same_term = (equal..one.len().min(other.len())).find(|&at| one[at].0 == other[at].0)?;
        Some(Mismatch {
            nodes: pair.map(NodeId::at),
            terms: pair.map(|node| logs[node].1.iter().map(|(term, _)| *term).collect()),
            diverged_at: compacted + equal + 1,
            same_at: compacted + same_term + 1,
        })
    })
}

/// Returns the invariant `leader-completeness`: an entry committed in one term is in the log of every
/// leader of a later term.
///
/// `elected` is as for [`election_safety`]. `committed` returns the index, the entry and the term of
/// the *leader*, if an event reports that a leader has committed an entry. `has_entry` returns whether
/// a node has an entry at an index, in its log or in a snapshot.
///
/// A leader may learn of its election after a later leader has committed entries. It need not have those.
///
/// It checks a leader when that is elected. If a deposed leader commits an entry only afterwards,
/// [`state_machine_safety`] reports that once another entry is committed in its place.
///
/// ```
/// use splitbrain::{Invariant, Protocol, data, properties::replicated_log::leader_completeness};
///
/// #[data]
/// enum Event { Elected(u64), LeaderCommitted { index: usize, term: u64 } }
///
/// // The state of a node is its log.
/// fn complete<P: Protocol<State = Vec<char>, Event = Event>>() -> Invariant<P> {
///     leader_completeness::<P, usize, char, u64>(
///         |event| if let Event::Elected(term) = event { Some(*term) } else { None },
///         |event, log| match *event {
///             Event::LeaderCommitted { index, term } => Some((index, log[index - 1], term)),
///             Event::Elected(_) => None,
///         },
///         |log, index, entry| log.get(index - 1) == Some(entry),
///     )
/// }
/// ```
pub fn leader_completeness<P: Protocol, I: Data + Display, E: Data, T: Data + Display>(
    elected: impl Fn(&P::Event) -> Option<T> + Send + Sync + 'static,
    committed: impl Fn(&P::Event, &P::State) -> Option<(I, E, T)> + Send + Sync + 'static,
    has_entry: impl Fn(&P::State, &I, &E) -> bool + Send + Sync + 'static,
) -> Invariant<P> {
    Invariant::<P>::history_capturing(
        "leader-completeness",
        "An entry committed in one term is in the log of every leader of a later term.",
        LeaderCompleteness::<I, E, T>::new(),
        move |monitor, observed| {
            let Observed::Event { node, event, state } = observed else { return Ok(()) };
            if let Some((index, entry, term)) = committed(event, state) {
                monitor.commit(&index, &entry, &term);
            }
            let Some(term) = elected(event) else { return Ok(()) };
            monitor.lead(node, &term, |index, entry| has_entry(state, index, entry))
        },
    )
    .requiring_record()
}

/// Returns the invariant `state-machine-safety`: no two nodes apply different entries at the same index.
///
/// `applied` returns the index and the entry, if an event reports that a node has committed or applied
/// one. `reason` words a violation, given the node, the index, the earlier entry and the node's entry.
///
/// ```
/// use splitbrain::{Invariant, Protocol, properties::replicated_log::state_machine_safety};
///
/// // A node emits each slot that it learns, with its value.
/// fn same_values<P: Protocol<Event = (u32, char)>>() -> Invariant<P> {
///     state_machine_safety::<P, _, _>(
///         |event, _| Some(*event),
///         |node, slot, first, second| format!("{node} has {second} in slot {slot}, not {first}"),
///     )
/// }
/// ```
pub fn state_machine_safety<P: Protocol, I: Data, E: Data>(
    applied: impl Fn(&P::Event, &P::State) -> Option<(I, E)> + Send + Sync + 'static,
    reason: impl Fn(NodeId, &I, &E, &E) -> String + Send + Sync + 'static,
) -> Invariant<P> {
    Invariant::<P>::history_capturing(
        "state-machine-safety",
        "No two servers ever apply different entries at the same log index.",
        Agreement::<I, E>::new(),
        move |entries, observed| {
            let Observed::Event { node, event, state } = observed else { return Ok(()) };
            let Some((index, entry)) = applied(event, state) else { return Ok(()) };
            entries
                .agree_or(index, entry, |index, first, second| reason(*node, index, first, second))
        },
    )
    .requiring_record()
}
