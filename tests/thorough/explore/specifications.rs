//! What ports of TLA+ specifications need: many initial states, large searches and clear failures.

use crate::testing::ring::in_format_1;
use splitbrain::engine::{NoObserver, replay_all};
use splitbrain::explore::{ExploreOptions, Limits, explore};
use splitbrain::report::Note;
use splitbrain::testing::{CheckOptions, assert_reproduces};
use splitbrain::{Enabled, Scenario, Transitions, data};
use test_support::engine::{run_search, violations};
use test_support::golden::{panic_message, pin};

use crate::testing::ring::saved;

/// Starts with any number below the given one, and halves it.
#[data(Saved)]
struct Halves(u32);

impl Transitions for Halves {
    type State = u32;
    type Action = ();

    fn first(&self) -> Vec<u32> {
        (0..self.0).collect()
    }

    fn next(&self, _: &u32, enabled: &mut Enabled<'_, Self>) {
        enabled.add((), |state| *state /= 2);
    }
}

#[test]
fn a_system_may_have_more_than_a_million_initial_states() {
    let scenario = Scenario::of("halves", Halves(1_000_001));
    let scenario = scenario.always("small", "It is small.", |_, state| *state < 1_000_000);
    let explored = run_search(&scenario, &Limits::default());
    assert_eq!(explored.states, 1_000_001);
    let end = replay_all(&scenario, &explored.found[0].trace).expect("a path");
    assert_eq!(end.world.nodes[0].state, 1_000_000);

    let coverage = Limits { coverage: true, ..Limits::default() };
    pin(&explore(&scenario, &coverage, &mut NoObserver).expect_err("that search has a limit"));
}

/// Advances an index from one of these values. Its guard panics from 3 on.
#[data(Saved)]
struct Overrun(Vec<usize>);

impl Transitions for Overrun {
    type State = usize;
    type Action = usize;

    fn first(&self) -> Vec<usize> {
        self.0.clone()
    }

    fn next(&self, index: &usize, enabled: &mut Enabled<'_, Self>) {
        assert!(*index < 3, "no such cell");
        (1..=2).for_each(|by: usize| enabled.add(by, |index| *index += by));
    }
}

fn overrun(first: &[usize], in_range: fn(&Overrun, &usize) -> bool) -> Scenario<Overrun> {
    let scenario = Scenario::of("overrun", Overrun(first.to_vec())).never_deadlocks();
    scenario.always("in-range", "The index is valid.", in_range)
}

#[test]
fn a_panic_in_a_guard_does_not_hide_the_invariant_that_it_relies_on() {
    for (first, steps) in [(&[0][..], 2), (&[3], 0), (&[0, 3], 1)] {
        let scenario = overrun(first, |_, index| *index < 3);
        for (plain, coverage) in [(false, false), (true, false), (false, true)] {
            let limits =
                Limits { reference: plain, coverage, all_invariants: true, ..Limits::default() };
            let found = run_search(&scenario, &limits).found;
            assert_eq!(violations(&found), [("in-range", steps), ("no-panic", steps)]);
        }
        pin(&scenario.explore().diagram().expect("a violation").to_text());
        assert_reproduces(saved(&scenario, "in-range"), &[scenario]);
    }
    overrun(&[0], |_, index| *index < 3).simulate(1, 1).assert_violates("in-range");

    // The same panic has occurred before, in a state that satisfies the invariant.
    let only = Limits { only: Some("in-range".to_string()), ..Limits::default() };
    let found = run_search(&overrun(&[0], |_, index| *index < 4), &only).found;
    assert_eq!(violations(&found), [("no-panic", 2), ("in-range", 2)]);
}

#[test]
fn a_panic_names_no_node_and_its_former_wording_reproduces() {
    let scenario = overrun(&[0], |_, _| true);
    let file = scenario.simulate(1, 1).assert_violates("no-panic").clone();
    pin(&file.reason);

    let folder = tempfile::tempdir().expect("a folder");
    let old = in_format_1(&file.to_json(), "n0's handler panicked: no such cell");
    std::fs::write(folder.path().join("old.json"), old).expect("it is saved");
    assert_reproduces(folder, &[scenario]);
}

#[data]
struct Person {
    floor: u8,
    destination: u8,
}

/// Has two large initial states, and no action.
#[data(Saved)]
struct Lobby;

impl Transitions for Lobby {
    type State = Vec<Person>;
    type Action = ();

    fn first(&self) -> Vec<Vec<Person>> {
        let people = |floor| (70..78).map(|destination| Person { floor, destination }).collect();
        vec![people(1), people(2)]
    }

    fn next(&self, _: &Vec<Person>, _: &mut Enabled<'_, Self>) {}
}

#[test]
fn a_trace_shows_the_whole_initial_state() {
    let scenario = Scenario::of("lobby", Lobby).always_ok("low", "All are low.", |_, people| {
        test_support::engine::require(people[0].floor == 1, "too high")
    });
    let checked = scenario.explore();
    let long = checked.render().expect("a violation").to_text();
    for text in [long, checked.diagram().expect("a violation").to_text()] {
        assert!((70..78).all(|floor| text.contains(&floor.to_string())), "{text}");
    }
}

#[data(Default)]
struct Clock {
    ticks: u32,
    digest: u64,
}

/// Fails after this many ticks. Its writes make it too wide to search.
#[data(Saved)]
struct Deep(u32);

impl Transitions for Deep {
    type State = Clock;
    type Action = Option<u64>;

    fn first(&self) -> Vec<Clock> {
        vec![Clock::default()]
    }

    fn next(&self, _: &Clock, enabled: &mut Enabled<'_, Self>) {
        enabled.add(None, |state| state.ticks += 1);
        for value in 0..2 {
            enabled.add(value, |state| state.digest = state.digest.wrapping_mul(1009) ^ value);
        }
    }
}

fn deep(ticks: u32) -> Scenario<Deep> {
    Scenario::of("deep", Deep(ticks))
        .always("low", "There are few ticks.", |max, it| it.ticks < max.0)
}

#[test]
fn advice_names_neither_nodes_nor_timers() {
    let scenario = deep(u32::MAX);
    let checked = scenario.check_using(&CheckOptions::new().budget(0.002));
    let stopped = run_search(&scenario, &Limits { bytes: Some(1 << 17), ..Limits::default() });
    for text in [panic_message(|| checked.assert_holds()), stopped.verdict.to_string()] {
        assert!(text.contains("digest") || text.contains("ticks"), "{text}");
        assert!(["node", "timer", "timeout"].iter().all(|word| !text.contains(word)), "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn a_check_finds_a_bug_beyond_the_default_length_of_a_run() {
    let checked = deep(400).check_using(&CheckOptions::new().budget(0.02));
    assert_eq!(checked.assert_violates("low").steps.len(), 400);
}

/// Has this many switches, any of which may flip.
#[data(Saved)]
struct Switches(u8);

impl Transitions for Switches {
    type State = u32;
    type Action = u8;

    fn first(&self) -> Vec<u32> {
        vec![0]
    }

    fn next(&self, _: &u32, enabled: &mut Enabled<'_, Self>) {
        (0..self.0).for_each(|switch| enabled.add(switch, |state| *state ^= 1 << switch));
    }
}

#[test]
fn a_hundredth_of_the_budget_proves_a_hundred_thousand_transitions() {
    let scenario = Scenario::of("switches", Switches(13)).never_deadlocks();
    let checked = scenario.check_using(&CheckOptions::new().budget(0.01));
    checked.assert_holds();
    assert_eq!(checked.covered.transitions, 13 << 13);
}

#[test]
fn only_a_large_search_of_whole_states_suggests_compact_ones() {
    for (states, suggests) in [(499, false), (500_000, true)] {
        let options = ExploreOptions::new().states(1);
        let checked = Scenario::of("halves", Halves(states)).explore_using(&options);
        assert_eq!(checked.facts().notes.contains(&Note::WholeStates), suggests);
    }
}
