//! Stateright's models as scenarios, compared with Stateright and with brute force.

#![allow(clippy::disallowed_types, reason = "a model may depend on the order of a hash table")]

use std::borrow::Cow;
use std::collections::{BTreeSet, HashSet};
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use splitbrain::Scenario;
use splitbrain::adapters::StaterightSystem;
use splitbrain::engine::{Replay, replay};
use splitbrain::explore::Limits;
use splitbrain::report::Note;
use splitbrain::testing::{CheckOptions, assert_fixed, assert_reproduces};
use stateright::actor::{Actor, ActorModel, Id, Network, Out, model_timeout};
use stateright::util::HashableHashSet;
use stateright::{Checker, Expectation, Model, Property};
use test_support::compare::threads::explore_on_any_threads;
use test_support::engine::run_search;
use test_support::golden::{panic_message, pin, pin_lines};
use test_support::random::Rng;

use crate::testing::ring::{assert_contains, saved};

/// The traits that ignore the number of a vertex.
#[derive(Clone, Copy, PartialEq)]
enum Blind {
    None,
    HashAndDebug,
    Eq,
}

/// A state, and the action that leads to it.
#[derive(Clone)]
struct Vertex(u8, Blind);

impl PartialEq for Vertex {
    fn eq(&self, other: &Vertex) -> bool {
        self.1 == Blind::Eq || self.0 == other.0
    }
}

impl Hash for Vertex {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.1 != Blind::HashAndDebug).then_some(self.0).hash(hasher);
    }
}

impl Debug for Vertex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.1 == Blind::HashAndDebug { f.write_str("v") } else { write!(f, "v{}", self.0) }
    }
}

const GOOD: u8 = 1;
const REFUSED: u8 = 7;
const OUTSIDE: u8 = 8;
const BAD: u8 = 9;

#[derive(Clone)]
struct Graph {
    first: Vec<u8>,
    edges: Vec<(u8, u8)>,
    blind: Blind,
}

impl Model for Graph {
    type State = Vertex;
    type Action = Vertex;

    fn init_states(&self) -> Vec<Vertex> {
        self.first.iter().map(|first| Vertex(*first, self.blind)).collect()
    }

    fn actions(&self, state: &Vertex, actions: &mut Vec<Vertex>) {
        let edges = self.edges.iter().filter(|edge| edge.0 == state.0);
        actions.extend(edges.map(|edge| Vertex(edge.1, self.blind)));
    }

    fn next_state(&self, _: &Vertex, to: Vertex) -> Option<Vertex> {
        (to.0 != REFUSED).then_some(to)
    }

    fn within_boundary(&self, state: &Vertex) -> bool {
        state.0 != OUTSIDE
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::<Self>::always("safe", |_, state| ![BAD, OUTSIDE].contains(&state.0)),
            Property::<Self>::sometimes("possible", |_, state| state.0 == GOOD),
            Property::<Self>::eventually("live", |_, state| state.0 == GOOD),
            // Stateright stops once every property has a discovery.
            Property::always("true", |_, _| true),
        ]
    }
}

impl Graph {
    fn new(edges: &[(u8, u8)]) -> Graph {
        Graph { first: vec![0], edges: edges.to_vec(), blind: Blind::None }
    }

    fn random(seed: u64) -> Graph {
        let mut rng = Rng::split_mix(seed);
        let mut vertex = || rng.below(10) as u8;
        let first = BTreeSet::from([seed as u8 % 2, vertex()]).into_iter().collect();
        let edges = (0..8 + seed % 16).map(|_| (vertex(), vertex())).collect();
        Graph { first, edges, blind: Blind::None }
    }

    fn scenario(&self) -> Scenario<StaterightSystem<Graph>> {
        Scenario::from_stateright("graph", self.clone())
    }

    /// Returns whether every behaviour that moves while it can reaches `GOOD`.
    fn is_live(&self) -> bool {
        let mut live = BTreeSet::from([GOOD, OUTSIDE]);
        for from in (0..10).cycle().take(100) {
            let moves =
                |edge: &&(u8, u8)| edge.0 == from && ![from, REFUSED, OUTSIDE].contains(&edge.1);
            let targets = BTreeSet::from_iter(self.edges.iter().filter(moves).map(|edge| edge.1));
            if !targets.is_empty() && targets.is_subset(&live) {
                live.insert(from);
            }
        }
        self.first.iter().all(|first| live.contains(first))
    }
}

#[test]
fn random_models_have_the_counts_and_verdicts_of_stateright_even_with_incomplete_traits() {
    let limits = Limits { all_invariants: true, ..Limits::default() };
    let mut verdicts = BTreeSet::new();
    for seed in 0..150 {
        let graph = Graph::random(seed);
        let theirs = graph.clone().checker().spawn_bfs().join();
        let expected = (theirs.discovery("safe").is_none(), graph.is_live());
        verdicts.insert(expected);

        for blind in [Blind::None, Blind::HashAndDebug, Blind::Eq] {
            let scenario = Graph { blind, ..graph.clone() }.scenario();
            let search = if seed % 30 == 0 { explore_on_any_threads } else { run_search };
            let ours = search(&scenario, &limits);
            let holds = |name| ours.found.iter().all(|found| found.invariant != name);
            assert_eq!((holds("safe"), holds("live")), expected, "seed {seed}");
            assert_eq!(ours.goals[0].1.is_some(), theirs.discovery("possible").is_some());
            assert_eq!(ours.states, theirs.unique_state_count(), "seed {seed}");
            assert_eq!(ours.transitions as usize + ours.levels[0], theirs.state_count());
            for found in &ours.found {
                let replayed = replay(&scenario, &found.trace, Some(&found.invariant));
                assert!(matches!(replayed, Replay::Breaks { .. }), "seed {seed}");
            }

            for (plain, coverage) in [(true, false), (false, true)] {
                let named =
                    run_search(&scenario, &Limits { reference: plain, coverage, ..limits.clone() });
                assert_eq!((&named.levels, named.found.is_empty()), (&ours.levels, expected.0));
            }
        }
    }
    assert_eq!(verdicts.len(), 4);
}

#[test]
fn a_loop_and_a_join_that_stateright_passes_violate_eventually() {
    for edges in [&[(0, 1), (0, 2), (2, 0)][..], &[(0, 1), (0, 2), (1, 3), (2, 3)]] {
        Graph::new(edges).checker().spawn_bfs().join().assert_properties();
        let scenario = Graph::new(edges).scenario();
        assert_reproduces(saved(&scenario, "live"), &[scenario]);
    }
}

#[test]
fn a_pass_states_its_fairness_and_the_boundary() {
    let scenario = Graph::new(&[(0, 0), (0, GOOD), (0, OUTSIDE)]).scenario();
    scenario.check().assert_holds();
    pin(&scenario.explore().verdict);
    pin_lines(&scenario.exploration_bounds());
}

#[test]
fn a_failure_is_shrunk_and_saved_with_the_names_of_its_actions() {
    let mut graph = Graph::new(&[(0, 1), (1, 2), (1, 0), (2, 3), (2, 0), (3, BAD), (3, 0)]);
    assert_eq!(graph.scenario().simulate(10, 1).assert_violates("safe").steps.len(), 4);
    assert_contains(panic_message(|| graph.scenario().explore().assert_holds()), ".html");

    let folder = saved(&graph.scenario(), "safe");
    let file = std::fs::read_to_string(folder.path().join("found.json")).expect("a file");
    assert_contains(file, "\"v9\"");
    graph.edges.reverse();
    assert_reproduces(&folder, &[graph.scenario()]);
    assert_contains(panic_message(|| assert_fixed(&folder, &[graph.scenario()])), "safe");
    graph.edges.retain(|edge| edge.1 != BAD);
    assert_fixed(&folder, &[graph.scenario()]);
}

#[test]
fn an_added_property_of_steps_sees_the_names_of_actions() {
    let scenario = Graph::new(&[(0, GOOD)]).scenario();
    let named = scenario.always_transition("named", "Actions have names.", |_, _, action, to| {
        format!("{action:?}") == format!("{to:?}")
    });
    named.explore().assert_holds();
}

/// Greets both actors, and counts its greetings.
struct Greeter;

impl Actor for Greeter {
    type Msg = ();
    type State = u8;
    type Timer = ();
    type Random = ();
    type Storage = ();

    fn on_start(&self, _: Id, _: &Option<()>, out: &mut Out<Self>) -> u8 {
        (0..2).for_each(|to| out.send(Id::from(to), ()));
        0
    }

    fn on_msg(&self, _: Id, count: &mut Cow<u8>, _: Id, (): (), _: &mut Out<Self>) {
        *count.to_mut() += 1;
    }
}

#[test]
fn an_actor_model_is_a_model() {
    let model = || {
        ActorModel::new((), ())
            .actors([Greeter, Greeter])
            .init_network(Network::new_unordered_nonduplicating([]))
            .property(Expectation::Always, "few", |_, state| *state.actor_states[0] <= 2)
            .property(Expectation::Eventually, "all", |_, state| *state.actor_states[1] == 2)
    };
    let checked = Scenario::from_stateright("greeters", model()).explore();
    checked.assert_holds();
    assert_eq!(checked.covered.states, model().checker().spawn_bfs().join().unique_state_count());

    let stricter = model().property(Expectation::Always, "fewer", |_, it| *it.actor_states[0] <= 1);
    let scenario = Scenario::from_stateright("greeters", stricter);
    assert_reproduces(saved(&scenario, "fewer"), &[scenario]);
}

/// Lists and prints everything in the order of a new hash table. All its actions have one name.
struct Unordered;

impl Model for Unordered {
    type State = (u8, HashableHashSet<u8>);
    type Action = u8;

    fn init_states(&self) -> Vec<Self::State> {
        HashSet::from([0, 1, 2]).into_iter().map(|count| (count, (0..5).collect())).collect()
    }

    fn actions(&self, state: &Self::State, actions: &mut Vec<u8>) {
        if state.0 == 0 {
            actions.extend(HashSet::from([3, 4]));
        }
    }

    fn format_action(&self, _: &u8) -> String {
        format!("Send {{ to: {:?} }}", HashSet::from([(1, 2), (3, 4), (5, 6)]))
    }

    fn next_state(&self, state: &Self::State, count: u8) -> Option<Self::State> {
        Some((count, state.1.clone()))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::<Self>::always("safe", |_, state| state.0 != 4),
            Property::<Self>::always("safe", |_, _| true),
            Property::<Self>::always("deterministic", |_, _| true),
        ]
    }
}

#[test]
fn the_order_of_hash_tables_and_equal_names_hide_no_violation() {
    let scenario = || Scenario::from_stateright("unordered", Unordered);
    for _ in 0..20 {
        assert_reproduces(saved(&scenario(), "safe"), &[scenario()]);
    }
}

/// Counts up or down, and panics instead of counting down from 2.
struct Fragile;

impl Model for Fragile {
    type State = u8;
    type Action = &'static str;

    fn init_states(&self) -> Vec<u8> {
        vec![0]
    }
    fn actions(&self, _: &u8, actions: &mut Vec<&'static str>) {
        actions.extend(["up", "down"]);
    }
    fn next_state(&self, count: &u8, action: &'static str) -> Option<u8> {
        assert!((*count, action) != (2, "down"), "too high");
        if action == "up" { Some(2.min(count + 1)) } else { count.checked_sub(1) }
    }
}

#[test]
fn a_panic_is_shown_at_the_action_that_panics() {
    let scenario = Scenario::from_stateright("fragile", Fragile);
    for checked in [scenario.explore(), scenario.simulate(10, 1)] {
        assert_eq!(checked.assert_violates("no-panic").steps.len(), 3);
        let trace = checked.diagram().unwrap().to_text();
        let last = trace.lines().find(|line| line.starts_with('✗')).unwrap();
        assert!(last.contains("down") && last.contains("panics"), "{trace}");
        assert_contains(panic_message(|| checked.assert_holds()), "explore/from_stateright.rs:");
    }
}

/// An actor of Stateright's default network, which keeps every message.
#[derive(Clone, Copy)]
enum Peer {
    /// Actor 0 answers the request of each other actor.
    Rpc,
    /// It sets one timer, which does nothing.
    Sleeper,
}

impl Actor for Peer {
    /// Whether it is a request.
    type Msg = bool;
    /// Whether it has an answer.
    type State = bool;
    type Timer = ();
    type Random = ();
    type Storage = ();

    fn on_start(&self, id: Id, _: &Option<()>, out: &mut Out<Self>) -> bool {
        match self {
            Peer::Sleeper => out.set_timer((), model_timeout()),
            Peer::Rpc if usize::from(id) > 0 => out.send(Id::from(0), true),
            Peer::Rpc => {}
        }
        false
    }

    fn on_msg(&self, _: Id, state: &mut Cow<bool>, from: Id, asks: bool, out: &mut Out<Self>) {
        if asks {
            out.send(from, false);
        } else if !**state {
            *state.to_mut() = true;
        }
    }
}

fn peers(peer: Peer, count: usize) -> ActorModel<Peer> {
    ActorModel::new((), ()).actors(vec![peer; count]).property(
        Expectation::Always,
        "true",
        |_, _| true,
    )
}

#[test]
fn a_loop_of_redeliveries_names_the_network_and_the_remedy() {
    let rpc = |model: ActorModel<Peer>| {
        let answered = model.property(Expectation::Eventually, "answered", |_, all| {
            all.actor_states[1..].iter().all(|state| **state)
        });
        Scenario::from_stateright("rpc", answered).explore()
    };
    let remedy = "Network::new_unordered_nonduplicating([])";
    assert_contains(panic_message(|| rpc(peers(Peer::Rpc, 3)).assert_holds()), remedy);
    rpc(peers(Peer::Rpc, 3).init_network(Network::new_unordered_nonduplicating([]))).assert_holds();

    // Nobody answers a sleeper, on any network.
    assert!(!panic_message(|| rpc(peers(Peer::Sleeper, 3)).assert_holds()).contains(remedy));
}

/// The hash of Stateright's sets of timers does not say which actor has a timer.
#[test]
fn a_pass_says_how_many_states_stateright_merges() {
    let merged = |notes: &[Note]| {
        notes.iter().find_map(|note| match note {
            Note::EqualHashes { states, .. } => Some(*states),
            _ => None,
        })
    };
    for actors in [1, 3, 9] {
        let model = || peers(Peer::Sleeper, actors);
        let theirs = model().checker().spawn_bfs().join().unique_state_count();
        let scenario = Scenario::from_stateright("sleepers", model());
        let checked = scenario.explore();
        assert_eq!(checked.covered.states, 1 << actors);
        let expected = (actors > 1).then(|| checked.covered.states - theirs);
        assert_eq!(merged(&checked.facts().notes), expected);
        let checked = scenario.check_using(&CheckOptions::new().budget(0.01));
        assert_eq!(merged(&checked.facts().notes), expected);
    }
}

/// Sets bits in any order. The hash of a state is their number.
struct Bits {
    width: u32,
    comparisons: Arc<AtomicU64>,
}

#[derive(Clone)]
struct CountedState(u32, Arc<AtomicU64>);

impl PartialEq for CountedState {
    fn eq(&self, other: &Self) -> bool {
        self.1.fetch_add(1, Relaxed);
        self.0 == other.0
    }
}

impl Hash for CountedState {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.0.count_ones().hash(hasher);
    }
}

impl Debug for CountedState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Model for Bits {
    type State = CountedState;
    type Action = u32;

    fn init_states(&self) -> Vec<CountedState> {
        vec![CountedState(0, Arc::clone(&self.comparisons))]
    }
    fn actions(&self, state: &CountedState, actions: &mut Vec<u32>) {
        actions.extend((0..self.width).filter(|bit| state.0 >> bit & 1 == 0));
    }
    fn next_state(&self, state: &CountedState, bit: u32) -> Option<CountedState> {
        Some(CountedState(state.0 | 1 << bit, Arc::clone(&state.1)))
    }
    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::<Self>::eventually("all", |bits, state| state.0.count_ones() == bits.width)]
    }
}

#[test]
fn equal_hashes_do_not_make_a_search_quadratic() {
    let [small, large] = [8, 12].map(|width| {
        let comparisons = Arc::new(AtomicU64::new(0));
        let bits = Bits { width, comparisons: Arc::clone(&comparisons) };
        let scenario = Scenario::from_stateright("bits", bits);
        let explored = run_search(&scenario, &Limits::default());
        assert!(explored.verdict.holds(), "{}", explored.verdict);
        assert_eq!(explored.states, 1 << width);

        let each = comparisons.load(Relaxed) / explored.transitions;
        explore_on_any_threads(&scenario, &Limits::default());
        each
    });
    // A level has up to 70 or 924 states with one hash.
    assert!(large <= small.min(10), "{small} and {large} comparisons for each transition");
}

/// A grid whose states have one hash. They print their last action, or else a set of strings.
struct Grid {
    prints_action: bool,
}

#[derive(Clone)]
struct Position([u8; 2], Option<usize>);

impl PartialEq for Position {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

impl Hash for Position {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Debug for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {:?} {:?}", self.0, self.1, HashSet::from(["a)", "b\"", "c"]))
    }
}

impl Model for Grid {
    type State = Position;
    type Action = usize;

    fn init_states(&self) -> Vec<Position> {
        vec![Position([0, 0], None)]
    }
    fn actions(&self, state: &Position, actions: &mut Vec<usize>) {
        actions.extend((0..2).filter(|axis| state.0[*axis] < 19));
    }
    fn next_state(&self, Position(at, _): &Position, axis: usize) -> Option<Position> {
        let mut at = *at;
        at[axis] += 1;
        Some(Position(at, self.prints_action.then_some(axis)))
    }
}

#[test]
fn equal_states_stay_equal_although_they_print_differently() {
    for prints_action in [false, true] {
        let scenario = Scenario::from_stateright("grid", Grid { prints_action });
        assert_eq!(scenario.explore().covered.states, 400);
    }
}

/// Both actions of its only state panic.
struct Broken;

const BROKEN_LINES: [u32; 2] = [line!() + 14, line!() + 15];

impl Model for Broken {
    type State = u8;
    type Action = bool;

    fn init_states(&self) -> Vec<u8> {
        vec![0]
    }
    fn actions(&self, _: &u8, actions: &mut Vec<bool>) {
        actions.extend([false, true]);
    }
    fn next_state(&self, _: &u8, action: bool) -> Option<u8> {
        match action {
            false => unreachable!(),
            true => unreachable!(),
        }
    }
}

#[test]
fn each_action_keeps_the_line_of_its_panic() {
    let [one, other] = BROKEN_LINES.map(|line| format!("from_stateright.rs:{line}"));
    for (known, other) in [(&one, &other), (&other, &one)] {
        let options = CheckOptions::new().budget(0.01).known_violation("no-panic", known);
        let checked = Scenario::from_stateright("broken", Broken).check_using(&options);
        assert_contains(panic_message(|| checked.assert_no_violation_except_known()), other);
    }
}
