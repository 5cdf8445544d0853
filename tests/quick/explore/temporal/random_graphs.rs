//! Compares the liveness check with brute force on random graphs, and evaluates each lasso by the
//! definitions of the temporal operators. Neither shares code with the engine.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use splitbrain::counterexample::{Counterexample, FoundBy};
use splitbrain::engine::{Replay, replay, replay_all};
use splitbrain::explore::{Found, Limits};
use splitbrain::shrink::Minimality;
use splitbrain::{Act, Evidence, Scenario, Verdict, Violation};
use test_support::compare::threads::explore_on_any_threads;
use test_support::effort;
use test_support::engine::run_search;
use test_support::random::Rng;

use super::graph::{Edge, Fair, Graph, Property, States, has};

/// Generates the parts of a graph.
struct Random(Rng);

impl Random {
    fn below(&mut self, bound: u16) -> u8 {
        self.0.below(bound.into()) as u8
    }

    fn edges(&mut self, states: u16, count: u8) -> Vec<Edge> {
        (0..count).map(|_| (self.below(states), self.below(4), self.below(states))).collect()
    }

    fn fairness(&mut self, count: u8) -> Vec<Fair> {
        let fair = |_| Fair {
            is_strong: self.below(2) == 0,
            states: self.below(256) | self.below(256) | self.below(256),
            actions: 1 << self.below(4) | self.below(16) & self.below(16),
        };
        (0..count).map(fair).collect()
    }
}

/// Returns a graph of up to six states, and a property. One in four has a state constraint.
pub fn random_case(seed: u64) -> (Graph, Property) {
    let random = &mut Random(Rng::split_mix(seed));
    let states = 3 + u16::from(random.below(4));
    let edges = states as u8 + random.below(2 * states + 1);
    let conditions = random.below(6);
    let initial = 1 | random.below(1 << states) & random.below(256) & random.below(256);
    let within = if random.below(4) == 0 { 1 | random.below(256) | random.below(256) } else { !0 };
    let graph = Graph {
        initial,
        edges: random.edges(states, edges),
        fair: random.fairness(conditions),
        left: random.below(256),
        good: random.below(256),
        within,
        map: [(); 8].map(|()| random.below(4)),
    };
    let property = match random.below(6) {
        0 => Property::Eventually,
        1 => Property::AlwaysEventually,
        2 => Property::EventuallyAlways,
        3 | 4 => Property::LeadsTo,
        _ => {
            // The specification allows every step of the graph, and some more.
            let map = |state: u8| graph.map[usize::from(state)];
            let mut edges = random.edges(4, 2);
            edges
                .extend(graph.edges.iter().map(|edge| (map(edge.0), random.below(4), map(edge.2))));
            let conditions = 1 + random.below(2);
            Property::Refines(Graph {
                initial: 15,
                ..Graph::new(&edges, &random.fairness(conditions), 0)
            })
        }
    };
    (graph, property)
}

fn members(states: States) -> impl Iterator<Item = u8> {
    (0..8).filter(move |state| has(states, *state))
}

/// Whether a behaviour satisfies a fairness condition of `system`. `is_enabled` and `is_taken` are
/// about its loop.
fn satisfies(
    system: &Graph,
    fair: &Fair,
    states: impl Iterator<Item = u8>,
    is_taken: bool,
) -> bool {
    let is_enabled =
        |state| system.edges.iter().any(|edge| edge.0 == state && fair.includes(*edge));
    let enabled: Vec<bool> = states.map(is_enabled).collect();
    is_taken || if fair.is_strong { !enabled.contains(&true) } else { enabled.contains(&false) }
}

/// Whether it is fair to visit these states and take these edges infinitely often.
fn is_fair(graph: &Graph, states: States, edges: &[Edge]) -> bool {
    let is_taken = |fair: &Fair| edges.iter().any(|edge| fair.includes(*edge));
    graph.fair.iter().all(|fair| satisfies(graph, fair, members(states), is_taken(fair)))
}

/// Whether an edge of the graph maps to a step of a fair action of the specification.
fn takes(graph: &Graph, spec: &Graph, fair: &Fair, (from, _, to): Edge) -> bool {
    let mapped = (graph.map[usize::from(from)], graph.map[usize::from(to)]);
    spec.edges.iter().any(|edge| (edge.0, edge.2) == mapped && fair.includes(*edge))
}

/// Whether a behaviour has the property. It visits `prefix` in order, and then the states and edges
/// of a loop infinitely often.
fn holds(
    graph: &Graph,
    property: &Property,
    prefix: &[u8],
    states: States,
    edges: &[Edge],
) -> bool {
    let in_loop = states & graph.good != 0;
    let good_from =
        |index: usize| in_loop || prefix[index..].iter().any(|state| has(graph.good, *state));
    match property {
        Property::Eventually => good_from(0),
        Property::AlwaysEventually => in_loop,
        Property::EventuallyAlways => states & !graph.good == 0,
        Property::LeadsTo => {
            (in_loop || states & graph.left == 0)
                && (0..prefix.len())
                    .all(|index| !has(graph.left, prefix[index]) || good_from(index))
        }
        Property::Refines(spec) => spec.fair.iter().all(|fair| {
            let mapped = members(states).map(|state| graph.map[usize::from(state)]);
            satisfies(spec, fair, mapped, edges.iter().any(|edge| takes(graph, spec, fair, *edge)))
        }),
    }
}

fn reachable(mut states: States, edges: &[Edge]) -> States {
    for _ in 0..8 {
        edges.iter().for_each(|edge| states |= u8::from(has(states, edge.0)) << edge.2);
    }
    states
}

/// Returns the fair loops within `reached`, each as its states and edges. Taking more edges never
/// makes a loop unfair, so it takes all that it can, or all but those of one fair action of a
/// specification.
fn fair_loops(graph: &Graph, property: &Property, reached: States) -> Vec<(States, Vec<Edge>)> {
    let mut edge_sets = vec![graph.edges.clone()];
    if let Property::Refines(spec) = property {
        for fair in &spec.fair {
            let edges = graph.edges.iter().filter(|edge| !takes(graph, spec, fair, **edge));
            edge_sets.push(edges.copied().collect());
        }
    }
    let mut loops = Vec::new();
    for states in (1..=reached).filter(|states| states & !reached == 0) {
        for mut edges in edge_sets.clone() {
            edges.retain(|edge| has(states, edge.0) && has(states, edge.2));
            if members(states).all(|state| reachable(1 << state, &edges) == states)
                && is_fair(graph, states, &edges)
            {
                loops.push((states, edges));
            }
        }
    }
    loops
}

/// Returns the number of steps in the shortest prefix of a counterexample, if there is one.
fn shortest_prefix(
    graph: &Graph,
    property: &Property,
    loops: &[(States, Vec<Edge>)],
) -> Option<usize> {
    let mut paths: Vec<Vec<u8>> =
        members(graph.initial & graph.within).map(|state| vec![state]).collect();
    // A shortest prefix visits a state at most twice: before and after the left side holds.
    for steps in 0..12 {
        let violates = |path: &Vec<u8>| {
            let mut entered = loops.iter().filter(|(states, _)| has(*states, path[steps]));
            entered.any(|(states, edges)| !holds(graph, property, path, *states, edges))
        };
        if paths.iter().any(violates) {
            return Some(steps);
        }
        // Paths are equivalent if they end in the same state, and stopping there has the same
        // result.
        let mut longer = BTreeMap::new();
        for path in &paths {
            for edge in
                graph.edges.iter().filter(|edge| edge.0 == path[steps] && has(graph.within, edge.2))
            {
                let path = [&path[..], &[edge.2]].concat();
                longer.insert((edge.2, holds(graph, property, &path, 0, &[])), path);
            }
        }
        paths = longer.into_values().collect();
    }
    None
}

/// Checks that a counterexample is a fair lasso that violates the property, and returns the number
/// of steps in its prefix and in its loop.
fn evaluate(
    scenario: &Scenario<Graph>,
    property: &Property,
    found: &Found<Graph>,
) -> (usize, usize) {
    let (graph, trace) = (&scenario.protocol, &found.trace);
    let starts = trace.iter().take_while(|step| step.act == Act::Wiped).count();
    let state = |taken| replay_all(scenario, &trace[..taken]).expect("a path").world.nodes[0].state;
    let states: Vec<u8> = (starts..=trace.len()).map(state).collect();
    let edge = |index: usize| match trace[starts + index].act {
        Act::Timeout(action) => (states[index], action, states[index + 1]),
        _ => panic!("not an action"),
    };
    let edges: Vec<Edge> = (0..states.len() - 1).map(edge).collect();
    assert!(has(graph.initial, states[0]) && edges.iter().all(|edge| graph.edges.contains(edge)));
    assert!(states.iter().all(|state| has(graph.within, *state)));
    let violation = Violation::new(found.invariant.clone(), found.reason.clone());
    let file =
        Counterexample::new(scenario, trace.clone(), violation, FoundBy::Hand, Minimality::AsFound);
    let itf: serde_json::Value = serde_json::from_str(&file.to_itf(scenario)).expect("JSON");
    let prefix = itf["loop"].as_u64().expect("the first step of the loop") as usize - 1;
    assert_eq!(states[prefix], states[edges.len()], "the loop closes");
    let looping = states[prefix..].iter().fold(0, |all, state| all | 1 << state);
    assert!(is_fair(graph, looping, &edges[prefix..]), "the loop is fair");
    assert!(
        !holds(graph, property, &states[..prefix], looping, &edges[prefix..]),
        "it is a violation"
    );
    (prefix, edges.len() - prefix)
}

/// Explores a line that a depth limit cuts, with `exits` to the good state.
fn bounded_line(exits: &[Edge]) -> Evidence {
    let graph = Graph::new(&[&super::LINE, exits].concat(), &[Fair::weak(0)], 4);
    run_search(&graph.scenario(&Property::Eventually).depth(1), &Limits::default()).evidence
}

/// The reason of a check whose bounds cut off an undecided behaviour.
static CUT_OFF: LazyLock<String> =
    LazyLock::new(|| bounded_line(&[(0, 0, 4)]).omitted[0].to_string());

/// The qualification of a pass that holds only within the bounds.
static BOUNDED: LazyLock<String> = LazyLock::new(|| {
    let covered = bounded_line(&[(0, 0, 4), (1, 0, 4)]).covered;
    covered.split_once("WF(f0)").expect("the fairness").1.to_string()
});

/// Checks one case, and returns the kind of its result.
pub fn check(graph: &Graph, property: &Property) -> &'static str {
    let scenario = graph.scenario(property);
    let explored = run_search(&scenario, &Limits::default());
    let mut edges = graph.edges.clone();
    edges.retain(|edge| has(graph.within, edge.2));
    let reached = reachable(graph.initial & graph.within, &edges);
    let is_cut = reachable(graph.initial, &graph.edges) != reached;
    let loops = fair_loops(graph, property, reached);
    if let Some(shortest) = shortest_prefix(graph, property, &loops) {
        let found = explored.found.first().expect("a counterexample");
        let (prefix, loop_len) = evaluate(&scenario, property, found);
        assert_eq!(prefix, shortest, "{}", found.reason);
        assert!(matches!(replay(&scenario, &found.trace, Some("p")), Replay::Breaks { .. }));
        return if loop_len == 0 { "stutters" } else { "loops" };
    }
    let from_reached = || graph.edges.iter().filter(|edge| has(reached, edge.0));
    let map = |state: u8| graph.map[usize::from(state)];
    let is_vacuous = loops.is_empty()
        || from_reached().all(|edge| !has(graph.within, edge.2))
        || *property == Property::LeadsTo && reached & graph.left == 0
        || matches!(property, Property::Refines(_))
            && from_reached().all(|edge| map(edge.0) == map(edge.2));
    match &explored.verdict {
        Verdict::Holds { covered } if !is_vacuous => {
            assert_eq!(covered.ends_with(&*BOUNDED), is_cut, "{covered}");
            "holds"
        }
        Verdict::Vacuous { .. } if is_vacuous => "vacuous",
        Verdict::Inconclusive { why: error, .. } if is_cut && !loops.is_empty() => {
            // For a refinement, the reason also names a fairness condition.
            let mut chars = error.chars();
            assert!(CUT_OFF.chars().all(|wanted| chars.any(|ch| ch == wanted)), "{error}");
            "cut off"
        }
        verdict => panic!("brute force finds no counterexample, but: {verdict}"),
    }
}

#[test]
fn verdicts_and_prefixes_equal_those_of_brute_force() {
    let cases = effort::by_size(1_000, 6_000, 30_000);
    let mut results: BTreeMap<&str, u64> = BTreeMap::new();
    for seed in 0..cases {
        let (graph, property) = random_case(seed);
        let result = std::panic::catch_unwind(|| {
            if seed % 10 == 0 {
                explore_on_any_threads(&graph.scenario(&property), &Limits::default());
            }
            check(&graph, &property)
        });
        let result = result.unwrap_or_else(|_| panic!("seed {seed}: {property:?} in {graph:?}"));
        *results.entry(result).or_default() += 1;
    }
    println!("{results:?}");
    for (result, one_in) in
        [("holds", 10), ("stutters", 10), ("loops", 10), ("vacuous", 100), ("cut off", 1_000)]
    {
        assert!(results[result] >= cases / one_in, "{results:?}");
    }
}
