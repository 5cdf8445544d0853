//! The invariants and goals of the group.

use std::collections::BTreeSet;

use splitbrain::invariants::Monotonic;
use splitbrain::{
    Goal, Invariant, InvariantResult, NodeId, Nodes, Observed, RecoveryConfig, Span, Units,
    violated,
};

use super::{Event, Standing, State, Swim};
use crate::parts::membership::{Incarnation, Record, Status};

/// An observer and the member that it has a record of.
type View = (NodeId, NodeId);

/// Returns all invariants. Accuracy is checked only under the timing assumption.
pub fn all(assumes_timing: bool) -> Vec<Invariant<Swim>> {
    of_news().into_iter().chain(of_views(assumes_timing, views_converge(60.s()))).collect()
}

/// Returns the invariants on how records change. A group without news does not exercise them.
pub(super) fn of_news() -> [Invariant<Swim>; 2] {
    [death_undone_by_next(), records_monotonic()]
}

/// Returns the other invariants, with `convergence` as that of convergence.
pub(super) fn of_views(assumes_timing: bool, convergence: Invariant<Swim>) -> Vec<Invariant<Swim>> {
    let accuracy = assumes_timing.then(no_false_death);
    [own_incarnation(), convergence].into_iter().chain(accuracy).collect()
}

/// A dead member is revived only by a higher incarnation.
pub(super) fn death_undone_by_next() -> Invariant<Swim> {
    Invariant::history(
        "death-undone-by-next",
        "A node that knows a member to be dead in one incarnation considers it alive only in a \
         higher one.",
        Monotonic::<View, Incarnation>::new(),
        |deaths, observed| match *observed {
            Observed::Event { node, event: Event::News(subject, record), state } => {
                let view = (node, *subject);
                let dead = record.status == Status::Dead;
                if dead && deaths.last(&view).is_none_or(|last| *last < record.incarnation) {
                    deaths.observe(view, record.incarnation)?;
                }
                check_revival(deaths, view, state.knows(*subject))
            }
            // A node that restarts, leaves or joins has an empty membership list.
            Observed::Restart { node, state, .. } | Observed::Input { node, state, .. } => {
                forget(deaths, node, state);
                Ok(())
            }
            _ => Ok(()),
        },
    )
}

/// Checks that a record overrides a known death only with a higher incarnation.
fn check_revival(
    deaths: &mut Monotonic<View, Incarnation>,
    view: View,
    known: Option<Record>,
) -> InvariantResult {
    let (Some(&death), Some(known)) = (deaths.last(&view), known) else { return Ok(()) };
    if known.incarnation > death {
        deaths.forget(&view);
    } else if !known.is_gone() {
        let (node, subject) = view;
        return violated(format!(
            "{node} has heard of {subject}'s death in incarnation {death} and knows it as {known} now"
        ));
    }
    Ok(())
}

/// A record is never replaced by an older one.
pub(super) fn records_monotonic() -> Invariant<Swim> {
    Invariant::history(
        "records-rise",
        "A node's record of a member is never replaced by an older incarnation, or by a better \
         status in the same incarnation.",
        Monotonic::<View, Record>::new(),
        |records, observed| match *observed {
            Observed::Event { node, event: Event::News(subject, _), state } => {
                let Some(known) = state.knows(*subject) else { return Ok(()) };
                let before = records.last(&(node, *subject)).copied();
                records.observe((node, *subject), known).or_else(|_| {
                    let before = before.map_or(String::new(), |before| before.to_string());
                    violated(format!("{node} knew {subject} as {before}, and then as {known}"))
                })
            }
            Observed::Restart { node, state, .. } | Observed::Input { node, state, .. } => {
                forget(records, node, state);
                Ok(())
            }
            _ => Ok(()),
        },
    )
}

/// Forgets the monitor's records of the members that `node` no longer knows.
fn forget<V: Ord + Clone + std::hash::Hash + std::fmt::Debug + Send + Sync + 'static>(
    monitor: &mut Monotonic<View, V>,
    node: NodeId,
    state: &State,
) {
    for (subject, known) in (0..).map(NodeId).zip(&state.members) {
        if known.is_none() {
            monitor.forget(&(node, subject));
        }
    }
}

/// Only a member increments its own incarnation.
pub(super) fn own_incarnation() -> Invariant<Swim> {
    Invariant::<Swim>::nodes(
        "own-incarnation",
        "No node knows a higher incarnation of a member than the member itself: only the member \
         increments it, and it never decreases.",
        |_, nodes| {
            for (node, subject, known) in views(nodes) {
                let own = nodes[subject.index()].state.incarnation;
                if known.incarnation > own {
                    return violated(format!(
                        "{node} knows {subject} as {known}, but it is in {own} only"
                    ));
                }
            }
            Ok(())
        },
    )
    .incremental(|_, nodes, changed| {
        let mine = &nodes[changed.index()].state;
        let known_too_high = |observer: &State, subject: NodeId, own: &State| {
            observer.knows(subject).is_some_and(|known| known.incarnation > own.incarnation)
        };
        !nodes.iter().enumerate().any(|(other, node)| {
            known_too_high(mine, NodeId::at(other), &node.state)
                || known_too_high(&node.state, changed, mine)
        })
    })
}

/// Convergence takes each node's word for whether it is a member, so that needs its own check.
pub(super) fn membership_survives() -> Invariant<Swim> {
    Invariant::<Swim>::history(
        "membership-survives",
        "A node is a member after a restart exactly if it was one when it crashed.",
        BTreeSet::<NodeId>::new(),
        |crashed_members, observed| match *observed {
            Observed::Crash { node, state } if state.is_member() => {
                crashed_members.insert(node);
                Ok(())
            }
            Observed::Restart { node, state, .. } => {
                match (crashed_members.remove(&node), state.is_member()) {
                    (true, false) => violated(format!("{node} has left the group by restarting")),
                    (false, true) => violated(format!("{node} has joined the group by restarting")),
                    _ => Ok(()),
                }
            }
            _ => Ok(()),
        },
    )
}

/// Accuracy, under the timing assumption.
pub(super) fn no_false_death() -> Invariant<Swim> {
    Invariant::nodes("no-false-death", "No member that is up is declared dead.", |_, nodes| {
        let wrong = views(nodes)
            .find(|(_, subject, known)| known.status == Status::Dead && is_member(nodes, *subject));
        match wrong {
            Some((node, subject, known)) => {
                violated(format!("{node} knows {subject} as {known}; it is up"))
            }
            None => Ok(()),
        }
    })
}

/// Completeness and accuracy, after faults stop.
pub(super) fn views_converge(within: Span) -> Invariant<Swim> {
    Invariant::converges(
        "views-converge",
        "After faults stop, each member eventually considers exactly the live members alive.",
        within,
        |_, nodes| check_views(nodes),
    )
}

/// Convergence on every schedule, for small groups. Large ones need more timeouts than the check
/// allows.
pub(super) fn views_converge_always() -> Invariant<Swim> {
    let Invariant { name, sentence: description, .. } = views_converge(Span::ZERO);
    Invariant::recovers(name, description, RecoveryConfig::default(), |_, nodes| check_views(nodes))
}

/// Checks that each running member considers exactly the running members alive.
fn check_views(nodes: &Nodes<Swim>) -> InvariantResult {
    for node in members(nodes) {
        for subject in (0..nodes.len()).map(NodeId::at).filter(|subject| *subject != node) {
            let known = nodes[node.index()].state.knows(subject);
            let alive = known.is_some_and(|known| known.status == Status::Alive);
            let gone = known.is_none_or(Record::is_gone);
            let status = known.map_or("unknown".to_string(), |known| known.to_string());
            match is_member(nodes, subject) {
                true if !alive => {
                    return violated(format!("{subject} is up, and {status} to {node}"));
                }
                false if !gone => {
                    return violated(format!("{subject} is not there, and {status} to {node}"));
                }
                true | false => {}
            }
        }
    }
    Ok(())
}

/// All members detect a crash.
pub(super) fn crash_confirmed() -> Goal<Swim> {
    Goal::nodes(
        "crash-confirmed",
        "A member is down, and all others know it to be dead.",
        |_, nodes| {
            nodes.iter().enumerate().any(|(index, node)| {
                let dead = |other: NodeId| {
                    let known = nodes[other.index()].state.knows(NodeId::at(index));
                    known.is_some_and(|known| known.status == Status::Dead)
                };
                !node.up && is_unanimous(nodes, dead)
            })
        },
    )
}

/// A suspicion is refuted.
pub(super) fn refutation_received() -> Goal<Swim> {
    Goal::event(
        "refutation-heard",
        "A suspected member refutes the suspicion, and the refutation is received.",
        |event| {
            matches!(event, Event::News(_, record)
                if record.status == Status::Alive && record.incarnation > Incarnation(1))
        },
    )
}

/// An indirect probe succeeds.
pub(super) fn acked_through_relay() -> Goal<Swim> {
    Goal::nodes(
        "acked-through-relay",
        "n0 has probed n1 across a broken link, and learned through a relay that it is alive.",
        |_, nodes| {
            let state = &nodes[0].state;
            let alive = state.knows(NodeId(1)) == Some(Record::alive(Incarnation(1)));
            state.probe.target > NodeId(1) && alive
        },
    )
}

/// The views recover after a refutation or a rejoin.
pub(super) fn all_alive_again() -> Goal<Swim> {
    Goal::nodes(
        "all-alive-again",
        "A member has refuted a suspicion or rejoined, and all members consider each other alive.",
        |_, nodes| {
            let refuted = nodes.iter().any(|node| node.state.incarnation > Incarnation(1));
            refuted && members(nodes).count() == nodes.len() && check_views(nodes).is_ok()
        },
    )
}

/// A join completes, in a scenario in which nobody is suspected.
pub(super) fn welcomed() -> Goal<Swim> {
    Goal::<Swim>::node("welcomed", "A node is a full member in a later incarnation.", |node| {
        node.state.standing == Standing::Inside && node.state.incarnation > Incarnation(1)
    })
}

/// All members learn of a departure.
pub(super) fn departure_known() -> Goal<Swim> {
    Goal::nodes("departure-known", "A member has left, and all others know.", |_, nodes| {
        (0..nodes.len()).map(NodeId::at).any(|subject| {
            let left = |node: NodeId| {
                let known = nodes[node.index()].state.knows(subject);
                known.is_some_and(|known| known.status == Status::Left)
            };
            nodes[subject.index()].up && !is_member(nodes, subject) && is_unanimous(nodes, left)
        })
    })
}

/// All views are accurate.
pub(super) fn views_accurate() -> Goal<Swim> {
    Goal::nodes("views-true", "Each member knows exactly who is there.", |_, nodes| {
        check_views(nodes).is_ok()
    })
}

/// Returns whether a node is up and a member.
fn is_member(nodes: &Nodes<Swim>, id: NodeId) -> bool {
    let node = &nodes[id.index()];
    node.up && node.state.is_member()
}

/// Returns the members that are up.
fn members(nodes: &Nodes<Swim>) -> impl Iterator<Item = NodeId> {
    (0..nodes.len()).map(NodeId::at).filter(|node| is_member(nodes, *node))
}

/// Returns whether at least one member is up, and `holds` is true of all that are.
fn is_unanimous(nodes: &Nodes<Swim>, holds: impl Fn(NodeId) -> bool) -> bool {
    members(nodes).next().is_some() && members(nodes).all(holds)
}

/// Returns the records of all running members: the observer, the subject and the record.
fn views(nodes: &Nodes<Swim>) -> impl Iterator<Item = (NodeId, NodeId, Record)> {
    members(nodes).flat_map(|node| {
        let known = (0..).map(NodeId).zip(&nodes[node.index()].state.members);
        known.filter_map(move |(subject, member)| Some((node, subject, member.as_ref()?.record)))
    })
}
