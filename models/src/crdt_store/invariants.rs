//! The invariants and goals of a store.

use std::collections::BTreeMap;
use std::sync::Arc;

use splitbrain::{
    Goal, Invariant, InvariantResult, NodeId, Nodes, Observed, RecoveryConfig, Units, violated,
};

use super::check_cache::Looked;
use super::{Entry, Event, Replica, Store};
use crate::parts::crdt::{Change, Reading};
use crate::parts::dots::{Dot, DotContext};

/// Returns all invariants. A durable store must also never lose updates.
pub fn all(durable: bool) -> Vec<Invariant<Replica>> {
    for_replicas(3, durable)
}

/// Like `all`, for the given number of replicas.
pub(super) fn for_replicas(replicas: u8, durable: bool) -> Vec<Invariant<Replica>> {
    let always = [explained(), converged(), digest_true(), heals(replicas)];
    always.into_iter().chain(durable.then(remembers)).collect()
}

/// Each key's value matches the specification for its past.
pub(super) fn explained() -> Invariant<Replica> {
    Invariant::<Replica>::node(
        "explained",
        "A key's value at a replica is what the type's specification prescribes for the updates \
         seen there: none is lost or counted twice.",
        |_, me, node| {
            node.state.entries.iter().try_for_each(|(key, entry)| {
                let actual = entry.value.value();
                let expected = entry.past.meaning(entry.value.kind());
                if actual == expected {
                    return Ok(());
                }
                let past = &entry.past;
                violated(format!(
                    "{me} reads {actual} under the key {key:?}, but the updates it has seen {past} \
                     give {expected}"
                ))
            })
        },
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
    Invariant::history(
        "remembers",
        "A store with a disk has every update that it had before.",
        BTreeMap::<NodeId, Looked<DotContext>>::new(),
        |known, observed| {
            let (node, store) = match observed {
                Observed::Input { node, state, .. }
                | Observed::Event { node, state, .. }
                | Observed::Restart { node, state, .. } => (*node, state),
                // A crashed replica shows no value and keeps its updates.
                Observed::Crash { .. } => return Ok(()),
            };
            let known = known.entry(node).or_default();
            if known.is_included_in(&store.entries) {
                known.check_changed_by(&store.entries, |entry| &entry.version, |_, _, _| true);
                return Ok(());
            }
            let union = |versions: &mut dyn Iterator<Item = &Arc<DotContext>>| -> DotContext {
                versions.flat_map(|version| version.dots()).collect()
            };
            let before = union(&mut known.versions());
            let now = union(&mut store.entries.values().map(|entry| &entry.version));
            let now = if now.dots().next().is_some() { now.to_string() } else { "nothing".into() };
            violated(format!("{node} had seen {before}, and has seen {now} now"))
        },
    )
}

/// Replicas that have seen the same updates of a key have equal values.
pub(super) fn converged() -> Invariant<Replica> {
    Invariant::<Replica>::nodes(
        "converged",
        "Replicas that have seen the same updates of a key have equal states for it.",
        |_, nodes| {
            for (other, second) in nodes.iter().enumerate() {
                for (one, first) in nodes[..other].iter().enumerate() {
                    for (key, mine) in &first.state.entries {
                        let Some(theirs) = second.state.entries.get(key) else { continue };
                        if diverges(mine, theirs) {
                            let (one, other) = (NodeId::at(one), NodeId::at(other));
                            return violated(format!(
                                "{one} and {other} have seen the same updates of the key {key:?}, \
                                 but their states differ (they read {} and {})",
                                mine.value.value(),
                                theirs.value.value()
                            ));
                        }
                    }
                }
            }
            Ok(())
        },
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
    let name = "heals";
    let description =
        "Without further faults, all live replicas eventually have all updates of all of them.";
    match replicas {
        2 => Invariant::recovers(name, description, RecoveryConfig::default(), check_in_sync)
            .despite_loss(),
        _ => Invariant::converges(name, description, 10.s(), check_in_sync),
    }
}

/// Checks that all live replicas have seen the same updates.
fn check_in_sync(_: &Replica, nodes: &Nodes<Replica>) -> InvariantResult {
    let mut live = nodes.iter().enumerate().filter(|(_, node)| node.up);
    let Some((one, first)) = live.next() else { return Ok(()) };
    live.try_for_each(|(other, second)| {
        if first.state.has_same_updates(&second.state) {
            return Ok(());
        }
        let (one, other) = (NodeId::at(one), NodeId::at(other));
        let [first, second] = [first, second].map(|node| match node.state.seen.to_string() {
            none if none.is_empty() => "nothing".to_string(),
            updates => updates,
        });
        violated(format!("{one} has seen {first}, and {other} {second}"))
    })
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
