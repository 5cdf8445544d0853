//! Convergence of replicated data types, with the laws of merging.
//!
//! Each replica keeps, beside a value, the [`Updates`] that the value reflects. They are a history
//! variable: messages carry them with the value, and no handler decides anything by them. Implement
//! [`Convergence`] for the protocol, and add [`invariants`] to its scenario. A state-based type also
//! needs [`merge_laws`], and a durable replica [`remembers`]. `examples/starters/crdt.rs` is a
//! complete protocol.
//!
//! ```
//! use std::collections::BTreeSet;
//!
//! use splitbrain::properties::convergence::{self, Convergence};
//! use splitbrain::*;
//!
//! /// A replica has the greatest number that was written, and all those that it has seen. It emits
//! /// an event after each merge, so that `remembers` compares its states.
//! #[data(Saved)]
//! struct Greatest;
//! type Replica = (u8, BTreeSet<u8>);
//! # impl Protocol for Greatest {
//! #     type State = Replica;
//! #     type Message = Replica;
//! #     type Timer = Nothing;
//! #     type Input = Nothing;
//! #     type Event = ();
//! #     fn start(&self, out: &mut Outbox<Self>) -> Replica {
//! #         let replica = (out.me().0, BTreeSet::from([out.me().0]));
//! #         out.broadcast(replica.clone());
//! #         replica
//! #     }
//! #     fn on_message(&self, me: &mut Replica, _: NodeId, other: Replica, out: &mut Outbox<Self>) {
//! #         me.0 = me.0.max(other.0);
//! #         me.1.extend(other.1);
//! #         out.emit(());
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

use crate::{
    Data, Invariant, InvariantResult, NodeId, Nodes, Observed, Protocol, RecoveryConfig, Span,
    violated,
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

    /// Returns the objects of a replica, in the order of their keys.
    fn objects(
        state: &Self::State,
    ) -> impl Iterator<Item = (Self::Key, &Self::Value, &Self::Updates)>;

    /// Reads a value.
    fn read(value: &Self::Value) -> Self::Reading;

    /// Returns what a replica must read under `key` after exactly these updates.
    fn specification(&self, key: &Self::Key, updates: &Self::Updates) -> Self::Reading;

    /// Returns a value without what belongs to one replica. Override it if a value contains the id
    /// of its replica, which must not count as a difference.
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

    /// Checks that two replicas have the same objects, with the same updates and equivalent values.
    /// Override it if the protocol has a summary that gives a shorter reason, such as a digest.
    ///
    /// # Errors
    /// If the replicas differ.
    fn check_in_sync(replicas: [(NodeId, &Self::State); 2]) -> InvariantResult {
        let [(one, first), (other, second)] = replicas;
        let (mut mine, mut theirs) = (Self::objects(first), Self::objects(second));
        loop {
            let (key, updates) = match (mine.next(), theirs.next()) {
                (None, None) => return Ok(()),
                (Some(a), Some(b)) if a.0 == b.0 => {
                    if a.2 == b.2 && Self::are_equivalent(a.1, b.1) {
                        continue;
                    }
                    (a.0, [a.2, b.2])
                }
                (Some((key, ..)), next) if next.as_ref().is_none_or(|next| key < next.0) => {
                    return violated(format!("{other} lacks the key {key:?}, which {one} has"));
                }
                (_, next) => {
                    let (key, ..) = next.expect("the first replica has no smaller key");
                    return violated(format!("{one} lacks the key {key:?}, which {other} has"));
                }
            };
            let (place, [mine, theirs]) = (of_key("under", &key), updates.map(Updates::describe));
            return violated(format!(
                "{one} and {other} differ{place} after the updates {mine} and {theirs}"
            ));
        }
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
}

impl<U: Data> Updates for BTreeSet<U> {
    fn includes(&self, other: &Self) -> bool {
        self.is_superset(other)
    }
}

/// Returns [`explained`], [`converged`] and [`heals`].
///
/// For an example, see the [module](self).
pub fn invariants<P: Convergence>() -> [Invariant<P>; 3] {
    [explained(), converged(), heals()]
}

/// Returns `explained`: each value reads as the [specification](Convergence::specification)
/// prescribes. Without it, replicas could agree on a wrong value.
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

/// Returns `converged`: replicas that have seen the same updates have equivalent values.
///
/// This is the *strong convergence* of Shapiro et al., *Conflict-free Replicated Data Types* (2011).
pub fn converged<P: Convergence>() -> Invariant<P> {
    Invariant::<P>::nodes(
        "converged",
        "Replicas that have seen the same updates have equal states.",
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
        if my_updates == their_updates && !P::are_equivalent(mine, theirs) {
            return violated(format!(
                "{one} and {other} have seen the same updates{}, but their states differ ({})",
                of_key("of", &key),
                describe_readings::<P>(mine, theirs)
            ));
        }
    }
    Ok(())
}

const HEALS: &str = "Without further faults, all live replicas eventually have all updates of all of \
                     them, and are equal.";

/// Returns `heals`: after faults stop, the running replicas become equal on every schedule.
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

/// Returns `remembers`: no replica loses an update that it has `seen`, even in a crash.
///
/// It compares the states at inputs, events and restarts. To cover the updates that a replica
/// receives, emit an event when a message brings new ones.
///
/// For an example, see the [module](self).
pub fn remembers<P: Protocol, U: Updates>(
    seen: impl Fn(&P::State) -> U + Send + Sync + 'static,
) -> Invariant<P> {
    Invariant::<P>::history_capturing(
        "remembers",
        "A replica with a disk has every update that it had before.",
        BTreeMap::<NodeId, U>::new(),
        move |known, observed| {
            let (node, state) = match *observed {
                Observed::Input { node, state, .. }
                | Observed::Event { node, state, .. }
                | Observed::Restart { node, state, .. } => (node, state),
                // A crashed replica shows no value and keeps its updates.
                Observed::Crash { .. } => return Ok(()),
            };

            let before = known.insert(node, seen(state)).unwrap_or_default();
            let now = &known[&node];
            if now.includes(&before) {
                return Ok(());
            }

            let now = if U::default().includes(now) { "nothing".into() } else { now.describe() };
            violated(format!("{node} had seen {}, and has seen {now} now", before.describe()))
        },
    )
}

/// Returns `merge-laws`: `merge` is idempotent, commutative, associative and monotone on the values
/// that the replicas have in each state. It merges its last argument into the one before.
///
/// So neither the order of messages nor duplicates matter, even beyond the scenario's bounds.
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
        let (place, readings) = (of_key("under", key), describe_readings::<P>(one, other));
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

fn describe_readings<P: Convergence>(one: &P::Value, other: &P::Value) -> String {
    let [one, other] = [one, other].map(|value| P::describe_reading(&P::read(value)));
    format!("they read {one} and {other}")
}

/// Names an object in a reason, unless the type of keys has only one value.
fn of_key<K: Debug>(preposition: &str, key: &K) -> String {
    if size_of::<K>() == 0 { String::new() } else { format!(" {preposition} the key {key:?}") }
}
