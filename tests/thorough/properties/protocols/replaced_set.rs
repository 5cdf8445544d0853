//! A grow-only set that may replace its state instead of merging.

use std::collections::BTreeSet;

use splitbrain::properties::convergence::{self, Convergence};
use splitbrain::*;

use super::*;

/// A grow-only set. With the bug, a replica takes the state with the higher version.
#[data(Saved)]
struct Set {
    merges: bool,
}

#[data(Default, Saved)]
struct Replica {
    version: (u8, u8),
    value: BTreeSet<u8>,
    past: BTreeSet<u8>,
}

impl Protocol for Set {
    type State = Replica;
    type Message = Replica;
    type Timer = Nothing;
    type Input = u8;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Replica {
        Replica::default()
    }

    fn on_input(&self, me: &mut Replica, element: u8, out: &mut Outbox<Self>) {
        me.version = (me.version.0 + 1, out.me().0);
        me.value.insert(element);
        me.past.insert(element);
        out.broadcast(me.clone());
    }

    fn on_message(&self, me: &mut Replica, _: NodeId, other: Replica, _: &mut Outbox<Self>) {
        if self.merges {
            me.value.extend(other.value);
            me.past.extend(other.past);
        } else if other.version > me.version {
            *me = other;
        }
    }
}

impl Convergence for Set {
    type Key = ();
    type Value = BTreeSet<u8>;
    type Updates = BTreeSet<u8>;
    type Reading = BTreeSet<u8>;
    fn objects(me: &Replica) -> impl Iterator<Item = ((), &BTreeSet<u8>, &BTreeSet<u8>)> {
        [((), &me.value, &me.past)].into_iter()
    }
    fn read(value: &BTreeSet<u8>) -> BTreeSet<u8> {
        value.clone()
    }
    fn specification(&self, _: &(), past: &BTreeSet<u8>) -> BTreeSet<u8> {
        past.clone()
    }
}

fn set(merges: bool) -> Scenario<Set> {
    Scenario::new("set", Set { merges }, 2)
        .with_invariants(convergence::invariants())
        .invariant(convergence::remembers(|me: &Replica| me.past.clone()))
        .client([(To::Node(N0), 1)])
        .client([(To::Node(N1), 2)])
}

#[test]
fn a_merge_holds() {
    set(true).check().assert_holds();
}

/// Of two concurrent additions, one vanishes from every replica, without any fault.
#[test]
fn a_lost_update_is_found() {
    let checked = set(false).check();
    assert_eq!(checked.assert_violates("no-update-lost").reason, "n0 loses {1}");
}
