//! Builder methods for scenarios of transition systems, which have states but no nodes.

use splitbrain_invariants::{InvariantResult, violated};

use crate::protocol::Transitions;
use crate::protocol::transitions::is_deadlocked;
use crate::scenario::invariant::Goal;
use crate::scenario::{Invariant, Scenario};

/// # Transition systems
impl<T: Transitions> Scenario<T> {
    /// Adds an invariant: `holds` must return `true` in every reachable state.
    pub fn always(
        self,
        name: &str,
        description: &str,
        holds: fn(&T, &T::State) -> bool,
    ) -> Scenario<T> {
        self.invariant(predicate_invariant(name, description, holds).with_predicate(holds as usize))
    }

    /// Like [`always`](Scenario::always), but `check` gives a reason for a violation: `violated("the
    /// jugs hold 4 gallons")`.
    pub fn always_ok(
        self,
        name: &str,
        description: &str,
        check: fn(&T, &T::State) -> InvariantResult,
    ) -> Scenario<T> {
        self.invariant(state_invariant(name, description, check).with_predicate(check as usize))
    }

    /// Adds a goal: `reached` must return `true` in some reachable state.
    pub fn sometimes(
        self,
        name: &str,
        description: &str,
        reached: fn(&T, &T::State) -> bool,
    ) -> Scenario<T> {
        self.goal(state_goal(name, description, reached).with_predicate(reached as usize))
    }

    /// Adds the invariant `no-deadlock`: some action is enabled in every state. As in TLC, states
    /// outside the state constraint are exempt.
    ///
    /// If the system may terminate, use [`always`](Scenario::always) with [`Transitions::enabled`]
    /// instead.
    #[doc(alias = "CHECK_DEADLOCK")]
    pub fn never_deadlocks(self) -> Scenario<T> {
        let description = "Some action is enabled in every state.";
        let check = |system: &T, state: &T::State| {
            if is_deadlocked(system, state) {
                violated(format!("no action is enabled in {state:?}"))
            } else {
                Ok(())
            }
        };
        let invariant = state_invariant("no-deadlock", description, check);
        self.invariant(Invariant { only_within_constraint: true, ..invariant })
    }
}

pub(crate) fn state_goal<T: Transitions>(
    name: &str,
    description: &str,
    reached: impl Fn(&T, &T::State) -> bool + Send + Sync + 'static,
) -> Goal<T> {
    let goal = Goal::<T>::nodes_capturing(name, description, move |system, nodes| {
        reached(system, &nodes[0].state)
    });
    Goal { reads_only_state: true, ..goal }
}

pub(crate) fn predicate_invariant<T: Transitions>(
    name: &str,
    description: &str,
    holds: impl Fn(&T, &T::State) -> bool + Send + Sync + 'static,
) -> Invariant<T> {
    state_invariant::<T>(name, description, move |system, state| {
        if holds(system, state) { Ok(()) } else { violated(format!("it is not so in {state:?}")) }
    })
}

fn state_invariant<T: Transitions>(
    name: &str,
    description: &str,
    check: impl Fn(&T, &T::State) -> InvariantResult + Send + Sync + 'static,
) -> Invariant<T> {
    let invariant = Invariant::<T>::node_capturing(name, description, move |system, _, node| {
        check(system, &node.state)
    });
    Invariant { reads_only_state: true, ..invariant }
}
