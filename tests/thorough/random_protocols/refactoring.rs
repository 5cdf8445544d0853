//! `assert_fixed` on buggy random protocols: it fails after a harmless change, and passes after a
//! fix.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use proptest::prelude::*;
use splitbrain::testing::{CheckOptions, assert_fixed_with};
use splitbrain::{Scenario, Step, Units};
use test_support::effort::by_size;
use test_support::protocols::table::{Effect, Table, scenarios};

use super::{explored, within_constraint};

/// The invariant that is violated when the event 2 is emitted twice.
const INVARIANT: &str = "history";

fn effects(table: &mut Table) -> impl Iterator<Item = &mut Effect> {
    let rules = [&mut table.messages, &mut table.timers, &mut table.inputs];
    rules.into_iter().flatten().flat_map(|rule| &mut rule.effects)
}

/// Keeps only the invariant, and removes whatever depends on the number of a message.
fn prepared(mut scenario: Scenario<Table>) -> Scenario<Table> {
    scenario.invariants.retain(|invariant| invariant.name == INVARIANT);
    scenario.goals.clear();
    scenario = scenario.without_timing_assumptions();
    scenario.protocol.starts = vec![0];
    effects(&mut scenario.protocol).for_each(|effect| effect.panics = false);
    let config = scenario.simulation_config().clone().lasts(300.ms(), 1.ms());
    scenario = scenario.simulation(config);
    scenario.simulation_config_mut().steps = 200;
    scenario
}

/// Renumbers the messages by `shift`, and rotates the alternatives of each choice by `turn`. The
/// protocol behaves as before, but saved steps mean something else.
fn refactored(mut scenario: Scenario<Table>, shift: u8, turn: usize) -> Scenario<Table> {
    let table = &mut scenario.protocol;
    table.messages.chunks_mut(3).for_each(|of_state| of_state.rotate_right(shift.into()));
    table.deferred.chunks_mut(3).for_each(|of_state| of_state.rotate_right(shift.into()));
    for (_, message) in effects(table).flat_map(|effect| &mut effect.sends) {
        *message = (*message + shift) % 3;
    }
    for rule in [&mut table.messages, &mut table.timers, &mut table.inputs].into_iter().flatten() {
        let turn = turn % rule.effects.len();
        rule.effects.rotate_right(turn);
    }
    scenario
}

fn without_the_bug(mut scenario: Scenario<Table>) -> Scenario<Table> {
    effects(&mut scenario.protocol)
        .for_each(|effect| effect.event = effect.event.filter(|event| *event != 2));
    scenario
}

/// Beyond the state constraint a random protocol has no finite state space, and nothing can be
/// proved.
fn stays_within_constraint(scenario: &Scenario<Table>, trace: &[Step<Table>]) -> bool {
    (0..trace.len()).all(|taken| within_constraint(scenario, &trace[..taken]))
}

/// The number of protocols that are invalid or have more than `MAX_STATES` states.
static UNEXPLORED: AtomicU32 = AtomicU32::new(0);
/// The number of counterexamples that leave the state constraint.
static BEYOND_CONSTRAINT: AtomicU32 = AtomicU32::new(0);

#[test]
fn assert_fixed_fails_after_a_harmless_change_and_passes_after_a_fix() {
    check_random_protocols();

    let counts = [
        ("unexplored", &UNEXPLORED, by_size(104, 104, 333)),
        ("beyond the state constraint", &BEYOND_CONSTRAINT, 0),
    ];
    // The limits are the counts for the default numbers of cases.
    let has_other_cases = std::env::var_os("PROPTEST_CASES").is_some();
    for (reason, count, limit) in counts {
        let count = count.load(Relaxed);
        eprintln!("skipped as {reason}: {count}");
        assert!(count <= limit || has_other_cases, "{count} cases are {reason}, up from {limit}");
    }
}

proptest! {
    #![proptest_config(super::config())]

    fn check_random_protocols(
        scenario in scenarios().prop_map(prepared),
        by_simulation: bool,
        (shift, turn) in (0..3_u8, 1..3_usize),
    ) {
        let before = explored(&scenario);
        UNEXPLORED.fetch_add(before.is_none().into(), Relaxed);
        prop_assume!(before.is_some());
        let checked = if by_simulation { scenario.simulate(20, 1) } else { scenario.explore() };
        prop_assume!(checked.counterexample.is_some());
        let file = checked.assert_violates(INVARIANT);
        let is_within = stays_within_constraint(&scenario, &file.steps);
        BEYOND_CONSTRAINT.fetch_add((!is_within).into(), Relaxed);
        prop_assume!(is_within);
        let folder = tempfile::tempdir().expect("a folder");
        file.save(&folder.path().join("found.json")).expect("saved");
        let passes = |scenario: &Scenario<Table>| {
            // The simulation of a random protocol may not end within its limit on steps.
            let options = CheckOptions::new().no_simulation().no_warnings();
            let assertion = || assert_fixed_with(&folder, std::slice::from_ref(scenario), options);
            catch_unwind(AssertUnwindSafe(assertion)).map_err(|panic| panic.downcast::<String>())
        };

        let changed = refactored(scenario, shift, turn);
        let after = explored(&changed);
        let summary = |search: splitbrain::explore::Exploration<Table>| (search.states, search.found.len());
        prop_assert_eq!(before.map(summary), after.map(summary), "the change is harmless");
        prop_assert!(passes(&changed).is_err(), "the bug is still there");

        let result = passes(&without_the_bug(changed));
        prop_assert!(result.is_ok(), "{:?}", result);
    }
}
