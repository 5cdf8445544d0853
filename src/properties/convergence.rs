//! Convergence of replicated data types, with the laws of merging.
//!
//! Each replica keeps, beside a value, the [`Updates`] that the value reflects. They are a history
//! variable: messages carry them with the value, and no handler decides anything by them. Implement
//! [`Convergence`] for the protocol, and add [`invariants`] to its scenario. A state-based type also
//! needs [`merge_laws`], and a durable replica [`remembers`]. `examples/starters/crdt.rs` is a
//! complete protocol.
//!
//! Two different updates must never be equal. If a restart can erase updates, identify each by a number in
//! its input, because a replica that has forgotten its past would count from the start again.
//!
//! ```
//! use std::collections::BTreeSet;
//!
//! use splitbrain::properties::convergence::{self, Convergence};
//! use splitbrain::*;
//!
//! /// A replica has the greatest number that was written, and all those that it has seen.
//! #[data(Saved)]
//! struct Greatest;
//! type Replica = (u8, BTreeSet<u8>);
//! # impl Protocol for Greatest {
//! #     type State = Replica;
//! #     type Message = Replica;
//! #     type Timer = Nothing;
//! #     type Input = Nothing;
//! #     type Event = Nothing;
//! #     fn start(&self, out: &mut Outbox<Self>) -> Replica {
//! #         let replica = (out.me().0, BTreeSet::from([out.me().0]));
//! #         out.broadcast(replica.clone());
//! #         replica
//! #     }
//! #     fn on_message(&self, me: &mut Replica, _: NodeId, other: Replica, _: &mut Outbox<Self>) {
//! #         me.0 = me.0.max(other.0);
//! #         me.1.extend(other.1);
//! #     }
//! # }
//!
//! impl Convergence for Greatest {
//!     type Key = ();
//!     type Value = u8;
//!     type Updates = BTreeSet<u8>;
//!     type Reading = u8;
//!
//!     fn objects(replica: &Replica) -> impl Iterator<Item = ((), &u8, &BTreeSet<u8>)> {
//!         [((), &replica.0, &replica.1)].into_iter()
//!     }
//!
//!     fn read(value: &u8) -> u8 {
//!         *value
//!     }
//!
//!     fn specification(&self, _: &(), written: &BTreeSet<u8>) -> u8 {
//!         written.last().copied().unwrap_or(0)
//!     }
//! }
//!
//! let scenario = Scenario::new("greatest", Greatest, 2)
//!     .with_invariants(convergence::invariants())
//!     .invariant(convergence::remembers(|replica: &Replica| replica.1.clone()));
//!
//! let greater = convergence::merge_laws::<Greatest>(|_, mine, theirs| *mine = *theirs.max(mine));
//! scenario.clone().invariant(greater).explore().assert_holds();
//! let later = convergence::merge_laws::<Greatest>(|_, mine, theirs| *mine = *theirs);
//! scenario.invariant(later).explore().assert_violates("merge-laws");
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use splitbrain_invariants::ErrorKind;

use crate::scenario::missed::Subject;
use crate::scenario::tracker::{Cause, Change, Sign, Tracker};
use crate::util::changes::difference;
use crate::{
    Data, Invariant, InvariantError, InvariantResult, NodeId, Nodes, Protocol, RecoveryConfig,
    Span, violated,
};

/// A protocol in which every node is a replica of one object, or of one for each key.
///
/// For an example, see the [module](self).
pub trait Convergence: Protocol {
    /// Identifies an object, or is `()` if there is only one.
    type Key: Data;
    /// A replica's state of an object, including the metadata for merging.
    type Value: Data;
    /// The updates that a value reflects.
    type Updates: Updates;
    /// What a client reads from a value.
    type Reading: PartialEq + Debug;

    /// Whether replicas with the same updates must also have [equivalent](Self::are_equivalent) values,
    /// and not only equal readings. That finds wrong metadata before a client can see it, but rejects a correct type
    /// that collects tombstones.
    const COMPARES_METADATA: bool = false;

    /// Returns the objects of a replica, in the order of their keys. Keep the updates of a deleted one.
    fn objects(
        state: &Self::State,
    ) -> impl Iterator<Item = (Self::Key, &Self::Value, &Self::Updates)>;

    /// Reads a value.
    fn read(value: &Self::Value) -> Self::Reading;

    /// Returns what a replica must read under `key` after exactly these updates.
    fn specification(&self, key: &Self::Key, updates: &Self::Updates) -> Self::Reading;

    /// Returns a value without the parts that may differ between replicas with the same updates, such as
    /// the id of its replica or a tombstone that can be collected. Only [`merge_laws`] and
    /// [`COMPARES_METADATA`](Self::COMPARES_METADATA) need it.
    fn normalized(value: &Self::Value) -> Self::Value {
        value.clone()
    }

    /// Returns whether two values are equal once they are [normalized](Self::normalized). Override
    /// it only for speed.
    fn are_equivalent(one: &Self::Value, other: &Self::Value) -> bool {
        one == other || Self::normalized(one) == Self::normalized(other)
    }

    /// Formats a reading for the reason of a violation. The default is its `Debug` output.
    fn describe_reading(reading: &Self::Reading) -> String {
        format!("{reading:?}")
    }

    /// Checks that two replicas have the same updates of each object, and that its values agree.
    /// Override it if the protocol has a summary that gives a shorter reason, such as a digest.
    ///
    /// # Errors
    /// If the replicas differ.
    fn check_in_sync(replicas: [(NodeId, &Self::State); 2]) -> InvariantResult {
        let [(one, first), (other, second)] = replicas;
        let mut mine = updated::<Self>(first).peekable();
        let mut theirs = updated::<Self>(second).peekable();
        loop {
            let keys = [mine.peek(), theirs.peek()].into_iter().flatten().map(|it| &it.0);
            let Some(key) = keys.min().cloned() else { return Ok(()) };

            let objects = [mine.next_if(|it| it.0 == key), theirs.next_if(|it| it.0 == key)];
            let difference = match objects {
                [Some(a), Some(b)] if a.2 == b.2 && agree::<Self>(a.1, b.1) => continue,
                [Some(a), Some(b)] if a.2 == b.2 => {
                    format!("after the same updates, {}", describe_values::<Self>(a.1, b.1))
                }
                _ => {
                    let none = Self::Updates::default();
                    match objects.each_ref().map(|it| it.as_ref().map_or(&none, |it| it.2)) {
                        [a, b] if !b.includes(a) => {
                            format!("{other} lacks {}", b.describe_missing(a))
                        }
                        [a, b] if !a.includes(b) => {
                            format!("{one} lacks {}", a.describe_missing(b))
                        }
                        [a, b] => difference(a, b),
                    }
                }
            };
            let place = of_key("under", &key);
            return violated(format!("{one} and {other} differ{place}: {difference}"));
        }
    }
}

/// Returns the objects of a replica that have any update.
fn updated<P: Convergence>(
    state: &P::State,
) -> impl Iterator<Item = (P::Key, &P::Value, &P::Updates)> {
    let none = P::Updates::default();
    P::objects(state).filter(move |(.., updates)| **updates != none)
}

/// Returns whether replicas with the same updates may have these values.
fn agree<P: Convergence>(one: &P::Value, other: &P::Value) -> bool {
    if P::COMPARES_METADATA {
        P::are_equivalent(one, other)
    } else {
        one == other || P::read(one) == P::read(other)
    }
}

/// A set of updates, such as a `BTreeSet` of them or a version vector. The default is empty.
pub trait Updates: Data + Default {
    /// Returns whether this set has every update of `other`.
    fn includes(&self, other: &Self) -> bool;

    /// Formats the set for the reason of a violation. The default is its `Debug` output.
    fn describe(&self) -> String {
        format!("{self:?}")
    }

    /// Formats the updates of `all` that this set lacks. The default shows both sets.
    fn describe_missing(&self, all: &Self) -> String {
        let own = if Self::default().includes(self) { "nothing".into() } else { self.describe() };
        format!("updates of {} (it has {own})", all.describe())
    }

    /// Returns whether this set has an update of `erased` that `before` lacks. It includes `before`, and `before`
    /// does not include `erased`.
    ///
    /// The default can only compare whole sets. So it misses an update if each of `self` and `erased` has
    /// one that the other lacks. Override it if a restart can erase updates.
    fn regains(&self, before: &Self, erased: &Self) -> bool {
        !before.includes(self) && (erased.includes(self) || self.includes(erased))
    }
}

impl<U: Data> Updates for BTreeSet<U> {
    fn includes(&self, other: &Self) -> bool {
        self.is_superset(other)
    }

    fn describe_missing(&self, all: &Self) -> String {
        format!("{:?}", BTreeSet::from_iter(all.difference(self)))
    }

    fn regains(&self, before: &Self, erased: &Self) -> bool {
        self.difference(before).any(|update| erased.contains(update))
    }
}

/// Returns [`explained`], [`converged`], [`heals`] and [`no_update_lost`].
///
/// Together they are the *strong eventual consistency* of *Conflict-free Replicated Data Types* (Shapiro et
/// al., 2011), for a type with a specification. A check in which no two replicas ever have different updates is vacuous.
///
/// For an example, see the [module](self).
pub fn invariants<P: Convergence>() -> [Invariant<P>; 4] {
    [explained(), converged(), heals(), no_update_lost()]
}

/// Returns `explained`: each value reads as the [specification](Convergence::specification)
/// prescribes. Without it, replicas could agree on a wrong value.
///
/// A counter that has seen two increments and reads 1 violates it. The source is *Replicated Data Types:
/// Specification, Verification, Optimality* (Burckhardt et al., 2014).
pub fn explained<P: Convergence>() -> Invariant<P> {
    Invariant::<P>::node(
        "explained",
        "A replica's value is what the type's specification prescribes for the updates that it has \
         seen.",
        |protocol, me, node| {
            for (key, value, updates) in P::objects(&node.state) {
                let (actual, expected) = (P::read(value), protocol.specification(&key, updates));
                if actual != expected {
                    return violated(format!(
                        "{me} reads {}{}, but the updates it has seen {} give {}",
                        P::describe_reading(&actual),
                        of_key("under", &key),
                        updates.describe(),
                        P::describe_reading(&expected)
                    ));
                }
            }
            Ok(())
        },
    )
}

/// Returns `converged`: replicas that have seen the same updates read the same. With
/// [`COMPARES_METADATA`](Convergence::COMPARES_METADATA), they have equivalent values.
///
/// Two registers violate it if each keeps the write that has arrived last. It is the *strong convergence* of
/// [Shapiro et al.](invariants)
pub fn converged<P: Convergence>() -> Invariant<P> {
    Invariant::<P>::nodes(
        "converged",
        if P::COMPARES_METADATA {
            "Replicas that have seen the same updates have equal states."
        } else {
            "Replicas that have seen the same updates read the same."
        },
        |_, nodes| {
            for (other, second) in nodes.iter().enumerate() {
                for (one, first) in nodes[..other].iter().enumerate() {
                    let ids = [one, other].map(NodeId::at);
                    check_converged::<P>(ids, &first.state, &second.state)?;
                }
            }
            Ok(())
        },
    )
}

fn check_converged<P: Convergence>(
    [one, other]: [NodeId; 2],
    first: &P::State,
    second: &P::State,
) -> InvariantResult {
    for (key, mine, my_updates) in P::objects(first) {
        let Some((theirs, their_updates)) = object::<P>(second, &key) else { continue };
        if my_updates == their_updates && !agree::<P>(mine, theirs) {
            return violated(format!(
                "{one} and {other} have seen the same updates{}, but their states differ ({})",
                of_key("of", &key),
                describe_values::<P>(mine, theirs)
            ));
        }
    }
    Ok(())
}

const HEALS: &str = "Without further faults, all live replicas eventually have all updates of all of \
                     them, and are equal.";

/// Returns `heals`: after faults stop, the running replicas come to have the same updates on every schedule.
///
/// A replica violates it if it sends an update only once, and that message is dropped. With [`no_update_lost`],
/// it is the *eventual delivery* of [Shapiro et al.](invariants)
///
/// Add [`despite_loss`](Invariant::despite_loss) or a budget of drops to check retransmission.
pub fn heals<P: Convergence>() -> Invariant<P> {
    Invariant::recovers("heals", HEALS, RecoveryConfig::default(), check_all_in_sync)
}

/// Like [`heals`], but on [one schedule](Invariant::converges), with a deadline. Use it if replicas
/// choose their peers at random, because some schedule then always leaves one out.
pub fn heals_within<P: Convergence>(deadline: Span) -> Invariant<P> {
    Invariant::converges("heals", HEALS, deadline, check_all_in_sync)
}

fn check_all_in_sync<P: Convergence>(_: &P, nodes: &Nodes<P>) -> InvariantResult {
    let running = nodes.iter().enumerate().filter(|(_, node)| node.up);
    let mut replicas = running.map(|(index, node)| (NodeId::at(index), &node.state));
    let Some(first) = replicas.next() else { return Ok(()) };
    replicas.try_for_each(|second| P::check_in_sync([first, second]))
}

/// The updates of each object of a replica that has any.
type ByKey<P> = Vec<(<P as Convergence>::Key, <P as Convergence>::Updates)>;

/// The monitor of `no-update-lost`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Losses<K, U> {
    has_several_replicas: bool,
    /// What each replica had of an object before a restart, as long as it lacks any of that.
    erased: BTreeSet<(NodeId, K, U)>,
}

/// Returns `no-update-lost`: a running replica keeps every update that it has seen. [`remembers`] also covers restarts.
///
/// A replica violates it if it replaces its state with a newer one, instead of merging them. In [Shapiro et
/// al.](invariants), a replica's *causal history* only grows.
///
/// If an input gives a replica an update that its restart has erased, two updates may count as one. The
/// check is then inconclusive. Identify each update by a number in its input. Do that also if a message or a
/// timeout creates the update, although this rule cannot distinguish such an update from an old one that returns.
pub fn no_update_lost<P: Convergence>() -> Invariant<P> {
    let view = |state: &P::State| -> ByKey<P> {
        updated::<P>(state).map(|(key, _, updates)| (key, updates.clone())).collect()
    };
    let tracker = Tracker::new(Losses { has_several_replicas: false, erased: BTreeSet::new() })
        .on_change(view, record_losses::<P>)
        // If one of several replicas changes, it differs from the others either before or after.
        .about(Subject::DifferentUpdates, Sign::Change(|losses| losses.has_several_replicas));
    let description = "A running replica keeps every update that it has seen.";
    Invariant::tracking("no-update-lost", description, tracker)
}

fn record_losses<P: Convergence>(
    Losses { has_several_replicas, erased }: &mut Losses<P::Key, P::Updates>,
    Change { node, before, after, cause }: Change<'_, ByKey<P>>,
) -> InvariantResult {
    let Some(before) = before else {
        *has_several_replicas |= node != NodeId(0);
        return Ok(());
    };
    let none = P::Updates::default();
    let of = |key: &P::Key| {
        [before, after].map(|all| all.iter().find(|it| it.0 == *key).map_or(&none, |it| &it.1))
    };

    for (key, had) in before {
        let [_, has] = of(key);
        if has == had || has.includes(had) {
            continue;
        }
        if !matches!(cause, Cause::Crash | Cause::Restart { .. }) {
            let (lost, place) = (has.describe_missing(had), of_key("under", key));
            return violated(format!("{node} loses {lost}{place}"));
        }
        erased.insert((node, key.clone(), had.clone()));
    }

    for (_, key, lost) in erased.iter().filter(|it| cause == Cause::Input && it.0 == node) {
        let [had, has] = of(key);
        if has.regains(had, lost) {
            let (new, place) = (had.describe_missing(has), of_key("under", key));
            let reason = format!(
                "an input gives {node} {new}{place}, which it also had before its restart, so two updates \
                 could count as one: number the inputs, send each only once, and put its number into its update"
            );
            return Err(InvariantError::new(reason).with_kind(ErrorKind::Ambiguous));
        }
    }
    erased.retain(|(replica, key, lost)| *replica != node || !of(key)[1].includes(lost));
    Ok(())
}

/// Returns `remembers`: no replica loses an update that it has `seen`, even in a restart.
///
/// A replica violates it if it merges an update, and restarts from a disk without it. [Shapiro et
/// al.](invariants) assume that a replica recovers with its memory intact.
///
/// For an example, see the [module](self).
pub fn remembers<P: Protocol, U: Updates>(
    seen: impl Fn(&P::State) -> U + Send + Sync + 'static,
) -> Invariant<P> {
    let tracker = Tracker::new(()).on_change(seen, |(), change| match change.before {
        Some(before) if !change.after.includes(before) => {
            violated(format!("{} loses {}", change.node, change.after.describe_missing(before)))
        }
        _ => Ok(()),
    });
    let description = "A replica with a disk has every update that it had before.";
    Invariant::tracking("remembers", description, tracker)
}

/// Returns `merge-laws`: `merge` is idempotent, commutative, associative and monotone on the values
/// that the replicas have in each state. It merges its last argument into the one before.
///
/// A `merge` that takes the other value violates it. The laws make the values a semilattice, as
/// [Shapiro et al.](invariants) require. So neither the order of messages nor duplicates matter, even beyond the scenario's bounds.
///
/// Associativity is checked for three different values only with three replicas. With `n` different
/// values, a state takes about 2n³ merges.
///
/// For an example, see the [module](self).
pub fn merge_laws<P: Convergence>(
    merge: impl Fn(&P, &mut P::Value, &P::Value) + Send + Sync + 'static,
) -> Invariant<P> {
    Invariant::<P>::nodes_capturing(
        "merge-laws",
        "Merging replica states is idempotent, commutative, associative and monotone.",
        move |protocol, nodes| {
            let merged = |a: &P::Value, b: &P::Value| {
                let mut both = a.clone();
                merge(protocol, &mut both, b);
                both
            };

            let mut by_key = BTreeMap::<P::Key, Vec<(NodeId, P::Value)>>::new();
            for (index, node) in nodes.iter().enumerate() {
                for (key, value, _) in P::objects(&node.state) {
                    // The check is cubic, and in a large cluster most replicas have equal values.
                    let (values, value) = (by_key.entry(key).or_default(), P::normalized(value));
                    if values.iter().all(|(_, other)| *other != value) {
                        values.push((NodeId::at(index), value));
                    }
                }
            }
            by_key.iter().try_for_each(|(key, values)| check_laws::<P>(key, values, &merged))
        },
    )
    // The check takes dozens of merges, and most steps change no value.
    .incremental_with(|checked: &mut Vec<Vec<(P::Key, P::Value)>>, _, nodes, _| {
        let mut are_same = checked.len() == nodes.len();
        checked.resize(nodes.len(), Vec::new());
        for (before, node) in checked.iter_mut().zip(nodes) {
            let values = || P::objects(&node.state).map(|(key, value, _)| (key, value));
            if !values().eq(before.iter().map(|(key, value)| (key.clone(), value))) {
                *before = values().map(|(key, value)| (key, value.clone())).collect();
                are_same = false;
            }
        }
        are_same
    })
}

/// Checks the laws on all pairs and triples of the replicas' values of one object.
fn check_laws<P: Convergence>(
    key: &P::Key,
    values: &[(NodeId, P::Value)],
    merged: &impl Fn(&P::Value, &P::Value) -> P::Value,
) -> InvariantResult {
    // `sides` writes the two sides of the law as expressions.
    let check = |law: &str, one: &P::Value, other: &P::Value, sides: &dyn Fn() -> String| {
        if P::are_equivalent(one, other) {
            return Ok(());
        }
        let (place, readings) = (of_key("under", key), describe_values::<P>(one, other));
        violated(format!("merging is not {law}{place}: {} differ ({readings})", sides()))
    };

    let with_each = |(_, a): &(_, _)| values.iter().map(|(_, b)| merged(a, b)).collect();
    let pairs: Vec<Vec<P::Value>> = values.iter().map(with_each).collect();

    for (i, (x, a)) in values.iter().enumerate() {
        check("idempotent", &pairs[i][i], a, &|| format!("merge({x}, {x}) and {x}"))?;
        for (j, (y, b)) in values.iter().enumerate() {
            let both = &pairs[i][j];
            check("commutative", both, &pairs[j][i], &|| {
                format!("merge({x}, {y}) and merge({y}, {x})")
            })?;
            check("monotone", both, &merged(both, b), &|| {
                format!("merge({x}, {y}) and merge(merge({x}, {y}), {y})")
            })?;
            for ((z, c), right) in values.iter().zip(&pairs[j]) {
                check("associative", &merged(both, c), &merged(a, right), &|| {
                    format!("merge(merge({x}, {y}), {z}) and merge({x}, merge({y}, {z}))")
                })?;
            }
        }
    }
    Ok(())
}

fn object<'a, P: Convergence>(
    state: &'a P::State,
    key: &P::Key,
) -> Option<(&'a P::Value, &'a P::Updates)> {
    let (_, value, updates) = P::objects(state).find(|(other, ..)| other == key)?;
    Some((value, updates))
}

/// Says how two values differ: by their readings, or else by their metadata.
fn describe_values<P: Convergence>(one: &P::Value, other: &P::Value) -> String {
    let readings = [one, other].map(P::read);
    let [first, second] = readings.each_ref().map(P::describe_reading);
    if readings[0] != readings[1] {
        return format!("they read {first} and {second}");
    }

    let difference = difference(&P::normalized(one), &P::normalized(other));
    format!("both read {first}, but `Convergence::normalized` keeps this difference: {difference}")
}

/// Names an object in a reason, unless the type of keys has only one value.
fn of_key<K: Debug>(preposition: &str, key: &K) -> String {
    if size_of::<K>() == 0 { String::new() } else { format!(" {preposition} the key {key:?}") }
}
