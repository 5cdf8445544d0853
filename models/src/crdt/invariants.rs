//! The invariants and goals of replicas.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::properties::convergence::{self, Convergence};
use splitbrain::{Goal, Invariant, NodeId, Nodes, Observed, Units, violated};

use super::{Copy, Event, Exchange, Replication, State, bug_effects};
use crate::parts::crdt::{AnyCrdt, Change, Due, Past, Reading};
use crate::parts::dots::ReplicaId;

impl Convergence for Replication {
    type Key = ();
    type Value = AnyCrdt;
    type Updates = Past;
    type Reading = Reading;

    const COMPARES_METADATA: bool = true;

    fn objects(state: &State) -> impl Iterator<Item = ((), &AnyCrdt, &Past)> {
        [((), &state.copy.value, &state.copy.past)].into_iter()
    }

    fn read(value: &AnyCrdt) -> Reading {
        value.value()
    }

    fn specification(&self, (): &(), past: &Past) -> Reading {
        past.meaning(self.kind)
    }

    fn normalized(value: &AnyCrdt) -> AnyCrdt {
        value.fork(ReplicaId::new(0))
    }

    fn are_equivalent(one: &AnyCrdt, other: &AnyCrdt) -> bool {
        one.is_equal_to(other)
    }

    fn describe_reading(reading: &Reading) -> String {
        reading.to_string()
    }
}

/// Each replica's value matches the specification for its past.
pub(super) fn explained() -> Invariant<Replication> {
    convergence::explained::<Replication>()
        // Most steps are gossip that changes no copy.
        .incremental_with(|checked: &mut BTreeMap<NodeId, Copy>, _, nodes, me| {
            let copy = &nodes[me.index()].state.copy;
            let is_same = checked.get(&me) == Some(copy);
            if !is_same {
                checked.insert(me, copy.clone());
            }
            is_same
        })
}

/// No update that a replica has seen is lost.
pub(super) fn remembers() -> Invariant<Replication> {
    convergence::remembers::<Replication, _>(|state| state.copy.past.clone())
}

/// Merging is a join on all states that the replicas have.
pub(super) fn merge_laws() -> Invariant<Replication> {
    convergence::merge_laws::<Replication>(|protocol, mine, theirs| {
        bug_effects::merge(protocol.bug, mine, theirs);
    })
}

/// No delta is discarded too early.
pub(super) fn deltas_retained() -> Invariant<Replication> {
    Invariant::nodes(
        "still-owed",
        "A replica will still send each of its updates to every replica that lacks it, as a delta \
         or in its full state.",
        |protocol, nodes| {
            if protocol.exchange == Exchange::States {
                return Ok(());
            }
            for (from, origin) in nodes.iter().enumerate() {
                for (to, other) in nodes.iter().enumerate().filter(|(to, _)| *to != from) {
                    let due = match origin.state.deltas.due(NodeId::at(to)) {
                        Due::Everything => continue,
                        Due::Deltas(due) => due,
                        Due::Nothing => Vec::new(),
                    };
                    let own_dots = origin.state.copy.past.updates().map(|(dot, _)| *dot);
                    let own_dots = own_dots.filter(|dot| dot.by.node().index() == from);
                    let mut forgotten = own_dots.filter(|dot| {
                        let sends = |delta: &&Copy| delta.past.contains(*dot);
                        !other.state.copy.past.contains(*dot) && !due.iter().any(sends)
                    });
                    if let Some(dot) = forgotten.next() {
                        let (from, to) = (NodeId::at(from), NodeId::at(to));
                        return violated(format!(
                            "{from} will not send {dot} to {to}, which lacks it"
                        ));
                    }
                }
            }
            Ok(())
        },
    )
}

/// Without further faults, replicas converge. Checked on every schedule for two; one of three might
/// always gossip to the same peer.
pub(super) fn eventually_converges(replicas: u8) -> Invariant<Replication> {
    match replicas {
        2 => convergence::heals().despite_loss(),
        _ => convergence::heals_within(10.s()),
    }
}

/// Concurrent updates are merged.
pub(super) fn merged_concurrent() -> Goal<Replication> {
    Goal::node("concurrent-merged", "A replica has seen two concurrent updates.", |node| {
        node.state.copy.past.is_concurrent()
    })
}

/// All replicas are equal, after concurrent updates.
pub(super) fn equal_after_concurrent_updates() -> Goal<Replication> {
    Goal::nodes(
        "in-step",
        "All replicas are up and have seen the same updates, concurrent ones among them.",
        |_, nodes| nodes[0].state.copy.past.is_concurrent() && are_equal(nodes),
    )
}

fn are_equal(nodes: &Nodes<Replication>) -> bool {
    let first = &nodes[0].state.copy;
    nodes.iter().all(|node| node.up && node.state.copy.past == first.past)
}

/// An addition wins over a concurrent removal, or enabling over disabling.
pub(super) fn add_wins() -> Goal<Replication> {
    Goal::nodes(
        "add-wins",
        "One replica adds an element that another removes concurrently, and all replicas end up \
         with it.",
        |_, nodes| {
            let past = &nodes[0].state.copy.past;
            let added = |change| matches!(change, Change::Add(_) | Change::Enable);
            let removed = |change| matches!(change, Change::Remove(_) | Change::Disable);
            let mut concurrent = past.concurrent().map(|(one, other)| (one.change, other.change));
            let both = concurrent
                .any(|(one, other)| added(one) && removed(other) || removed(one) && added(other));
            let present = match nodes[0].state.copy.value.value() {
                Reading::Values(elements) => !elements.is_empty(),
                Reading::Flag(enabled) => enabled,
                Reading::Number(_) | Reading::Map(_) | Reading::Text(_) => false,
            };
            both && present && are_equal(nodes)
        },
    )
}

/// Two words interleave.
pub(super) fn interleaved() -> Goal<Replication> {
    Goal::nodes(
        "interleaved",
        "Concurrently inserted characters are interleaved at all replicas.",
        |_, nodes| {
            let copy = &nodes[0].state.copy;
            let mut updates = copy.past.updates();
            let independent =
                updates.all(|(dot, update)| update.saw.dots().all(|seen| seen.by == dot.by));
            let Reading::Text(text) = copy.value.value() else { return false };
            let writer = |ch| {
                let inserts =
                    |change| matches!(change, Change::Insert(_, inserted) if inserted == ch);
                let mut updates = copy.past.updates();
                updates.find(|(_, update)| inserts(update.change)).map(|(dot, _)| dot.by)
            };
            let mut words: Vec<_> = text.chars().map(writer).collect();
            words.dedup();
            let writers: BTreeSet<_> = words.iter().collect();
            independent && words.len() > writers.len() && are_equal(nodes)
        },
    )
}

/// All replicas are equal, whatever they have seen.
pub(super) fn equal() -> Goal<Replication> {
    Goal::nodes("equal", "All replicas are up and have seen the same updates.", |_, nodes| {
        are_equal(nodes)
    })
}

/// A delta is relayed.
pub(super) fn relayed() -> Goal<Replication> {
    Goal::seen(
        "relayed",
        "A replica learns of an update from one that did not make it.",
        |_, observed| {
            let Observed::Event { event: Event::Learned(from), state, .. } = observed else {
                return false;
            };
            // The sender made none of the updates that the replica has seen.
            let mut origins = state.copy.past.updates().map(|(dot, _)| dot.by.node());
            origins.all(|origin| origin != *from)
        },
    )
}

/// A replica has no deltas left to send.
pub(super) fn acknowledged() -> Goal<Replication> {
    Goal::nodes(
        "acknowledged",
        "All of a replica's deltas are acknowledged, and its buffer is empty.",
        |_, nodes| {
            nodes.iter().enumerate().any(|(index, node)| {
                let deltas = &node.state.deltas;
                let mut others = (0..nodes.len()).filter(|other| *other != index).map(NodeId::at);
                deltas.end() > 0 && others.all(|to| deltas.is_acknowledged_by(to))
            })
        },
    )
}

/// A replica continues under a new id.
pub(super) fn restarted_with_new_id() -> Goal<Replication> {
    Goal::node(
        "reborn",
        "A replica has seen updates that another made before and after losing its state.",
        |node| {
            let past = &node.state.copy.past;
            let origins = || past.updates().map(|(dot, _)| dot.by);
            origins().any(|one| origins().any(|two| one.node() == two.node() && one != two))
        },
    )
}
