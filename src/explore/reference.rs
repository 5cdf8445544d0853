//! The reference search: breadth first over whole states, compared by value.
//!
//! One insertion-ordered set is both the visited set and the queue. Each state records the state
//! from which it was first reached, and a trace is rebuilt by generating the same successors again.

use std::collections::BTreeSet;
use std::ops::Range;

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::explore::error::ExploreError;
use crate::explore::findings::{
    Findings, POLL_INTERVAL, Parent, Search, SearchEnd, Weights, explore_with,
};
use crate::explore::pending::Pending;
use crate::explore::{Exploration, Limits, SearchStats, outline, timer_order, violation_in_prefix};
use crate::observer::Observer;
use crate::protocol::{Chooser, ClientId, Protocol, Shared};
use crate::recovery::{Origin, OriginVisitor};
use crate::scenario::InvalidScenario;
use crate::scenario::{Bound, DETERMINISTIC, Scenario, Violation};
use crate::system::untyped::{AnyNode, AnyOutbox, AnyProtocol, AnyScenario, AnyStep, typed_steps};
use crate::system::{Answer, LastStep, Observations, SearchState, Start, UnchangedMonitors};
use crate::util::errors::Stopped;

/// Each transition copies a global state, which outweighs all else.
pub(super) fn weights(scenario: &AnyScenario) -> Weights {
    // A state has a pointer for each node, and about as many successors.
    let size = (scenario.nodes / SMALL_CLUSTER).max(1);
    Weights {
        transition: 20 * size as u64,
        state: 0,
        interval: (POLL_INTERVAL / (size * size)).max(1),
    }
}

/// Up to this many nodes, the size of a state adds little to the cost of a step.
const SMALL_CLUSTER: usize = 8;

/// Checks a scenario on every schedule within its bounds, without any reduction.
///
/// The counterexample for each invariant is a shortest one. States are stored whole and compared
/// exactly.
///
/// # Errors
/// Returns an error if the scenario is invalid or its prefix cannot happen.
pub fn explore<P: Protocol>(
    scenario: &Scenario<P>,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration<P>, ExploreError> {
    let scenario = &scenario.erased();
    let explored =
        timer_order::explore(scenario, limits, observer, &|scenario, limits, observer| {
            if scenario.has_outline() {
                return Ok(outline::explore(scenario, limits, observer)?);
            }
            Ok(explore_with::<ReferenceSearch<'_>>(scenario, limits, observer)?)
        });
    let explored = explored.or_else(|error| violation_in_prefix(scenario, error))?;
    Ok(explored.map_steps(typed_steps))
}

pub use super::path_to;

/// A state to which a step has led.
pub(super) struct Successor<'s> {
    pub(super) before: &'s SearchState,
    pub(super) step: &'s AnyStep,
    pub(super) events: &'s [<AnyProtocol as Protocol>::Event],
    /// Identifies the step among those of its state.
    pub(super) number: u32,
    /// The number of the state, unless the search does not go on from there.
    pub(super) index: Option<usize>,
    pub(super) state: &'s SearchState,
}

pub(super) struct ReferenceSearch<'a> {
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    /// The states in the order found. Those that are not yet expanded are the queue.
    states: IndexSet<SearchState, FxBuildHasher>,
    /// How each of the states was first reached.
    parents: Vec<Parent>,
    /// The initial choices of each initial state.
    starts: Vec<Vec<AnyStep>>,
    /// The monitors that no step has changed, whose invariants may hold vacuously.
    unchanged: UnchangedMonitors<AnyProtocol>,
    /// The requests that any step has answered.
    answers: BTreeSet<(ClientId, u32)>,
    /// The outbox for the second call of a handler.
    second_outbox: AnyOutbox,
    pub(super) findings: Findings<AnyStep>,
}

impl<'a> Search<'a> for ReferenceSearch<'a> {
    type Error = InvalidScenario;

    fn begin(
        scenario: &'a AnyScenario,
        limits: &'a Limits,
        prefix: &[AnyStep],
    ) -> Result<Self, InvalidScenario> {
        let mut search = ReferenceSearch {
            scenario,
            limits,
            states: IndexSet::default(),
            parents: Vec::new(),
            starts: Vec::new(),
            unchanged: UnchangedMonitors::initial(scenario),
            answers: BTreeSet::new(),
            second_outbox: scenario.outbox(),
            findings: Findings::new(scenario),
        };

        for start in Start::of_search(scenario, prefix) {
            for (failure, steps) in start.failures(scenario) {
                search.findings.record_initial(vec![failure], steps);
            }

            let Start { steps, state, observations, in_constraint, .. } = start;
            search.findings.record(0, &observations);
            search.unchanged.update(&state.watches);
            if in_constraint {
                search.starts.push(steps);
                search.insert(state, Parent::NONE, 0);
            } else {
                search.findings.cut.insert(Bound::Constraint);
            }
        }
        Ok(search)
    }

    fn run(&mut self, observer: &mut dyn Observer) -> Result<SearchEnd, InvalidScenario> {
        let mut out = self.scenario.outbox();
        let mut index = 0;
        while index < self.states.len() {
            if *self.findings.levels.last().expect("a level") == index && index > 0 {
                tracing::debug!(
                    depth = self.findings.levels.len() - 1,
                    states = index,
                    "a level is complete"
                );
            }

            if self.findings.is_done(self.limits) {
                return Ok(SearchEnd::Found);
            }

            if let Some(reason) = self.limits.out_of_memory(self.bytes()) {
                return Ok(SearchEnd::Stopped(reason, index));
            }
            let states = self.states.len();
            if let Some(reason) = self.findings.check_limits(
                self.scenario,
                self.limits,
                weights(self.scenario),
                index,
                states,
                observer,
            ) {
                return Ok(SearchEnd::Stopped(reason, index));
            }

            let depth = self.findings.depth_of(index);
            let is_at_limit = self.scenario.depth.is_some_and(|max| depth >= max);
            let acts = self.acts(index, is_at_limit);
            self.expand((index, depth), (&acts, 0..acts.len()), &mut out, &mut |_| {});
            index += 1;
        }
        Ok(if self.findings.is_done(self.limits) { SearchEnd::Found } else { SearchEnd::Exhausted })
    }

    fn trace_to(&self, state: usize) -> Vec<AnyStep> {
        let (first, path) = Parent::path(&self.parents, state);
        self.starts[first].iter().cloned().chain(path.iter().map(|it| self.step(*it))).collect()
    }

    fn states(&self) -> usize {
        self.states.len()
    }

    fn bytes(&self) -> usize {
        self.states.len() * (state_bytes(self.scenario) + size_of::<Parent>())
    }

    fn for_each_world(&self, visit: &mut OriginVisitor<'_>) -> Result<(), Stopped> {
        for (number, state) in self.states.iter().enumerate() {
            if state.panicked.is_none() {
                visit((number, self.findings.depth_of(number)), Origin::State(state))?;
            }
        }
        Ok(())
    }

    fn pending(&self, prefix: &[AnyStep]) -> Pending {
        let mut pending = Pending::all(self.scenario, prefix);
        pending.answers.clone_from(&self.answers);
        for (number, state) in self.states.iter().enumerate() {
            for (client, &count) in state.budget_usage.scripts.iter().enumerate() {
                pending.requests.accept(self.scenario, client, count.into());
            }
            if !pending.faults.is_empty() {
                let depth = self.findings.depth_of(number);
                for (node, mailbox) in state.world.nodes.iter().zip(&state.world.mail) {
                    pending.observe_node(self.scenario, depth, node.up, !mailbox.is_empty());
                }
            }
        }
        pending
    }

    fn finish(mut self, _wants_coverage: bool) -> (Findings<AnyStep>, SearchStats) {
        self.findings.unchanged_monitors = self.unchanged.indices;
        (self.findings, SearchStats::default())
    }
}

impl ReferenceSearch<'_> {
    pub(super) fn state(&self, index: usize) -> &SearchState {
        &self.states[index]
    }

    /// Rebuilds a step by generating the same successors again.
    pub(super) fn step(&self, parent: Parent) -> AnyStep {
        let current = &self.states[parent.state as usize];
        let acts = current.acts(self.scenario, &mut BTreeSet::new());
        let (outcome, act) =
            (parent.successor as usize / acts.len(), parent.successor as usize % acts.len());

        let mut steps = Vec::new();
        let out = &mut self.scenario.outbox();
        current.outcomes(self.scenario, &acts[act], out, |step, _, _| steps.push(step));
        steps.swap_remove(outcome)
    }

    /// Returns the enabled steps of a state, or none if it is at the limit on depth.
    pub(super) fn acts(&mut self, index: usize, is_at_limit: bool) -> Vec<AnyStep> {
        let mut acts = self.states[index].acts(self.scenario, &mut self.findings.cut);
        if is_at_limit && !acts.is_empty() {
            self.findings.cut.insert(Bound::Depth);
            acts.clear();
        }
        acts
    }

    /// Takes the `chosen` ones of a state's `acts`. Calls `visit` for each outcome, whether or not
    /// its state is new.
    pub(super) fn expand(
        &mut self,
        (index, depth): (usize, u32),
        (acts, chosen): (&[AnyStep], Range<usize>),
        out: &mut AnyOutbox,
        visit: &mut dyn FnMut(Successor<'_>),
    ) {
        let scenario = self.scenario;
        let state = self.states[index].clone();
        let is_impurity = |(found, _): &(Violation, _)| found.invariant == DETERMINISTIC;
        for (number, act) in chosen.clone().zip(&acts[chosen]) {
            let mut parent = Parent { state: index as u32, successor: number as u32 };
            // The first outcome of each handler is computed twice, until one has differed.
            let mut check_purity =
                act.act.is_handled() && !self.findings.found.iter().any(is_impurity);
            state.outcomes(scenario, act, out, |step, next, (observations, outbox)| {
                if std::mem::take(&mut check_purity)
                    && let Some(mismatch) =
                        self.second_call_differs(&state, &step, (&next, &observations), outbox)
                {
                    let mut trace = self.trace_to(index);
                    trace.push(act.clone());
                    self.findings.found.push((Violation::of_nondeterminism(act, &mismatch), trace));
                }
                let stored = self.check_and_store(parent, depth + 1, &step, next, &observations);
                visit(Successor {
                    before: &state,
                    step: &step,
                    events: &outbox.events,
                    number: parent.successor,
                    index: stored.as_ref().ok().copied(),
                    state: stored.as_ref().map_or_else(|next| next, |index| &self.states[*index]),
                });
                parent.successor += acts.len() as u32;
            });
        }
    }

    /// Checks a successor, and stores it if it is new and within the state constraint. Returns its
    /// number, or else the state itself.
    #[allow(clippy::result_large_err, reason = "it returns its argument")]
    fn check_and_store(
        &mut self,
        parent: Parent,
        depth: u32,
        step: &AnyStep,
        next: SearchState,
        observations: &Observations,
    ) -> Result<usize, SearchState> {
        let scenario = self.scenario;
        let from = parent.state as usize;
        let in_constraint = next.panicked.is_some() || scenario.includes(&next.world);
        self.findings.record(depth, observations);
        self.answers.extend(&observations.answers);
        self.unchanged.remove(&observations.changed);
        self.unchanged.update(&next.watches);

        if in_constraint {
            self.findings.transitions += 1;
            if let Some(index) = self.states.get_index_of(&next) {
                return Ok(index);
            }
        } else {
            self.findings.cut.insert(Bound::Constraint);
        }

        self.findings.became_quiescent |= next.panicked.is_none()
            && next.world.is_idle(scenario)
            && next.world.nodes[step.node.index()].up
            && !self.states[from].world.is_idle(scenario);

        // A state beyond the constraint is checked too, though it is never expanded.
        let mut is_known = false;
        for violation in
            next.findings(scenario, LastStep::at(step.node, observations.panicked.as_ref()))
        {
            is_known |= self.findings.sets_aside(&violation);
            if self.findings.is_new(&violation) {
                let mut trace = self.trace_to(from);
                trace.push(step.clone());
                self.findings.found.push((violation, trace));
            }
        }

        if !in_constraint || is_known {
            return Err(next);
        }
        self.insert(next, parent, depth);
        Ok(self.states.len() - 1)
    }

    /// Stores a new state.
    fn insert(&mut self, state: SearchState, parent: Parent, depth: u32) {
        let panics = self.findings.check_goals(self.scenario, &state, depth);
        if state.panicked.is_none() && state.world.is_idle(self.scenario) {
            self.findings.quiescent += 1;
        }
        if self.findings.levels.len() as u32 <= depth {
            self.findings.levels.push(self.states.len());
        }

        self.states.insert(state);
        self.parents.push(parent);

        // The trace to a panic in a goal exists only once the state is stored.
        for panic in panics {
            let trace = self.trace_to(self.states.len() - 1);
            self.findings.found.push((panic, trace));
        }
    }

    /// Calls the handler of a step again, and describes any difference in its result.
    fn second_call_differs(
        &mut self,
        state: &SearchState,
        step: &AnyStep,
        (next, observations): (&SearchState, &Observations),
        outbox: &AnyOutbox,
    ) -> Option<String> {
        let me = step.node;
        let second_outbox = &mut self.second_outbox;
        let mut node = state.world.nodes[me.index()].clone();
        if self.scenario.reads_backlog(&step.act) {
            let mailbox = state.world.mail[me.index()].messages();
            self.scenario.record_backlog(me, node.make_mut(), mailbox);
        }
        let occurrence = step.act.occurrence().expect("only handlers are asked twice");
        second_outbox.choices.chooser = Chooser::Script(step.choices.clone());
        let panicked =
            self.scenario.handle_at((me, node.make_mut()), occurrence, second_outbox).err();
        let second = Answer::capture(&node, panicked.as_ref(), second_outbox);

        // A panic in a goal is not part of the handler's result.
        let panicked = observations.panicked.as_ref().filter(|panic| panic.goal.is_none());
        let first = Answer::capture(&next.world.nodes[me.index()], panicked, outbox);
        (first != second).then(|| first.diff(&second))
    }
}

/// Estimates the size of a stored state. It shares everything with its parent, except one node and
/// about two mailboxes.
pub(super) fn state_bytes(scenario: &AnyScenario) -> usize {
    const STATE_OVERHEAD: usize = 24;
    const MAILBOX_OVERHEAD: usize = 64;

    let (node, message) = scenario.protocol.sizes();
    let pointers = scenario.nodes * (size_of::<Shared<AnyNode>>() + size_of::<usize>());
    let mailboxes = 2 * (message + MAILBOX_OVERHEAD);
    size_of::<SearchState>() + STATE_OVERHEAD + pointers + size_of::<AnyNode>() + node + mailboxes
}
