//! Raft's safety properties (Figure 3), durability, linearizability, and goals.

use std::borrow::Cow;

use splitbrain::invariants::{Agreement, Specification};
use splitbrain::properties::replicated_log::{self, ReplicatedLog};
use splitbrain::{
    Goal, Invariant, InvariantError, InvariantResult, NodeId, Nodes, Observed, RecoveryConfig,
    Span, violated,
};

pub(super) use super::figure_3::leader_elected;
use super::figure_3::{self, RaftLike};
use super::log::{Entry, Index, Payload};
use super::state::{Event, Input, Term};
use super::{Raft, State};
use crate::parts::machine::{Replies, StateMachine};

/// Returns Raft's safety invariants: those of Figure 3, [`durability`], and [`linearizability`] for
/// the initial state `machine`.
pub fn safety_invariants<S: StateMachine>(machine: S) -> Vec<Invariant<Raft<S>>> {
    vec![
        election_safety(),
        leader_append_only(),
        log_matching(),
        leader_completeness(),
        state_machine_safety(),
        durability(),
        linearizability(machine),
    ]
}

impl<S: StateMachine> RaftLike for Raft<S> {
    type Entry = Entry<S::Operation>;

    fn elected(event: &Event<S>) -> Option<Term> {
        if let Event::Elected { term } = event { Some(*term) } else { None }
    }

    fn committed<'a>(
        event: &'a Event<S>,
        server: &State<S>,
    ) -> Option<(Index, Cow<'a, Self::Entry>, Term)> {
        let Event::Applied { index, entry } = event else { return None };
        server.leads().then_some((*index, Cow::Borrowed(entry), server.term))
    }

    fn has_entry(server: &State<S>, index: Index, entry: &Self::Entry) -> bool {
        index <= server.log.base().index || server.log.at(index) == Some(entry)
    }
}

/// The ready-made rules read each log after every step. Those of this module read only what an event
/// names, which is much faster for long logs.
impl<S: StateMachine> ReplicatedLog for Raft<S> {
    type Entry = Entry<S::Operation>;

    fn leads(server: &State<S>) -> Option<u64> {
        server.leads().then_some(server.term.0.into())
    }

    fn log(server: &State<S>) -> Vec<(u64, &Self::Entry)> {
        let entries = server.log.after(server.log.base().index);
        entries.map(|entry| (entry.term.0.into(), entry)).collect()
    }

    fn commit_index(server: &State<S>) -> usize {
        server.commit.0 as usize
    }

    fn compacted(server: &State<S>) -> usize {
        server.log.base().index.0 as usize
    }
}

/// *Election safety*: at most one leader is elected in a term.
pub fn election_safety<S: StateMachine>() -> Invariant<Raft<S>> {
    figure_3::election_safety()
}

/// *Leader append-only*: a leader never overwrites or deletes entries of its log.
pub fn leader_append_only<S: StateMachine>() -> Invariant<Raft<S>> {
    Invariant::history(
        "leader-append-only",
        "A leader never removes entries from its log; it only appends.",
        (),
        |(), observed| only_followers_remove(observed),
    )
}

/// Without further faults, the servers elect a leader that can commit, whichever messages were lost
/// and whichever servers are down (a partial liveness check: see [`Invariant::converges`]).
pub fn eventual_leader<S: StateMachine>() -> Invariant<Raft<S>> {
    Invariant::converges(
        "leader-in-the-end",
        "Without further faults, the running servers eventually have a leader that can commit.",
        Span::seconds(20),
        |_, nodes| can_commit(nodes),
    )
}

/// Every schedule reaches a leader that can commit after faults stop ([`Invariant::recovers`]). For
/// servers without clocks.
pub fn leader_after_recovery<S: StateMachine>() -> Invariant<Raft<S>> {
    let Invariant { name, sentence: description, .. } = eventual_leader::<S>();
    Invariant::recovers(name, description, RecoveryConfig::default(), |_, nodes| can_commit(nodes))
        .despite_loss()
}

/// After faults stop, a leader eventually keeps its majority ([`Invariant::stabilizes`]). A majority
/// leaves the old term before it elects a new leader, so every change of leader interrupts this.
pub(super) fn stable_leader<S: StateMachine>() -> Invariant<Raft<S>> {
    Invariant::<Raft<S>>::stabilizes(
        "stable-leader",
        "Without further faults, one server eventually leads forever, and all others catch up.",
        RecoveryConfig::default(),
        Span::seconds(10),
        |_, nodes| check_caught_up(nodes, leader_of_majority(nodes)?),
    )
    .despite_loss()
}

/// Like [`stable_leader`], but one link may stay cut. The leader then needs a majority that it reaches.
pub(super) fn stable_leader_despite_cut<S: StateMachine>() -> Invariant<Raft<S>> {
    stable_leader().despite_cuts(1).when_cut(|_, nodes, links| {
        let ids = || (0..nodes.len()).map(NodeId::at);
        let has_majority = |leader: NodeId| {
            let term = nodes[leader].state.term;
            let follows =
                |id: &NodeId| links.are_connected(leader, *id) && nodes[*id].state.term <= term;
            ids().filter(follows).count() > nodes.len() / 2
        };
        if ids().any(|id| nodes[id].state.leads() && has_majority(id)) {
            Ok(())
        } else {
            violated("no leader reaches a majority")
        }
    })
}

/// Checks that the leader has committed the entries of its term, and that every running server has
/// its log and its commit index.
fn check_caught_up<S: StateMachine>(nodes: &Nodes<Raft<S>>, leader: &State<S>) -> InvariantResult {
    let (last, last_term) = (leader.log.last(), leader.log.last_term());
    if last_term == leader.term && leader.commit < last {
        return violated(format!("the leader has not committed entry {last}"));
    }
    for (index, node) in nodes.iter().enumerate().filter(|(_, node)| node.up) {
        let id = NodeId::at(index);
        if node.state.log.term_at(last) != Some(last_term) {
            return violated(format!("{id} lacks entry {last} of the leader"));
        }
        if node.state.commit < leader.commit {
            return violated(format!("{id} has not committed entry {}", leader.commit));
        }
    }
    Ok(())
}

/// Checks that some server leads a majority.
///
/// # Errors
/// Fails if no server does.
pub fn can_commit<S: StateMachine>(nodes: &Nodes<Raft<S>>) -> InvariantResult {
    leader_of_majority(nodes).map(|_| ())
}

/// Returns the leader of a majority that is running and knows of no later term. A server in a later
/// term does not follow an earlier leader.
pub(super) fn leader_of_majority<S: StateMachine>(
    nodes: &Nodes<Raft<S>>,
) -> Result<&State<S>, InvariantError> {
    let running = || nodes.iter().filter(|node| node.up).map(|node| &node.state);
    let follows = |node: NodeId, term| {
        nodes.get(node.index()).is_some_and(|node| node.up && node.state.term <= term)
    };
    let mut leaders = running().filter(|state| state.leads()).peekable();
    let reason = match leaders.peek() {
        Some(_) => "nobody leads whom a majority would answer",
        None => "nobody leads",
    };
    leaders
        .filter(|leader| leader.members.decided_if(|node| follows(node, leader.term)))
        .max_by_key(|leader| leader.term)
        .ok_or_else(|| InvariantError::new(reason))
}

/// Checks one observation against leader append-only.
///
/// # Errors
/// Fails if a leader removes entries.
pub fn only_followers_remove<S: StateMachine>(observed: &Observed<'_, Raft<S>>) -> InvariantResult {
    match observed {
        Observed::Event { node, event: Event::Truncated { from }, state } if state.leads() => {
            violated(format!("{node} leads term {} and removed entry {from}", state.term))
        }
        _ => Ok(()),
    }
}

/// *Log matching*: if two logs have an entry of the same index and term, they are equal up to it.
///
/// It is checked entry by entry: index and term determine the payload and the previous entry's
/// term, wherever and whenever the entry is stored. The property follows by induction (§5.3).
pub fn log_matching<S: StateMachine>() -> Invariant<Raft<S>> {
    Invariant::history(
        "log-matching",
        "Two logs that have an entry with the same index and term are identical up to that entry.",
        Stored::<S>::new(),
        check_log_matching,
    )
}

/// Maps an index and term to the previous entry's term and the payload.
pub type Stored<S> =
    Agreement<(Index, Term), (Option<Term>, Payload<<S as Specification>::Operation>)>;

/// Checks one stored entry against log matching.
///
/// # Errors
/// Fails if a different entry was stored with the same index and term.
pub fn check_log_matching<S: StateMachine>(
    stored: &mut Stored<S>,
    observed: &Observed<'_, Raft<S>>,
) -> InvariantResult {
    let Observed::Event { node, event: Event::Stored { index }, state } = observed else {
        return Ok(());
    };
    // The entry may already be in a snapshot, which is checked separately.
    let Some(entry) = state.log.at(*index) else { return Ok(()) };
    let found = (state.log.term_at(index.before()), entry.payload.clone());
    stored.agree_or((*index, entry.term), found, |(index, term), first, second| {
        let difference = match (first, second) {
            ((Some(old), _), (Some(new), _)) if old != new => {
                format!("after an entry of term {new}, but it first followed one of term {old}")
            }
            ((_, old), (_, new)) if old != new => format!("with {new}, but it first held {old}"),
            _ => "after a different entry than at first".to_string(),
        };
        format!("{node} stored entry {index} of term {term} {difference}")
    })
}

/// *Leader completeness*: an entry committed in one term is in the log of every later leader.
pub fn leader_completeness<S: StateMachine>() -> Invariant<Raft<S>> {
    figure_3::leader_completeness()
}

/// *State machine safety*: no two servers apply different entries at the same index.
pub fn state_machine_safety<S: StateMachine>() -> Invariant<Raft<S>> {
    replicated_log::state_machine_safety::<Raft<S>, Index, Entry<S::Operation>>(
        |event, _| match event {
            Event::Applied { index, entry } => Some((*index, entry.clone())),
            _ => None,
        },
        |node, index, first, second| {
            format!(
                "{node} applies {} of term {} at index {index}, where {} of term {} was \
                 applied before",
                second.payload, second.term, first.payload, first.term
            )
        },
    )
}

/// Durability: every entry that a server knows to be committed is on the disks of a majority, so it
/// survives the loss of any minority. Crashed servers count with their persistent state.
pub fn durability<S: StateMachine>() -> Invariant<Raft<S>> {
    Invariant::<Raft<S>>::nodes(
        "durability",
        "Committed entries stay in the logs of a majority.",
        |_, nodes| {
            for (index, node) in nodes.iter().enumerate() {
                if index > 0 && same_commit_state(&nodes[index - 1].state, &node.state) {
                    continue;
                }
                if !is_durable(nodes, &node.state) {
                    let id = NodeId::at(index);
                    let commit = node.state.commit;
                    let holders = holders(nodes, &node.state);
                    return violated(format!(
                        "{id} knows entries up to {commit} to be committed, but only {holders:?} \
                         of {} servers hold them",
                        nodes.len()
                    ));
                }
            }
            Ok(())
        },
    )
    .incremental(|_, nodes, changed| {
        let updated = &nodes[changed.index()].state;
        let others = nodes.iter().enumerate().filter(|(index, _)| *index != changed.index());
        let mut others = others.map(|(_, other)| &other.state);
        // Of the entries that others have committed, this server can only have lost some.
        others
            .clone()
            .all(|server| has_committed_prefix(updated, server) || is_durable(nodes, server))
            && (others.any(|server| same_commit_state(server, updated))
                || is_durable(nodes, updated))
    })
}

/// Checks that a server's committed entries are in the logs of a majority.
fn is_durable<S: StateMachine>(nodes: &Nodes<Raft<S>>, server: &State<S>) -> bool {
    let has_prefix = |other: NodeId| {
        nodes.get(other.index()).is_some_and(|other| has_committed_prefix(&other.state, server))
    };
    server.commit == Index(0) || server.members.decided_if(has_prefix)
}

/// Returns whether two servers have the same committed entries and configuration, so that checking
/// one of them is enough.
fn same_commit_state<S: StateMachine>(one: &State<S>, other: &State<S>) -> bool {
    // Compare configurations last: they are lists, and usually equal.
    let commit = one.commit;
    commit == other.commit
        && one.log.at(commit).is_some()
        && one.log.at(commit) == other.log.at(commit)
        && one.members == other.members
}

/// Returns the servers whose logs start with this server's committed entries.
pub(super) fn holders<S: StateMachine>(nodes: &Nodes<Raft<S>>, server: &State<S>) -> Vec<NodeId> {
    (0..nodes.len())
        .filter(|&index| has_committed_prefix(&nodes[index].state, server))
        .map(NodeId::at)
        .collect()
}

/// Returns whether a server's log starts with another's committed entries. By log matching, which
/// is checked separately, it is enough to compare the last entry, or its term if it is in a
/// snapshot.
fn has_committed_prefix<S: StateMachine>(holder: &State<S>, server: &State<S>) -> bool {
    let commit = server.commit;
    let log = &holder.log;
    match (log.at(commit), server.log.at(commit)) {
        (Some(stored), Some(committed)) => stored == committed,
        (_, committed) => {
            let term = committed.map(|entry| entry.term).or_else(|| server.log.term_at(commit));
            term.is_some() && (log.base().index > commit || log.term_at(commit) == term)
        }
    }
}

/// Linearizability of the replicated machine, retries included: every command takes effect once,
/// between its first try and its first answer (§8).
pub fn linearizability<S: StateMachine>(machine: S) -> Invariant<Raft<S>> {
    Invariant::history(
        "linearizability",
        "Every command appears to take effect once, between its first attempt and its response.",
        Replies::new(machine),
        |replies, observed| match observed {
            Observed::Input { input: Input::Command(request) | Input::Read(request), .. } => {
                replies.ask(request.client, request.serial, request.command.clone());
                Ok(())
            }
            Observed::Event { event: Event::Replied { client, serial, output }, .. } => {
                replies.answer(*client, *serial, output.clone())
            }
            Observed::Event { event: Event::Read { client, serial, output, .. }, .. } => {
                replies.answer(*client, *serial, output.clone())
            }
            _ => Ok(()),
        },
    )
}

/// A leader answers a client.
pub(super) fn command_committed<S: StateMachine>() -> Goal<Raft<S>> {
    Goal::event("command-committed", "A command is committed and answered.", |event| {
        matches!(event, Event::Replied { .. })
    })
}

/// Followers learn what is committed. Clients are answered even if they never do.
pub(super) fn committed_everywhere<S: StateMachine>() -> Goal<Raft<S>> {
    Goal::<Raft<S>>::nodes("committed-everywhere", "Every server commits an entry.", |_, nodes| {
        nodes.iter().all(|node| node.state.commit.0 > 0)
    })
}

/// A leader answers before it has committed anything in its term, so the answer is from a session.
pub(super) fn retry_answered<S: StateMachine>() -> Goal<Raft<S>> {
    Goal::<Raft<S>>::seen(
        "retry-answered",
        "A new leader answers the retry of a command that it applied earlier.",
        |_, observed| {
            matches!(
                observed,
                Observed::Event { event: Event::Replied { .. }, state, .. }
                    if state.log.term_at(state.commit) != Some(state.term)
            )
        },
    )
}

/// A new leader is elected before the old one learns of it.
pub(super) fn second_leader<S: StateMachine>() -> Goal<Raft<S>> {
    Goal::nodes("second-leader", "Two servers lead, in different terms.", |_, nodes| {
        let leaders = nodes.iter().map(|node| &node.state).filter(|state| state.leads());
        let mut terms = leaders.map(|state| state.term);
        terms.next().is_some_and(|first| terms.any(|term| term != first))
    })
}

/// A follower replaces conflicting entries with its leader's.
pub(super) fn suffix_replaced<S: StateMachine>() -> Goal<Raft<S>> {
    Goal::event(
        "suffix-replaced",
        "Entries that conflict with the leader's are overwritten.",
        |event| matches!(event, Event::Truncated { .. }),
    )
}

/// A command that is in the log twice is answered.
pub(super) fn command_twice_in_log<S: StateMachine>() -> Goal<Raft<S>> {
    Goal::node("command-twice-in-log", "A retried command is committed twice.", |node| {
        let committed = node.state.committed();
        (1..).zip(committed.clone()).any(|(count, entry)| {
            let mut later = committed.clone().skip(count);
            entry.payload.request().is_some() && later.any(|later| later.payload == entry.payload)
        })
    })
}
