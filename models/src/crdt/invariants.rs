//! The invariants and goals of replicas.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::invariants::InvariantResult;
use splitbrain::{Goal, Invariant, NodeId, Nodes, Observed, RecoveryConfig, Units, violated};

use super::{Bug, Copy, Event, Exchange, Replication, bug_effects};
use crate::parts::crdt::{AnyCrdt, Change, Due, Reading};
use crate::parts::dots::{DotContext, ReplicaId};

/// Each replica's value matches the specification for its past.
pub(super) fn explained() -> Invariant<Replication> {
    Invariant::node(
        "explained",
        "A replica's value is what the type's specification prescribes for the updates that it has \
         seen.",
        |protocol: &Replication, me, node| {
            let copy = &node.state.copy;
            let actual = copy.value.value();
            let expected = copy.past.meaning(protocol.kind);
            if actual == expected {
                return Ok(());
            }
            let past = &copy.past;
            violated(format!(
                "{me} reads {actual}, but the updates it has seen {past} give {expected}"
            ))
        },
    )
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
    Invariant::history(
        "remembers",
        "A replica with a disk has every update that it had before.",
        BTreeMap::<NodeId, DotContext>::new(),
        |known, observed| {
            let (node, state) = match observed {
                Observed::Input { node, state, .. }
                | Observed::Event { node, state, .. }
                | Observed::Restart { node, state, .. } => (*node, state),
                // A crashed replica shows no value and keeps its updates.
                Observed::Crash { .. } => return Ok(()),
            };
            let now = state.copy.past.seen();
            let before = known.insert(node, now.clone()).unwrap_or_default();
            if now.includes(&before) {
                return Ok(());
            }
            let now = if now.dots().next().is_some() { now.to_string() } else { "nothing".into() };
            violated(format!("{node} had seen {before}, and has seen {now} now"))
        },
    )
}

/// Replicas that have seen the same updates are equal.
pub(super) fn converged() -> Invariant<Replication> {
    Invariant::nodes(
        "converged",
        "Replicas that have seen the same updates have equal states.",
        |_, nodes| {
            for (other, second) in nodes.iter().enumerate() {
                for (one, first) in nodes[..other].iter().enumerate() {
                    let (first, second) = (&first.state.copy, &second.state.copy);
                    if first.past == second.past && !first.value.is_equal_to(&second.value) {
                        return violated(format!(
                            "{} and {} have seen the same updates, but their states differ \
                             (they read {} and {})",
                            NodeId::at(one),
                            NodeId::at(other),
                            first.value.value(),
                            second.value.value()
                        ));
                    }
                }
            }
            Ok(())
        },
    )
}

/// Merging is a join on all states that the replicas have.
pub(super) fn merge_laws() -> Invariant<Replication> {
    Invariant::nodes(
        "merge-laws",
        "Merging replica states is idempotent, commutative, associative and monotone.",
        |protocol: &Replication, nodes| {
            // Give all states the same replica id, which does not affect their content.
            let common_id = ReplicaId::new(0);
            let states: Vec<AnyCrdt> =
                nodes.iter().map(|node| node.state.copy.value.fork(common_id)).collect();
            let with_each = |a| states.iter().map(|b| merged(protocol.bug, a, b)).collect();
            let pairs: Vec<Vec<AnyCrdt>> = states.iter().map(with_each).collect();
            for (i, a) in states.iter().enumerate() {
                check_law("idempotent", [&pairs[i][i], a], &|| {
                    [format!("merge(n{i}, n{i})"), format!("n{i}")]
                })?;
                for (j, b) in states.iter().enumerate() {
                    let both = &pairs[i][j];
                    let name = || format!("merge(n{i}, n{j})");
                    check_law("commutative", [both, &pairs[j][i]], &|| {
                        [name(), format!("merge(n{j}, n{i})")]
                    })?;
                    check_law("monotone", [both, &merged(protocol.bug, both, b)], &|| {
                        [name(), format!("merge({}, n{j})", name())]
                    })?;
                    for (k, (c, right)) in states.iter().zip(&pairs[j]).enumerate() {
                        let sides =
                            [&merged(protocol.bug, both, c), &merged(protocol.bug, a, right)];
                        check_law("associative", sides, &|| {
                            [
                                format!("merge({}, n{k})", name()),
                                format!("merge(n{i}, merge(n{j}, n{k}))"),
                            ]
                        })?;
                    }
                }
            }
            Ok(())
        },
    )
    // The check takes dozens of merges, and most steps change no value.
    .incremental_with(|checked: &mut Vec<AnyCrdt>, _, nodes, _| {
        let values = nodes.iter().map(|node| &node.state.copy.value);
        let are_same = values.clone().eq(checked.iter());
        if !are_same {
            *checked = values.cloned().collect();
        }
        are_same
    })
}

fn merged(bug: Option<Bug>, a: &AnyCrdt, b: &AnyCrdt) -> AnyCrdt {
    let mut both = a.clone();
    bug_effects::merge(bug, &mut both, b);
    both
}

/// Compares the two sides of a law. `names` writes them as expressions.
fn check_law(
    law: &str,
    [one, other]: [&AnyCrdt; 2],
    names: &dyn Fn() -> [String; 2],
) -> InvariantResult {
    if one == other {
        return Ok(());
    }

    let ([left, right], one, other) = (names(), one.value(), other.value());
    violated(format!(
        "merging is not {law}: {left} and {right} differ (they read {one} and {other})"
    ))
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
    let name = "heals";
    let description = "Without further faults, all live replicas eventually have all updates of \
                       all of them, and are equal.";
    match replicas {
        2 => Invariant::recovers(name, description, RecoveryConfig::default(), check_in_sync)
            .despite_loss(),
        _ => Invariant::converges(name, description, 10.s(), check_in_sync),
    }
}

/// Checks that all live replicas have seen the same updates and are equal.
fn check_in_sync(_: &Replication, nodes: &Nodes<Replication>) -> InvariantResult {
    let mut live = nodes.iter().enumerate().filter(|(_, node)| node.up);
    let Some((one, first)) = live.next() else { return Ok(()) };
    let first = &first.state.copy;
    live.try_for_each(|(other, second)| {
        let second = &second.state.copy;
        if first.past == second.past && first.value.is_equal_to(&second.value) {
            return Ok(());
        }
        let (one, other) = (NodeId::at(one), NodeId::at(other));
        violated(format!(
            "{one} and {other} differ after the updates {} and {}",
            first.past, second.past
        ))
    })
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
