//! The four rules of Raft's Figure 3 that need a history, for any way to read a node's log.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use crate::invariants::Agreement;
use crate::scenario::missed::Subject;
use crate::scenario::tracker::{Change, Sign, Tracker};
use crate::{Data, Invariant, InvariantResult, NodeId, Observed, Protocol, violated};

pub(super) const ELECTION_SAFETY: &str = "At most one leader is elected in a term.";
pub(super) const LEADER_COMPLETENESS: &str =
    "An entry committed in one term is in the log of every leader of a later term.";
pub(super) const STATE_MACHINE_SAFETY: &str =
    "No two servers ever apply different entries at the same log index.";

/// Reads the facts of a replicated log from the nodes and events of `P`.
pub(super) trait Source<P: Protocol>: 'static {
    type Entry: Data;

    fn leads(state: &P::State) -> Option<u64>;
    fn commit_index(state: &P::State) -> usize;
    /// Returns the node's log up to the index `last`.
    fn log(state: &P::State, last: usize) -> Log<Self::Entry>;
    fn committed(event: &P::Event, state: &P::State) -> Option<(usize, Self::Entry)>;
    /// Words the commit of a `second` entry at an index.
    fn conflict(node: NodeId, index: usize, first: &Self::Entry, second: &Self::Entry) -> String;
}

/// The entries that follow a snapshot.
#[derive(PartialEq)]
pub(super) struct Log<E> {
    pub(super) compacted: usize,
    pub(super) entries: Vec<E>,
}

impl<E: PartialEq> Log<E> {
    fn indexed(&self) -> impl Iterator<Item = (usize, &E)> {
        (self.compacted + 1..).zip(&self.entries)
    }

    /// Whether it has `entry` at `index`, or a snapshot in its place.
    fn has(&self, index: usize, entry: &E) -> bool {
        index <= self.compacted || self.entries.get(index - self.compacted - 1) == Some(entry)
    }
}

pub(super) fn election_safety<P: Protocol, S: Source<P>>() -> Invariant<P> {
    let tracker = Tracker::new(Agreement::<u64, NodeId>::new())
        .on_change(S::leads, |leaders, change| match *change.after {
            Some(term) => leaders.agree_named("term", "leader", term, change.node),
            None => Ok(()),
        })
        .about(Subject::Leader, Sign::Monitor(|leaders| leaders.iter().len() > 0));
    Invariant::tracking("election-safety", ELECTION_SAFETY, tracker)
}

pub(super) fn leader_append_only<P: Protocol, S: Source<P>>() -> Invariant<P> {
    let of_leader = |state: &P::State| Some((S::leads(state)?, S::log(state, usize::MAX)));
    let tracker = Tracker::new(())
        .on_change(of_leader, |(), Change { node, before, after, .. }| {
            let (Some(Some((old_term, old))), Some((term, new))) = (before, after) else {
                return Ok(());
            };
            let removed = match old.indexed().find(|(index, entry)| !new.has(*index, entry)) {
                _ if old_term != term => return Ok(()),
                Some((index, entry)) => format!("{entry:?} from index {index}"),
                None if new.compacted + new.entries.len() < old.compacted => "its snapshot".into(),
                None => return Ok(()),
            };
            violated(format!("{node} leads term {term}, and removes {removed}"))
        })
        .about(Subject::Leader, Sign::Node(Box::new(|_, node| S::leads(&node.state).is_some())));
    let description = "A leader never overwrites or deletes entries in its log.";
    Invariant::tracking("leader-append-only", description, tracker)
}

/// What a node knows to be committed.
#[derive(PartialEq)]
struct Commits<E> {
    leads: Option<u64>,
    index: usize,
    /// The committed entries. A leader's are all, because it may commit and compact one in a single step.
    log: Log<E>,
}

fn commits<P: Protocol, S: Source<P>>(state: &P::State) -> Commits<S::Entry> {
    let (leads, index) = (S::leads(state), S::commit_index(state));
    Commits { leads, index, log: S::log(state, if leads.is_some() { usize::MAX } else { index }) }
}

/// Returns the entries that a node knows to be committed after a change.
fn committed<'a, E: PartialEq>(
    Change { before, after, .. }: &Change<'a, Commits<E>>,
) -> impl Iterator<Item = (usize, &'a E)> {
    // A follower's snapshot may have come from the leader, and need not contain its own entries.
    let led = before.filter(|before| before.leads.is_some() && before.leads == after.leads);
    let compacted = led.into_iter().flat_map(|before| before.log.indexed());
    let compacted = compacted.take_while(|(index, _)| *index <= after.log.compacted);
    compacted.chain(after.log.indexed()).take_while(|(index, _)| *index <= after.index)
}

/// The monitor of `leader-completeness`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Completeness<E> {
    /// The highest term that has had a leader.
    highest: u64,
    /// By index: the first entry that was committed there, and the earliest term in which it was.
    committed: BTreeMap<usize, (E, u64)>,
}

impl<E: Data> Completeness<E> {
    /// Records a commit. Whatever a follower knows was committed by one of the leaders so far.
    fn commit(&mut self, index: usize, entry: &E, leads: Option<u64>) {
        let term = leads.unwrap_or(self.highest);
        let (first, since) = self.committed.entry(index).or_insert_with(|| (entry.clone(), term));
        if term < *since && first == entry {
            *since = term;
        }
    }

    /// Checks the log of the leader of `term`, which is read only if it must have an entry.
    fn check(&self, leader: NodeId, term: u64, log: impl Fn() -> Log<E>) -> InvariantResult {
        let log = LazyCell::new(log);
        for (index, (entry, since)) in &self.committed {
            if *since < term && !log.has(*index, entry) {
                return violated(format!(
                    "{leader} leads term {term} without entry {index}, which was committed in term {since}"
                ));
            }
        }
        Ok(())
    }
}

pub(super) fn leader_completeness<P: Protocol, S: Source<P>>() -> Invariant<P> {
    let tracker = Tracker::new(Completeness { highest: 0, committed: BTreeMap::new() })
        .on_change(commits::<P, S>, |monitor, change| {
            let leads = change.after.leads;
            monitor.highest = monitor.highest.max(leads.unwrap_or(0));
            committed(&change).for_each(|(index, entry)| monitor.commit(index, entry, leads));
            Ok(())
        })
        .on_observed(|monitor, observed| {
            if let Observed::Event { event, state, .. } = observed
                && let Some((index, entry)) = S::committed(event, state)
            {
                monitor.commit(index, &entry, S::leads(state));
            }
            Ok(())
        })
        .check(|_, monitor, nodes| {
            for (at, node) in nodes.iter().enumerate() {
                if node.up
                    && let Some(term) = S::leads(&node.state)
                {
                    monitor.check(NodeId::at(at), term, || S::log(&node.state, usize::MAX))?;
                }
            }
            Ok(())
        })
        .about(Subject::Commit, Sign::Monitor(|monitor| !monitor.committed.is_empty()));
    Invariant::tracking("leader-completeness", LEADER_COMPLETENESS, tracker)
}

pub(super) fn state_machine_safety<P: Protocol, S: Source<P>>() -> Invariant<P> {
    fn agree<P: Protocol, S: Source<P>>(
        entries: &mut Agreement<usize, S::Entry>,
        node: NodeId,
        (index, entry): (usize, &S::Entry),
    ) -> InvariantResult {
        entries.agree_or(index, entry.clone(), |_, first, second| {
            S::conflict(node, index, first, second)
        })
    }

    let tracker = Tracker::new(Agreement::new())
        .on_change(commits::<P, S>, |entries, change| {
            committed(&change).try_for_each(|commit| agree::<P, S>(entries, change.node, commit))
        })
        .on_observed(|entries, observed| {
            let Observed::Event { node, event, state } = observed else { return Ok(()) };
            let Some((index, entry)) = S::committed(event, state) else { return Ok(()) };
            agree::<P, S>(entries, *node, (index, &entry))
        })
        .about(Subject::Commit, Sign::Monitor(|entries| entries.iter().len() > 0));
    Invariant::tracking("state-machine-safety", STATE_MACHINE_SAFETY, tracker)
}
