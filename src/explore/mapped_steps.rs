//! Checks refinement mappings and predicates on steps in the search for transition systems.

use std::any::Any;

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::scenario::Violation;
use crate::system::untyped::AnyScenario;
use crate::system::{MappedStates, SearchState};
use crate::util::lists::SharedSort;

/// The number of entries at which the caches are cleared.
const MAX_CACHED: usize = 1 << 16;

/// Checks each pair of abstract states once, as far as its caches reach, and the predicates on
/// every step.
#[derive(Default)]
pub(super) struct MappedSteps {
    mapped: IndexSet<MappedStates, FxBuildHasher>,
    /// The pairs of indices in `mapped` that were checked.
    checked: IndexSet<(usize, usize), FxBuildHasher>,
    /// The index of the state that the steps start from.
    from: usize,
    /// That state, for the predicates on steps.
    before: MappedStates,
}

impl MappedSteps {
    /// Sets the state that the next steps start from.
    pub(super) fn start_from(&mut self, scenario: &AnyScenario, state: &SearchState) {
        if self.mapped.len().max(self.checked.len()) >= MAX_CACHED {
            self.mapped.clear();
            self.checked.clear();
        }
        (self.from, self.before) = self.map(scenario, state);
    }

    /// Returns the violations of the step to `next`, unless an equivalent step was checked.
    /// Removes the monitors whose abstract state changes from `unchanged`.
    pub(super) fn check(
        &mut self,
        scenario: &AnyScenario,
        action: &dyn Any,
        next: &SearchState,
        unchanged: &mut Vec<usize>,
    ) -> Vec<Violation> {
        let from = self.from;
        let (to, after) = self.map(scenario, next);
        let mut results = self.before.check_step(Some(action), &after);
        if from != to && self.checked.insert((from, to)) {
            let of_mappings = self.mapped[from].check_step(None, &self.mapped[to]);
            results.changed.extend(of_mappings.changed);
            results.violations.extend(of_mappings.violations);
            results.violations.shared_sort_by_key(|(index, _)| *index);
        }
        unchanged.retain(|index| !results.changed.contains(index));
        let mut violations = Vec::new();
        for (index, error) in results.violations {
            let invariant = scenario.history_names().nth(index).expect("a monitor");
            violations.push(Violation::because(invariant, error));
        }
        violations
    }

    /// Returns the index of a state's abstract states, and the state for the predicates on steps.
    fn map(&mut self, scenario: &AnyScenario, state: &SearchState) -> (usize, MappedStates) {
        let mut mapped = MappedStates::of(&scenario.protocol, &state.world, &state.watches);
        let uncached = mapped.take_uncacheable();
        (self.mapped.insert_full(mapped).0, uncached)
    }
}
