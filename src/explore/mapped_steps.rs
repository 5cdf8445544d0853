//! Checks refinement mappings and predicates on steps in the search for transition systems.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::lists::SharedSort;
use crate::scenario::invariant::Violation;
use crate::system::refinement::MappedStates;
use crate::system::search_state::SearchState;
use crate::system::untyped::AnyScenario;

/// The number of entries at which the caches are cleared.
const MOST_CACHED: usize = 1 << 16;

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
    pub(super) fn start_from(&mut self, scenario: &AnyScenario, here: &SearchState) {
        if self.mapped.len().max(self.checked.len()) >= MOST_CACHED {
            self.mapped.clear();
            self.checked.clear();
        }
        (self.from, self.before) = self.map(scenario, here);
    }

    /// Returns the violations of the step to `there`, unless an equivalent step was checked.
    /// Removes the monitors whose abstract state changes from `unmoved`.
    pub(super) fn check(
        &mut self,
        scenario: &AnyScenario,
        there: &SearchState,
        unmoved: &mut Vec<usize>,
    ) -> Vec<Violation> {
        let (from, (to, after)) = (self.from, self.map(scenario, there));
        let mut results = self.before.check_step(&after);
        if from != to && self.checked.insert((from, to)) {
            let of_mappings = self.mapped[from].check_step(&self.mapped[to]);
            results.changed.extend(of_mappings.changed);
            results.violations.extend(of_mappings.violations);
            results.violations.shared_sort_by_key(|(at, _)| *at);
        }
        unmoved.retain(|at| !results.changed.contains(at));
        let mut violations = Vec::new();
        for (at, broken) in results.violations {
            let invariant = scenario.history_names().nth(at).expect("a monitor").to_string();
            violations.push(Violation { invariant, reason: broken.to_string() });
        }
        violations
    }

    /// Returns the index of a state's abstract states, and the state for the predicates on steps.
    fn map(&mut self, scenario: &AnyScenario, here: &SearchState) -> (usize, MappedStates) {
        let mut mapped = MappedStates::of(&scenario.protocol, &here.world, &here.watches);
        let uncached = mapped.take_uncacheable();
        (self.mapped.insert_full(mapped).0, uncached)
    }
}
