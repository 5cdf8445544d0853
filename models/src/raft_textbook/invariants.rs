//! The invariants (Figure 3) and goals of the textbook Raft.

use std::borrow::Cow;

use splitbrain::properties::replicated_log::{self, ReplicatedLog};
use splitbrain::{Goal, Invariant, Nodes, RecoveryConfig, violated};

use super::{Entry, Event, RaftTextbook, Server};
use crate::parts::segments::Segments;
pub(super) use crate::raft::figure_3::leader_elected;
use crate::raft::figure_3::{RaftLike, election_safety, leader_completeness};
use crate::raft::{Index, Term};

pub(super) fn all() -> [Invariant<RaftTextbook>; 5] {
    [
        election_safety(),
        log_matching(),
        leader_completeness(),
        state_machine_safety(),
        eventual_leader(),
    ]
}

impl RaftLike for RaftTextbook {
    /// `None` if a bug commits an index beyond the end of the log.
    type Entry = Option<Entry>;

    fn elected(event: &Event) -> Option<Term> {
        if let Event::Elected { term } = event { Some(*term) } else { None }
    }

    fn committed<'a>(
        event: &'a Event,
        server: &Server,
    ) -> Option<(Index, Cow<'a, Option<Entry>>, Term)> {
        let Event::Applied { index, .. } = event else { return None };
        server.leads().then(|| (*index, Cow::Owned(server.entry(*index).cloned()), server.term))
    }

    fn has_entry(server: &Server, index: Index, entry: &Option<Entry>) -> bool {
        server.entry(index) == entry.as_ref()
    }
}

impl ReplicatedLog for RaftTextbook {
    type Entry = Entry;

    fn leads(server: &Server) -> Option<u64> {
        server.leads().then_some(server.term.0.into())
    }

    fn log(server: &Server) -> Vec<(u64, &Entry)> {
        server.log.iter().map(|entry| (entry.term.0.into(), entry)).collect()
    }

    fn commit_index(server: &Server) -> usize {
        server.commit.0 as usize
    }
}

fn log_matching() -> Invariant<RaftTextbook> {
    replicated_log::log_matching::<RaftTextbook, Entry>(RaftTextbook::log)
        .incremental_with(|cache: &mut LogCache, _, nodes, _| cache.logs_match(nodes))
}

/// A cache of the logs during a simulation, so that each entry is compared once instead of after
/// every step.
#[derive(Default)]
struct LogCache {
    logs: Vec<Segments<Entry>>,
    /// For each pair of servers, the length of the prefix that is known to be equal.
    equal: Vec<usize>,
}

impl LogCache {
    fn logs_match(&mut self, nodes: &Nodes<RaftTextbook>) -> bool {
        self.logs.resize(nodes.len(), Segments::new());
        self.equal.resize(nodes.len() * nodes.len(), 0);
        let mut unchanged = Vec::new();
        for (cached, node) in self.logs.iter_mut().zip(nodes) {
            let is_same = *cached == node.state.log;
            unchanged.push((!is_same).then(|| cached.shared_with(&node.state.log)));
            if !is_same {
                cached.clone_from(&node.state.log);
            }
        }
        let mut matches = true;
        for (one, other) in (0..nodes.len()).flat_map(|one| (0..one).map(move |other| (one, other)))
        {
            let Some(unchanged) = unchanged[one].into_iter().chain(unchanged[other]).min() else {
                continue;
            };
            let equal = &mut self.equal[one * nodes.len() + other];
            let (one, other) = (&self.logs[one], &self.logs[other]);
            let (from, to) = (unchanged.min(*equal), one.len().min(other.len()));
            let pairs = one.range(from, to).zip(other.range(from, to));
            let same = pairs.clone().take_while(|(one, other)| one == other).count();
            *equal = from + same;
            matches &= pairs.skip(same).all(|(one, other)| one.term != other.term);
        }
        matches
    }
}

fn state_machine_safety() -> Invariant<RaftTextbook> {
    replicated_log::state_machine_safety::<RaftTextbook, Index, String>(
        |event, _| match event {
            Event::Applied { index, command } => Some((*index, command.clone())),
            _ => None,
        },
        |_, index, first, second| format!("index {index} has two commands: {first}, then {second}"),
    )
}

fn eventual_leader() -> Invariant<RaftTextbook> {
    Invariant::<RaftTextbook>::recovers(
        "leader-in-the-end",
        "After faults stop, a majority that is up elects a leader of the latest term.",
        RecoveryConfig::default(),
        |_, nodes| {
            let up = || nodes.iter().filter(|node| node.up).map(|node| &node.state);
            let latest = up().map(|server| server.term).max();
            let has_leader = up().any(|server| server.leads() && Some(server.term) == latest);
            if has_leader || 2 * up().count() <= nodes.len() {
                Ok(())
            } else {
                violated("no server leads the latest term")
            }
        },
    )
}

pub(super) fn command_applied() -> Goal<RaftTextbook> {
    Goal::<RaftTextbook>::node("command-applied", "A follower applies a command.", |node| {
        !node.state.leads() && node.state.commit > Index(0)
    })
}
