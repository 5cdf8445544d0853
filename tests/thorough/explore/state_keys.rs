//! Symmetry and views of transition systems, compared with the search of all states.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::catalog::{AnyModel, Scenarios};
use splitbrain::engine::{NoObserver, Replay, replay};
use splitbrain::explore::Limits;
use splitbrain::internal::FixEffort;
use splitbrain::report::Note;
use splitbrain::testing::{CheckOptions, assert_reproduces};
use splitbrain::{
    Enabled, Fairness, Invariant, Mapping, RecoveryConfig, Scenario, StateKey, StateStorage,
    Transitions, Verdict, data,
};
use test_support::compare::threads::explore_on_any_threads;
use test_support::engine::{assert_verdict, require, run_search, violations};
use test_support::golden::pin_panic;
use test_support::random::Rng;

use crate::testing::ring::{assert_contains, saved};

type State = [u8; 3];

#[data(Copy, Saved)]
enum Key {
    None,
    Sorted,
    /// A view that hides the difference between 0 and 2, and between 1 and 3.
    Parity,
    Panics,
}

/// Three equal processes. A rule changes the values of any two of them, from one pair to another.
#[data(Saved)]
struct Pairs<const COMPACT: bool = false> {
    first: Vec<State>,
    rules: Vec<[u8; 4]>,
    key: Key,
}

impl<const COMPACT: bool> Transitions for Pairs<COMPACT> {
    type State = State;
    /// It names only one process, so it can have several successors with the same key.
    type Action = usize;
    const STORAGE: StateStorage<State> =
        if COMPACT { StateStorage::COMPACT } else { StateStorage::WHOLE };

    fn first(&self) -> Vec<State> {
        self.first.clone()
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        for (i, j) in [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)] {
            for rule in self.rules.iter().filter(|rule| rule[..2] == [state[i], state[j]]) {
                enabled.add(i, |state| (state[i], state[j]) = (rule[2], rule[3]));
            }
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        (0..3).map(|i| Fairness::weak(format!("p{i}"), move |_, action| *action == i)).collect()
    }

    fn state_key(&self) -> Option<StateKey<'_, Self>> {
        let normalize: fn(&mut State) = match self.key {
            Key::None => return None,
            Key::Sorted => |state| state.sort(),
            Key::Parity => |state| *state = state.map(|value| value % 2),
            Key::Panics => |state| assert!(*state == [0; 3], "no key"),
        };
        Some(StateKey::new(format!("{:?}", self.key), normalize))
    }
}

fn pairs(rules: &[[u8; 4]], key: Key) -> Scenario<Pairs> {
    Scenario::of("pairs", Pairs { first: vec![[0; 3]], rules: rules.to_vec(), key })
}

const DECIDE: [u8; 4] = [0, 0, 1, 0];
const SWAP: [u8; 4] = [1, 0, 0, 1];

#[test]
fn properties_of_steps_and_refinements_see_real_steps() {
    let scenarios = |rules| {
        let spec = pairs(&[DECIDE], Key::Sorted).protocol;
        let same = Mapping::state(|_, state: &State| *state).named("final", "Decisions stay.");
        let stays = |_: &Pairs, a: &State, b: &State| (0..3).all(|i| a[i] == 0 || a[i] == b[i]);
        let scenario = pairs(rules, Key::Sorted);
        [
            scenario.clone().always_step("final", "Decisions stay.", stays),
            scenario.refines(spec, same),
        ]
    };
    let [steps, refinement] = scenarios(&[DECIDE][..]);
    steps.explore().assert_holds();
    // The fairness of the specification is a liveness property.
    assert_verdict(&refinement.explore().verdict, "inconclusive");

    for scenario in scenarios(&[DECIDE, SWAP]) {
        assert_reproduces(saved(&scenario, "final"), &[scenario]);
    }
}

#[test]
fn the_proof_of_a_fix_states_the_assumption() {
    let scenario =
        |rules| pairs(rules, Key::Sorted).always("zero", "All are 0.", |_, it| !it.contains(&1));
    let folder = saved(&scenario(&[DECIDE]), "zero");
    let file = std::fs::read_to_string(folder.path().join("found.json")).expect("a file");
    let model: &dyn AnyModel = &Scenarios::new("pairs").check(scenario(&[[0, 0, 2, 0]]));
    let (_, details) = model
        .recheck_in_detail(
            &file,
            "found.json",
            true,
            &FixEffort::new(Some(20_000), Some(200), false),
            &mut NoObserver,
        )
        .expect("its file");
    let assumption = Note::StateKey("Sorted".to_string()).to_string();
    assert!(details.notes.contains(&assumption), "{:?}", details.notes);
}

#[test]
fn verdicts_state_the_assumption() {
    let scenario =
        pairs(&[DECIDE], Key::Sorted).always("one", "One is 0.", |_, it| it.contains(&0));
    let note = Note::StateKey("Sorted".to_string()).to_string();
    assert_verdict(&scenario.explore().verdict, "holds");
    assert_contains(&scenario.check_using(&CheckOptions::new().budget(0.01)).verdict, &note);
    let stopped = run_search(&scenario, &Limits { states: Some(2), ..Limits::default() });
    assert_contains(stopped.evidence.covered, &note);
}

#[test]
fn a_loop_of_keys_is_repeated_until_the_real_states_close_it() {
    let ends = |rules| pairs(rules, Key::Parity).eventually("ends", "It ends.", |_, _| false);
    let count = |from: u8, to| [from, 200, to, 200];
    let cycle = [count(0, 1), count(1, 2), count(2, 3), count(3, 0)];
    let line = Vec::from_iter((0..150).map(|from| count(from, from + 1)));
    let [cycle, line] = [&cycle[..], &line].map(|rules| {
        let mut scenario = ends(rules);
        scenario.protocol.first = vec![[0, 200, 200]];
        scenario.explore()
    });
    assert_eq!((cycle.covered.states, cycle.assert_violates("ends").steps.len()), (2, 4));
    assert_verdict(&line.verdict, "inconclusive");
}

#[test]
fn recovery_is_proved_without_the_key() {
    let decides = Invariant::<Pairs>::recovers(
        "decides",
        "One decides.",
        RecoveryConfig::default(),
        |_, nodes| require(nodes[0].state.contains(&1), "none has"),
    );
    let checked = pairs(&[DECIDE], Key::Sorted).invariant(decides).explore();
    checked.assert_holds();
    assert_eq!(checked.covered.states, 7);
}

#[test]
fn a_key_that_panics_is_an_error() {
    pin_panic(|| pairs(&[DECIDE], Key::Panics).explore());
}

fn random<const COMPACT: bool>(seed: u64, key: Key) -> Scenario<Pairs<COMPACT>> {
    let mut rng = Rng::split_mix(seed);
    let mut value = |()| rng.below(4) as u8;
    let first = (0..=seed % 3).map(|_| [(); 3].map(&mut value)).collect();
    let rules = (0..4 + seed % 13).map(|_| [(); 4].map(&mut value)).collect();
    Scenario::of("random", Pairs { first, rules, key })
}

fn count_keys(system: &impl Transitions<State = State>) -> usize {
    let (mut open, mut states, mut keys) = (system.first(), BTreeSet::new(), BTreeSet::new());
    while let Some(mut state) = open.pop() {
        if states.insert(state) {
            open.extend(system.successors(&state).into_iter().map(|(_, next)| next));
            state.sort();
            keys.insert(state);
        }
    }
    keys.len()
}

/// Returns the invariants that are violated.
fn compare_safety<const COMPACT: bool>(seed: u64) -> Vec<String> {
    let scenario = random::<COMPACT>(seed, Key::Sorted)
        .never_deadlocks()
        .always("low", "Not all are 3.", |_, state| *state != [3; 3])
        .always_step("slow", "None jumps.", |_, a, b| (0..3).all(|i| (a[i], b[i]) != (0, 3)));
    let limits = Limits { all_invariants: true, ..Limits::default() };
    let search = if seed.is_multiple_of(10) { explore_on_any_threads } else { run_search };
    let keyed = search(&scenario, &limits);

    assert_eq!(keyed.states, count_keys(&scenario.protocol), "seed {seed}");
    for name in ["no-deadlock", "low", "slow"] {
        let mut alone = scenario.clone();
        alone.invariants.retain(|invariant| invariant.name == name);
        let reference = run_search(&alone, &Limits { reference: true, ..Limits::default() });
        let found = violations(&keyed.found).into_iter().filter(|found| found.0 == name);
        assert!(found.eq(violations(&reference.found)), "seed {seed}: {name}");
    }
    for found in &keyed.found {
        let replayed = replay(&scenario, &found.trace, Some(&found.invariant));
        assert!(matches!(replayed, Replay::Breaks { .. }), "seed {seed}");
    }
    keyed.found.into_iter().map(|found| found.invariant).collect()
}

#[test]
fn random_symmetric_systems_keep_their_violations_with_one_state_for_each_key() {
    let violated = Vec::from_iter((0..100).flat_map(compare_safety::<false>));
    assert_eq!(Vec::from_iter((0..100).flat_map(compare_safety::<true>)), violated);
    for name in ["no-deadlock", "low", "slow"] {
        let count = violated.iter().filter(|it| *it == name).count();
        assert!((5..95).contains(&count), "`{name}` is violated {count} times");
    }
}

#[test]
fn liveness_is_never_proved_and_every_lasso_is_real() {
    let mut results = BTreeMap::new();
    for seed in 0..300 {
        let served =
            |key| random::<false>(seed, key).always_eventually("served", "P.", |_, it| it[0] < 3);
        let exact = run_search(&served(Key::None), &Limits::default());
        // The view is wrong for most systems, which must not cause a false alarm either.
        for key in [Key::Sorted, Key::Parity] {
            let keyed = run_search(&served(key), &Limits::default());
            assert!(!matches!(keyed.verdict, Verdict::Holds { .. }), "seed {seed}");
            for found in &keyed.found {
                let replayed = replay(&served(Key::None), &found.trace, Some("served"));
                assert!(matches!(replayed, Replay::Breaks { .. }), "seed {seed}");
            }
            *results.entry((exact.found.len(), keyed.found.len())).or_insert(0) += 1;
        }
    }
    assert!(results.keys().eq(&[(0, 0), (1, 0), (1, 1)]), "{results:?}");
}
