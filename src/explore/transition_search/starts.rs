//! Checks and stores the initial states one at a time, so that they cost as much as other states.

use std::iter::once;
use std::sync::Arc;

use crate::explore::error::Fallback;
use crate::explore::findings::Parent;
use crate::explore::transition_search::TransitionSearch;
use crate::protocol::node::try_user_code;
use crate::scenario::{Bound, Violation};
use crate::system::LastStep;
use crate::system::refinement::check_initial_state;
use crate::system::search_state::initial_monitors;
use crate::system::starts::system_start;
use crate::system::untyped::AnyStep;

impl TransitionSearch<'_> {
    /// Stores the initial states within the state constraint, or all if there are none.
    pub(super) fn store_starts(&mut self) -> Result<(), Fallback> {
        let has_excluded = self.visit_starts(true)?;
        if self.starts == 0 {
            self.visit_starts(false)?;
            self.outside = self.starts;
        } else if has_excluded {
            self.findings.cut.insert(Bound::Constraint);
        }
        Ok(())
    }

    /// Returns the steps that select a stored initial state.
    pub(super) fn steps_to_start(&self, start: usize) -> Vec<AnyStep> {
        system_start(self.parents[start].successor, self.listed_starts)
    }

    /// Checks and stores each initial state. Returns whether the constraint has excluded one.
    fn visit_starts(&mut self, is_constrained: bool) -> Result<bool, Fallback> {
        let states = if self.prefix.is_empty() {
            self.worker.current.watches = Arc::new(initial_monitors(self.scenario));
            try_user_code(|| self.system.initial_states(0))
                .map_err(|panic| Fallback::Unsupported(panic.message))?
        } else {
            Box::new(once(self.worker.current.world.nodes[0].state.clone()))
        };
        self.listed_starts = states.len();
        let count = u32::try_from(states.len())
            .map_err(|error| Fallback::Unsupported(error.to_string()))?;

        let mut has_excluded = false;
        for (index, state) in (0..count).zip(states) {
            self.worker.current.world.nodes[0].make_mut().state = state;
            self.worker.update_timers()?;
            let violations = self.initial_violations();
            if !violations.is_empty() {
                // If `next` panics here, a replay has other violations.
                self.worker.list_actions()?;
                self.findings.record_initial(violations, &system_start(index, self.listed_starts));
            }

            let world = &self.worker.current.world;
            if is_constrained && !self.scenario.includes(world) {
                has_excluded = true;
            } else if self
                .worker
                .expander
                .begin_with(&mut self.stored, world.nodes[0].state.as_any())
            {
                self.starts += 1;
                let panics = self.findings.check_goals(self.scenario, &self.worker.current, 0);
                self.record_stored(Parent { successor: index, ..Parent::NONE }, 0, panics)?;
            }
        }
        Ok(has_excluded)
    }

    fn initial_violations(&self) -> Vec<Violation> {
        if !self.scenario.maps_states() || !self.prefix.is_empty() {
            return self.worker.current.failures(self.scenario, LastStep::UNKNOWN);
        }
        // A violated monitor stays violated, so each initial state needs its own.
        let mut state = self.worker.current.clone();
        let monitors = Arc::make_mut(&mut state.watches).as_mut_slice();
        check_initial_state(self.scenario, &state.world, monitors);
        state.failures(self.scenario, LastStep::UNKNOWN)
    }
}
