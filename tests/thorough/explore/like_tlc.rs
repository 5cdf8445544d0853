//! State constraints, views and initial states of transition systems, as TLC treats them.

use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use crate::testing::ring::in_format_1;
use splitbrain::explore::Limits;
use splitbrain::testing::assert_reproduces;
use splitbrain::{Enabled, Mapping, Protocol, Scenario, Transitions, Verdict, data};
use test_support::engine::run_search;
use test_support::golden::{pin, pin_lines};

use crate::testing::ring::{assert_contains, saved};

/// Returns the verdicts of the search for transition systems, on one thread and on several, and of
/// the fast and reference searches.
fn verdicts<P: Protocol>(scenario: &Scenario<P>) -> [Verdict; 4] {
    let limits = [
        Limits::default(),
        Limits { threads: 2, force_parallel: true, ..Limits::default() },
        Limits { coverage: true, ..Limits::default() },
        Limits { reference: true, ..Limits::default() },
    ];
    limits.map(|limits| run_search(scenario, &limits).verdict)
}

/// Walks along an array of three cells, and past its end unless it is `guarded`.
#[data(Saved)]
struct Cells {
    guarded: bool,
}

impl Transitions for Cells {
    type State = usize;
    type Action = u8;

    fn first(&self) -> Vec<usize> {
        vec![0]
    }

    fn next(&self, index: &usize, enabled: &mut Enabled<'_, Self>) {
        if !self.guarded || *index < 3 {
            enabled.add([7_u8, 8, 9][*index], |state| *state += 1);
        }
    }
}

fn cells(guarded: bool) -> Scenario<Cells> {
    Scenario::of("cells", Cells { guarded }).never_deadlocks()
}

#[test]
fn a_state_outside_the_constraint_is_neither_a_deadlock_nor_a_panic_of_next() {
    for guarded in [false, true] {
        let of_node = cells(guarded).node_constraint("below 3", |_, _, node| node.state < 3);
        let of_world = cells(guarded).constraint("below 3", |_, world| world.nodes[0].state < 3);
        for scenario in [&of_node, &of_world] {
            scenario.simulate(5, 1).assert_holds();
        }
        for scenario in [of_node, of_world] {
            verdicts(&scenario).iter().for_each(|verdict| assert!(verdict.holds(), "{verdict}"));
            let small = scenario.always("small", "It is small.", |_, index| *index < 3);
            for verdict in verdicts(&small) {
                assert!(
                    matches!(&verdict, Verdict::Violated { invariant, .. } if invariant == "small"),
                    "{verdict}"
                );
            }
            assert_reproduces(saved(&small, "small"), &[small]);
        }
    }
}

#[test]
fn a_deadlock_or_a_panic_within_the_constraint_is_reported() {
    for guarded in [false, true] {
        let scenario = cells(guarded).node_constraint("below 4", |_, _, node| node.state < 4);
        pin_lines(&verdicts(&scenario));
    }
}

#[test]
fn a_deadlock_that_was_saved_in_the_old_wording_reproduces() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = cells(true).explore().assert_violates("no-deadlock").clone();
    let old = in_format_1(&file.to_json(), "it is not so in 3");
    std::fs::write(folder.path().join("old.json"), old).expect("it is saved");
    assert_reproduces(folder, &[cells(true)]);
}

/// A value that comparisons ignore, like one outside a `VIEW`.
#[derive(Clone, Debug)]
struct Hidden(u8);

impl PartialEq for Hidden {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Hidden {}

impl PartialOrd for Hidden {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Hidden {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}

impl Hash for Hidden {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// Flips a switch and counts the flips. Each bug is one more step, which erases the count.
#[data(Copy, Saved)]
enum Viewed {
    Correct,
    ErasesInAnotherAction,
    ErasesInTheSameAction,
    ErasesWithoutFlipping,
}

impl Transitions for Viewed {
    type State = (bool, Hidden);
    type Action = u8;

    fn first(&self) -> Vec<Self::State> {
        vec![(false, Hidden(1))]
    }

    fn next(&self, state: &Self::State, enabled: &mut Enabled<'_, Self>) {
        if state.0 && *self != Viewed::Correct {
            return;
        }
        enabled.add(0, |state| *state = (!state.0, Hidden(state.1.0 + 1)));
        match self {
            Viewed::Correct => {}
            Viewed::ErasesInAnotherAction => enabled.add(1, |state| *state = (true, Hidden(0))),
            Viewed::ErasesInTheSameAction => enabled.add(0, |state| *state = (true, Hidden(0))),
            Viewed::ErasesWithoutFlipping => enabled.add(1, |state| state.1 = Hidden(0)),
        }
    }
}

fn growing(system: Viewed) -> Scenario<Viewed> {
    let scenario = Scenario::of("viewed", system);
    scenario.always_step("grows", "The count grows.", |_, before, after| before.1.0 < after.1.0)
}

#[test]
fn always_step_under_a_view_reports_no_impossible_step() {
    verdicts(&growing(Viewed::Correct))
        .iter()
        .for_each(|verdict| assert!(verdict.holds(), "{verdict}"));
    let covered =
        run_search(&growing(Viewed::Correct), &Limits { coverage: true, ..Limits::default() });
    assert!(covered.coverage.is_some());
}

#[test]
fn always_step_under_a_view_sees_every_generated_step() {
    use Viewed::{ErasesInAnotherAction, ErasesInTheSameAction, ErasesWithoutFlipping};
    for scenario in
        [ErasesInAnotherAction, ErasesInTheSameAction, ErasesWithoutFlipping].map(growing)
    {
        verdicts(&scenario).iter().for_each(|verdict| assert_contains(verdict, "Hidden(0))"));
        assert_reproduces(saved(&scenario, "grows"), &[scenario]);
    }
}

static CALLS_OF_FIRST: AtomicU64 = AtomicU64::new(0);

/// Starts with any number below the given one, and halves it.
#[data(Saved)]
struct Halves(u32);

impl Transitions for Halves {
    type State = u32;
    type Action = ();

    fn first(&self) -> Vec<u32> {
        CALLS_OF_FIRST.fetch_add(u64::from(self.0 > 0), Relaxed);
        (0..self.0).collect()
    }

    fn next(&self, _: &u32, enabled: &mut Enabled<'_, Self>) {
        enabled.add((), |state| *state /= 2);
    }
}

#[test]
fn many_initial_states_are_listed_only_a_few_times() {
    let scenario = Scenario::of("halves", Halves(1_000));
    let checked = scenario.refines(Halves(1_000), Mapping::state(|_, state| *state)).explore();
    checked.assert_holds();
    assert_eq!(checked.covered.states, 1_000);
    let calls = CALLS_OF_FIRST.load(Relaxed);
    assert!(calls < 10, "`first` was called {calls} times");
}

#[test]
fn a_system_without_an_initial_state_says_so() {
    pin(&Scenario::of("halves", Halves(0)).never_deadlocks().validate().unwrap_err());
}
