//! Turns any scenario into a `stateright::Model`, for an independent search of the same semantics.
//!
//! The model's state is the [`SearchState`] with its derived `Hash`. That encoding is injective,
//! because every list and string is hashed with its length and every variant with its discriminant.
//! (Stateright 0.31's `HashableHashSet` and `HashableHashMap` omit lengths, and lose states as a
//! result.) For the type-erased models of a catalog, each value contributes only a 64-bit hash.
//!
//! Compare verdicts and counts, not traces. Stateright's breadth-first search overwrites a
//! discovery within a block, so its paths may not be the shortest when a model has several
//! properties.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use stateright::{Checker, Model, Property};

use crate::protocol::{Protocol, Step};
use crate::scenario::InvalidScenario;
use crate::scenario::Scenario;
use crate::system::{SearchState, Start, replay};

/// The name of the property under which Stateright reports a violation.
const INVARIANTS: &str = "every invariant holds";

/// A scenario as a `stateright::Model`.
#[derive(Clone, Debug)]
pub struct Oracle<P: Protocol> {
    scenario: Scenario<P>,
    /// Whether an invariant was violated in a successor state. With a depth bound, Stateright
    /// counts the deepest states but does not check them.
    violated: Option<Arc<AtomicBool>>,
}

impl<P: Protocol> Oracle<P> {
    /// Wraps a scenario. An outline is ignored, because it guides a search and is not part of the
    /// system.
    ///
    /// # Errors
    /// Returns an error if the scenario is invalid, its prefix cannot happen, or it has a
    /// [liveness property](Scenario::temporal).
    pub fn new(scenario: Scenario<P>) -> Result<Oracle<P>, InvalidScenario> {
        scenario.check_settings()?;
        if let Some(name) = scenario.temporal_names(None).first() {
            return Err(InvalidScenario(format!(
                "Stateright cannot check the liveness property `{name}`, because it has no \
                 fairness: remove the property from the scenario"
            )));
        }
        replay::prefix(&scenario.erased())?;
        let violated = scenario.depth.map(|_| Arc::default());
        Ok(Oracle { scenario, violated })
    }
}

impl<P: Protocol> Model for Oracle<P> {
    type State = SearchState<P>;
    type Action = Step<P>;

    /// Returns the initial states within the state constraint. Stateright filters out the others
    /// too, but then uses an index into the filtered list to look up a path's first state in this
    /// one.
    fn init_states(&self) -> Vec<Self::State> {
        let prefix = self.scenario.prefix.as_ref().map_or(&[][..], |(_, steps)| steps);
        let starts = Start::of_search(&self.scenario, prefix).into_iter().map(|start| start.state);
        starts.filter(|state| self.within_boundary(state)).collect()
    }

    fn actions(&self, state: &Self::State, actions: &mut Vec<Self::Action>) {
        let mut out = self.scenario.outbox();
        for act in state.acts(&self.scenario, &mut BTreeSet::new()) {
            state.outcomes(&self.scenario, &act, &mut out, |step, _, _| actions.push(step));
        }
    }

    fn next_state(&self, state: &Self::State, action: Self::Action) -> Option<Self::State> {
        let mut next = state.clone();
        next.take(&self.scenario, &action, &mut self.scenario.outbox());
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(INVARIANTS, |model: &Self, state: &SearchState<P>| {
                state.violations(&model.scenario, None).is_empty()
            }),
            // Stateright stops once every property has a discovery. This one never has.
            Property::sometimes("the space is exhausted", |_, _| false),
        ]
    }

    fn within_boundary(&self, state: &Self::State) -> bool {
        let within = state.panicked.is_some() || self.scenario.includes(&state.world);
        if let Some(violated) = &self.violated
            && within
            && !state.violations(&self.scenario, None).is_empty()
        {
            violated.store(true, Ordering::Relaxed);
        }
        within
    }

    fn format_action(&self, action: &Self::Action) -> String {
        action.to_string()
    }
}

/// The result of Stateright's search of a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OracleCounts {
    /// The number of distinct states.
    pub states: usize,
    /// The number of transitions, including those to known states.
    pub transitions: usize,
    /// Whether every invariant holds in every state.
    pub holds: bool,
}

/// Searches a scenario with Stateright's breadth-first checker.
///
/// # Errors
/// Returns an error if the scenario is invalid.
pub fn count<P: Protocol>(scenario: Scenario<P>) -> Result<OracleCounts, InvalidScenario> {
    let depth = scenario.depth;
    let oracle = Oracle::new(scenario)?;
    let violated = oracle.violated.clone();
    let initial_count = oracle.init_states().len();
    let mut builder = oracle.checker();
    if let Some(depth) = depth {
        // Stateright's depth counts the states on a path; ours counts the steps.
        builder = builder.target_max_depth(depth as usize + 1);
    }
    let checker = builder.spawn_bfs().join();
    Ok(OracleCounts {
        states: checker.unique_state_count(),
        // Stateright counts the initial states as generated too.
        transitions: checker.state_count() - initial_count,
        holds: checker.discovery(INVARIANTS).is_none()
            && !violated.is_some_and(|violated| violated.load(Ordering::Relaxed)),
    })
}

/// A scenario for Stateright's Explorer, which ignores the depth bound and the state constraint.
/// This model enforces both.
struct Bounded<P: Protocol>(Oracle<P>);

/// A state, with the number of steps that the depth bound still allows.
#[derive(Clone, PartialEq, Hash)]
struct BoundedState<P: Protocol> {
    state: SearchState<P>,
    steps_left: Option<u32>,
}

impl<P: Protocol> fmt::Debug for BoundedState<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.state.fmt(f)
    }
}

impl<P: Protocol> Model for Bounded<P> {
    type State = BoundedState<P>;
    type Action = Step<P>;

    fn init_states(&self) -> Vec<BoundedState<P>> {
        let steps_left = self.0.scenario.depth;
        let initial = self.0.init_states().into_iter();
        initial.map(|state| BoundedState { state, steps_left }).collect()
    }

    fn actions(&self, bounded: &BoundedState<P>, actions: &mut Vec<Step<P>>) {
        if bounded.steps_left != Some(0) {
            self.0.actions(&bounded.state, actions);
        }
    }

    fn next_state(&self, bounded: &BoundedState<P>, action: Step<P>) -> Option<BoundedState<P>> {
        let state = self.0.next_state(&bounded.state, action)?;
        let steps_left = bounded.steps_left.map(|steps_left| steps_left - 1);
        self.0.within_boundary(&state).then_some(BoundedState { state, steps_left })
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(INVARIANTS, |model: &Self, bounded: &BoundedState<P>| {
                bounded.state.violations(&model.0.scenario, None).is_empty()
            }),
            // As above, this keeps the search going after a violation.
            Property::sometimes("the space is exhausted", |_, _| false),
        ]
    }

    fn format_action(&self, action: &Step<P>) -> String {
        self.0.format_action(action)
    }
}

/// Serves Stateright's web Explorer for a scenario, within its bounds, and blocks until the server
/// ends. With a depth bound, a state counts once for each depth at which it is reached.
///
/// # Errors
/// Returns an error if the scenario is invalid.
pub fn serve<P: Protocol>(
    scenario: Scenario<P>,
    address: std::net::SocketAddr,
) -> Result<(), InvalidScenario> {
    Bounded(Oracle::new(scenario)?).checker().serve(address);
    Ok(())
}
