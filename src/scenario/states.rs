//! Builder methods for scenarios of transition systems, which have states but no nodes.

use std::sync::Arc;

use splitbrain_invariants::{Held, broken};

use crate::protocol::cluster::Nodes;
use crate::protocol::transitions::Transitions;
use crate::scenario::Scenario;
use crate::scenario::invariant::{Goal, Invariant, Scope, Sign};
use crate::scenario::storm::FaultKinds;

/// The reason of a deadlock, before the state.
pub(crate) const DEADLOCK: &str = "no action is enabled in ";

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
        sentence: &'static str,
        holds: fn(&T, &T::State) -> bool,
    ) -> Scenario<T> {
        let check = move |system: &T, state: &T::State| match holds(system, state) {
            true => Ok(()),
            false => broken(format!("it is not so in {state:?}")),
        };
        self.invariant(of_states(name, sentence, check).calling(holds as usize))
    }

    /// Like [`always`](Scenario::always), but `check` gives a reason for a violation: `broken("the
    /// jugs hold 4 gallons")`.
    pub fn always_held(
        self,
        name: &'static str,
        sentence: &'static str,
        check: fn(&T, &T::State) -> Held,
    ) -> Scenario<T> {
        self.invariant(of_states(name, sentence, check).calling(check as usize))
    }

    /// Adds a goal: `reached` must return `true` in some reachable state.
    pub fn sometimes(
        self,
        name: &'static str,
        sentence: &'static str,
        reached: fn(&T, &T::State) -> bool,
    ) -> Scenario<T> {
        let sign = move |system: &T, nodes: &Nodes<T>| reached(system, &nodes[0].state);
        self.goal(Goal::of(name, sentence, Sign::Nodes(Arc::new(sign)), reached as usize))
    }

    /// Adds the invariant `no-deadlock`: some action is enabled in every state. As in TLC, states
    /// outside the state constraint are exempt.
    ///
    /// If the system may terminate, use [`always`](Scenario::always) with [`Transitions::enabled`]
    /// instead.
    #[doc(alias = "CHECK_DEADLOCK")]
    pub fn never_deadlocks(self) -> Scenario<T> {
        let sentence = "Some action is enabled in every state.";
        let check = |system: &T, state: &T::State| match system.enabled(state).is_empty() {
            true => broken(format!("{DEADLOCK}{state:?}")),
            false => Ok(()),
        };
        let invariant = of_states("no-deadlock", sentence, check);
        self.invariant(Invariant { only_within_constraint: true, ..invariant })
    }
}

fn of_states<T: Transitions>(
    name: &'static str,
    sentence: &'static str,
    check: impl Fn(&T, &T::State) -> Held + Send + Sync + 'static,
) -> Invariant<T> {
    let scope = Scope::Node(Arc::new(move |system: &T, _, node| check(system, &node.state)));
    Invariant::of(name, sentence, scope)
}
