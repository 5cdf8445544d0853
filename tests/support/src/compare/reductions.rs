//! Comparisons of a reduced search with the full one.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::{Arc, Mutex};

use splitbrain::engine::{DiskUse, NoObserver, Observer, Progress, Replay, replay, replay_all};
use splitbrain::explore::{Exploration, ExploreOptions, Limits};
use splitbrain::internal::is_within_constraints;
use splitbrain::{Act, Invariant, InvariantKind, Links, Protocol, Scenario, Step};

pub fn reduced() -> ExploreOptions {
    ExploreOptions::new().threads(1)
}

pub fn full() -> ExploreOptions {
    reduced().reduce(false).no_symmetry()
}

pub fn anything<P: Protocol>() -> Invariant<P> {
    Invariant::node("any", "Anything goes.", |_, _, _| Ok(()))
}

/// Asserts that a search can take each step of a trace, and that it violates the invariant.
pub fn assert_is_counterexample<P: Protocol>(
    scenario: &Scenario<P>,
    trace: &[Step<P>],
    name: &str,
) {
    let replayed = replay(scenario, trace, Some(name));
    assert!(matches!(replayed, Replay::Breaks { .. }), "{}: {replayed:?}", scenario.name);
    let prefix = scenario.prefix.as_ref().filter(|(_, steps)| trace.starts_with(steps));
    let starts = trace.iter().take_while(|step| step.act == Act::Wiped).count();
    let first = starts.max(prefix.map_or(0, |(_, steps)| steps.len()));
    for (index, step) in trace.iter().enumerate().skip(first) {
        let state = replay_all(scenario, &trace[..index]).unwrap();
        let allowed = state.acts(scenario, &mut BTreeSet::new());
        assert!(allowed.contains(&Step::new(step.node, step.act.clone())), "{step} in {trace:?}");
        assert!(index == first || is_within_constraints(scenario, &state.world));
    }
}

pub fn search<P: Protocol>(
    scenario: &Scenario<P>,
    limits: &Limits,
    reduce: bool,
) -> Exploration<P> {
    let options = ExploreOptions::from(limits.clone()).all_invariants().reduce(reduce);
    options.explore(scenario, &mut NoObserver).expect("a valid scenario")
}

/// Returns the violated invariants, whether each goal is reached, and the exit code.
pub fn outcome<P: Protocol>(explored: &Exploration<P>) -> (BTreeSet<&str>, Vec<bool>, u8) {
    let violated = explored.found.iter().map(|found| found.invariant.as_str());
    let goals = explored.goals.iter().map(|(_, depth)| depth.is_some());
    (violated.collect(), goals.collect(), explored.verdict.exit_code())
}

/// The hashes of what invariants have seen.
#[derive(Clone, Default)]
pub struct Seen(Arc<Mutex<BTreeSet<u64>>>);

impl Seen {
    pub fn add(&self, value: impl Hash) -> splitbrain::InvariantResult {
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(value);
        self.0.lock().unwrap().insert(hash);
        Ok(())
    }

    pub fn take(&self) -> BTreeSet<u64> {
        std::mem::take(&mut self.0.lock().unwrap())
    }

    /// Returns an invariant that sees all combinations of node states or, so that steps can be
    /// lazy, all single ones.
    pub fn invariant<P: Protocol>(&self, combinations: bool) -> Invariant<P> {
        let seen = self.clone();
        if combinations {
            Invariant::nodes_capturing("seen", "Any.", move |_, nodes| seen.add(nodes))
        } else {
            Invariant::node_capturing("seen", "Any.", move |_, me, node| seen.add((me, node)))
        }
    }
}

/// Compares both searches, and returns the reduced one, unless the full one exceeds `max_states`.
pub fn compare<P: Protocol>(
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
        && limits.symmetry_from == Some(usize::MAX)
        && !outcome(&full).0.contains("no-panic")
    {
        assert_eq!(seen.len(), expected.len(), "{name}");
    }
    for found in &reduced.found {
        assert_is_counterexample(scenario, &found.trace, &found.invariant);
    }
    Some(reduced)
}

/// Removes the invariants that need the full search.
pub fn keep_safety<P: Protocol>(scenario: &mut Scenario<P>) {
    use InvariantKind::{History, Node, Nodes, Tracking};
    scenario
        .invariants
        .retain(|invariant| matches!(invariant.kind(), Node | Nodes | History | Tracking));
}

pub fn limits(symmetry: bool, threads: usize) -> Limits {
    let symmetry_from = Some(if symmetry { 0 } else { usize::MAX });
    Limits { symmetry_from, threads, force_parallel: threads > 1, ..Limits::default() }
}

/// Stops a search after its second checkpoint.
#[derive(Default)]
pub struct Interrupter {
    pub saved: u32,
    pub resumed: bool,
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
