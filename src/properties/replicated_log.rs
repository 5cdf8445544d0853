//! One leader per term, and the rules of a replicated log.
//!
//! Implement [`ReplicatedLog`] and add its [`invariants`]. If a protocol has no such log, for example
//! because it only elects leaders, call the functions for single rules, which read its events.

use std::fmt::Display;

use crate::invariants::{Agreement, LeaderCompleteness, common_prefix};
use crate::properties::figure_3::{self, Source};
use crate::scenario::missed::Subject;
use crate::scenario::tracker::{Sign, Tracker};
use crate::util::changes::difference;
use crate::{Data, Invariant, Node, NodeId, Observed, Protocol, violated};

/// A protocol in which a leader replicates a log, as in Raft. [`invariants`] returns its
/// invariants. They read the nodes after every step, and need no events. Indexes start at 1.
///
/// ```
/// # use splitbrain::*;
/// use splitbrain::properties::replicated_log::{self, ReplicatedLog};
///
/// #[data(Default)]
/// struct Server { term: u64, leads: bool, log: Vec<(u64, char)>, commit: usize }
/// # #[data(Saved)]
/// # struct Raft;
/// # impl Protocol for Raft {
/// #     type State = Server;
/// #     type Message = ();
/// #     type Timer = Nothing;
/// #     type Input = Nothing;
/// #     type Event = Nothing;
/// #     fn start(&self, _: &mut Outbox<Self>) -> Server { Server::default() }
/// #     fn on_message(&self, _: &mut Server, _: NodeId, _: (), _: &mut Outbox<Self>) {}
/// # }
///
/// impl ReplicatedLog for Raft {
///     type Entry = (u64, char);
///
///     fn leads(server: &Server) -> Option<u64> {
///         server.leads.then_some(server.term)
///     }
///     fn log(server: &Server) -> Vec<(u64, &(u64, char))> {
///         server.log.iter().map(|entry| (entry.0, entry)).collect()
///     }
///     fn commit_index(server: &Server) -> usize {
///         server.commit
///     }
/// }
///
/// let scenario = Scenario::new("raft", Raft, 3).with_invariants(replicated_log::invariants());
/// ```
pub trait ReplicatedLog: Protocol {
    /// An entry of the log. Include its term, so that equal commands of different terms differ.
    type Entry: Data;

    /// Returns the node's term, if it is the leader. Whatever it then knows to be committed counts as committed
    /// in that term or earlier, so a leader must step down before it learns of a later leader's commits.
    fn leads(state: &Self::State) -> Option<u64>;

    /// Returns the entries of the node's log in order, each with its term.
    fn log(state: &Self::State) -> Vec<(u64, &Self::Entry)>;

    /// Returns the number of entries that the node knows to be committed, including the
    /// [compacted](Self::compacted) ones. The default is 0, so implement this or [`committed`](Self::committed).
    fn commit_index(state: &Self::State) -> usize {
        let _ = state;
        0
    }

    /// Returns the index and the entry, if `event` reports a commit. `state` is that at the end of
    /// the handler.
    ///
    /// It counts in addition to the commit index. Use it if entries are committed out of order, or if a
    /// single step may append, commit and compact one.
    fn committed(event: &Self::Event, state: &Self::State) -> Option<(usize, Self::Entry)> {
        let _ = (event, state);
        None
    }

    /// Returns the number of entries before [`log`](Self::log) that a snapshot has replaced. The
    /// invariants assume that those are right. The default is 0.
    fn compacted(state: &Self::State) -> usize {
        let _ = state;
        0
    }
}

/// Returns the five rules of Figure 3 of *In Search of an Understandable Consensus Algorithm* (Ongaro and
/// Ousterhout, 2014). For an example, see [`ReplicatedLog`].
///
/// | Name | Requires | A run that violates it |
/// |---|---|---|
/// | `election-safety` | a term has at most one leader, ever | n0 leads term 1 and crashes, and then n1 leads term 1 |
/// | `log-matching` | two logs with an entry of the same index and term are identical up to there | the terms of n0's log are 1, 3, and those of n1's are 2, 3 |
/// | `leader-completeness` | an entry committed in one term is in the log of every leader of a later term | n1 leads term 2 with an empty log, and then n0 commits an entry in term 1 |
/// | `state-machine-safety` | all nodes commit the same entry at an index, and none replaces it | n0 commits `a` at index 1 and restarts, and then n1 commits `b` there |
/// | `leader-append-only` | a leader never overwrites or deletes an entry, except by a snapshot | a leader drops its last entry after a timeout |
///
/// A check in which no node leads and no entry is committed is vacuous. For reads that bypass the
/// log, add [`exclusive_lease`] or a check of linearizability.
pub fn invariants<P: ReplicatedLog>() -> [Invariant<P>; 5] {
    [
        figure_3::election_safety::<P, Declared>(),
        compacted_log_matching(P::compacted, P::log, name_nodes),
        figure_3::leader_completeness::<P, Declared>(),
        figure_3::state_machine_safety::<P, Declared>(),
        figure_3::leader_append_only::<P, Declared>(),
    ]
}

/// The length up to which a reason need not say where two entries differ.
const SHORT_ENTRY: usize = 40;

/// Reads a log through [`ReplicatedLog`].
struct Declared;

impl<P: ReplicatedLog> Source<P> for Declared {
    type Entry = P::Entry;

    fn leads(state: &P::State) -> Option<u64> {
        P::leads(state)
    }
    fn commit_index(state: &P::State) -> usize {
        P::commit_index(state)
    }
    fn log(state: &P::State, last: usize) -> figure_3::Log<P::Entry> {
        let (compacted, mut entries) = (P::compacted(state), Vec::new());
        if last > compacted {
            let log = P::log(state);
            // An iterator costs several calls for each entry in an unoptimised crate.
            let mut rest = &log[..log.len().min(last - compacted)];
            entries.reserve(rest.len());
            while let [(_, entry), later @ ..] = rest {
                entries.push(P::Entry::clone(entry));
                rest = later;
            }
        }
        figure_3::Log { compacted, entries }
    }
    fn committed(event: &P::Event, state: &P::State) -> Option<(usize, P::Entry)> {
        P::committed(event, state)
    }
    fn conflict(node: NodeId, index: usize, first: &P::Entry, second: &P::Entry) -> String {
        let reason =
            format!("{node} commits {second:?} at index {index}, where {first:?} was committed");
        match format!("{first:?}").len() {
            ..=SHORT_ENTRY => reason,
            _ => format!("{reason} ({})", difference(first, second)),
        }
    }
}

/// Returns `exclusive-lease`: a leader would answer a read from its own state only until a later leader is elected.
///
/// `answers` returns whether a running leader would answer a new read at once, usually by its
/// [clock](Node::clock). For example, n0 leads term 1 with a lease until time 5, and n1 wins term 2 while
/// n0's clock reads 4. That violates the rule before any read is stale, so a search finds it early.
///
/// The source is §6.4.1 of *Consensus: Bridging Theory and Practice* (Ongaro, 2014). The rule does not
/// apply to ReadIndex, whose reads need only the writes that were acknowledged before they began.
pub fn exclusive_lease<P: ReplicatedLog>(
    answers: impl Fn(&Node<P>) -> bool + Clone + Send + Sync + 'static,
) -> Invariant<P> {
    let lease = move |node: &Node<P>| P::leads(&node.state).filter(|_| node.up && answers(node));
    let is_held = lease.clone();

    let tracker = Tracker::<P, u64>::new(0)
        .on_change(P::leads, |highest, change| {
            *highest = change.after.unwrap_or(0).max(*highest);
            Ok(())
        })
        .check(move |_, highest, nodes| {
            for (at, node) in nodes.iter().enumerate() {
                if let Some(term) = lease(node).filter(|term| term < highest) {
                    return violated(format!(
                        "{} would answer a read in term {term}, although term {highest} has had a leader",
                        NodeId::at(at)
                    ));
                }
            }
            Ok(())
        })
        .about(Subject::LocalRead, Sign::Node(Box::new(move |_, node| is_held(node).is_some())));
    let description = "A leader answers reads locally only until a later leader is elected.";
    Invariant::tracking("exclusive-lease", description, tracker)
}

/// Returns the invariant `election-safety`: at most one leader is elected in a term. If n0 and then n1
/// report that they have won term 1, that violates it. Like the other rules, it is from Figure 3 of the [Raft paper](invariants).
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
        figure_3::ELECTION_SAFETY,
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
/// are identical up to that entry. Logs with the terms 1, 3 and 2, 3 violate it. The source is the
/// [Raft paper](invariants).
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

fn name_nodes(Mismatch { nodes: [one, other], diverged_at, same_at, .. }: Mismatch) -> String {
    format!(
        "{one} and {other} have entry {same_at} of the same term, and differ at entry {diverged_at}"
    )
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
/// leader of a later term. If n0 commits an entry in term 1, and n1 wins term 2 without it, that violates
/// it. The source is the [Raft paper](invariants).
///
/// `elected` is as for [`election_safety`]. `committed` returns the index, the entry and the term of
/// the *leader*, if an event reports that a leader has committed an entry. `has_entry` returns whether
/// a node has an entry at an index, in its log or in a snapshot.
///
/// A leader may learn of its election after a later leader has committed entries. It need not have those.
///
/// It checks a leader only when that is elected, and so misses a later commit by a deposed leader. The rule
/// in [`invariants`] does not.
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
        figure_3::LEADER_COMPLETENESS,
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
/// If n0 applies `a` at index 1, and n1 `b`, that violates it. The source is the [Raft paper](invariants).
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
        figure_3::STATE_MACHINE_SAFETY,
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
