//! Checks refinement mappings on initial states and steps, and qualifies the verdict.
//!
//! The abstract state is a function of the global state and the history variable, so no engine
//! stores it. A step that the specification does not allow marks the refinement's monitor as
//! violated, and is then reported, shrunk and replayed like a violation of any history invariant.

pub(crate) mod simulation;

use std::any::Any;

use splitbrain_invariants::InvariantResult;

use crate::protocol::node::try_user_code;
use crate::protocol::{Panic, Protocol, World};
use crate::scenario::{AbstractState, Invariant, MonitorState, Reason, RefinementKind, Scenario};
use crate::system::untyped::Value;

/// The abstract states that one state maps to, by monitor. A monitor has none if it is not a
/// mapping of states, or is already violated.
#[derive(PartialEq, Eq, Hash, Default)]
pub(crate) struct MappedStates(Vec<Result<Option<Box<dyn AbstractState>>, Panic>>);

/// The result of checking the mappings, by index among the monitors.
#[derive(Default)]
pub(crate) struct MappingResults {
    /// The monitors whose abstract state changed.
    pub(crate) changed: Vec<usize>,
    pub(crate) violations: Vec<(usize, Reason)>,
}

impl MappedStates {
    pub(crate) fn of<P: Protocol>(
        protocol: &P,
        world: &World<P>,
        monitors: &[MonitorState<P>],
    ) -> Self {
        let mut states = Vec::with_capacity(monitors.len());
        for MonitorState { monitor, violation } in monitors {
            states.push(if violation.is_none() && monitor.maps_states() {
                try_user_code(|| monitor.abstract_state(protocol, world))
            } else {
                Ok(None)
            });
        }
        MappedStates(states)
    }

    /// Moves out the states whose check [must see every step](AbstractState::sees_every_step), so
    /// that the rest can be cached.
    pub(crate) fn take_uncacheable(&mut self) -> MappedStates {
        let mut taken = Vec::new();
        for (index, state) in self.0.iter_mut().enumerate() {
            if matches!(state, Ok(Some(state)) if state.sees_every_step()) {
                taken.resize_with(index, || Ok(None));
                taken.push(std::mem::replace(state, Ok(None)));
            }
        }
        MappedStates(taken)
    }

    /// Checks that these are initial states of their specifications.
    pub(crate) fn check_initial(&self) -> MappingResults {
        let mut results = MappingResults::default();
        for (index, state) in self.0.iter().enumerate() {
            match state {
                Ok(Some(state)) => results.add(index, try_user_code(|| state.check_initial())),
                Ok(None) => {}
                Err(panicked) => results.add(index, Err(panicked.clone())),
            }
        }
        results
    }

    /// Checks that each specification stutters or takes one step from here to `next`. Predicates on
    /// steps also need the step's [`action`](typed_action), if it has one.
    pub(crate) fn check_step(
        &self,
        action: Option<&dyn Any>,
        next: &MappedStates,
    ) -> MappingResults {
        let mut results = MappingResults::default();
        for (index, states) in self.0.iter().zip(&next.0).enumerate() {
            match states {
                (Ok(Some(before)), Ok(Some(after))) if before != after => {
                    results.changed.push(index);
                    results.add(index, try_user_code(|| before.check_step(action, &**after)));
                }
                (Ok(Some(before)), Ok(Some(after))) if before.sees_every_step() => {
                    results.add(index, try_user_code(|| before.check_step(action, &**after)));
                }
                (_, Ok(_)) => {}
                (_, Err(panicked)) => results.add(index, Err(panicked.clone())),
            }
        }
        results
    }
}

impl MappingResults {
    fn add(&mut self, index: usize, result: Result<InvariantResult, Panic>) {
        self.violations.extend(Reason::of_check(result).err().map(|violation| (index, violation)));
    }

    /// Marks the monitors of the violated refinements.
    pub(crate) fn mark<P: Protocol>(&self, monitors: &mut [MonitorState<P>]) {
        for (index, violation) in &self.violations {
            monitors[*index].violation.get_or_insert_with(|| violation.clone());
        }
    }
}

/// Checks the mappings in an initial state, and marks those that are violated.
pub(crate) fn check_initial_state<P: Protocol>(
    scenario: &Scenario<P>,
    world: &World<P>,
    monitors: &mut [MonitorState<P>],
) {
    if scenario.maps_states() {
        MappedStates::of(&scenario.protocol, world, monitors).check_initial().mark(monitors);
    }
}

/// Returns the action that a timer stands for, whether or not its type was erased.
pub(crate) fn typed_action(timer: &dyn Any) -> &dyn Any {
    timer.downcast_ref().map_or(timer, Value::as_any)
}

/// Passes an action of a transition system to the monitors.
pub(crate) fn observe_action<P: Protocol>(monitors: &mut [MonitorState<P>], action: &P::Timer) {
    for monitor in monitors.iter_mut().filter(|monitor| monitor.violation.is_none()) {
        monitor.violation =
            Reason::of_check(try_user_code(|| monitor.monitor.observe_action(action))).err();
    }
}

/// What produced some [`Evidence`](crate::scenario::verdict::Evidence).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum CheckedBy {
    Exploration,
    Simulation,
}

/// Returns whether `invariant` is a refinement of which a check shows only safety.
pub(crate) fn is_safety_only<P: Protocol>(
    scenario: &Scenario<P>,
    invariant: &Invariant<P>,
    by: CheckedBy,
) -> bool {
    match invariant.refinement() {
        None => false,
        // Exploration checks the fairness under such a mapping, or reports that as an omission.
        Some(RefinementKind::State) => {
            by == CheckedBy::Simulation && invariant.has_claims(&scenario.protocol)
        }
        Some(_) => true,
    }
}
