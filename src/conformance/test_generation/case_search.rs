//! Searches a scenario for cases: all of them from the initial state, or the nearest uncovered one
//! from the end of a run.

use std::collections::{BTreeSet, VecDeque};

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use super::cases::{Case, Cases};
use crate::protocol::Act;
use crate::scenario::TimerBound;
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyOutbox, AnyScenario, AnyStep};
use crate::system::{Observations, ReachedBy, SearchState, SearchTree, Start};

/// Returns the scenario to search. It has no invariants, whose monitors add states, and timers that
/// it never fires may fire once.
pub(super) fn relax(scenario: &AnyScenario) -> AnyScenario {
    let mut relaxed = scenario.clone();
    relaxed.invariants.clear();
    for rule in relaxed.timers.iter_mut().filter(|rule| rule.firing == TimerBound::Times(0)) {
        rule.firing = TimerBound::Times(1);
    }
    relaxed
}

/// A search that prefers states in which a node has just done something new.
pub(super) struct CaseSearch<'a> {
    scenario: &'a AnyScenario,
    states: SearchTree,
    /// The unvisited states: those after a new step, and all others.
    queues: [VecDeque<usize>; 2],
    /// The ids of the steps seen so far.
    calls: IndexSet<usize, FxBuildHasher>,
    /// The number of steps skipped because the model panics.
    pub(super) panics: usize,
}

impl<'a> CaseSearch<'a> {
    /// Starts a search after the steps `path`, or in every initial state if it is empty.
    pub(super) fn with_prefix(scenario: &'a AnyScenario, path: &[AnyStep]) -> CaseSearch<'a> {
        let (states, queues, calls) = Default::default();
        let mut search = CaseSearch { scenario, states, queues, calls, panics: 0 };
        for start in
            Start::of_search(scenario, path).into_iter().filter(|start| start.in_constraint)
        {
            search.add(start.state, ReachedBy::Prefix([path, &start.steps].concat()), true);
        }
        search
    }

    fn add(&mut self, state: SearchState, reached_by: ReachedBy, is_new: bool) {
        if let Some(number) = self.states.add(state, reached_by) {
            self.queues[usize::from(!is_new)].push_back(number);
        }
    }

    /// Returns the number of states visited.
    pub(super) fn visited(&self) -> usize {
        self.states.len() - self.queues.iter().map(VecDeque::len).sum::<usize>()
    }

    pub(super) fn is_done(&self) -> bool {
        self.queues.iter().all(VecDeque::is_empty)
    }

    /// Visits the next state, and returns the runs to those of its steps whose cases are `wanted`.
    pub(super) fn visit(
        &mut self,
        cases: &mut Cases,
        out: &mut AnyOutbox,
        wanted: &mut dyn FnMut(&[usize]) -> bool,
    ) -> Vec<Vec<AnyStep>> {
        // Deep states have more messages in flight, and so more that a node has not yet received.
        let is_deep = self.visited() % 2 == 1;
        let [new, others] = &mut self.queues;
        let other = || if is_deep { others.pop_back() } else { others.pop_front() };
        let Some(state) = new.pop_front().or_else(other) else { return Vec::new() };
        let scenario = self.scenario;
        let current = self.states.state(state).clone();
        let mut runs = Vec::new();
        for act in current.acts(scenario, &mut BTreeSet::new()) {
            current.outcomes(scenario, &act, out, |step, after, (observed, out)| {
                if after.panicked.is_some() {
                    self.panics += 1;
                    return;
                }
                let (ids, call) =
                    cases_of(scenario, cases, &current, &step, &after, &observed, out);
                let is_new = self.calls.insert(call);
                if wanted(&ids) {
                    runs.push([self.states.path_to(state), vec![step.clone()]].concat());
                }
                if after != current && scenario.includes(&after.world) {
                    self.add(after, ReachedBy::Step(state, step), is_new);
                }
            });
        }
        runs
    }
}

/// Returns the cases of a step, including goals, and an id for this step in this state.
fn cases_of(
    scenario: &AnyScenario,
    cases: &mut Cases,
    before: &SearchState,
    step: &AnyStep,
    after: &SearchState,
    observed: &Observations,
    out: &AnyOutbox,
) -> (Vec<usize>, usize) {
    let [old, new] = [before, after].map(|state| &*state.world.nodes[step.node.index()]);
    let (ids, call) = cases.for_step(&scenario.protocol, old, step, new, out);
    let mut ids = ids.to_vec();
    let changes = old != new && !matches!(step.act, Act::Drop { .. } | Act::Duplicate { .. });
    for (index, goal) in scenario.goals.iter().enumerate() {
        if observed.goals.contains(&index) || changes && after.reaches(scenario, goal) == Ok(true) {
            ids.push(cases.intern(Case::Goal(goal.name)));
        }
    }
    (ids, call)
}

/// Returns the cases of a whole run.
pub(super) fn cases_in(
    scenario: &AnyScenario,
    cases: &mut Cases,
    run: &[AnyStep],
) -> BTreeSet<usize> {
    let mut current = Start::of_trace(scenario, run).state;
    let mut out = scenario.outbox();
    let mut found = BTreeSet::new();
    for step in &run[initial_step_count(run)..] {
        let before = current.clone();
        let observed = current.take(scenario, step, &mut out);
        found.extend(cases_of(scenario, cases, &before, step, &current, &observed, &out).0);
    }
    found
}
