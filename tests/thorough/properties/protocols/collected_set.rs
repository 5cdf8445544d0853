//! A two-phase set that may collect its tombstones.

use std::collections::BTreeSet;

use splitbrain::properties::convergence::{self, Convergence};
use splitbrain::*;

use super::*;

/// A two-phase set. A timer collects each tombstone whose addition has arrived.
#[data(Saved)]
struct Set {
    collects: bool,
}

#[data(Default)]
struct Value {
    live: BTreeSet<u8>,
    tombstones: BTreeSet<u8>,
    added: BTreeSet<u8>,
}

#[data(Copy, Saved)]
enum Update {
    Add(u8),
    Remove(u8),
}

type Replica = (Value, BTreeSet<Update>);

impl Protocol for Set {
    type State = Replica;
    type Message = Update;
    type Timer = ();
    type Input = Update;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Replica {
        Replica::default()
    }

    fn on_input(&self, me: &mut Replica, update: Update, out: &mut Outbox<Self>) {
        out.broadcast(update);
        self.on_message(me, out.me(), update, out);
    }

    fn on_timeout(&self, (value, _): &mut Replica, _: (), _: &mut Outbox<Self>) {
        value.tombstones.retain(|it| !(self.collects && value.added.contains(it)));
    }

    fn on_message(
        &self,
        (value, past): &mut Replica,
        _: NodeId,
        update: Update,
        out: &mut Outbox<Self>,
    ) {
        past.insert(update);
        match update {
            Update::Add(it) => {
                value.added.insert(it);
                value.live.insert(it)
            }
            Update::Remove(it) => value.tombstones.insert(it),
        };
        value.live.retain(|it| !value.tombstones.contains(it));
        out.set_timer((), 1.s());
    }
}

impl Convergence for Set {
    type Key = ();
    type Value = Value;
    type Updates = BTreeSet<Update>;
    type Reading = BTreeSet<u8>;
    fn objects(me: &Replica) -> impl Iterator<Item = ((), &Value, &BTreeSet<Update>)> {
        [((), &me.0, &me.1)].into_iter()
    }
    fn read(value: &Value) -> BTreeSet<u8> {
        value.live.clone()
    }
    fn specification(&self, _: &(), past: &BTreeSet<Update>) -> BTreeSet<u8> {
        (0..2)
            .filter(|it| past.contains(&Update::Add(*it)) && !past.contains(&Update::Remove(*it)))
            .collect()
    }
}

fn set(collects: bool) -> Scenario<Set> {
    Scenario::new("set", Set { collects }, 2)
        .client([(To::Node(N0), Update::Add(1)), (To::Node(N0), Update::Remove(1))])
}

#[test]
fn it_holds_without_collection() {
    set(false).with_invariants(convergence::invariants()).check().assert_holds();
}

#[test]
fn every_reading_is_right_with_collection() {
    set(true).invariant(convergence::explained()).check().assert_holds();
}

#[test]
fn it_holds_with_collection() {
    set(true).with_invariants(convergence::invariants()).check().assert_holds();
}
