//! The invariants of convergence, on a map of registers that keep their greatest value.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use splitbrain::properties::convergence::{self, Convergence};
use splitbrain::simulate::{self, Plan};
use splitbrain::{Faults, Invariant, NodeId, Nothing, Outbox, Protocol, Scenario, To, Units, data};
use test_support::engine::assert_verdict;

#[data(Copy, Saved)]
enum Registers {
    Correct,
    /// Replicas agree, but on the least value.
    Least,
    /// A replica takes whatever it receives.
    Overwrites,
    /// The node sends nothing.
    Silent(NodeId),
    Forgets,
    /// Replicas have no object.
    Unreported,
}

/// The owner is not part of the replicated state.
#[data(Saved)]
struct Register {
    owner: NodeId,
    value: u8,
    /// Metadata, which only a wrong merge changes.
    merges: u8,
}

type Store = BTreeMap<char, (Register, BTreeSet<u8>)>;

impl Protocol for Registers {
    type State = Store;
    type Message = (char, u8);
    type Timer = Nothing;
    type Input = (char, u8);
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> Store {
        Store::new()
    }

    fn on_input(&self, store: &mut Store, write: (char, u8), out: &mut Outbox<Self>) {
        self.on_message(store, out.me(), write, out);
        if *self != Registers::Silent(out.me()) {
            out.broadcast(write);
        }
    }

    fn on_message(&self, store: &mut Store, _: NodeId, write: (char, u8), out: &mut Outbox<Self>) {
        if *self == Registers::Unreported {
            return;
        }
        let (key, value) = write;
        let first = (Register { owner: out.me(), value, merges: 0 }, BTreeSet::new());
        let (register, written) = store.entry(key).or_insert(first);
        register.value = match self {
            Registers::Least => register.value.min(value),
            Registers::Overwrites => value,
            _ => register.value.max(value),
        };
        written.insert(value);
    }

    fn restart(&self, crashed: &Store, _: &mut Outbox<Self>) -> Store {
        if *self == Registers::Forgets { Store::new() } else { crashed.clone() }
    }
}

impl Convergence for Registers {
    type Key = char;
    type Value = Register;
    type Updates = BTreeSet<u8>;
    type Reading = u8;

    fn objects(store: &Store) -> impl Iterator<Item = (char, &Register, &BTreeSet<u8>)> {
        store.iter().map(|(key, (register, written))| (*key, register, written))
    }

    fn read(register: &Register) -> u8 {
        register.value
    }

    fn specification(&self, _: &char, written: &BTreeSet<u8>) -> u8 {
        *written.last().unwrap()
    }

    fn normalized(register: &Register) -> Register {
        Register { owner: NodeId(0), ..*register }
    }
}

/// Each replica makes one write.
fn scenario(registers: Registers, writes: &[(char, u8)]) -> Scenario<Registers> {
    let scenario = Scenario::new("registers", registers, writes.len());
    writes.iter().enumerate().fold(scenario, |scenario, (index, &write)| {
        scenario.client([(To::Node(NodeId::at(index)), write)])
    })
}

const CONFLICT: &[(char, u8)] = &[('a', 1), ('a', 2)];

#[track_caller]
fn assert_rejects(scenario: Scenario<Registers>, invariant: Invariant<Registers>, reason: &str) {
    let name = invariant.name;
    let checked = scenario.invariant(invariant).explore();
    let found = &checked.assert_violates(name).reason;
    assert!(found.contains(reason), "{found}");
}

fn merge_laws(merge: fn(u8, u8) -> u8) -> Invariant<Registers> {
    convergence::merge_laws::<Registers>(move |_, mine, theirs| {
        mine.value = merge(mine.value, theirs.value);
    })
}

fn remembers() -> Invariant<Registers> {
    convergence::remembers::<Registers, BTreeSet<u8>>(|store| {
        store.values().flat_map(|(_, written)| written.clone()).collect()
    })
}

#[test]
fn correct_replicas_have_every_property() {
    let scenario = scenario(Registers::Correct, &[('a', 1), ('a', 2), ('b', 3)])
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .with_invariants(convergence::invariants())
        .with_invariants([merge_laws(u8::max), remembers()]);
    scenario.explore().assert_holds();
}

#[test]
fn agreement_on_a_wrong_value_is_not_explained() {
    let least = scenario(Registers::Least, CONFLICT);
    least.clone().invariant(convergence::converged()).explore().assert_holds();
    let reason = "reads 1 under the key 'a', but the updates it has seen {1, 2} give 2";
    assert_rejects(least, convergence::explained(), reason);
}

#[test]
fn the_order_of_updates_must_not_matter() {
    let overwrites = scenario(Registers::Overwrites, CONFLICT);
    let reason = "same updates of the key 'a', but their states differ (they read 2 and 1)";
    assert_rejects(overwrites.clone(), convergence::converged(), reason);
    assert_rejects(overwrites, convergence::heals(), "after the same updates, they read 2 and 1");
}

#[test]
fn every_update_must_reach_every_replica() {
    for (silent, writes, reason) in [
        (0, [('a', 1), ('b', 2)], "under the key 'a': n1 lacks {1}"),
        (1, [('b', 1), ('a', 2)], "under the key 'a': n0 lacks {2}"),
        (1, [('a', 1), ('b', 2)], "under the key 'b': n0 lacks {2}"),
    ] {
        let silent = scenario(Registers::Silent(NodeId(silent)), &writes);
        assert_rejects(silent.clone(), convergence::heals(), reason);
        assert_rejects(silent, convergence::heals_within(1.s()), reason);
    }
    let correct = scenario(Registers::Correct, CONFLICT);
    correct.clone().invariant(convergence::heals_within(1.s())).explore().assert_holds();
    assert_rejects(correct, convergence::heals().despite_loss(), "under the key 'a'");
}

#[test]
fn a_restart_must_lose_no_update() {
    let faults = Faults { crashes: 1, restarts: 1, ..Faults::NONE };
    let forgets = scenario(Registers::Forgets, &[('a', 1)]).faults(faults);
    assert_rejects(forgets, remembers(), "n0 loses {1}");
}

#[test]
fn replicas_whose_updates_never_differ_make_a_check_vacuous() {
    let check = |registers, writes| {
        let other = Invariant::history("other", "It holds.", (), |(), _| Ok(()));
        scenario(registers, writes)
            .with_invariants(convergence::invariants())
            .invariant(other)
            .check()
    };
    assert_verdict(&check(Registers::Unreported, CONFLICT).verdict, "vacuous");
    assert_verdict(&check(Registers::Correct, &CONFLICT[..1]).verdict, "vacuous");
}

#[test]
fn metadata_that_differs_is_shown() {
    let laws = convergence::merge_laws::<Registers>(|_, mine, _| mine.merges += 1);
    let reason = "both read 1, but `Convergence::normalized` keeps this difference: merges: 1 → 0";
    assert_rejects(scenario(Registers::Correct, &CONFLICT[..1]), laws, reason);
}

#[test]
fn each_law_of_merging_is_checked() {
    let three = || scenario(Registers::Correct, &[('a', 1), ('a', 2), ('a', 3)]);
    let rejects = |merge, law: &str| {
        assert_rejects(three(), merge_laws(merge), &format!("merging is not {law} under the key"));
    };
    rejects(|a, b| a + b, "idempotent");
    rejects(|_, b| b, "commutative");
    rejects(|a, b| if a.abs_diff(b) == 1 { a + b } else { a.max(b) }, "monotone");

    // Rock, paper, scissors: any two values obey all laws.
    let winner = |a, b| if a % 3 + 1 == b { b } else { a };
    rejects(winner, "associative");
    let two = scenario(Registers::Correct, &[('a', 1), ('a', 3)]);
    two.invariant(merge_laws(winner)).explore().assert_holds();
}

#[test]
fn a_simulation_checks_the_laws_when_a_value_changes() {
    let simulate = |merge| {
        let scenario = scenario(Registers::Correct, CONFLICT).invariant(merge_laws(merge));
        scenario.simulate(50, 1)
    };
    simulate(u8::max).assert_holds();
    simulate(|_, b| b).assert_violates("merge-laws");
}

#[test]
fn a_merge_may_change_what_is_not_replicated() {
    let marking = convergence::merge_laws::<Registers>(|_, mine, theirs| {
        *mine = Register { owner: NodeId(1), value: mine.value.max(theirs.value), merges: 0 };
    });
    scenario(Registers::Correct, CONFLICT).invariant(marking).explore().assert_holds();
}

#[test]
fn replicas_with_equal_values_need_no_more_merges() {
    let count_merges = |replicas: usize| {
        let merges = Arc::new(AtomicU64::new(0));
        let counted = Arc::clone(&merges);
        let laws = convergence::merge_laws::<Registers>(move |_, mine, theirs| {
            counted.fetch_add(1, Ordering::Relaxed);
            mine.value = mine.value.max(theirs.value);
        });
        let scenario = Scenario::new("registers", Registers::Correct, replicas)
            .client([(To::Node(NodeId(0)), ('a', 1))])
            .invariant(laws);
        let outcome = simulate::run(&scenario, &Plan::fault_free(1.s()), 1);
        assert_eq!((outcome.violation, outcome.tally.delivered), (None, replicas as u64 - 1));
        merges.load(Ordering::Relaxed)
    };

    // The write changes each replica once.
    let (few, many) = (count_merges(3), count_merges(30));
    assert!(few > 0 && many <= 20 * few, "{few} and {many} merges");
}
