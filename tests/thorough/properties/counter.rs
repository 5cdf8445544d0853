//! A counter on replicas without disks, whose updates a restart erases.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};

use splitbrain::properties::convergence::{self, Convergence};
use splitbrain::settings::TimerBound;
use splitbrain::testing::{CheckOptions, Checked, assert_fixed_with};
use splitbrain::{Faults, NodeId, Nothing, Outbox, Protocol, Scenario, To, Units, Verdict, data};

#[data(Saved)]
struct Counter {
    /// The fix: a restarted replica takes a new slot, instead of counting from 0 in its old one.
    has_fresh_slots: bool,
    /// Whether an update has the number of its input. Otherwise its replica counts.
    is_numbered: bool,
}

type Slots = BTreeSet<((NodeId, u8), u32)>;
type Past = BTreeSet<(NodeId, usize)>;

#[data(Default, Saved)]
struct Replica {
    slots: Slots,
    past: Past,
    incarnation: u8,
}

impl Replica {
    fn counts(&self) -> BTreeMap<(NodeId, u8), u32> {
        // The greatest count of each slot comes last.
        self.slots.iter().copied().collect()
    }
}

impl Protocol for Counter {
    type State = Replica;
    type Message = Replica;
    type Timer = ();
    /// The number of an increment.
    type Input = usize;
    type Event = Nothing;

    fn start(&self, out: &mut Outbox<Self>) -> Replica {
        out.set_timer((), 1.s()..2.s());
        Replica::default()
    }

    fn restart(&self, crashed: &Replica, out: &mut Outbox<Self>) -> Replica {
        let incarnation = crashed.incarnation + u8::from(self.has_fresh_slots);
        Replica { incarnation, ..self.start(out) }
    }

    fn on_input(&self, me: &mut Replica, number: usize, out: &mut Outbox<Self>) {
        let mut counts = me.counts();
        *counts.entry((out.me(), me.incarnation)).or_default() += 1;
        me.slots = counts.into_iter().collect();

        let own = me.past.iter().filter(|(replica, _)| *replica == out.me()).count();
        me.past.insert((out.me(), if self.is_numbered { number } else { own }));
    }

    fn on_timeout(&self, me: &mut Replica, (): (), out: &mut Outbox<Self>) {
        out.broadcast(me.clone());
        out.set_timer((), 1.s()..2.s());
    }

    fn on_message(&self, me: &mut Replica, _: NodeId, other: Replica, _: &mut Outbox<Self>) {
        me.slots.extend(other.slots);
        me.slots = me.counts().into_iter().collect();
        me.past.extend(other.past);
    }
}

impl Convergence for Counter {
    type Key = ();
    type Value = Slots;
    type Updates = Past;
    type Reading = u32;

    fn objects(replica: &Replica) -> impl Iterator<Item = ((), &Slots, &Past)> {
        [((), &replica.slots, &replica.past)].into_iter()
    }

    fn read(slots: &Slots) -> u32 {
        slots.iter().map(|(_, count)| count).sum()
    }

    fn specification(&self, (): &(), past: &Past) -> u32 {
        past.len() as u32
    }
}

fn scenario(has_fresh_slots: bool, is_numbered: bool) -> Scenario<Counter> {
    Scenario::new("counter", Counter { has_fresh_slots, is_numbered }, 2)
        .client([0, 1].map(|number| (To::Node(NodeId(0)), number)))
        .faults(Faults { crashes: 1, restarts: 1, ..Faults::NONE })
        .may_stay_down([0, 1].map(NodeId))
        .timer("gossip", |()| true, TimerBound::Times(2))
        .with_invariants(convergence::invariants())
}

fn check(scenario: Scenario<Counter>) -> Checked<Counter> {
    scenario.check_using(&CheckOptions::new().budget(0.01))
}

#[test]
fn with_numbered_inputs_both_verdicts_are_right() {
    check(scenario(false, true)).assert_violates("explained");
    check(scenario(true, true)).assert_holds();
}

#[test]
fn without_numbers_each_engine_is_inconclusive_and_says_what_to_do() {
    for has_fresh_slots in [false, true] {
        let scenario = scenario(has_fresh_slots, false);
        for checked in [scenario.explore(), scenario.simulate(300, 1), check(scenario)] {
            assert!(matches!(checked.verdict, Verdict::Inconclusive { .. }), "{checked}");
            assert!(checked.verdict.to_string().contains("number the inputs"), "{checked}");
            assert!(!checked.rows().iter().any(|row| row.is_proof()), "{checked}");
        }
    }
}

#[test]
fn ambiguous_updates_are_neither_a_fix_nor_a_known_violation() {
    let (folder, options) = (tempfile::tempdir().unwrap(), CheckOptions::new().budget(0.01));
    let found = scenario(false, true).explore();
    found.assert_violates("explained").save(&folder.path().join("lost.json")).unwrap();

    let is_fixed = |scenario| {
        let assertion = || assert_fixed_with(folder.path(), &[scenario], options.clone());
        catch_unwind(AssertUnwindSafe(assertion)).is_ok()
    };
    assert!(is_fixed(scenario(true, true)) && !is_fixed(scenario(false, false)));

    let known = options.clone().known_violation("no-update-lost", "n0");
    let checked = scenario(false, false).check_using(&known);
    assert!(matches!(checked.verdict, Verdict::Inconclusive { .. }), "{checked}");
}
