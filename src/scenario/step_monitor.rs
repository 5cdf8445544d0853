//! Properties of the steps of a transition system: predicates on steps, and the fairness that a
//! refinement must preserve.
//!
//! The engines check a predicate on steps as they check a refinement mapping. Its
//! [`AbstractState`] is the system's own state.

use std::any::Any;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::iter::once;
use std::sync::{Arc, OnceLock};

use splitbrain_invariants::{InvariantResult, violated};

use crate::protocol::node::scenario_error;
use crate::protocol::transitions::merged_successors;
use crate::protocol::{Fairness, Protocol, Transitions, World};
use crate::scenario::invariant::{Monitor, Observed};
use crate::scenario::refinement::Specification;
use crate::scenario::temporal::{Claim, LivenessProperty, state_of};
use crate::scenario::{
    AbstractState, ClaimKind, Claims, FunctionId, Invariant, RefinementKind, Scenario, Scope,
};

/// # Properties of steps
impl<T: Transitions> Scenario<T> {
    /// Adds the safety property `[][holds]_vars`: `holds` must return `true` for the states before
    /// and after every step that changes the state. If no step does, the verdict is vacuous.
    ///
    /// Exploration and simulation both check it. For example, a counter never decreases:
    /// `|_, before, after| after.count >= before.count`.
    #[doc(alias("action property", "step invariant"))]
    pub fn always_step(
        self,
        name: &str,
        description: &str,
        holds: fn(&T, &T::State, &T::State) -> bool,
    ) -> Scenario<T> {
        self.invariant(step_invariant(name, description, StepPredicate::States(holds)))
    }

    /// Like [`always_step`](Self::always_step), but `holds` also receives the action, and must
    /// return `true` even for an action that leaves the state unchanged. It may
    /// [capture variables](Invariant#capturing-variables).
    ///
    /// For example, only a reset lowers a counter:
    /// `|_, before, action, after| after.count >= before.count || *action == Action::Reset`.
    pub fn always_transition(
        self,
        name: &str,
        description: &str,
        holds: impl Fn(&T, &T::State, &T::Action, &T::State) -> bool + Send + Sync + 'static,
    ) -> Scenario<T> {
        let id = FunctionId::of(&holds);
        let predicate = StepPredicate::Transition(Arc::new(holds));
        self.invariant(step_invariant(name, description, predicate).with_id(id))
    }
}

fn step_invariant<T: Transitions>(
    name: &str,
    description: &str,
    predicate: StepPredicate<T>,
) -> Invariant<T> {
    let map = move |system: &T, state: &T::State| -> Box<dyn AbstractState> {
        Box::new(StateBeforeStep {
            system: system.clone(),
            state: state.clone(),
            predicate: predicate.clone(),
            merged: OnceLock::new(),
        })
    };
    let monitor = StepMonitor { map: Arc::new(map), fairness: None };
    Invariant::new(name, description, Scope::History(Box::new(monitor)))
}

/// The predicate of [`Scenario::always_step`] or of [`Scenario::always_transition`].
#[derive(Clone)]
enum StepPredicate<T: Transitions> {
    States(fn(&T, &T::State, &T::State) -> bool),
    Transition(Arc<TransitionFn<T, T::State, T::Action>>),
}

type TransitionFn<T, S, A> = dyn Fn(&T, &S, &A, &S) -> bool + Send + Sync;

/// A state, with the predicate that the next step must satisfy.
struct StateBeforeStep<T: Transitions> {
    system: T,
    state: T::State,
    predicate: StepPredicate<T>,
    /// The successors that no engine takes, because they equal another of the same action.
    merged: OnceLock<Vec<(T::Action, T::State)>>,
}

impl<T: Transitions> StateBeforeStep<T> {
    fn state_in(other: &dyn AbstractState) -> &T::State {
        &(other as &dyn Any).downcast_ref::<Self>().expect("states of one system").state
    }
}

impl<T: Transitions> AbstractState for StateBeforeStep<T> {
    fn check_initial(&self) -> InvariantResult {
        Ok(())
    }

    fn check_step(&self, action: Option<&dyn Any>, next: &dyn AbstractState) -> InvariantResult {
        let StateBeforeStep { system, state: before, predicate, merged } = self;
        let after = Self::state_in(next);
        let merged = merged.get_or_init(|| merged_successors(system, before));
        let merged = merged.iter().filter(|(_, state)| state == after);
        match predicate {
            StepPredicate::States(holds) => {
                for after in once(after).chain(merged.map(|(_, state)| state)) {
                    // Under a view, only `Debug` shows whether a hidden part has changed.
                    let stutters = before == after && format!("{before:?}") == format!("{after:?}");
                    if !stutters && !holds(system, before, after) {
                        return violated(format!(
                            "it is false of the step from {before:?} to {after:?}"
                        ));
                    }
                }
            }
            StepPredicate::Transition(holds) => {
                // A fault is not an action.
                let Some(action) = action else { return Ok(()) };
                let Some(action) = action.downcast_ref::<T::Action>() else {
                    scenario_error("`always_transition` cannot be seen through an outer protocol")
                };
                let merged = merged.filter(|(other, _)| other == action);
                for after in once(after).chain(merged.map(|(_, state)| state)) {
                    if !holds(system, before, action, after) {
                        let action = system.in_words(action);
                        return violated(format!(
                            "it is false of the step {action} from {before:?} to {after:?}"
                        ));
                    }
                }
            }
        }
        Ok(())
    }

    fn sees_every_step(&self) -> bool {
        true
    }

    fn dyn_eq(&self, other: &dyn AbstractState) -> bool {
        self.state == *Self::state_in(other)
    }

    fn dyn_hash(&self, mut hasher: &mut dyn Hasher) {
        self.state.hash(&mut hasher);
    }
}

/// A function of the state of a transition system.
pub(super) type StateFn<P, T> = dyn Fn(&P, &<P as Protocol>::State) -> T + Send + Sync;

/// A monitor without state, for a property that reads only the state of a transition system.
#[derive(Clone)]
pub(super) struct StepMonitor<P: Protocol> {
    map: Arc<StateFn<P, Box<dyn AbstractState>>>,
    fairness: Option<Arc<dyn LivenessProperty<P>>>,
}

/// Turns a state of a specification into what the engines check.
type Wrap<S> = fn(Arc<Specification<S>>, <S as Transitions>::State) -> Box<dyn AbstractState>;

impl<P: Protocol> StepMonitor<P> {
    /// Creates the monitor of a refinement. `wrap` turns a mapped state into what the engines
    /// check.
    pub(super) fn of_refinement<S: Transitions>(
        spec: S,
        map: Arc<StateFn<P, S::State>>,
        wrap: Wrap<S>,
    ) -> StepMonitor<P> {
        let spec = Specification::new(spec);
        let fairness: Option<Arc<dyn LivenessProperty<P>>> = if spec.system.fairness().is_empty() {
            None
        } else {
            Some(Arc::new(SpecFairness { spec: Arc::clone(&spec), map: Arc::clone(&map) }))
        };
        let map = move |system: &P, state: &P::State| wrap(Arc::clone(&spec), map(system, state));
        StepMonitor { map: Arc::new(map), fairness }
    }
}

impl<P: Protocol> fmt::Debug for StepMonitor<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("()")
    }
}

impl<P: Protocol> Monitor<P> for StepMonitor<P> {
    fn observe(&mut self, _: &Observed<'_, P>) -> InvariantResult {
        Ok(())
    }
    fn clone_box(&self) -> Box<dyn Monitor<P>> {
        Box::new(self.clone())
    }
    fn dyn_cmp(&self, _: &dyn Monitor<P>) -> Ordering {
        Ordering::Equal
    }
    fn dyn_eq(&self, _: &dyn Monitor<P>) -> bool {
        true
    }
    fn dyn_hash(&self, _: &mut dyn Hasher) {}
    /// The engines track whether its abstract state ever changes.
    fn is_stateful(&self) -> bool {
        true
    }
    fn as_any(&self) -> &dyn Any {
        self
    }
    fn refinement(&self) -> Option<RefinementKind> {
        Some(RefinementKind::State)
    }
    fn abstract_state(&self, system: &P, world: &World<P>) -> Option<Box<dyn AbstractState>> {
        Some((self.map)(system, &world.nodes[0].state))
    }
    fn fairness<'a>(&'a self, system: &'a P) -> Option<Box<dyn Claims + 'a>> {
        Some(self.fairness.as_ref()?.claims(system))
    }
}

/// The fairness conditions of a specification, as a liveness property of its implementation.
struct SpecFairness<P: Protocol, S: Transitions> {
    spec: Arc<Specification<S>>,
    map: Arc<StateFn<P, S::State>>,
}

impl<P: Protocol, S: Transitions> LivenessProperty<P> for SpecFairness<P, S> {
    fn claims<'a>(&'a self, system: &'a P) -> Box<dyn Claims + 'a> {
        let conditions = self.spec.system.fairness();
        Box::new(SpecClaims {
            fairness: self,
            system,
            conditions,
            mapped: None,
            fair_steps: Vec::new(),
        })
    }
}

/// One claim for each fairness condition of a specification. As in TLA+, whether a fair action is
/// enabled is decided in the specification, at the mapped state. A step of the implementation takes
/// the action if it changes the mapped state as the action can.
struct SpecClaims<'a, P: Protocol, S: Transitions> {
    fairness: &'a SpecFairness<P, S>,
    system: &'a P,
    conditions: Vec<Fairness<'a, S>>,
    /// The mapping of the state that was labelled last.
    mapped: Option<S::State>,
    /// The steps of fair actions from there: the index of the condition, and the next state.
    fair_steps: Vec<(usize, S::State)>,
}

impl<P: Protocol, S: Transitions> SpecClaims<'_, P, S> {
    fn list_fair_steps(&mut self, mapped: &S::State) {
        let spec = &self.fairness.spec.system;
        let conditions = &self.conditions;
        self.fair_steps.clear();
        // Listing the actions is much cheaper than evaluating their effects.
        let is_fair =
            |action| conditions.iter().any(|condition| (condition.includes)(mapped, action));
        let enabled = spec.enabled(mapped);
        if !enabled.iter().any(is_fair) {
            return;
        }
        for (action, next) in spec.successors(mapped) {
            for (index, condition) in conditions.iter().enumerate() {
                if next != *mapped && (condition.includes)(mapped, &action) {
                    self.fair_steps.push((index, next.clone()));
                }
            }
        }
    }
}

impl<P: Protocol, S: Transitions> Claims for SpecClaims<'_, P, S> {
    fn list(&self) -> Vec<Claim> {
        let claim = |Fairness { action, .. }: &Fairness<'_, S>| Claim {
            kind: if action.is_strong { ClaimKind::StronglyFair } else { ClaimKind::WeaklyFair },
            label: action.to_string(),
        };
        self.conditions.iter().map(claim).collect()
    }

    fn label_state(&mut self, state: &dyn Any, label: &mut dyn FnMut(bool, bool)) {
        let mapped = (self.fairness.map)(self.system, state_of::<P>(state));
        if self.mapped.as_ref() != Some(&mapped) {
            self.list_fair_steps(&mapped);
            self.mapped = Some(mapped);
        }
        for (index, condition) in self.conditions.iter().enumerate() {
            let is_enabled = self.fair_steps.iter().any(|(of, _)| *of == index);
            if condition.action.is_strong {
                label(is_enabled, false)
            } else {
                label(true, !is_enabled)
            }
        }
    }

    fn label_step(&mut self, next: &dyn Any, responds: &mut dyn FnMut(usize)) {
        if !self.fair_steps.is_empty() {
            let next = (self.fairness.map)(self.system, state_of::<P>(next));
            self.fair_steps
                .iter()
                .filter(|(_, to)| *to == next)
                .for_each(|(index, _)| responds(*index));
        }
    }
}
