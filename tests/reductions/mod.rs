//! A reduced search reaches the node states, goals and verdicts of the full search.

mod conditions;

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use splitbrain::catalog::{Engine, ScenarioRequest};
use splitbrain::engine::{DiskUse, NoObserver, Observer, Progress, Replay, replay};
use splitbrain::explore::{Exploration, ExploreOptions, Limits, Symmetry};
use splitbrain::report::Reduction;
use splitbrain::{Invariant, InvariantKind, Links, Observed, Protocol, Scenario};

use crate::each::with_each;
use crate::random_protocols::table::{Table, make_symmetric, scenarios, with_sink};
use crate::support::{explore_model, request};

fn search<P: Protocol>(scenario: &Scenario<P>, limits: &Limits, reduce: bool) -> Exploration<P> {
    let options = ExploreOptions::from(limits.clone()).all_invariants().reduce(reduce);
    options.explore(scenario, &mut NoObserver).expect("a valid scenario")
}

/// Returns the violated invariants, whether each goal is reached, and the exit code.
fn outcome<P: Protocol>(explored: &Exploration<P>) -> (BTreeSet<&str>, Vec<bool>, u8) {
    let violated = explored.found.iter().map(|found| found.invariant.as_str());
    let goals = explored.goals.iter().map(|(_, depth)| depth.is_some());
    (violated.collect(), goals.collect(), explored.verdict.exit_code())
}

/// The hashes of what invariants have seen.
#[derive(Clone, Default)]
struct Seen(Arc<Mutex<BTreeSet<u64>>>);

impl Seen {
    fn add(&self, value: impl Hash) -> splitbrain::InvariantResult {
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(value);
        self.0.lock().unwrap().insert(hash);
        Ok(())
    }

    fn take(&self) -> BTreeSet<u64> {
        std::mem::take(&mut self.0.lock().unwrap())
    }

    /// Returns an invariant that sees all combinations of node states or, so that steps can be
    /// lazy, all single ones.
    fn invariant<P: Protocol>(&self, combinations: bool) -> Invariant<P> {
        let seen = self.clone();
        if combinations {
            Invariant::nodes_capturing("seen", "Any.", move |_, nodes| seen.add(nodes))
        } else {
            Invariant::node_capturing("seen", "Any.", move |_, me, node| seen.add((me, node)))
        }
    }
}

/// Compares both searches, and returns the reduced one, unless the full one exceeds `max_states`.
fn compare<P: Protocol>(
    scenario: &Scenario<P>,
    seen: &Seen,
    limits: &Limits,
    max_states: usize,
) -> Option<Exploration<P>> {
    let full = search(scenario, &Limits { states: Some(max_states), ..Limits::default() }, false);
    let expected = seen.take();
    full.exhausted.then_some(())?;
    let reduced = search(scenario, limits, true);
    let name = format!("{} {}", scenario.model, scenario.name);
    assert_eq!(outcome(&reduced), outcome(&full), "{name}");
    let seen = seen.take();
    assert!(seen.is_superset(&expected), "{name}: states are missing");
    // Duplicates, a wrong guess of symmetry and a handler that panics show invariants more states.
    if scenario.links == Links::Set
        && limits.by_name == Some(usize::MAX)
        && !outcome(&full).0.contains("no-panic")
    {
        assert_eq!(seen.len(), expected.len(), "{name}");
    }
    for found in &reduced.found {
        let replayed = replay(scenario, &found.trace, Some(&found.invariant));
        assert!(matches!(replayed, Replay::Breaks { .. }), "{name}: {replayed:?}");
    }
    Some(reduced)
}

/// Removes the invariants that need the full search.
fn keep_safety<P: Protocol>(scenario: &mut Scenario<P>) {
    use InvariantKind::{History, Node, Nodes};
    scenario.invariants.retain(|invariant| matches!(invariant.kind(), Node | Nodes | History));
}

fn limits(symmetry: bool, threads: usize) -> Limits {
    let by_name = Some(if symmetry { 0 } else { usize::MAX });
    Limits { by_name, threads, force_parallel: threads > 1, ..Limits::default() }
}

fn compare_bundled(max_states: usize) -> u32 {
    let reduced = AtomicU32::new(0);
    let catalog = crate::catalog();
    with_each(Vec::from_iter(catalog.models()), |model| {
        for info in model.scenarios().iter().filter(|info| info.engine != Engine::Simulate) {
            let settings = model.describe(&request(info.name, None)).unwrap().parameters;
            let request = ScenarioRequest { scenario: info.name, bug: None, settings };
            let mut scenario = model.system(&request).unwrap();
            keep_safety(&mut scenario);
            for (combinations, limits) in [(true, limits(false, 1)), (false, limits(true, 2))] {
                let seen = Seen::default();
                let scenario = scenario.clone().invariant(seen.invariant(combinations));
                let explored = compare(&scenario, &seen, &limits, max_states);
                if !explored.is_some_and(|explored| explored.searched.facts.is_reduced()) {
                    break;
                }
                reduced.fetch_add(1, Ordering::Relaxed);
            }
        }
    });
    reduced.into_inner()
}

#[test]
fn small_bundled_scenarios_agree() {
    let reduced = compare_bundled(1_500);
    assert!(reduced >= 40, "only {reduced} searches were reduced");
}

#[test]
#[ignore = "takes minutes; `.ci/programs deep-tests` runs it"]
fn large_bundled_scenarios_agree() {
    let reduced = compare_bundled(1_000_000);
    assert!(reduced >= 200, "only {reduced} searches were reduced");
}

/// Changes a random scenario so that it mostly qualifies. Each flag selects a variation.
fn reducible(mut scenario: Scenario<Table>, flags: [bool; 8], kept: u64) -> Scenario<Table> {
    let [lazy, symmetric, _, constraint, guard, sink, free_timers, _] = flags;
    keep_safety(&mut scenario);
    scenario.boundary = None;
    scenario.patience.clear();
    scenario.nodes = scenario.nodes.min(3);
    scenario.least_nodes = scenario.nodes;
    scenario.clocks.of.truncate(scenario.nodes);
    if scenario.links == Links::Fifo {
        scenario.links = Links::Set;
    }
    // Most random rules have too many effects to be a reply or silent.
    let table = &mut scenario.protocol;
    for (index, rule) in table.messages.iter_mut().chain(&mut table.timers).enumerate() {
        let effect = &mut rule.effects[0];
        match kept >> (2 * index) & 3 {
            0 => (effect.next, effect.timer) = (index as u8 / 3 % 3, None),
            1 | 2 => effect.sends.clear(),
            _ => {}
        }
    }
    if symmetric {
        scenario.protocol = make_symmetric(scenario.protocol, scenario.nodes, None);
        scenario.timers.remove(1);
    }
    if sink {
        scenario.protocol = with_sink(scenario.protocol);
        scenario.protocol.ignored = (0..9).map(|index| index >= 6).collect();
        scenario.faults.wipes = 0;
    } else if constraint {
        scenario = scenario.node_constraint("few timers", |_, _, node| node.timers.len() < 3);
    }
    if free_timers {
        scenario.timers.pop();
    }
    if lazy {
        scenario.invariants.retain(|invariant| invariant.kind() != InvariantKind::Nodes);
        scenario.goals.remove(0);
    }
    if guard && constraint {
        scenario = scenario.input_guard(|nodes, _, _| nodes.iter().any(|node| node.state == 1));
    }
    scenario
}

fn compare_random(cases: u32) {
    let config = ProptestConfig { cases, failure_persistence: None, ..ProptestConfig::default() };
    // The searches that were reduced, were lazy, stood in for unordered links, and used symmetry.
    let counts = [const { AtomicU32::new(0) }; 4];
    let inputs = (scenarios(), any::<[bool; 8]>(), any::<u64>());
    let result = TestRunner::new(config).run(&inputs, |(scenario, flags, kept)| {
        let [lazy, symmetric, parallel, .., ordered] = flags;
        let seen = Seen::default();
        let mut scenario = reducible(scenario, flags, kept).invariant(seen.invariant(!lazy));
        if ordered {
            let seen = seen.clone();
            let record = move |last: &mut _, observed: &Observed<'_, Table>| match observed {
                Observed::Event { node, event, state, .. } => {
                    seen.add((Option::replace(last, **event), node, event, state))
                }
                _ => Ok(()),
            };
            scenario =
                scenario.invariant(Invariant::history_capturing("pairs", "Any.", None, record));
        }
        let limits = limits(symmetric, 1 + usize::from(parallel));
        if let Some(explored) = compare(&scenario, &seen, &limits, 2_000)
            && let Some(Reduction::Applied { without_lazy, as_set_links, .. }) =
                explored.reduction()
        {
            let is_symmetric = matches!(explored.searched.symmetry, Symmetry::Found { .. });
            let applies = [true, without_lazy.is_none(), *as_set_links, is_symmetric];
            for (count, applies) in counts.iter().zip(applies) {
                count.fetch_add(applies.into(), Ordering::Relaxed);
            }
        }
        Ok(())
    });
    result.unwrap();
    let counts = counts.map(AtomicU32::into_inner);
    println!("reduced, lazy, unordered and symmetric searches: {counts:?}");
    assert!(counts.iter().all(|count| *count >= cases / 40), "{counts:?}");
}

#[test]
fn random_protocols_agree() {
    compare_random(crate::cases(400));
}

#[test]
#[ignore = "takes a minute; `.ci/programs deep-tests` runs it"]
fn thousands_of_random_protocols_agree() {
    compare_random(6_000);
}

#[test]
fn symmetry_keeps_the_counts_of_a_reduced_search() {
    let catalog = crate::catalog();
    let mut request = request("deep", None);
    request.parameters.insert("nodes".to_string(), 4);
    let [plain, symmetric] = [false, true].map(|symmetry| {
        let options = ExploreOptions::from(limits(symmetry, 1)).reduce(true);
        catalog.model("raft").unwrap().explore_using(&request, &options, &mut NoObserver).unwrap()
    });
    assert!(matches!(symmetric.searched.symmetry, Symmetry::Found { states: ..3_000, .. }));
    assert_eq!(symmetric.levels, plain.levels);
}

/// Stops a search after its second checkpoint.
#[derive(Default)]
struct Interrupter {
    saved: u32,
    resumed: bool,
}

impl Observer for Interrupter {
    fn look(&mut self, _: &Progress<'_>) -> Option<String> {
        (self.saved >= 2).then(|| "interrupted".to_string())
    }

    fn stored(&mut self, operation: DiskUse, _: usize) {
        self.saved += u32::from(matches!(operation, DiskUse::Saved));
        self.resumed |= matches!(operation, DiskUse::Resumed);
    }
}

#[test]
fn checkpoints_threads_and_spilling_keep_the_result() {
    let catalog = crate::catalog();
    for (model, scenario, bug) in [
        ("raft", "deep", None),
        ("raft", "deep-crash", Some("forgot-vote")),
        ("paxos", "five", None),
    ] {
        let explore = |limits, observer: &mut dyn Observer| {
            let options = ExploreOptions::from(limits).all_invariants().reduce(true);
            let model = catalog.model(model).unwrap();
            let report = model.explore_using(&request(scenario, bug), &options, observer).unwrap();
            assert!(report.facts().is_reduced());
            (report.exhausted, report.levels, report.goals, report.verdict.exit_code())
        };
        let expected = explore(limits(true, 1), &mut NoObserver);
        assert_eq!(explore(limits(true, 2), &mut NoObserver), expected);
        let folder = tempfile::tempdir().unwrap();
        let path = || Some(folder.path().to_path_buf());
        let spilling = Limits { spill: path(), in_memory: Some(300), ..limits(true, 1) };
        assert_eq!(explore(spilling, &mut NoObserver), expected);

        let saving = || Limits { checkpoint: path(), ..limits(true, 1) };
        assert!(!explore(saving(), &mut Interrupter::default()).0);
        let mut second = Interrupter::default();
        assert!(!explore(saving(), &mut second).0 && second.resumed);
        assert_eq!(explore(saving(), &mut NoObserver), expected);
    }
}

#[test]
fn a_false_claim_does_not_delay_a_shallow_violation() {
    let mut request = request("deep", Some("stale-vote-count"));
    let parameters = [("elections", 4), ("commands", 3), ("crashes", 2), ("heartbeats", 2)];
    request.parameters.extend(parameters.map(|(name, value)| (name.to_string(), value)));
    let catalog = crate::catalog();
    let raft = catalog.model("raft").unwrap();

    struct Small;
    impl Observer for Small {
        fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
            assert!(!matches!(progress, Progress::Exploring { states: 500_000.., .. }));
            None
        }
    }
    let kept = explore_model(raft, &request, &Limits { full: true, ..Limits::default() });
    for reduce in [false, true] {
        let options = ExploreOptions::new().reduce(reduce);
        let report = raft.explore_using(&request, &options, &mut Small).unwrap();
        assert_eq!(report.counterexamples[0].steps, kept.counterexamples[0].steps);
    }
}
