//! Searches a scenario for cases: all of them from the initial state, or the nearest uncovered one
//! from the end of a run.

use std::collections::{BTreeSet, VecDeque};

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use super::cases::{Case, Cases};
use crate::protocol::step::Act;
use crate::scenario::budget::Firing;
use crate::system::monitors::Shown;
use crate::system::situation::Situation;
use crate::system::starts::{Start, starts_in};
use crate::system::untyped::{AnyOutbox, AnyScenario, AnyStep};

/// Returns the scenario to search. It has no invariants, whose monitors add states, and timers that
/// it never fires may fire once.
pub(super) fn widened(scenario: &AnyScenario) -> AnyScenario {
    let mut wide = scenario.clone();
    wide.invariants.clear();
    for rule in wide.timers.iter_mut().filter(|rule| rule.firing == Firing::Times(0)) {
        rule.firing = Firing::Times(1);
    }
    wide
}

/// A search that prefers states in which a node has just done something new.
pub(super) struct Survey<'a> {
    scenario: &'a AnyScenario,
    states: IndexSet<Situation, FxBuildHasher>,
    /// For each state, the steps from its parent, and the parent.
    paths: Vec<(Vec<AnyStep>, Option<usize>)>,
    /// The unvisited states: those after a new step, and all others.
    waiting: [VecDeque<usize>; 2],
    /// The ids of the steps seen so far.
    calls: IndexSet<usize, FxBuildHasher>,
    /// The number of steps skipped because the model panics.
    pub(super) panics: usize,
}

impl<'a> Survey<'a> {
    /// Starts a search after the steps `path`, or in every initial state if it is empty.
    pub(super) fn after(scenario: &'a AnyScenario, path: &[AnyStep]) -> Survey<'a> {
        let (states, paths, waiting, calls) = Default::default();
        let mut survey = Survey { scenario, states, paths, waiting, calls, panics: 0 };
        for start in Start::of_search(scenario, path).into_iter().filter(|start| start.within) {
            survey.add(start.here, ([path, &start.steps].concat(), None), true);
        }
        survey
    }

    fn add(&mut self, here: Situation, path: (Vec<AnyStep>, Option<usize>), is_new: bool) {
        if let (number, true) = self.states.insert_full(here) {
            self.paths.push(path);
            self.waiting[usize::from(!is_new)].push_back(number);
        }
    }

    /// Returns the number of states visited.
    pub(super) fn visited(&self) -> usize {
        self.states.len() - self.waiting.iter().map(VecDeque::len).sum::<usize>()
    }

    pub(super) fn is_done(&self) -> bool {
        self.waiting.iter().all(VecDeque::is_empty)
    }

    fn run_to(&self, state: usize, last: &AnyStep) -> Vec<AnyStep> {
        let paths = std::iter::successors(Some(&self.paths[state]), |(_, before)| {
            Some(&self.paths[(*before)?])
        });
        let mut steps: Vec<AnyStep> =
            paths.flat_map(|(steps, _)| steps.iter().rev().cloned()).collect();
        steps.reverse();
        steps.push(last.clone());
        steps
    }

    /// Visits the next state, and returns the runs to those of its steps whose cases are `wanted`.
    pub(super) fn visit(
        &mut self,
        cases: &mut Cases,
        out: &mut AnyOutbox,
        wanted: &mut dyn FnMut(&[usize]) -> bool,
    ) -> Vec<Vec<AnyStep>> {
        // Deep states have more messages in flight, and so more that a node has not yet received.
        let (is_deep, [new, others]) = (self.visited() % 2 == 1, &mut self.waiting);
        let other = || if is_deep { others.pop_back() } else { others.pop_front() };
        let Some(state) = new.pop_front().or_else(other) else { return Vec::new() };
        let (scenario, here, mut runs) = (self.scenario, self.states[state].clone(), Vec::new());
        for act in here.acts(scenario, &mut BTreeSet::new()) {
            here.outcomes(scenario, &act, out, |step, after, (shown, out)| {
                if after.panicked.is_some() {
                    self.panics += 1;
                    return;
                }
                let (own, call) = cases_of(scenario, cases, (&here, &step, &after), (&shown, out));
                let is_new = self.calls.insert(call);
                if wanted(&own) {
                    runs.push(self.run_to(state, &step));
                }
                if after != here && scenario.includes(&after.world) {
                    self.add(after, (vec![step], Some(state)), is_new);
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
    (before, step, after): (&Situation, &AnyStep, &Situation),
    (shown, out): (&Shown, &AnyOutbox),
) -> (Vec<usize>, usize) {
    let [old, new] = [before, after].map(|it| &*it.world.nodes[step.node.index()]);
    let (own, call) = cases.of(&scenario.protocol, (old, step, new), out);
    let mut own = own.to_vec();
    let changes = old != new && !matches!(step.act, Act::Drop { .. } | Act::Duplicate { .. });
    for (index, goal) in scenario.goals.iter().enumerate() {
        if shown.goals.contains(&index) || changes && after.reaches(scenario, goal) == Ok(true) {
            own.push(cases.number(Case::Goal(goal.name)));
        }
    }
    (own, call)
}

/// Returns the cases of a whole run.
pub(super) fn cases_in(
    scenario: &AnyScenario,
    cases: &mut Cases,
    run: &[AnyStep],
) -> BTreeSet<usize> {
    let (mut here, mut out) = (Start::of_trace(scenario, run).here, scenario.outbox());
    let mut found = BTreeSet::new();
    for step in &run[starts_in(run)..] {
        let before = here.clone();
        let shown = here.take(scenario, step, &mut out);
        found.extend(cases_of(scenario, cases, (&before, step, &here), (&shown, &out)).0);
    }
    found
}
