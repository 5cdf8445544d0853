//! Transition systems written like their TLA+ specifications. The small ones are checked against
//! the published counts (`distinctStates` in the manifests of github.com/tlaplus/Examples).

#[path = "../../../examples/commit_by_messages.rs"]
#[expect(dead_code, reason = "its main explores more than a test should")]
mod commit_by_messages;
#[path = "../../../examples/die_hard.rs"]
mod die_hard;
#[allow(dead_code, reason = "the gallery uses the rest")]
#[path = "../../../models/gallery/src/ewd998.rs"]
mod ewd998;
#[path = "../../../examples/one_value.rs"]
mod one_value;
#[allow(dead_code, reason = "the gallery uses the rest")]
#[path = "../../../models/gallery/src/paxos_commit.rs"]
mod paxos_commit;
#[allow(dead_code, reason = "the gallery uses the rest")]
#[path = "../../../models/gallery/src/sets.rs"]
mod sets;
#[allow(dead_code, reason = "the gallery uses the rest")]
#[path = "../../../models/gallery/src/termination.rs"]
mod termination;
#[allow(dead_code, reason = "the gallery uses the rest")]
#[path = "../../../models/gallery/src/transaction_commit.rs"]
mod transaction_commit;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::{Hash, Hasher};
use std::sync::atomic::{AtomicU32, Ordering};

use proptest::collection::vec;
use proptest::prelude::*;
use splitbrain::counterexample::Counterexample;
use splitbrain::engine::{NoObserver, Observer, Progress};
use splitbrain::explain::render;
use splitbrain::explore::{
    Exploration, Limits, SearchStats, distinct_counterexamples, explore, oracle,
};
use splitbrain::play::Play;
use splitbrain::report::StopReason;
use splitbrain::settings::TimerBound;
use splitbrain::testing::assert_reproduces;
use splitbrain::{
    Compact, Enabled, NodeId, Protocol, Scenario, SmallSet, StateStorage, Transitions, data,
};
use test_support::compare::threads::explore_on_any_threads;
use test_support::engine::{explore_all, require, run_search};
use test_support::golden::pin_lines;

const ONE_MANAGER: paxos_commit::PaxosCommit =
    paxos_commit::PaxosCommit { managers: 1, ballots: 2 };

#[test]
fn the_jugs_have_16_states_and_4_gallons_take_6_steps() {
    let scenario = die_hard::scenario();
    assert_eq!(explore_all(&scenario).states, 16);
    for checked in [scenario.explore(), scenario.simulate(100, 1)] {
        let found = checked.assert_violates("unsolved");
        assert_eq!(found.steps.len(), 6);
        let report = checked.render().expect("a violation").steps_in_words();
        assert_eq!(report[0], "  1  fill the big jug — big: 0 → 5");
        assert_eq!(report[5], "  6  pour big into small — small: 2 → 3; big: 5 → 4");
    }
    die_hard::main();
}

#[test]
fn a_transition_system_is_described_and_rendered_without_nodes() {
    let scenario = die_hard::scenario();
    pin_lines(&scenario.exploration_bounds());
    let svg = scenario.explore().render().expect("it can be done").to_svg();
    let step = "pour big into small <tspan class=\"came\">small: 2 → 3, big: 5 → 4</tspan>";
    assert!(svg.contains(step), "{svg}");
}

/// Three paths to four, and one that combines two of them.
#[data(Saved)]
struct Paths;

impl Transitions for Paths {
    type State = u8;
    type Action = String;

    fn first(&self) -> Vec<u8> {
        vec![0]
    }
    fn next(&self, state: &u8, enabled: &mut Enabled<'_, Self>) {
        match state {
            0 => (1..4)
                .for_each(|path| enabled.add(format!("by {path}"), move |state| *state = path)),
            1..4 => {
                enabled.add("to four", |state| *state = 4);
                enabled.add("by 3", |state| *state = 3);
            }
            _ => enabled.add("start again", |state| *state = 0),
        }
    }
}

#[test]
fn a_state_invariant_can_report_a_reason() {
    let below = |_: &Paths, state: &u8| require(*state < 3, format_args!("it came to {state}"));
    let scenario = Scenario::of("ways", Paths).always_ok("below-3", "It stays below three.", below);
    assert_eq!(scenario.explore().assert_violates("below-3").reason, "it came to 3");
}

#[test]
fn distinct_counterexamples_are_reported_on_request() {
    let scenario =
        Scenario::of("ways", Paths).always("not-four", "Not four.", |_, state| *state != 4);
    assert_eq!(explore_all(&scenario).found.len(), 1, "a search ends with the first");
    for (max, expected) in [(9, &["by 1", "by 2", "by 3"][..]), (2, &["by 1", "by 2"])] {
        let found = distinct_counterexamples(
            &scenario,
            "not-four",
            max,
            &Limits::default(),
            &mut NoObserver,
        );
        let found = found.expect("a valid scenario");
        let first = |trace| render(&scenario, trace, Some("not-four")).steps[0].label.clone();
        let report: Vec<String> = found.iter().map(|found| first(&found.trace)).collect();
        assert_eq!(report, expected);
        assert!(found.iter().all(|found| found.trace.len() == 2));
    }
}

#[test]
fn a_small_system_takes_fewer_than_forty_lines() {
    die_hard::main();
    let text = include_str!("../../../examples/die_hard.rs");
    assert!(text.lines().filter(|line| !line.is_empty()).count() < 40);
}

#[test]
fn a_solution_is_saved_and_replays() {
    let folder = tempfile::tempdir().expect("a folder");
    let checked = die_hard::scenario().explore();
    let found: &Counterexample<_> = checked.assert_violates("unsolved");
    found.save(&folder.path().join("jugs.json")).expect("it is written");
    assert_reproduces(folder.path(), &[die_hard::scenario()]);
}

#[test]
fn paxos_has_as_many_states_as_its_specification() {
    let explored = explore_all(&one_value::scenario(2));
    assert!(explored.verdict.holds(), "{}", explored.verdict);
    assert_eq!(explored.states, 3_921, "MCPaxosTiny");
    one_value::scenario(2).simulate(20, 1).assert_holds();
    one_value::main();
}

/// The published models are larger, and the gallery counts them: 1,520,618 and 1,321,761 states.
#[test]
fn smaller_rings_and_commits_hold_and_stateright_counts_the_same() {
    let ring = ewd998::scenario(2);
    let explored = explore_all(&ring);
    assert_eq!((explored.levels[0], explored.states), (32, 6_876));
    assert!(explored.verdict.holds(), "{}", explored.verdict);
    assert_eq!(oracle::count(ring).expect("a valid scenario").states, explored.states);

    let commit = paxos_commit::scenario(ONE_MANAGER);
    let explored = explore_all(&commit);
    assert!(explored.verdict.holds(), "{}", explored.verdict);
    assert_eq!(oracle::count(commit).expect("a valid scenario").states, explored.states);
}

/// Counts down by one or two from one of its initial numbers. It stays at 9.
#[data]
struct Countdown(Vec<u8>);

impl Transitions for Countdown {
    type State = u8;
    type Action = &'static str;

    fn first(&self) -> Vec<u8> {
        self.0.clone()
    }

    fn next(&self, number: &u8, enabled: &mut splitbrain::Enabled<'_, Self>) {
        match *number {
            0 => {}
            1 => enabled.add("down", |number| *number = 0),
            9 => enabled.add("stay", |_| {}),
            _ => {
                enabled.add("down", |number| *number -= 1);
                enabled.add("down", |number| *number -= 2);
            }
        }
    }
}

#[test]
fn deadlocks_can_be_checked_and_an_action_may_have_several_successors() {
    let scenario = Scenario::of("countdown", Countdown(vec![3, 5, 3])).never_deadlocks();
    let explored = explore_all(&scenario);
    assert_eq!((explored.levels.clone(), explored.states), (vec![2, 3, 1], 6));
    let found = &explored.found[0];
    assert_eq!((found.invariant.as_str(), found.trace.len()), ("no-deadlock", 3));
    let rendered = splitbrain::explain::render(&scenario, &found.trace, None);
    let report = [
        "  0  start — state: 3",
        "  1  down (choosing [0]) — state: 3 → 2",
        "  2  down (choosing [1]) — state: 2 → 0",
    ];
    assert_eq!(rendered.steps_in_words(), report);
}

#[test]
fn play_searches_on_from_the_initial_state_that_it_shows() {
    let scenario = Scenario::of("countdown", Countdown(vec![5, 3])).never_deadlocks();
    let play = Play::new(&scenario, &[]);
    let find = |path: &str| {
        let limits = Limits::default();
        let found = play.find(path, "no-deadlock", &limits, &mut NoObserver);
        found.expect("there is a way").way
    };
    let path = find("");
    assert_eq!(path.len(), 3, "5, 3, 1, 0: {path:?}");
    assert_eq!(find(&path[0]), path);
}

#[test]
fn a_state_whose_actions_all_lead_back_is_one_state() {
    let explored = explore_all(&Scenario::of("nine", Countdown(vec![9])).never_deadlocks());
    assert_eq!((explored.states, explored.transitions, explored.found.len()), (1, 1, 0));
}

/// Counts down without checking for zero.
#[data]
struct Careless {
    looks: bool,
}

impl Transitions for Careless {
    type State = u8;
    type Action = &'static str;

    fn first(&self) -> Vec<u8> {
        vec![2]
    }

    fn next(&self, number: &u8, enabled: &mut splitbrain::Enabled<'_, Self>) {
        assert!(*number > 0 || !self.looks, "nothing is left");
        enabled.add("down", |number| *number -= 1);
    }
}

/// Compares the dedicated search, the packed search (the only one with coverage), and the plain
/// search. Then compares the first on several threads.
fn assert_searches_agree<P: Protocol>(scenario: &Scenario<P>) -> Exploration<P> {
    let all = Limits { all_invariants: true, ..Limits::default() };
    let searches = [
        all.clone(),
        Limits { coverage: true, ..all.clone() },
        Limits { reference: true, ..all.clone() },
        Limits { states: Some(5), ..all.clone() },
        Limits { states: Some(5), reference: true, ..all },
    ];
    let report = searches.map(|limits| {
        let explored = run_search(scenario, &limits);
        let explored = Exploration {
            searched: SearchStats::default(),
            facts: Default::default(),
            coverage: None,
            ..explored
        };
        format!("{explored:#?}")
    });
    assert_eq!(report[0], report[1], "packed");
    assert_eq!(report[0], report[2], "plain");
    assert_eq!(report[3], report[4], "of five states");
    explore_on_any_threads(scenario, &Limits { all_invariants: true, ..Limits::default() })
}

#[test]
fn the_search_for_transition_systems_agrees_with_the_others() {
    let countdown = || Scenario::of("countdown", Countdown(vec![3, 8, 3])).never_deadlocks();
    let explored = [
        assert_searches_agree(&die_hard::scenario()).searched,
        assert_searches_agree(&one_value::scenario(1)).searched,
        assert_searches_agree(&paxos_commit::scenario(ONE_MANAGER).depth(6)).searched,
        assert_searches_agree(&countdown()).searched,
        assert_searches_agree(&countdown().depth(2)).searched,
        assert_searches_agree(&countdown().node_constraint("above 4", |_, _, node| node.state > 4))
            .searched,
    ];
    assert!(explored.iter().all(|stats| !stats.packed && stats.fallback.is_none()), "{explored:?}");
    let fires_once = countdown().timer("down", |_| true, TimerBound::Times(1));
    assert!(explore_all(&fires_once).searched.packed, "it has to count");
}

#[test]
fn an_action_that_panics_is_reported_with_its_trace() {
    // An overflow is found in both profiles.
    for (asserts, steps, reason) in
        [(true, 2, "nothing is left"), (false, 3, "subtract with overflow")]
    {
        let explored =
            assert_searches_agree(&Scenario::of("careless", Careless { looks: asserts }));
        let found = &explored.found[0];
        assert_eq!((found.invariant.as_str(), found.trace.len()), ("no-panic", steps));
        assert!(found.reason.contains(reason), "{}", found.reason);
    }
}

/// The same protocol once with states and actions, and once with nodes and messages.
#[test]
fn both_formulations_of_commit_have_the_same_states() {
    let states = explore_all(&paxos_commit::scenario(ONE_MANAGER)).states;
    assert_eq!(explore_all(&commit_by_messages::scenario(1)).states, states);
}

/// A system given by a table of initial states, and of each state's actions and successors.
#[data]
struct Drawn<const COMPACT: bool> {
    first: Vec<u8>,
    next: Vec<Vec<(u8, u8)>>,
    bad: u8,
    last: u8,
}

impl<const COMPACT: bool> Transitions for Drawn<COMPACT> {
    type State = u8;
    type Action = u8;
    const STORAGE: StateStorage<u8> =
        if COMPACT { StateStorage::COMPACT } else { StateStorage::WHOLE };

    fn first(&self) -> Vec<u8> {
        self.first.clone()
    }

    fn next(&self, state: &u8, enabled: &mut splitbrain::Enabled<'_, Self>) {
        for &(action, next) in &self.next[usize::from(*state)] {
            enabled.add(action, |state| *state = next);
        }
    }
}

impl<const COMPACT: bool> Drawn<COMPACT> {
    fn compare_searches(self) {
        let scenario = Scenario::of("drawn", self)
            .never_deadlocks()
            .always("good", "It is never in the bad state.", |system, state| *state != system.bad)
            .sometimes("far", "It comes far.", |_, state| *state > 9);
        // The search lists timers only if something may read them.
        let two = splitbrain::Goal::node("two", "Two are enabled.", |node| node.timers.len() == 2);
        let few = splitbrain::Invariant::node("few", "Few are enabled.", |_, _, node| {
            require(node.timers.len() < 2, "many")
        });
        let scenario = match scenario.protocol.bad % 6 {
            0 => scenario,
            1 => scenario.goal(two),
            2 => scenario.invariant(few),
            _ => scenario.node_constraint("not far, or stuck", |system, _, node| {
                node.state <= system.last || node.timers.is_empty()
            }),
        };
        assert!(!assert_searches_agree(&scenario).searched.packed);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn searches_agree_on_random_transition_systems(
        first in vec(0_u8..12, 1..4),
        next in vec(vec((0_u8..3, 0_u8..12), 0..4), 12),
        (bad, last) in (0_u8..12, 0_u8..12),
    ) {
        Drawn::<false> { first: first.clone(), next: next.clone(), bad, last }.compare_searches();
        Drawn::<true> { first, next, bad, last }.compare_searches();
    }

    #[test]
    fn compact_storage_keeps_every_kind_of_value(numbers in vec((any::<i64>(), 0..64), 1..6)) {
        let values = numbers.iter().map(|(number, shift)| Mixed::new(number >> shift));
        let values: BTreeSet<_> = values.collect();
        let scenario = Scenario::of("jumps", Jumps(values.clone()));
        let explored = explore_all(&scenario);
        assert!(explored.verdict.holds() && !explored.searched.packed, "{}", explored.verdict);
        assert_eq!(explored.states, values.len());
    }

    #[test]
    fn a_small_set_behaves_like_a_btree_set(changes in vec((0..2_usize, 0..3, 0..6_u8), 0..20)) {
        let (mut small, mut tree) = <([SmallSet<u8>; 2], [BTreeSet<u8>; 2])>::default();
        for (at, change, item) in changes {
            match change {
                0 => assert_eq!(small[at].remove(&item), tree[at].remove(&item)),
                _ => assert_eq!(small[at].insert(item), tree[at].insert(item)),
            }
            assert_eq!(format!("{small:?}"), format!("{tree:?}"));
            assert_eq!(small[0].cmp(&small[1]), tree[0].cmp(&tree[1]));
            assert_eq!(small[0] == small[1], tree[0] == tree[1]);
            let mut copy = small[0].clone();
            copy.clone_from(&small[1]);
            assert!(copy.iter().eq(&tree[1]));
            assert_eq!(small[0].is_subset(&small[1]), tree[0].is_subset(&tree[1]));
            assert_eq!(small[0].is_disjoint(&small[1]), tree[0].is_disjoint(&tree[1]));
        }
    }
}

/// Moves from each of these states to every other. Panics if it is given an unknown state.
#[data]
struct Jumps<S>(BTreeSet<S>);

impl<S: Compact> Transitions for Jumps<S> {
    type State = S;
    type Action = ();
    const STORAGE: StateStorage<S> = StateStorage::COMPACT;

    fn first(&self) -> Vec<S> {
        self.0.iter().take(1).cloned().collect()
    }

    fn next(&self, state: &S, enabled: &mut Enabled<'_, Self>) {
        assert!(self.0.contains(state));
        for next in &self.0 {
            enabled.add((), |copy| assert_eq!(std::mem::replace(copy, next.clone()), *state));
        }
    }
}

/// It has every type that can be stored compactly, and every form of declaration.
#[data(Compact)]
enum Mixed {
    /// A comment is an attribute.
    Empty,
    Numbers(i8, [i64; 3], u64, i128, (NodeId, char, bool, ()), Level),
    Lists {
        r#type: String,
        queue: VecDeque<Option<Vec<u8>>>,
        sets: (BTreeSet<u8>, SmallSet<u8>),
    },
    Nested(BTreeMap<u8, Vec<u8>>, Row<Box<Mixed>, 1>, Option<Never>),
}

#[data(Compact)]
enum Level {
    Low = 1 << 2,
    High = 9,
}

#[data(Compact)]
enum Never {}

#[data(Compact)]
struct Unit;

#[data(Compact)]
struct Row<T: Into<T>, const N: usize = 2>(pub(crate) [T; N], Unit);

impl Mixed {
    fn new(number: i64) -> Mixed {
        let bytes = || number.to_le_bytes().into_iter().filter(|byte| *byte > 0);
        let list = |byte: u8| vec![byte; usize::from(byte % 9)];
        match number.rem_euclid(4) {
            0 => Mixed::Empty,
            1 => {
                let small = (NodeId(number as u8), char::from(number as u8), number < 0, ());
                let level = if number < 9 { Level::Low } else { Level::High };
                let edges = [i64::MIN, number, i64::MAX];
                let wide = i128::from(number) << 40;
                Mixed::Numbers(number as i8, edges, number as u64, wide, small, level)
            }
            2 => Mixed::Lists {
                r#type: bytes().map(char::from).collect(),
                queue: bytes().map(|byte| (byte > 99).then(|| list(byte))).collect(),
                sets: (bytes().collect(), bytes().collect()),
            },
            _ => {
                let map = bytes().map(|byte| (byte % 2, list(byte))).collect();
                Mixed::Nested(map, Row([Box::new(Mixed::new(number / 4))], Unit), None)
            }
        }
    }
}

#[test]
fn a_small_set_is_saved_as_a_list_and_sorted_when_it_is_read() {
    let set: SmallSet<u8> = serde_json::from_str("[3, 1, 3]").expect("a list");
    assert_eq!(serde_json::to_string(&set).expect("it is written"), "[1,3]");
}

/// All its states have the same hash.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Colliding(u8);

impl Hash for Colliding {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Transitions for Colliding {
    type State = Colliding;
    type Action = ();

    fn first(&self) -> Vec<Colliding> {
        vec![self.clone()]
    }

    fn next(&self, _: &Colliding, enabled: &mut Enabled<'_, Self>) {
        enabled.add((), |state| state.0 = state.0.wrapping_add(1));
    }
}

#[test]
fn states_with_the_same_hash_are_distinguished() {
    assert_eq!(explore_all(&Scenario::of("colliding", Colliding(0))).states, 256);
}

/// An infinite binary tree of numbers. From some number on, `next` is impure.
#[data]
struct Doubling {
    impure_from: u32,
}

impl Transitions for Doubling {
    type State = u32;
    type Action = u32;
    const STORAGE: StateStorage<u32> = StateStorage::COMPACT;

    fn first(&self) -> Vec<u32> {
        vec![1]
    }

    fn next(&self, number: &u32, enabled: &mut Enabled<'_, Self>) {
        static CALLS: AtomicU32 = AtomicU32::new(0);
        let noise =
            || if *number < self.impure_from { 0 } else { CALLS.fetch_add(1, Ordering::Relaxed) };
        (0..2).for_each(|bit| enabled.add(bit, |next| *next = 2 * number + bit + noise()));
    }
}

#[test]
fn an_impure_system_is_detected_early_and_late() {
    for impure_from in [3, 10_010] {
        let scenario = Scenario::of("doubling", Doubling { impure_from }).depth(14);
        for threads in [1, 2, 3, 8] {
            let limits = Limits { threads, force_parallel: true, ..Limits::default() };
            let explored = run_search(&scenario, &limits);
            assert_eq!(explored.found[0].invariant, "deterministic");
        }
    }
}

#[test]
fn a_memory_limit_or_an_observer_ends_an_infinite_search() {
    struct StopsEarly;
    impl Observer for StopsEarly {
        fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
            matches!(progress, Progress::Exploring { states: 999.., .. }).then(|| "enough".into())
        }
    }
    let scenario = Scenario::of("doubling", Doubling { impure_from: u32::MAX });
    let limits = Limits { bytes: Some(1 << 20), ..Limits::default() };
    let observers: [&mut dyn Observer; 2] = [&mut NoObserver, &mut StopsEarly];
    let reasons = [StopReason::MemoryLimit(1 << 20), StopReason::Other("enough".into())];
    for (observer, reason) in observers.into_iter().zip(reasons) {
        let explored = explore(&scenario, &limits, observer).expect("a valid scenario");
        assert!(explored.verdict.to_string().contains(&reason.to_string()), "{}", explored.verdict);
        assert!((1..=1 << 20).contains(&explored.searched.bytes));
    }
}

#[test]
#[allow(unpredictable_function_pointer_comparisons, reason = "only the syntax matters")]
fn data_clones_into_existing_memory_and_accepts_any_declaration() {
    /// A comment is an attribute.
    #[data(Default)]
    struct Plain {
        pub(crate) r#type: BTreeMap<u8, Vec<u8>>,
        list: std::vec::Vec<u8>,
    }
    #[data]
    struct Conditional {
        #[cfg(any())]
        absent: u8,
        list: Vec<u8>,
    }
    #[data]
    struct Arrow {
        function: Option<fn() -> u8>,
        list: Vec<u8>,
    }
    macro_rules! declare {
        ($visibility:vis $name:ident, $field:ident: $type:ty) => {
            #[data]
            $visibility struct $name { $visibility $field: $type, list: Vec<u8> }
        };
    }
    declare!(pub Declared, map: BTreeMap<u8, u8>);

    let mut copy = Plain { list: Vec::with_capacity(99), ..Plain::default() };
    let original = Plain { r#type: [(1, vec![2])].into(), list: vec![3] };
    copy.clone_from(&original);
    assert_eq!((&copy, copy.list.capacity()), (&original, 99));

    let others = (
        Conditional { list: vec![1] },
        Arrow { function: None, list: vec![2] },
        Declared { map: [(3, 4)].into(), list: vec![5] },
    );
    assert_eq!(others.clone(), others);
}
