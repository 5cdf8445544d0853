//! The invariants and goals of a store.

use std::collections::BTreeMap;
use std::sync::Arc;

use splitbrain::properties::convergence::{self, Convergence};
use splitbrain::{Goal, Invariant, InvariantResult, NodeId, Nodes, Observed, Units, violated};

use super::check_cache::Looked;
use super::{Entry, Event, Key, Replica, Store};
use crate::parts::crdt::{AnyCrdt, Change, Past, Reading};
use crate::parts::dots::{Dot, DotContext, ReplicaId};

impl Convergence for Replica {
    type Key = Key;
    type Value = AnyCrdt;
    type Updates = Past;
    type Reading = Reading;

    const COMPARES_METADATA: bool = true;

    fn objects(store: &Store) -> impl Iterator<Item = (Key, &AnyCrdt, &Past)> {
        store.entries.iter().map(|(key, entry)| (*key, &entry.value, &entry.past))
    }

    fn read(value: &AnyCrdt) -> Reading {
        value.value()
    }

    fn specification(&self, key: &Key, past: &Past) -> Reading {
        past.meaning(self.kinds[usize::from(key.0)])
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

    /// Compares only the updates, and reports the digests. `converged` compares the values.
    fn check_in_sync([(one, first), (other, second)]: [(NodeId, &Store); 2]) -> InvariantResult {
        if first.has_same_updates(second) {
            return Ok(());
        }
        let [first, second] = [first, second].map(|store| match store.seen.to_string() {
            none if none.is_empty() => "nothing".to_string(),
            updates => updates,
        });
        violated(format!("{one} has seen {first}, and {other} {second}"))
    }
}

/// Replaces the description of a ready-made invariant with one for a store.
fn described(mut invariant: Invariant<Replica>, description: &'static str) -> Invariant<Replica> {
    invariant.sentence = description;
    invariant
}

/// Returns all invariants. A durable store must not even lose updates in a restart.
pub fn all(durable: bool) -> Vec<Invariant<Replica>> {
    for_replicas(3, durable)
}

/// Like `all`, for the given number of replicas.
pub(super) fn for_replicas(replicas: u8, durable: bool) -> Vec<Invariant<Replica>> {
    let always = [explained(), converged(), digest_true(), heals(replicas)];
    let keeps = if durable { remembers() } else { convergence::no_update_lost() };
    always.into_iter().chain([keeps]).collect()
}

/// Each key's value matches the specification for its past.
pub(super) fn explained() -> Invariant<Replica> {
    described(
        convergence::explained(),
        "A key's value at a replica is what the type's specification prescribes for the updates \
         seen there: none is lost or counted twice.",
    )
    .incremental_with(|cache: &mut BTreeMap<NodeId, Looked<Entry>>, _, nodes, changed| {
        let cache = cache.entry(changed).or_default();
        cache.check_changed(&nodes[changed.index()].state.entries, |_, _, entry| {
            entry.value.value() == entry.past.meaning(entry.value.kind())
        })
    })
}

/// No update that a replica has seen is lost.
pub(super) fn remembers() -> Invariant<Replica> {
    described(
        convergence::remembers::<Replica, _>(|store| Looked::versions(&store.entries)),
        "A store with a disk has every update that it had before.",
    )
}

/// Replicas that have seen the same updates of a key have equal values.
pub(super) fn converged() -> Invariant<Replica> {
    described(
        convergence::converged(),
        "Replicas that have seen the same updates of a key have equal states for it.",
    )
    .incremental_with(|cache: &mut BTreeMap<NodeId, Looked<Entry>>, _, nodes, changed| {
        let others = || nodes.iter().enumerate().filter(|(other, _)| *other != changed.index());
        let cache = cache.entry(changed).or_default();
        cache.check_changed(&nodes[changed.index()].state.entries, |key, _, mine| {
            let mut theirs = others().filter_map(|(_, other)| other.state.entries.get(&key));
            !theirs.any(|theirs| diverges(mine, theirs))
        })
    })
}

/// Returns whether two entries differ although they have seen the same updates.
fn diverges(mine: &Entry, theirs: &Entry) -> bool {
    mine.past == theirs.past && !mine.value.is_equal_to(&theirs.value)
}

/// A digest lists only updates that the store has.
pub(super) fn digest_true() -> Invariant<Replica> {
    Invariant::<Replica>::node(
        "digest-true",
        "Every update in a store's digest is reflected in one of its values.",
        |_, me, node| {
            let store = &node.state;
            let pasts = store.entries.values().map(|entry| &entry.past);
            let mut present: Vec<Dot> =
                pasts.flat_map(|past| past.updates().map(|(dot, _)| *dot)).collect();
            present.sort_unstable();
            match store.seen.dots().find(|dot| present.binary_search(dot).is_err()) {
                None => Ok(()),
                Some(dot) => violated(format!("{me} says that it has seen {dot}, and has not")),
            }
        },
    )
    .incremental_with(
        |caches: &mut BTreeMap<NodeId, (DotContext, Looked<Entry>)>, _, nodes, changed| {
            let store = &nodes[changed.index()].state;
            let (seen, cache) = caches.entry(changed).or_default();
            // No entry may lose an update, and every update that is new in the digest must be in a
            // changed entry.
            let mut updated = Vec::new();
            let kept = cache.check_changed(&store.entries, |_, before, entry| {
                updated.push(Arc::clone(entry));
                before.is_none_or(|before| entry.past.includes(&before.past))
            });
            if *seen == store.seen {
                return kept;
            }
            let is_present = |dot| updated.iter().any(|entry| entry.past.contains(dot));
            let present = store.seen.dots_beyond(seen).all(is_present);
            seen.clone_from(&store.seen);
            kept && present
        },
    )
}

/// Without further faults, stores converge. Checked on every schedule for two; one of three might
/// always pick the same peer.
pub(super) fn heals(replicas: u8) -> Invariant<Replica> {
    let heals = match replicas {
        2 => convergence::heals().despite_loss(),
        _ => convergence::heals_within(10.s()),
    };
    described(
        heals,
        "Without further faults, all live replicas eventually have all updates of all of them.",
    )
}

/// All replicas are equal, after concurrent updates of every key.
pub(super) fn in_step() -> Goal<Replica> {
    Goal::nodes(
        "in-step",
        "All replicas are up and have seen the same updates of every key, concurrent ones among \
         them.",
        |protocol, nodes| {
            let entries = &nodes[0].state.entries;
            let concurrent = entries.values().any(|entry| entry.past.is_concurrent());
            entries.len() == protocol.kinds.len() && concurrent && are_equal(nodes)
        },
    )
}

/// All replicas are equal, whatever they have seen.
pub(super) fn equal() -> Goal<Replica> {
    Goal::nodes("equal", "All replicas are up and have seen the same updates.", |_, nodes| {
        are_equal(nodes)
    })
}

fn are_equal(nodes: &Nodes<Replica>) -> bool {
    let first = &nodes[0].state;
    nodes.iter().all(|node| node.up && node.state.has_same_updates(first))
}

/// An added element is removed at every replica.
pub(super) fn removed() -> Goal<Replica> {
    Goal::nodes(
        "removed",
        "All replicas have seen the same updates, and every added element is removed.",
        |_, nodes| {
            let is_empty = |entry: &Entry| {
                let mut changes = entry.past.updates().map(|(_, update)| update.change);
                let empty = Reading::Values(Vec::new());
                changes.any(|change| matches!(change, Change::Remove(_)))
                    && entry.value.value() == empty
            };
            nodes[0].state.entries.values().any(|entry| is_empty(entry)) && are_equal(nodes)
        },
    )
}

/// A replica has a gap in another's updates.
pub(super) fn gap() -> Goal<Replica> {
    Goal::node(
        "gap",
        "A replica has seen a later update of another replica, but not an earlier one.",
        |node| has_gap(&node.state),
    )
}

fn has_gap(store: &Store) -> bool {
    store.seen.dots().any(|dot| dot.number > store.seen.upto(dot.by))
}

/// An update is relayed by a third replica.
pub(super) fn relayed() -> Goal<Replica> {
    Goal::seen(
        "relayed",
        "A replica learns of updates from one that made none of those it has seen.",
        |_, observed| {
            let Observed::Event { event: Event::Learned(from), state, .. } = observed else {
                return false;
            };
            state.seen.dots().all(|dot| dot.by.node() != *from)
        },
    )
}

/// A replica continues under a new id.
pub(super) fn restarted_with_new_id() -> Goal<Replica> {
    Goal::nodes(
        "reborn",
        "A replica that lost its state has an update from before the loss again, and one from \
         after it.",
        |_, nodes| {
            nodes.iter().enumerate().any(|(index, node)| {
                let mine = || node.state.seen.dots().filter(|dot| dot.by.node().index() == index);
                mine().any(|a| mine().any(|b| a.by != b.by))
            })
        },
    )
}
