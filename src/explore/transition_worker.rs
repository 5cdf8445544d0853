//! What one thread of the search for transition systems does with a state and its successors.

use crate::explore::error::Fallback;
use crate::explore::mapped_steps::MappedSteps;
use crate::protocol::node::try_user_code;
use crate::protocol::watchdog::{Call, Cause};
use crate::protocol::{NodeId, Protocol, StateExpander, StateList, StoredStates};
use crate::scenario::{Scope, Violation};
use crate::system::SearchState;
use crate::system::untyped::{AnyInvariant, AnyScenario};

/// The reason to fall back to a search that calls each handler separately, and can name the step.
pub(super) const IMPURE: &str = "`next` is nondeterministic";

/// The scratch space of one thread.
pub(super) struct TransitionWorker<'a> {
    scenario: &'a AnyScenario,
    pub(super) expander: Box<dyn StateExpander + 'a>,
    /// The state that is being checked. Only its typed node is kept up to date, because invariants,
    /// goals and state constraints read nothing else.
    pub(super) current: SearchState,
    /// Whether `current` needs its timers. Listing them costs another call of `next`.
    needs_timers: bool,
    /// The successor that `current` has borrowed from the expander.
    borrowed: Option<usize>,
}

/// Returns whether any check receives the whole node, and so may read its timers.
fn may_read_timers(scenario: &AnyScenario) -> bool {
    let reads_node = |invariant: &AnyInvariant| {
        !invariant.reads_only_state
            && !matches!(invariant.scope, Scope::Temporal(_) | Scope::History(_))
    };
    scenario.has_constraint()
        || scenario.invariants.iter().any(reads_node)
        || scenario.goals.iter().any(|goal| !goal.reads_only_state)
}

impl<'a> TransitionWorker<'a> {
    /// Creates a worker. `current` is any state of the scenario.
    pub(super) fn new(scenario: &'a AnyScenario, current: &SearchState) -> Self {
        let system = scenario.protocol.as_transitions().expect("a transition system");
        let mut expander = system.expander(&current.world.nodes[0].state);
        expander.load_key();
        if !scenario.maps_states() {
            expander.skip_names();
        }
        TransitionWorker {
            scenario,
            expander,
            current: current.clone(),
            needs_timers: may_read_timers(scenario),
            borrowed: None,
        }
    }

    /// Computes the successors of a state and returns their number. Fails if another search must be
    /// used.
    pub(super) fn expand(
        &mut self,
        stored: &StoredStates,
        index: usize,
    ) -> Result<usize, Fallback> {
        let _call =
            Call::begin(&self.scenario.protocol, (NodeId(0), NodeId(0)), Cause::Transitions, &());
        try_user_code(|| self.expander.expand(stored, index))
            .map_err(|panic| Fallback::Unsupported(panic.message))?
            .ok_or_else(|| Fallback::unsupported(IMPURE))
    }

    /// Returns the number of a successor, if it is stored and not among the first `outside` states.
    pub(super) fn target(
        &self,
        stored: &StoredStates,
        successor: usize,
        outside: usize,
    ) -> Option<usize> {
        stored.number_of(&*self.expander, successor).filter(|number| *number >= outside)
    }

    /// Makes a successor the state that is being checked, without its enabled actions.
    pub(super) fn read_successor(&mut self, successor: usize) {
        let node = self.current.world.nodes[0].make_mut().state.as_any_mut();
        self.expander.read_successor(successor, node);
    }

    /// Makes a successor the state that is being checked, until [`leave`](Self::leave).
    pub(super) fn enter_successor(&mut self, successor: usize) -> Result<(), Fallback> {
        let node = self.current.world.nodes[0].make_mut().state.as_any_mut();
        if self.expander.swap_successor(successor, node) {
            self.borrowed = Some(successor);
        } else {
            self.expander.read_successor(successor, node);
        }
        self.update_timers()
    }

    /// Gives the successor back to the expander.
    pub(super) fn leave(&mut self) {
        if let Some(successor) = self.borrowed.take() {
            let node = self.current.world.nodes[0].make_mut().state.as_any_mut();
            self.expander.swap_successor(successor, node);
        }
    }

    /// Calls `check` on a state of a list. If this unwinds, the list has another state in its place.
    pub(super) fn inspect<T>(
        &mut self,
        list: &mut StateList,
        position: u32,
        check: impl FnOnce(&SearchState) -> T,
    ) -> Result<T, Fallback> {
        let node = self.current.world.nodes[0].make_mut().state.as_any_mut();
        let is_borrowed = self.expander.swap(list, position, node);
        if !is_borrowed {
            self.expander.read(list, position, node);
        }
        let result = self.update_timers().map(|()| check(&self.current));
        if is_borrowed {
            let node = self.current.world.nodes[0].make_mut().state.as_any_mut();
            self.expander.swap(list, position, node);
        }
        result
    }

    /// Calls [`list_actions`](Self::list_actions) if a check needs that.
    pub(super) fn update_timers(&mut self) -> Result<(), Fallback> {
        if self.needs_timers { self.list_actions() } else { Ok(()) }
    }

    /// Sets the timers of the state that is being checked. Fails if `next` panics there, unless it
    /// is outside the state constraint.
    pub(super) fn list_actions(&mut self) -> Result<(), Fallback> {
        let node = self.current.world.nodes[0].make_mut().state.as_any_mut();
        match try_user_code(|| self.expander.set_timers(node)) {
            Err(panic) if self.scenario.includes(&self.current.world) => {
                Err(Fallback::Unsupported(panic.message))
            }
            Ok(()) | Err(_) => Ok(()),
        }
    }

    /// Checks the refinements and the predicates on steps, on the steps of the expanded state `index`.
    /// Returns each violation with its successor.
    ///
    /// If `targets_from` is set, it checks only the steps to stored states from that number on.
    pub(super) fn check_steps(
        &mut self,
        stored: &StoredStates,
        index: usize,
        successors: usize,
        targets_from: Option<usize>,
        steps: &mut MappedSteps,
        unchanged: &mut Vec<usize>,
    ) -> Vec<(Violation, usize)> {
        let node = self.current.world.nodes[0].make_mut().state.as_any_mut();
        self.expander.read(stored.list(), stored.offset(index), node);
        steps.start_from(self.scenario, &self.current);
        let mut violations = Vec::new();
        for successor in 0..successors {
            // A step to an equal state may still change a part that `Eq` ignores.
            if targets_from.is_none_or(|from| stored.contains(&*self.expander, successor, from)) {
                self.read_successor(successor);
                let action = self.expander.action(successor);
                for violation in steps.check(self.scenario, action, &self.current, unchanged) {
                    violations.push((violation, successor));
                }
            }
        }
        violations
    }
}
