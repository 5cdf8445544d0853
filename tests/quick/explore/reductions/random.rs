//! Symmetry, the reduced search and `check` agree with the reference search on random protocols.

use std::cell::RefCell;
use std::collections::BTreeMap;

use proptest::bool::weighted;
use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use splitbrain::byzantine::WithByzantine;
use splitbrain::engine::{Replay, replay, walk};
use splitbrain::explore::{Exploration, ExploreOptions, Limits, ObsoleteMessages, Symmetry};
use splitbrain::internal::client_scripts;
use splitbrain::report::{Assumption, Reduction};
use splitbrain::testing::CheckOptions;
use splitbrain::{Faults, Goal, Invariant, Links, Node, NodeId, Observed, Scenario, To};
use test_support::compare::reductions::{
    Interrupter, Seen, assert_is_counterexample, compare, limits, outcome, search,
};
use test_support::effort;
use test_support::engine::require;
use test_support::protocols::table::{Table, claims, make_symmetric, scenarios, with_sink};

type Random = WithByzantine<Table>;

const MAX_STATES: usize = 1_000;

/// How a random scenario is varied.
#[derive(Clone, Debug)]
struct Variation {
    /// Two bits for each rule, which select the effects that it loses.
    kept: u64,
    nodes: usize,
    suspect: (NodeId, u8),
    /// The property that singles out the suspect, if there is one of this number.
    biased: u8,
    /// The guard, the constraint and the storage of this number, if there are such.
    guard: u8,
    constraint: u8,
    storage: u8,
    claims: Option<Vec<bool>>,
    symmetric: bool,
    lazy: bool,
    answers: bool,
    free_timers: bool,
    has_coordinator: bool,
    byzantine: bool,
    prefix: bool,
}

prop_compose! {
    fn variations()(
        kept: u64,
        nodes in prop_oneof![12 => Just(2), 8 => Just(3), 1 => 4..=10_usize],
        suspect in ((0..2_u8).prop_map(NodeId), 1..3_u8),
        [biased, guard, constraint, storage] in [0..7_u8, 0..4, 0..5, 0..12],
        claims in prop::option::weighted(0.25, claims(true)),
        symmetric in weighted(0.8),
        [lazy, answers, free_timers] in any::<[bool; 3]>(),
        [has_coordinator, byzantine, prefix] in [weighted(0.12); 3],
    ) -> Variation {
        Variation {
            kept, nodes, suspect, biased, guard, constraint, storage, claims, symmetric, lazy,
            answers, free_timers, has_coordinator, byzantine, prefix,
        }
    }
}

fn state(node: &Node<Random>) -> u8 {
    node.state.honest().copied().unwrap_or(0)
}

impl Variation {
    fn protocol(&self, mut table: Table) -> Table {
        // Most random rules have too many effects to be a reply or silent.
        for (index, rule) in table.messages.iter_mut().chain(&mut table.timers).enumerate() {
            let effect = &mut rule.effects[0];
            match self.kept >> (2 * index) & 3 {
                0 => (effect.next, effect.timer) = (index as u8 / 3 % 3, None),
                1 | 2 => effect.sends.clear(),
                _ => {}
            }
        }
        if self.symmetric {
            table = Table { starts: vec![0], ..make_symmetric(table, self.nodes, None) };
        }
        if let Some(claims) = &self.claims {
            table = Table { ignored: claims.clone(), ..with_sink(table) };
        }
        let has_coordinator = self.has_coordinator || self.nodes > 3;
        Table { answers: self.answers, has_coordinator, suspect: self.suspect, ..table }
    }

    /// Returns a scenario with the bounds of `random` that mostly qualifies for a reduced search.
    fn scenario(&self, random: Scenario<Table>) -> Scenario<Random> {
        let links = if random.links == Links::Fifo { Links::Set } else { random.links };
        let scripts = client_scripts(&random);
        let mut honest = Scenario::new("random", self.protocol(random.protocol), self.nodes)
            .links(links)
            .faults(if self.nodes > 3 { Faults::NONE } else { random.faults })
            .clocks(random.clocks);
        if !honest.clocks.of.is_empty() {
            honest.clocks.of = (0..self.nodes).map(NodeId::at).collect();
        }
        honest.timers = random.timers;
        if self.symmetric {
            honest.timers[1].firing = honest.timers[2].firing.clone();
        }
        if self.free_timers {
            honest.timers.pop();
        }
        for script in scripts {
            let target = |to| if self.symmetric { To::Any } else { to };
            honest = honest.client(script.into_iter().map(|(to, input)| (target(to), input)));
        }
        let byzantine =
            (self.byzantine && self.nodes > 2).then(|| (NodeId(2), vec![self.suspect.1]));
        let scenario = self.with_properties(self.with_bounds(honest.with_byzantine(byzantine)));
        let prefix = walk(&scenario, (self.kept, 0), 2);
        if self.prefix && replay(&scenario, &prefix, None) == Replay::RanToEnd {
            return scenario.after("two steps", prefix);
        }
        scenario
    }

    fn with_bounds(&self, scenario: Scenario<Random>) -> Scenario<Random> {
        let scenario = match self.guard {
            0 => scenario.input_guard(|nodes, _, _| nodes.iter().any(|node| state(node) == 1)),
            1 => scenario.input_guard_about(|_| NodeId(0), |_, node| state(node) == 2),
            _ => scenario,
        };
        match self.constraint {
            0 | 1 => scenario.node_constraint("no suspect", |random, _, node| {
                state(node) != random.honest.suspect.1
            }),
            2 if !self.lazy => scenario.constraint("few messages", |_, world| {
                world.mail.iter().all(|mailbox| mailbox.envelopes().len() < 3)
            }),
            _ => scenario,
        }
    }

    fn with_properties(&self, scenario: Scenario<Random>) -> Scenario<Random> {
        let silent = |name, node: u8| {
            Invariant::<Random>::history(name, "Never.", NodeId(node), |me, observed| {
                require(
                    !matches!(observed, Observed::Event { node, event: 0, .. } if node == me),
                    "it emits",
                )
            })
        };
        let mut scenario = scenario
            .invariant(Invariant::node("down", "Never.", |_, _, node| {
                require(node.up || state(node) != 2, "down")
            }))
            .invariant(Invariant::<Random>::history("order", "Never.", 0_u8, |last, observed| {
                let Observed::Event { event, .. } = observed else { return Ok(()) };
                require(std::mem::replace(last, **event) <= **event, "the events descend")
            }))
            .goal(Goal::event("event", "Once.", |event| *event == 1));
        if !self.lazy {
            scenario = scenario
                .invariant(Invariant::nodes("ones", "Never.", |_, nodes| {
                    require(nodes.iter().any(|node| state(node) != 1), "all are in state 1")
                }))
                .goal(Goal::node("one", "Once.", |node| state(node) == 1));
        }
        match self.biased {
            0 | 1 => scenario.invariant(Invariant::<Random>::node(
                "suspect",
                "Never.",
                |random, me, node| {
                    require((me, state(node)) != random.honest.suspect, "it is there")
                },
            )),
            2 => scenario
                .invariant(silent("n0", 0))
                .invariant(silent("n1", 1))
                .invariant(silent("n2", 2)),
            3 => scenario.goal(Goal::<Random>::nodes("suspect", "Once.", |random, nodes| {
                let (node, suspect) = random.honest.suspect;
                state(&nodes[node.index()]) == suspect
            })),
            _ => scenario,
        }
    }
}

/// Returns the scenario with invariants that record the nodes and the pairs of events.
fn recording(scenario: &Scenario<Random>, seen: &Seen, lazy: bool) -> Scenario<Random> {
    let scenario = scenario.clone().invariant(seen.invariant(!lazy));
    let seen = seen.clone();
    let record = move |last: &mut u8, observed: &Observed<'_, Random>| match observed {
        Observed::Event { node, event, state } => {
            seen.add((std::mem::replace(last, **event), node, event, state))
        }
        _ => Ok(()),
    };
    scenario.invariant(Invariant::history_capturing("pairs", "Any.", 0, record))
}

/// Compares the searches of one scenario, unless it is too large. Returns what they exercised.
fn check(scenario: &Scenario<Random>, variation: &Variation) -> Option<Vec<(&'static str, bool)>> {
    let seen = Seen::default();
    let recorded = recording(scenario, &seen, variation.lazy);
    let reduced = compare(&recorded, &seen, &limits(variation.symmetric, 1), MAX_STATES)?;
    let reference = Limits { reference: true, states: Some(2 * MAX_STATES), ..Limits::default() };
    let expected = Some(search(scenario, &reference, false)).filter(|one| one.exhausted)?;
    for reduce in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let path = Some(folder.path().to_path_buf());
        let limits = match variation.storage {
            0 => Limits { checkpoint: path, ..limits(true, 1) },
            1 => Limits { spill: path, in_memory: Some(60), ..limits(true, 1) },
            2 => Limits { at_least_bits: 200, ..limits(true, 1) },
            3 => Limits { keep_obsolete: true, ..limits(true, 1) },
            4 | 5 => limits(true, 2),
            _ => limits(true, 1),
        };
        let options = ExploreOptions::from(limits.clone()).all_invariants().reduce(reduce);
        // Only the fast search has checkpoints, and it does not start outside the constraint.
        if limits.checkpoint.is_some()
            && options.explore(scenario, &mut Interrupter::default()).is_err()
        {
            assert!(!reduced.searched.packed);
            continue;
        }
        let explored = search(scenario, &limits, reduce);
        assert_eq!(outcome(&explored), outcome(&expected));
        for found in &explored.found {
            assert_is_counterexample(scenario, &found.trace, &found.invariant);
        }
    }
    let shrunk = scenario
        .explore_using(&test_support::compare::reductions::reduced().all_invariants())
        .counterexample;
    if let Some((scenario, file)) = &shrunk {
        assert_is_counterexample(scenario, &file.steps, &file.invariant);
    }
    let is_beyond = compare_check(scenario, &expected);
    let rules = reduced.reduction();
    let stats = &reduced.searched;
    Some(vec![
        ("reduced", reduced.facts.is_reduced()),
        ("lazy", matches!(rules, Some(Reduction::Applied { without_lazy: None, .. }))),
        ("unordered", matches!(rules, Some(Reduction::Applied { as_set_links: true, .. }))),
        ("symmetric", matches!(stats.symmetry, Symmetry::Found { .. })),
        ("false claim", matches!(stats.obsolete_messages, ObsoleteMessages::Refuted { .. })),
        ("prefix", scenario.prefix.is_some()),
        ("beyond the bounds", is_beyond),
        ("shrunk", shrunk.is_some()),
        ("holds", expected.verdict.holds()),
    ])
}

/// Compares `Scenario::check` with a full search. Returns whether it reports a violation beyond the
/// bounds.
fn compare_check(scenario: &Scenario<Random>, expected: &Exploration<Random>) -> bool {
    let checked = scenario.check_using(&CheckOptions::new().budget(0.02));
    let is_beyond = !checked.facts().exceeded_bounds.is_empty();
    if !is_beyond {
        assert_eq!(
            checked.verdict.exit_code(),
            expected.verdict.exit_code(),
            "{}",
            checked.verdict
        );
    }
    if let Some((scenario, file)) = &checked.counterexample {
        assert!(matches!(file.replay(scenario), Replay::Breaks { .. }));
        assert!(is_beyond || expected.found.iter().any(|found| found.invariant == file.invariant));
    }
    for bound in &checked.facts().exceeded_bounds {
        let is_assumed = match bound {
            Assumption::AtMost { quantity: "crashes", .. } => scenario.faults.restarts == 0,
            Assumption::AtMost { quantity: "clocks", .. } => false,
            Assumption::AtMost { max: 0, .. } | Assumption::Inputs { .. } => true,
            _ => false,
        };
        assert!(!is_assumed, "{bound}: {}", checked.diagram().unwrap().to_text());
    }
    is_beyond
}

fn compare_random(cases: u32) {
    let config = ProptestConfig {
        cases,
        max_shrink_iters: 0,
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    let counts = RefCell::new(BTreeMap::<&str, u32>::new());
    let result =
        TestRunner::new(config).run(&(scenarios(), variations()), |(random, variation)| {
            for (feature, applies) in
                check(&variation.scenario(random), &variation).unwrap_or_default()
            {
                *counts.borrow_mut().entry(feature).or_default() += u32::from(applies);
            }
            Ok(())
        });
    result.unwrap();
    let counts = counts.into_inner();
    println!("{counts:?}");
    assert!(
        counts.values().min() >= Some(&(cases / 100)) && counts["symmetric"] > 10,
        "{counts:?}"
    );
}

#[test]
fn random_protocols_agree() {
    compare_random(effort::cases(effort::by_size(80, 400, 6_000)));
}
