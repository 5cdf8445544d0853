//! The search for transition systems on several threads, with levels that are wide enough for many
//! batches.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::thread;

use proptest::prelude::*;
use splitbrain::engine::{Observer, Progress};
use splitbrain::explore::{Exploration, Limits, explore};
use splitbrain::invariants::interrupt::abandon;
use splitbrain::{Act, Enabled, Fairness, Scenario, StateStorage, Transitions, data};
use test_support::compare::threads::on_any_threads;
use test_support::deadline::wait_until;
use test_support::effort::cases;
use test_support::engine::edited;
use test_support::engine::run_search;

/// A pseudorandom graph on the numbers below `size`. Each `Option` is a number with a special role.
#[data]
struct Scrambled<const COMPACT: bool> {
    seed: u64,
    size: u64,
    /// One in this many states is outside the state constraint.
    outside: u64,
    bad: [Option<u64>; 2],
    bad_target: Option<u64>,
    goal: u64,
    panics: Option<(PanicIn, u64)>,
}

#[data(Copy)]
enum PanicIn {
    Next,
    Effect,
    Invariant,
    Goal,
    Fairness,
    /// The invariant abandons the check instead.
    Abandons,
}

/// A number, and padding that gives compact states from one to four words.
type Padded = (u64, Vec<u64>);

impl<const COMPACT: bool> Scrambled<COMPACT> {
    fn mix(&self, value: u64) -> u64 {
        let mixed = (value ^ self.seed).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        (mixed ^ mixed >> 29).wrapping_mul(0x94d0_49bb_1331_11eb) >> 20
    }

    fn state(&self, value: u64) -> Padded {
        let number = self.mix(value) % self.size;
        (number, vec![u64::MAX >> 9; number as usize % 4])
    }

    fn may_panic(&self, site: PanicIn, number: u64) {
        assert!(self.panics != Some((site, number)), "{site:?} at {number}");
    }

    fn scenario(self, has_liveness: bool, depth: Option<u32>) -> Scenario<Self> {
        let mut scenario = Scenario::of("scrambled", self)
            .node_constraint("inside", |system, _, node| {
                system.mix(node.state.0) % system.outside != 0
            })
            .always("first", "Not the first.", |system, state| system.bad[0] != Some(state.0))
            .always("second", "Not the second.", |system, state| {
                system.may_panic(PanicIn::Invariant, state.0);
                if system.panics == Some((PanicIn::Abandons, state.0)) {
                    abandon("not modelled".to_string());
                }
                system.bad[1] != Some(state.0)
            })
            .sometimes("goal", "It reaches the goal.", |system, state| {
                system.may_panic(PanicIn::Goal, state.0);
                state.0 == system.goal
            });
        if scenario.protocol.bad_target.is_some() {
            scenario = scenario.always_step("step", "No even step there.", |system, from, to| {
                system.bad_target != Some(to.0) || from.0 % 2 == 1
            });
        }
        if has_liveness {
            scenario = scenario.always_eventually("live", "Again.", |_, state| state.0 % 7 == 0);
        }
        edited(scenario, |it| it.depth = depth)
    }
}

impl<const COMPACT: bool> Transitions for Scrambled<COMPACT> {
    type State = Padded;
    type Action = u64;
    const STORAGE: StateStorage<Padded> =
        if COMPACT { StateStorage::COMPACT } else { StateStorage::WHOLE };

    fn first(&self) -> Vec<Padded> {
        (0..3).map(|nth| self.state(u64::MAX - nth)).collect()
    }

    fn next(&self, &(number, _): &Padded, enabled: &mut Enabled<'_, Self>) {
        self.may_panic(PanicIn::Next, number);
        for nth in 0..1 + self.mix(number) % 4 {
            enabled.add(nth % 3, |state| {
                self.may_panic(PanicIn::Effect, number);
                *state = self.state(4 * number + nth);
            });
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        let first = |state: &Padded, action: &u64| {
            self.may_panic(PanicIn::Fairness, state.0);
            *action == 0
        };
        vec![Fairness::weak("first", first), Fairness::strong("second", |_, action| *action == 1)]
    }
}

/// Records every progress report, and stops the search at one of them.
struct Recorder {
    reports: Vec<String>,
    stops_at: usize,
}

impl Observer for Recorder {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        self.reports.push(format!("{progress:?}"));
        (self.reports.len() >= self.stops_at).then(|| "enough".to_string())
    }
}

fn observed<const COMPACT: bool>(
    scenario: &Scenario<Scrambled<COMPACT>>,
    limits: &Limits,
    stops_at: usize,
) -> (Exploration<Scrambled<COMPACT>>, Vec<String>) {
    let mut recorder = Recorder { reports: Vec::new(), stops_at };
    let explored = explore(scenario, limits, &mut recorder).expect("a valid scenario");
    (explored, recorder.reports)
}

fn maybe<S: Strategy>(value: S) -> impl Strategy<Value = Option<S::Value>> {
    proptest::option::weighted(0.3, value)
}

fn panics() -> impl Strategy<Value = PanicIn> {
    use PanicIn::*;
    proptest::sample::select(&[Next, Effect, Invariant, Goal, Fairness, Abandons][..])
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: cases(150),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn random_systems_have_the_same_result_and_progress_on_any_number_of_threads(
        (seed, size) in (any::<u64>(), prop_oneof![3 => 200..400_u64, 1 => Just(2_000)]),
        (outside, goal) in (prop_oneof![4..20_u64, Just(u64::MAX)], 0..200_u64),
        (first, second) in (maybe(0..200_u64), maybe(0..200_u64)),
        (bad_target, panics) in (maybe(0..200_u64), maybe((panics(), 0..200_u64))),
        (is_compact, has_liveness, all_invariants) in any::<(bool, bool, bool)>(),
        (depth, states) in (maybe(3..9_u32), maybe(1..400_usize)),
        (bytes, stops_at) in (maybe(25_000..80_000_usize), 2..5_usize),
    ) {
        // After a panic in `next`, the packed search takes over, and counts memory differently.
        let bytes = bytes.filter(|_| panics.is_none());
        let limits = Limits { states, bytes, all_invariants, ..Limits::default() };
        let bad = [first, second];
        if is_compact {
            let system = Scrambled::<true> { seed, size, outside, bad, bad_target, goal, panics };
            let scenario = system.scenario(has_liveness, depth);
            on_any_threads("compact", &limits, |limits| observed(&scenario, limits, stops_at));
        } else {
            let system = Scrambled::<false> { seed, size, outside, bad, bad_target, goal, panics };
            let scenario = system.scenario(has_liveness, depth);
            on_any_threads("whole", &limits, |limits| observed(&scenario, limits, stops_at));
        }
    }
}

#[test]
fn a_large_search_has_the_same_result_with_batches_of_the_usual_size() {
    compare_large_searches::<true>();
    compare_large_searches::<false>();
}

fn compare_large_searches<const COMPACT: bool>() {
    let bad = [None; 2];
    let bad_target = None;
    let panics = None;
    let system = Scrambled::<COMPACT> {
        seed: 1,
        size: 70_000,
        outside: 30,
        bad,
        bad_target,
        goal: 9,
        panics,
    };
    let scenario = system.scenario(true, None);
    let on = |threads| observed(&scenario, &Limits { threads, ..Limits::default() }, usize::MAX);
    let (one, three) = (on(1), on(3));
    assert!(one.0.states > 40_000 && !one.0.searched.packed, "{} states", one.0.states);
    assert_eq!(format!("{three:?}"), format!("{one:?}"));
}

/// State 0 leads to the states 1 to `width`. Each of those has one action, whose effect depends on
/// `kind`.
#[data]
struct Fan {
    width: u32,
    kind: FanKind,
}

#[data]
enum FanKind {
    /// Records the threads that expand states.
    Recorded,
    /// States 2 and 4 are expanded only at the same time.
    Meeting,
    /// The first expansion of state 5 differs from all others.
    ImpureOnce,
    /// State 1 waits until state 2 has been expanded. All others lead to state 100, and then to 101.
    Joined,
}

static EXPANDED_ON: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

impl Transitions for Fan {
    type State = u32;
    type Action = u32;

    fn first(&self) -> Vec<u32> {
        vec![0]
    }

    fn next(&self, &state: &u32, enabled: &mut Enabled<'_, Self>) {
        static ARRIVALS: AtomicU32 = AtomicU32::new(0);
        static HAS_DIFFERED: AtomicBool = AtomicBool::new(false);
        static HAS_EXPANDED_TWO: AtomicBool = AtomicBool::new(false);
        if state == 0 {
            return (1..=self.width).for_each(|to| enabled.add(to, |state| *state = to));
        }
        enabled.add(0_u32, |next| match (&self.kind, state) {
            (FanKind::Recorded, _) => {
                let id = format!("{:?}", thread::current().id());
                EXPANDED_ON.lock().expect("no panic").insert(id);
            }
            (FanKind::Meeting, 2 | 4) => {
                let both = (ARRIVALS.fetch_add(1, Ordering::SeqCst) + 1).next_multiple_of(2);
                wait_until("another thread arrives", || ARRIVALS.load(Ordering::SeqCst) >= both);
            }
            (FanKind::ImpureOnce, 5) if !HAS_DIFFERED.swap(true, Ordering::Relaxed) => *next = 0,
            (FanKind::Joined, 1) => {
                wait_until("state 2 is expanded", || HAS_EXPANDED_TWO.load(Ordering::SeqCst));
            }
            (FanKind::Joined, _) => {
                HAS_EXPANDED_TWO.fetch_or(state == 2, Ordering::SeqCst);
                *next = if state < 100 { 100 } else { 101 };
            }
            _ => {}
        });
    }
}

fn fan(width: u32, kind: FanKind) -> Scenario<Fan> {
    Scenario::of("fan", Fan { width, kind })
}

#[test]
fn a_small_search_stays_on_the_calling_thread() {
    let limits = Limits { threads: 8, ..Limits::default() };
    let explored = run_search(&fan(5_000, FanKind::Recorded), &limits);
    assert_eq!(explored.states, 5_001);
    let caller = format!("{:?}", thread::current().id());
    assert_eq!(*EXPANDED_ON.lock().expect("no panic"), BTreeSet::from([caller]));
}

/// On one thread, this search would never end.
#[test]
fn two_threads_expand_states_at_the_same_time() {
    let limits = Limits { threads: 2, force_parallel: true, ..Limits::default() };
    let explored = run_search(&fan(9, FanKind::Meeting), &limits);
    assert_eq!(explored.states, 10);
}

/// While one thread waits, the other finishes its own states, and then takes earlier ones.
#[test]
fn the_first_parent_wins_even_if_it_is_expanded_last() {
    let scenario = fan(9, FanKind::Joined).always("low", "It stays low.", |_, state| *state < 101);
    let limits = Limits { threads: 2, force_parallel: true, ..Limits::default() };
    let explored = run_search(&scenario, &limits);
    assert_eq!(explored.found[0].trace[0].act, Act::Timeout(2));
}

#[test]
fn impurity_that_only_a_batch_sees_is_not_forgotten() {
    let limits = Limits { threads: 2, force_parallel: true, ..Limits::default() };
    let explored = run_search(&fan(9, FanKind::ImpureOnce), &limits);
    assert!(explored.searched.packed, "the other search takes over");
}
