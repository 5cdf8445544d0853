//! A state-based CRDT: an observed-remove set, replicated by gossip. Copy this file to `tests/`,
//! and change it.
//!
//! Each replica updates its own copy without coordination, and periodically sends it to the others,
//! which merge it. A removal affects only the additions that its replica has seen, so a concurrent
//! addition wins. There are no tombstones: an addition that a replica has seen, but does not have,
//! was removed.
//!
//! For another data type, replace `Operation`, `OrSet`, `specification`, the goals and the inputs.
//!
//! Not modelled: deltas, changes of membership, and replicas that lose their disks.
//!
//! Source: A. Bieniusa et al., *An Optimized Conflict-free Replicated Set* (2012).

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::play::{Label, StateView};
use splitbrain::properties::convergence::{self, Convergence};
use splitbrain::settings::TimerBound;
use splitbrain::testing::CheckOptions;
use splitbrain::*;

use Operation::{Add, Remove};

// The data type.

#[data(Copy, Saved)]
enum Operation {
    Add(char),
    Remove(char),
}

/// Identifies an addition: a replica, and the number of that replica's additions so far.
type Dot = (NodeId, u32);

#[data(Default, Saved)]
struct OrSet {
    /// The additions that have not been removed.
    entries: BTreeSet<(char, Dot)>,
    /// A version vector: how many additions of each replica the set has seen.
    seen: BTreeMap<NodeId, u32>,
}

impl OrSet {
    fn read(&self) -> BTreeSet<char> {
        self.entries.iter().map(|&(element, _)| element).collect()
    }

    fn apply(&mut self, me: NodeId, operation: Operation) {
        match operation {
            Operation::Add(element) => {
                let count = self.seen.entry(me).or_default();
                *count += 1;
                self.entries.insert((element, (me, *count)));
            }
            Operation::Remove(element) => self.entries.retain(|&(other, _)| other != element),
        }
    }

    fn has_seen(&self, (replica, number): Dot) -> bool {
        self.seen.get(&replica).is_some_and(|&count| number <= count)
    }

    /// Keeps each addition that both sets have, or that one has and the other has not yet seen.
    fn merge(&mut self, other: &OrSet) {
        self.entries.retain(|entry| other.entries.contains(entry) || !other.has_seen(entry.1));
        for &(element, dot) in &other.entries {
            if !self.has_seen(dot) {
                self.entries.insert((element, dot));
            }
        }

        for (&replica, &theirs) in &other.seen {
            let mine = self.seen.entry(replica).or_default();
            *mine = theirs.max(*mine);
        }
    }
}

// Replication, which works for any data type.

#[data(Saved)]
struct Gossip;

#[data(Default, Saved)]
struct Replica {
    value: OrSet,
    /// The updates that `value` reflects. Only the properties need it: an implementation has none.
    past: Past,
}

type Past = BTreeSet<Update>;

/// The number of an input, and how many updates its replica had seen. The first stays unique if a
/// replica loses its disk, and the second if a client repeats its script.
type UpdateId = (u8, usize);

#[data(Saved)]
struct Update {
    id: UpdateId,
    /// The updates that happened before this one.
    saw: Vec<UpdateId>,
    operation: Operation,
}

impl Update {
    fn happened_before(&self, other: &Update) -> bool {
        other.saw.contains(&self.id)
    }
}

fn schedule_gossip(out: &mut Outbox<Gossip>) {
    out.set_timer((), 1.s()..2.s());
}

impl Protocol for Gossip {
    type State = Replica;
    type Message = Replica; // Merging is idempotent, so a message needs no id and no reply.
    type Timer = ();
    type Input = (u8, Operation); // Each has a unique number.
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Replica {
        schedule_gossip(out);
        Replica::default()
    }

    fn on_input(&self, me: &mut Replica, input: (u8, Operation), out: &mut Outbox<Self>) {
        let (number, operation) = input;
        me.value.apply(out.me(), operation);

        let saw = me.past.iter().map(|update| update.id).collect();
        me.past.insert(Update { id: (number, me.past.len()), saw, operation });
    }

    fn on_timeout(&self, me: &mut Replica, (): (), out: &mut Outbox<Self>) {
        out.broadcast(me.clone());
        schedule_gossip(out);
    }

    fn on_message(&self, me: &mut Replica, _: NodeId, other: Replica, _: &mut Outbox<Self>) {
        me.value.merge(&other.value);
        me.past.extend(other.past);
    }

    /// The whole value is durable. A replica that forgot its dots would use them again.
    fn restart(&self, crashed: &Replica, out: &mut Outbox<Self>) -> Replica {
        schedule_gossip(out);
        crashed.clone()
    }

    fn describe_state(&self, me: &Replica, view: &mut StateView) {
        view.field("reads", me.value.read());
        view.field("updates", me.past.len());
    }

    fn describe_message(&self, replica: &Replica) -> Option<Label> {
        Some(Label::new("State").value(replica.value.read()))
    }
}

// Properties.

impl Convergence for Gossip {
    type Key = ();
    type Value = OrSet;
    type Updates = Past;
    type Reading = BTreeSet<char>;

    fn objects(replica: &Replica) -> impl Iterator<Item = ((), &OrSet, &Past)> {
        [((), &replica.value, &replica.past)].into_iter()
    }

    fn read(value: &OrSet) -> BTreeSet<char> {
        value.read()
    }

    /// The set has an element if some addition of it happened before no removal of it.
    fn specification(&self, (): &(), past: &Past) -> BTreeSet<char> {
        let surviving = past.iter().filter_map(|update| {
            let Add(element) = update.operation else { return None };
            let removes = |other: &Update| {
                other.operation == Remove(element) && update.happened_before(other)
            };
            (!past.iter().any(removes)).then_some(element)
        });
        surviving.collect()
    }
}

/// Whether a replica has an element, although it has seen a removal that no addition follows.
fn addition_wins(node: &Node<Gossip>) -> bool {
    let Replica { value, past } = &node.state;
    let all = |operation| past.iter().filter(move |update| update.operation == operation);
    let is_last =
        |removal: &Update| !all(Add('a')).any(|addition| removal.happened_before(addition));
    value.read().contains(&'a') && all(Remove('a')).any(is_last)
}

/// Whether a replica has lost an element to a removal.
fn element_removed(node: &Node<Gossip>) -> bool {
    let Replica { value, past } = &node.state;
    past.iter().any(|update| update.operation == Add('a')) && !value.read().contains(&'a')
}

/// Each replica has a client, which applies the given operations.
fn scenario(name: &str, scripts: &[&[Operation]]) -> Scenario<Gossip> {
    let mut scenario = Scenario::new(name, Gossip, scripts.len())
        .may_stay_down((0..scripts.len()).map(NodeId::at))
        .with_invariants(convergence::invariants())
        .invariant(convergence::merge_laws::<Gossip>(|_, mine, theirs| mine.merge(theirs)))
        .invariant(convergence::remembers(|replica: &Replica| replica.past.clone()))
        .goal(Goal::node("add-wins", "An addition survives a concurrent removal.", addition_wins))
        .goal(Goal::node("removed", "An added element is removed.", element_removed));

    let mut numbers = 1..;
    for (index, script) in scripts.iter().enumerate() {
        let to = To::Node(NodeId::at(index));
        let inputs = script.iter().zip(&mut numbers);
        scenario = scenario.client(inputs.map(|(&operation, number)| (to, (number, operation))));
    }
    scenario
}

#[test]
fn two_replicas_are_proved() {
    scenario("crdt-small", &[&[Add('a'), Remove('a'), Add('a')], &[Add('a')]])
        .faults(Faults { crashes: 1, restarts: 1, drops: 1, duplicates: 1, ..Faults::NONE })
        .timer("gossip", |()| true, TimerBound::Times(3))
        .check_using(&CheckOptions::new().budget(0.03).deny_warnings())
        .assert_holds();
}

/// The budget keeps the test short. Raise it before you rely on a change.
#[test]
fn three_replicas_are_sampled() {
    let first = [Add('a'), Add('b'), Remove('a')];
    let second = [Add('a'), Remove('b'), Remove('a')];
    let third = [Add('b'), Remove('b'), Add('b')];
    scenario("crdt-large", &[&first, &second, &third])
        .faults(Faults { crashes: 3, restarts: 3, drops: 3, duplicates: 3, ..Faults::NONE })
        .check_using(&CheckOptions::new().budget(0.001).deny_warnings())
        .assert_no_violation();
}
