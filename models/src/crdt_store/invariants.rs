//! The invariants and goals of a store.

use std::collections::BTreeMap;
use std::sync::Arc;

use splitbrain::{Calm, Goal, Held, Invariant, NodeId, Nodes, Observed, Units, broken};

use super::looked::Looked;
use super::{Entry, Event, Replica, Store};
use crate::parts::crdt::{Change, Reading};
use crate::parts::dots::{Dot, DotContext};

/// Returns all invariants. A durable store must also never lose updates.
pub fn all(durable: bool) -> Vec<Invariant<Replica>> {
    among(3, durable)
}

/// Like `all`, for the given number of replicas.
pub(super) fn among(replicas: u8, durable: bool) -> Vec<Invariant<Replica>> {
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
                let (says, means) = (entry.value.value(), entry.past.meaning(entry.value.kind()));
                if says == means {
                    return Ok(());
                }
                let past = &entry.past;
                broken(format!("{me} says {says} under {key:?}, and {past:?} means {means}"))
            })
        },
    )
    .still_noting(|looked: &mut BTreeMap<NodeId, Looked<Entry>>, _, nodes, changed| {
        let looked = looked.entry(changed).or_default();
        looked.look(&nodes[changed.index()].state.entries, |_, _, entry| {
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
            if known.are_in(&store.entries) {
                known.look_at(&store.entries, |entry| &entry.version, |_, _, _| true);
                return Ok(());
            }
            let of = |versions: &mut dyn Iterator<Item = &Arc<DotContext>>| -> DotContext {
                versions.flat_map(|version| version.dots()).collect()
            };
            let before = of(&mut known.versions());
            let now = of(&mut store.entries.values().map(|entry| &entry.version));
            broken(format!("{node} had seen {before}, and has seen {now} now"))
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
                        if is_apart(mine, theirs) {
                            let (one, other) = (NodeId::at(one), NodeId::at(other));
                            return broken(format!(
                                "{one} and {other} have seen the same of {key:?}, and one has \
                                 {:?}, the other {:?}",
                                mine.value, theirs.value
                            ));
                        }
                    }
                }
            }
            Ok(())
        },
    )
    .still_noting(|looked: &mut BTreeMap<NodeId, Looked<Entry>>, _, nodes, changed| {
        let others = || nodes.iter().enumerate().filter(|(other, _)| *other != changed.index());
        let looked = looked.entry(changed).or_default();
        looked.look(&nodes[changed.index()].state.entries, |key, _, mine| {
            let mut theirs = others().filter_map(|(_, other)| other.state.entries.get(&key));
            !theirs.any(|theirs| is_apart(mine, theirs))
        })
    })
}

/// Returns whether two entries differ although they have seen the same updates.
fn is_apart(mine: &Entry, theirs: &Entry) -> bool {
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
            let mut there: Vec<Dot> =
                pasts.flat_map(|past| past.updates().map(|(dot, _)| *dot)).collect();
            there.sort_unstable();
            match store.seen.dots().find(|dot| there.binary_search(dot).is_err()) {
                None => Ok(()),
                Some(dot) => broken(format!("{me} says that it has seen {dot}, and has not")),
            }
        },
    )
    .still_noting(
        |noted: &mut BTreeMap<NodeId, (DotContext, Looked<Entry>)>, _, nodes, changed| {
            let store = &nodes[changed.index()].state;
            let (seen, looked) = noted.entry(changed).or_default();
            // No entry may lose an update, and every update that is new in the digest must be in a
            // changed entry.
            let mut news = Vec::new();
            let kept = looked.look(&store.entries, |_, before, entry| {
                news.push(Arc::clone(entry));
                before.is_none_or(|before| entry.past.includes(&before.past))
            });
            if *seen == store.seen {
                return kept;
            }
            let is_there = |dot| news.iter().any(|entry| entry.past.contains(dot));
            let there = store.seen.dots_beyond(seen).all(is_there);
            seen.clone_from(&store.seen);
            kept && there
        },
    )
}

/// Without further faults, stores converge. Checked on every schedule for two; one of three might
/// always pick the same peer.
pub(super) fn heals(replicas: u8) -> Invariant<Replica> {
    let (name, sentence) = (
        "heals",
        "Without further faults, all live replicas eventually have all updates of all of them.",
    );
    match replicas {
        2 => Invariant::recovers_despite_loss(name, sentence, Calm::default(), |_, nodes| {
            are_in_step(nodes)
        }),
        _ => Invariant::converges(name, sentence, 10.s(), |_, nodes| are_in_step(nodes)),
    }
}

/// Checks that all live replicas have seen the same updates.
fn are_in_step(nodes: &Nodes<Replica>) -> Held {
    let mut live = nodes.iter().enumerate().filter(|(_, node)| node.up);
    let Some((one, first)) = live.next() else { return Ok(()) };
    live.try_for_each(|(other, second)| {
        if first.state.has_seen_the_same_as(&second.state) {
            return Ok(());
        }
        let (one, other) = (NodeId::at(one), NodeId::at(other));
        let (first, second) = (&first.state.seen, &second.state.seen);
        broken(format!("{one} has seen {first}, and {other} {second}"))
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
    nodes.iter().all(|node| node.up && node.state.has_seen_the_same_as(first))
}

/// An added element is removed at every replica.
pub(super) fn removed() -> Goal<Replica> {
    Goal::nodes(
        "removed",
        "All replicas have seen the same updates, and every added element is removed.",
        |_, nodes| {
            let is_empty = |entry: &Entry| {
                let mut changes = entry.past.updates().map(|(_, update)| update.change);
                let nothing = Reading::Values(Vec::new());
                changes.any(|one| matches!(one, Change::Remove(_)))
                    && entry.value.value() == nothing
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
pub(super) fn reborn() -> Goal<Replica> {
    Goal::nodes(
        "reborn",
        "A replica that lost its state has an update from before the loss again, and one from \
         after it.",
        |_, nodes| {
            nodes.iter().enumerate().any(|(at, node)| {
                let mine = || node.state.seen.dots().filter(|dot| dot.by.node().index() == at);
                mine().any(|one| mine().any(|two| one.by != two.by))
            })
        },
    )
}
