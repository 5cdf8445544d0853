//! Sealed documents.

#![allow(clippy::disallowed_types, reason = "these types must become deterministic")]

use std::collections::{BTreeSet, HashMap};
use std::hash::{BuildHasher, RandomState};
use std::time::SystemTime;

use splitbrain::adapters::Document;
use splitbrain::testing::{assert_fixed, assert_reproduces};
use splitbrain::{Faults, Goal, Invariant, NodeId, violated};
use splitbrain_process::sealed::{Documents, documents};
use test_support::golden::panic_message;

const CONVERGENCE: &str = "strong-convergence";

/// A correct set whose elements get random IDs, as with UUIDs.
struct Tagged(BTreeSet<(u64, char)>);

impl Document for Tagged {
    type Edit = char;
    type Change = (u64, char);
    type View = Vec<char>;

    fn open(_: NodeId) -> Tagged {
        Tagged(BTreeSet::new())
    }
    fn edit(&mut self, &letter: &char) -> Option<(u64, char)> {
        let change = (RandomState::new().hash_one(0), letter);
        self.receive(&change);
        Some(change)
    }
    fn receive(&mut self, change: &(u64, char)) {
        self.0.insert(*change);
    }
    fn view(&self) -> Vec<char> {
        self.0.iter().map(|(_, letter)| *letter).collect()
    }
}

#[test]
fn a_document_may_use_random_ids() {
    documents::<Tagged>("tagged", &[&['a', 'b'], &['c']]).check().assert_holds();
}

#[test]
fn each_replica_and_each_disk_has_its_own_entropy() {
    // Equal IDs would merge the equal letters.
    let apart = || {
        Goal::<Documents<Tagged>>::node("apart", "It has two letters.", |node| {
            node.state.view().view.len() == 2
        })
    };
    documents("tagged", &[&['a'], &['a']]).goal(apart()).explore().assert_holds();

    let wipe = Faults { crashes: 1, wipes: 1, ..Faults::NONE };
    let scenario = documents::<Tagged>("tagged", &[&['a', 'a'], &[]]).faults(wipe);
    let complete =
        Invariant::<Documents<Tagged>>::node("complete", "No edit is lost.", |_, _, node| {
            let seen = node.state.view();
            if seen.view.len() == seen.heard.len() { Ok(()) } else { violated("an ID repeats") }
        });
    scenario.invariant(complete).explore().assert_holds();
}

/// A register in which the latest write wins. With `BY_HASH`, a hash map breaks ties.
struct Register<const BY_HASH: bool>(NodeId, HashMap<NodeId, (SystemTime, char)>);

impl<const BY_HASH: bool> Document for Register<BY_HASH> {
    type Edit = char;
    type Change = (NodeId, SystemTime, char);
    type View = Option<char>;

    const CAUSAL_DELIVERY: bool = true;

    fn open(me: NodeId) -> Self {
        Register(me, HashMap::new())
    }
    fn edit(&mut self, &letter: &char) -> Option<Self::Change> {
        let now = SystemTime::now();
        assert!(self.1.get(&self.0).is_none_or(|(last, _)| *last < now), "the clock stands still");
        self.receive(&(self.0, now, letter));
        Some((self.0, now, letter))
    }
    fn receive(&mut self, &(from, time, letter): &Self::Change) {
        self.1.insert(from, (time, letter));
    }
    fn view(&self) -> Option<char> {
        let winner =
            self.1.iter().max_by_key(|(from, (time, _))| (*time, (!BY_HASH).then_some(*from)));
        winner.map(|(_, (_, letter))| *letter)
    }
}

const WRITES: &[&[char]] = &[&['a', 'b'], &['c'], &['d']];

#[test]
fn a_document_may_use_the_clock_a_hash_map_and_causal_delivery() {
    let scenario = documents::<Register<false>>("register", WRITES);
    scenario.explore().assert_holds();
    let outage = Faults { crashes: 1, restarts: 1, drops: 1, ..Faults::NONE };
    scenario.faults(outage).simulate(50, 1).assert_holds();
}

#[test]
fn hash_order_in_a_view_is_a_divergence() {
    let broken = [documents::<Register<true>>("register", WRITES)];
    let checked = broken[0].check();
    let file = checked.assert_violates(CONVERGENCE);
    assert_eq!(file.steps.len(), 3);

    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("bug.json"), file.to_json()).unwrap();
    assert_reproduces(folder.path(), &broken);
    panic_message(|| assert_fixed(folder.path(), &broken));
    assert_fixed(folder.path(), &[documents::<Register<false>>("register", WRITES)]);
}
