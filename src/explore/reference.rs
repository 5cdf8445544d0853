//! The reference search: breadth first over whole states, compared by value.
//!
//! One insertion-ordered set is both the visited set and the queue. Each state records the state
//! from which it was first reached, and a trace is rebuilt by generating the same successors again.

use std::collections::BTreeSet;

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::explore::findings::{self, Ended, Findings, Parent, Search, by_waypoints};
use crate::explore::{Exploration, Limits, SearchStats};
use crate::observer::Observer;
use crate::protocol::Protocol;
use crate::protocol::choices::Chooser;
use crate::protocol::step::Step;
use crate::recovery::OriginVisitor;
use crate::scenario::Scenario;
use crate::scenario::budget::Bound;
use crate::scenario::invariant::{DETERMINISTIC, Violation};
use crate::system::handler_result::Answer;
use crate::system::monitors::Observations;
use crate::system::search_state::SearchState;
use crate::system::starts::Start;
use crate::system::untested::UnchangedMonitors;
use crate::system::untyped::{AnyNode, AnyOutbox, AnyProtocol, AnyScenario, AnyStep, typed_steps};

/// Checks a scenario on every schedule within its bounds, without any reduction.
///
/// The counterexample for each invariant is a shortest one. States are stored whole and compared
/// exactly.
///
/// # Errors
/// Returns an error message if the scenario is invalid or its prefix cannot happen.
pub fn explore<P: Protocol>(
    scenario: &Scenario<P>,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Exploration<P>, String> {
    Ok(by_waypoints::<Plain<'_>>(&scenario.erased(), limits, observer)?.map_steps(typed_steps))
}

/// Like [`way`](super::way), but uses the reference search.
///
/// # Errors
/// Returns an error message if the scenario is invalid or a waypoint is not reached.
pub fn path_to<P: Protocol>(
    scenario: &Scenario<P>,
    limits: &Limits,
    observer: &mut dyn Observer,
) -> Result<Vec<Step<P>>, String> {
    let way = findings::way::<Plain<'_>>(&scenario.erased(), limits, observer)??;
    Ok(typed_steps(&way))
}

struct Plain<'a> {
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    states: IndexSet<SearchState, FxBuildHasher>,
    parents: Vec<Parent>,
    /// The initial choices of each initial state.
    starts: Vec<Vec<AnyStep>>,
    unmoved: UnchangedMonitors<AnyProtocol>,
    /// The outbox for the second call of a handler.
    again: AnyOutbox,
    findings: Findings<AnyStep>,
}

impl<'a> Search<'a> for Plain<'a> {
    fn begin(
        scenario: &'a AnyScenario,
        limits: &'a Limits,
        way: &[AnyStep],
    ) -> Result<Self, String> {
        let mut search = Plain {
            scenario,
            limits,
            states: IndexSet::default(),
            parents: Vec::new(),
            starts: Vec::new(),
            unmoved: UnchangedMonitors::initial(scenario),
            again: scenario.outbox(),
            findings: Findings::new(scenario),
        };
        for Start { steps, state: here, observations: shown, in_constraint: within } in
            Start::of_search(scenario, way)
        {
            search.findings.note(0, &shown);
            search.unmoved.update(&here.watches);
            search.findings.begin_with(here.violations(scenario, None), &steps);
            if within {
                search.starts.push(steps);
                search.insert(here, Parent::NONE, 0);
            } else {
                search.findings.cut.insert(Bound::Boundary);
            }
        }
        Ok(search)
    }

    fn run(&mut self, observer: &mut dyn Observer, to: Option<usize>) -> Result<Ended, String> {
        let mut out = self.scenario.outbox();
        let mut at = 0;
        while at < self.states.len() {
            if *self.findings.levels.last().expect("a level") == at && at > 0 {
                tracing::debug!(
                    depth = self.findings.levels.len() - 1,
                    states = at,
                    "a level is complete"
                );
            }
            if self.findings.done(self.limits) {
                return Ok(Ended::Found);
            }
            if let Some(waypoint) = to
                && self.states[at].panicked.is_none()
                && self.scenario.is_at(waypoint, &self.states[at].world.nodes)
            {
                return Ok(Ended::Waypoint(at));
            }
            if let Some(why) = self.limits.out_of_memory(self.bytes()) {
                return Ok(Ended::Stopped(why, at));
            }
            let found = (at, self.states.len());
            if let Some(why) = self.findings.limit(self.scenario, self.limits, found, observer) {
                return Ok(Ended::Stopped(why, at));
            }
            self.expand(at, &mut out);
            at += 1;
        }
        Ok(if self.findings.done(self.limits) { Ended::Found } else { Ended::Exhausted })
    }

    /// Rebuilds the trace by generating the same successors again.
    fn trace_to(&self, state: usize) -> Vec<AnyStep> {
        let (first, path) = Parent::path(&self.parents, state);
        let mut out = self.scenario.outbox();
        let step_of = |parent: &Parent| {
            let here = &self.states[parent.state as usize];
            let mut taken = None;
            let mut successor = 0;
            for act in here.acts(self.scenario, &mut BTreeSet::new()) {
                here.outcomes(self.scenario, &act, &mut out, |step, _, _| {
                    if successor == parent.successor {
                        taken = Some(step);
                    }
                    successor += 1;
                });
            }
            taken.expect("the same successors in the same order")
        };
        self.starts[first].iter().cloned().chain(path.iter().map(step_of)).collect()
    }

    fn states(&self) -> usize {
        self.states.len()
    }

    fn bytes(&self) -> usize {
        self.states.len() * (state_bytes(self.scenario) + size_of::<Parent>())
    }

    fn worlds(&self, with_messages: bool, show: &mut OriginVisitor<'_>) -> Result<(), String> {
        let mut known = IndexSet::<_, FxBuildHasher>::default();
        for (number, state) in self.states.iter().enumerate() {
            let mail = with_messages.then_some(&state.world.mail);
            if state.panicked.is_none() && known.insert((&state.world.nodes, mail)) {
                show((number, self.findings.depth_of(number)), &state.world)?;
            }
        }
        Ok(())
    }

    fn closed(mut self, _: bool) -> (Findings<AnyStep>, SearchStats) {
        self.findings.unmoved = self.unmoved.indices;
        (self.findings, SearchStats::plainly())
    }
}

impl Plain<'_> {
    /// Takes every enabled step of a state.
    fn expand(&mut self, at: usize, out: &mut AnyOutbox) {
        let scenario = self.scenario;
        let depth = self.findings.depth_of(at);
        let here = self.states[at].clone();
        let acts = here.acts(scenario, &mut self.findings.cut);
        if scenario.depth.is_some_and(|most| depth >= most) {
            if !acts.is_empty() {
                self.findings.cut.insert(Bound::Depth);
            }
            return;
        }
        let mut successor = 0;
        let known = |(found, _): &(Violation, _)| found.invariant == DETERMINISTIC;
        for act in acts {
            let mut in_doubt = act.act.is_handled() && !self.findings.found.iter().any(known);
            here.outcomes(scenario, &act, out, |step, next, (shown, said)| {
                if std::mem::take(&mut in_doubt)
                    && let Some(differs) = self.second_call_differs(&here, &step, &next, said)
                {
                    let mut trace = self.trace_to(at);
                    trace.push(act.clone());
                    self.findings.found.push((Violation::nondeterminism(&act, &differs), trace));
                }
                self.check_and_store(at, successor, depth + 1, &step, next, &shown);
                successor += 1;
            });
        }
    }

    /// Checks a successor, and stores it if it is new and within the state constraint.
    fn check_and_store(
        &mut self,
        from: usize,
        successor: u32,
        depth: u32,
        step: &AnyStep,
        next: SearchState,
        shown: &Observations,
    ) {
        let scenario = self.scenario;
        let within = next.panicked.is_some() || scenario.includes(&next.world);
        self.findings.note(depth, shown);
        self.unmoved.remove(&shown.changed);
        self.unmoved.update(&next.watches);
        if within {
            self.findings.transitions += 1;
            if self.states.contains(&next) {
                return;
            }
        } else {
            self.findings.cut.insert(Bound::Boundary);
        }
        self.findings.came_to_rest |= next.panicked.is_none()
            && next.world.is_idle(scenario)
            && next.world.nodes[step.node.index()].up
            && !self.states[from].world.is_idle(scenario);
        for violation in next.violations(scenario, Some(step.node)) {
            if self.findings.is_new(&violation) {
                let mut trace = self.trace_to(from);
                trace.push(step.clone());
                self.findings.found.push((violation, trace));
            }
        }
        if within {
            let parent = Parent { state: from as u32, successor };
            self.insert(next, parent, depth);
        }
    }

    /// Stores a new state.
    fn insert(&mut self, state: SearchState, parent: Parent, depth: u32) {
        let panics = self.findings.look_for_goals(self.scenario, &state, depth);
        if state.panicked.is_none() && state.world.is_idle(self.scenario) {
            self.findings.quiet += 1;
        }
        if self.findings.levels.len() as u32 <= depth {
            self.findings.levels.push(self.states.len());
        }
        self.states.insert(state);
        self.parents.push(parent);
        for panic in panics {
            let trace = self.trace_to(self.states.len() - 1);
            self.findings.found.push((panic, trace));
        }
    }

    /// Calls the handler of a step again, and describes any difference in its result.
    fn second_call_differs(
        &mut self,
        here: &SearchState,
        step: &AnyStep,
        next: &SearchState,
        said: &AnyOutbox,
    ) -> Option<String> {
        let (me, again) = (step.node, &mut self.again);
        let mut node = here.world.nodes[me.index()].clone();
        let what = step.act.occurrence().expect("only handlers are asked twice");
        again.choices.chooser = Chooser::Script(step.choices.clone());
        let panicked = node.make_mut().try_handle(&self.scenario.protocol, me, what, again).err();
        let second = Answer::capture(&node, panicked.as_ref(), again);
        // A panic in a goal is not part of the handler's result.
        let panicked = next.panicked.as_ref().map(|(_, panicked)| panicked);
        let panicked = panicked.filter(|panicked| panicked.is_from_handler());
        let first = Answer::capture(&next.world.nodes[me.index()], panicked, said);
        (first != second).then(|| first.diff(&second))
    }
}

/// Estimates the size of a stored state. It shares everything with its parent, except one node and
/// about two mailboxes.
pub(super) fn state_bytes(scenario: &AnyScenario) -> usize {
    let (node, message) = scenario.protocol.sizes();
    let pointers = 2 * scenario.nodes * size_of::<usize>();
    size_of::<SearchState>() + 24 + pointers + size_of::<AnyNode>() + node + 2 * (message + 64)
}

// Former names.
#[doc(hidden)]
pub use self::path_to as way;
