//! The breadth-first search for plain transition systems.
//!
//! Such a system has one node and no messages, and its state determines the enabled actions. No
//! state is expanded twice, so caching results would gain nothing: this search generates all
//! successors of a state in one call, and stores only the states. It finds the same states in the
//! same order as the other searches. Scenarios that need more than states are left to those; see
//! [`suits`].

use crate::explore::coverage::parts::Table;
use crate::explore::coverage::{Coverage, Forms, MOST, NodeForms, reading};
use crate::explore::findings::{Ended, Findings, Parent, Search};
use crate::explore::{Limits, Searched};
use crate::observer::Observer;
use crate::protocol::node::asked;
use crate::protocol::shared::Shared;
use crate::protocol::transitions::Steps;
use crate::protocol::transitions::space::StateSpace;
use crate::protocol::{NodeId, Protocol};
use crate::scenario::budget::{Bound, Firing};
use crate::scenario::invariant::Scope;
use crate::shape::Shape;
use crate::system::calm::Show;
use crate::system::situation::Situation;
use crate::system::starts::Start;
use crate::system::untyped::{AnyAct, AnyProtocol, AnyScenario, AnyState, AnyStep};

/// Returns whether this search can check the scenario: everything that matters is in the system's
/// state.
pub(super) fn suits(scenario: &AnyScenario, limits: &Limits) -> bool {
    let by_state = |scope: &Scope<AnyProtocol>| match scope {
        Scope::Node(_) | Scope::Nodes(_) | Scope::World(_) | Scope::Quiet(_) => true,
        Scope::Recovers(..) => true,
        Scope::History(_) | Scope::Settles(..) => false,
    };
    system(scenario).is_some()
        && scenario.nodes == 1
        && scenario.faults.crashes == 0
        && scenario.clocks.of.is_empty()
        && scenario.timers.iter().all(|rule| rule.firing == Firing::Any)
        && scenario.waypoints.is_empty()
        && scenario.invariants.iter().all(|invariant| by_state(&invariant.scope))
        && !limits.coverage
}

fn system(scenario: &AnyScenario) -> Option<&dyn Steps<AnyProtocol>> {
    scenario.protocol.as_transitions()
}

/// The reason to fall back to a search that calls each handler separately, and can name the step.
const IMPURE: &str = "`next` is nondeterministic";

pub(super) struct TransitionStates<'a> {
    scenario: &'a AnyScenario,
    limits: &'a Limits,
    system: &'a dyn Steps<AnyProtocol>,
    space: Box<dyn StateSpace + 'a>,
    parents: Vec<Parent>,
    /// The initial choices of each initial state.
    starts: Vec<Vec<AnyStep>>,
    /// The number of initial states outside the state constraint: all or none. They are expanded,
    /// but a step that leads back to one is cut off.
    outside: usize,
    /// The state that is being checked. Only its typed node is kept up to date, because invariants,
    /// goals and state constraints read nothing else.
    here: Situation,
    findings: Findings<AnyStep>,
}

impl<'a> Search<'a> for TransitionStates<'a> {
    fn begin(
        scenario: &'a AnyScenario,
        limits: &'a Limits,
        way: &[AnyStep],
    ) -> Result<Self, String> {
        let starts = Start::of_search(scenario, way);
        let runs = |Start { here, .. }: &Start| {
            here.panicked.is_none() && here.world.nodes.first().is_some_and(|node| node.up)
        };
        if !starts.iter().all(runs) {
            return Err("its node is not running in the initial state".to_string());
        }
        let system = system(scenario).expect("a transition system");
        let mut search = TransitionStates {
            scenario,
            limits,
            system,
            space: system.space(&starts[0].here.world.nodes[0].state),
            parents: Vec::new(),
            starts: Vec::new(),
            outside: 0,
            here: starts[0].here.clone(),
            findings: Findings::new(scenario),
        };
        for Start { steps, here, within, .. } in starts {
            search.findings.begin_with(here.violations(scenario, None), &steps);
            if within {
                search.starts.push(steps);
                search.outside += usize::from(!scenario.includes(&here.world));
                search.space.begin_with(here.world.nodes[0].state.as_any());
                search.here = here;
                search.note_stored(Parent::NONE, 0)?;
            } else {
                search.findings.cut.insert(Bound::Boundary);
            }
        }
        Ok(search)
    }

    fn run(&mut self, observer: &mut dyn Observer, _: Option<usize>) -> Result<Ended, String> {
        let mut at = 0;
        while at < self.parents.len() {
            if self.findings.done(self.limits) {
                return Ok(Ended::Found);
            }
            if let Some(why) = self.limit(at, observer) {
                return Ok(Ended::Stopped(why, at));
            }
            self.expand(at)?;
            at += 1;
        }
        Ok(if self.findings.done(self.limits) { Ended::Found } else { Ended::Exhausted })
    }

    fn trace_to(&self, state: usize) -> Vec<AnyStep> {
        self.checked_trace(state).expect("`next` is pure")
    }

    fn states(&self) -> usize {
        self.parents.len()
    }

    fn worlds(&self, _: bool, show: &mut Show<'_>) -> Result<(), String> {
        let mut world = self.here.world.clone();
        for number in 0..self.states() {
            world.nodes[0] = Shared::new(self.system.node(&self.state(number)));
            show((number, self.findings.depth_of(number)), &world)?;
        }
        Ok(())
    }

    fn closed(mut self, wants_coverage: bool) -> (Findings<AnyStep>, Searched) {
        self.findings.coverage = wants_coverage.then(|| self.differ_by());
        let bytes = self.bytes(0);
        (self.findings, Searched { bytes, ..Searched::plainly() })
    }
}

impl TransitionStates<'_> {
    /// Returns the reason to end the search before it expands state `at`, if a limit is reached.
    fn limit(&self, at: usize, observer: &mut dyn Observer) -> Option<String> {
        if self.space.is_full() {
            return Some("too many states for 32-bit state numbers".to_string());
        }
        // Few states have more than a thousand new successors.
        if let Some(most) = self.limits.bytes.filter(|most| self.bytes(1_000) > *most) {
            return Some(format!("out of memory: the search may take {} MiB", most >> 20));
        }
        self.findings.limit(self.scenario, self.limits, (at, self.states()), observer)
    }

    fn bytes(&self, more_states: usize) -> usize {
        self.space.bytes(more_states) + size_of_val(&*self.parents)
    }

    /// Takes every enabled step of a state. Fails if another search must be used.
    fn expand(&mut self, at: usize) -> Result<(), String> {
        let depth = self.findings.depth_of(at);
        let successors = asked(|| self.space.expand(at)).map_err(|panic| panic.0)?.ok_or(IMPURE)?;
        if self.scenario.depth.is_some_and(|most| depth >= most) {
            if successors > 0 {
                self.findings.cut.insert(Bound::Depth);
            }
            return Ok(());
        }
        for successor in 0..successors {
            if self.space.is_stored(successor, self.outside) {
                self.findings.transitions += 1;
            } else {
                let parent = Parent { state: at as u32, successor: successor as u32 };
                self.check_and_store(parent, depth + 1)?;
            }
        }
        Ok(())
    }

    /// Checks a new successor, and stores it if it is within the state constraint.
    fn check_and_store(&mut self, parent: Parent, depth: u32) -> Result<(), String> {
        let successor = parent.successor as usize;
        let node = self.here.world.nodes[0].make_mut().state.as_any_mut();
        asked(|| self.space.read_successor(successor, node)).map_err(|panic| panic.0)?;
        for violation in self.here.violations(self.scenario, Some(NodeId(0))) {
            if self.findings.is_new(&violation) {
                let mut trace = self.checked_trace(parent.state as usize)?;
                trace.push(self.step(parent, &self.here.world.nodes[0].state)?);
                self.findings.found.push((violation, trace));
            }
        }
        if !self.scenario.includes(&self.here.world) {
            self.findings.cut.insert(Bound::Boundary);
            return Ok(());
        }
        self.findings.transitions += 1;
        self.space.store(successor);
        self.note_stored(parent, depth)
    }

    /// Counts the state that was just stored, and checks the goals in it.
    fn note_stored(&mut self, parent: Parent, depth: u32) -> Result<(), String> {
        let number = self.states();
        self.findings.quiet += 1;
        if self.findings.levels.len() as u32 <= depth {
            self.findings.levels.push(number);
        }
        self.parents.push(parent);
        for panic in self.findings.look_for_goals(self.scenario, &self.here, depth) {
            let trace = self.checked_trace(number)?;
            self.findings.found.push((panic, trace));
        }
        Ok(())
    }

    fn state(&self, number: usize) -> AnyState {
        let mut state = self.here.world.nodes[0].state.clone();
        self.space.read(number, state.as_any_mut());
        state
    }

    /// Returns the steps to a state. Fails if one of them now leads to a different state.
    fn checked_trace(&self, state: usize) -> Result<Vec<AnyStep>, String> {
        let (first, path) = Parent::path(&self.parents, state);
        let targets = path.iter().skip(1).map(|next| next.state as usize).chain([state]);
        let steps = path.iter().zip(targets).map(|(from, to)| self.step(*from, &self.state(to)));
        self.starts[first].iter().cloned().map(Ok).chain(steps).collect()
    }

    /// Repeats a step in a separate state space to find its action.
    fn step(&self, parent: Parent, to: &AnyState) -> Result<AnyStep, String> {
        let successor = parent.successor as usize;
        let again = || {
            let mut node = self.system.node(&self.state(parent.state as usize));
            let mut space = self.system.space(&node.state);
            space.begin_with(node.state.as_any());
            space.expand(0).filter(|successors| successor < *successors)?;
            space.read_successor(successor, node.state.as_any_mut());
            let (action, choices) = space.step_to(successor);
            let act = AnyAct::Timeout(node.timers.get(action)?.0.clone());
            (node.state == *to).then(|| AnyStep { choices, ..AnyStep::new(NodeId(0), act) })
        };
        Ok(asked(again).ok().flatten().ok_or(IMPURE)?)
    }

    /// Reports the fields in which the states differ, to explain why a search did not finish.
    fn differ_by(&self) -> Coverage {
        let mut table = Table::default();
        for state in (0..self.states().min(MOST)).map(|number| self.state(number)) {
            table.add(reading::parts(&Shape::clear(&format!("{state:?}"))));
        }
        let count = self.parents.len();
        let locals = Forms {
            count,
            looked_at: count.min(MOST),
            different: table.different(),
            parts: table.parts(),
        };
        let (mails, most_letters) = (Forms::default(), 0);
        let node = NodeForms { node: NodeId(0), slots: count, locals, mails, most_letters };
        Coverage { nodes: vec![node], ..Coverage::default() }
    }
}
