//! Builder methods for scenarios of transition systems, which have states but no nodes.

use std::sync::Arc;

use splitbrain_invariants::{InvariantResult, violated};

use crate::protocol::cluster::Nodes;
use crate::protocol::transitions::Transitions;
use crate::reason_format::DEADLOCK;
use crate::scenario::Scenario;
use crate::scenario::invariant::{Goal, GoalCondition, Invariant, Scope};
use crate::scenario::simulation::FaultKinds;

impl<T: Transitions> Scenario<T> {
    /// Creates a scenario of a transition system. Its simulated runs have no faults: each step is a
    /// random enabled action.
    pub fn of(name: &str, system: T) -> Scenario<T> {
        let mut scenario = Scenario::new(name, system, 1).names(&[""]);
        scenario.storm.kinds = FaultKinds::NONE;
        scenario
    }

    /// Adds an invariant: `holds` must return `true` in every reachable state.
    pub fn always(
        self,
        name: &'static str,
        description: &'static str,
        holds: fn(&T, &T::State) -> bool,
    ) -> Scenario<T> {
        let check = move |system: &T, state: &T::State| match holds(system, state) {
            true => Ok(()),
            false => violated(format!("it is not so in {state:?}")),
        };
        self.invariant(state_invariant(name, description, check).with_predicate(holds as usize))
    }

    /// Like [`always`](Scenario::always), but `check` gives a reason for a violation: `violated("the
    /// jugs hold 4 gallons")`.
    pub fn always_ok(
        self,
        name: &'static str,
        description: &'static str,
        check: fn(&T, &T::State) -> InvariantResult,
    ) -> Scenario<T> {
        self.invariant(state_invariant(name, description, check).with_predicate(check as usize))
    }

    /// Adds a goal: `reached` must return `true` in some reachable state.
    pub fn sometimes(
        self,
        name: &'static str,
        description: &'static str,
        reached: fn(&T, &T::State) -> bool,
    ) -> Scenario<T> {
        let condition = move |system: &T, nodes: &Nodes<T>| reached(system, &nodes[0].state);
        self.goal(Goal::new(
            name,
            description,
            GoalCondition::Nodes(Arc::new(condition)),
            reached as usize,
        ))
    }

    /// Adds the invariant `no-deadlock`: some action is enabled in every state. As in TLC, states
    /// outside the state constraint are exempt.
    ///
    /// If the system may terminate, use [`always`](Scenario::always) with [`Transitions::enabled`]
    /// instead.
    #[doc(alias = "CHECK_DEADLOCK")]
    pub fn never_deadlocks(self) -> Scenario<T> {
        let description = "Some action is enabled in every state.";
        let check = |system: &T, state: &T::State| match system.enabled(state).is_empty() {
            true => violated(format!("{DEADLOCK}{state:?}")),
            false => Ok(()),
        };
        let invariant = state_invariant("no-deadlock", description, check);
        self.invariant(Invariant { only_within_constraint: true, ..invariant })
    }
}

fn state_invariant<T: Transitions>(
    name: &'static str,
    description: &'static str,
    check: impl Fn(&T, &T::State) -> InvariantResult + Send + Sync + 'static,
) -> Invariant<T> {
    let scope = Scope::Node(Arc::new(move |system: &T, _, node| check(system, &node.state)));
    Invariant::new(name, description, scope)
}

// Former names.
#[doc(hidden)]
impl<T: Transitions> Scenario<T> {
    pub fn always_held(
        self,
        name: &'static str,
        description: &'static str,
        check: fn(&T, &T::State) -> InvariantResult,
    ) -> Scenario<T> {
        self.always_ok(name, description, check)
    }
}
