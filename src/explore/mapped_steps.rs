//! Checks refinement mappings and predicates on steps in the search for transition systems.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::scenario::invariant::Violation;
use crate::system::refinement::MappedStates;
use crate::system::situation::Situation;
use crate::system::untyped::AnyScenario;

/// The number of entries at which the caches are cleared.
const MOST_CACHED: usize = 1 << 16;

/// Checks each pair of abstract states once, as far as its caches reach.
#[derive(Default)]
pub(super) struct MappedSteps {
    mapped: IndexSet<MappedStates, FxBuildHasher>,
    /// The pairs of indices in `mapped` that were checked.
    checked: IndexSet<(usize, usize), FxBuildHasher>,
    /// The index of the state that the steps start from.
    from: usize,
}

impl MappedSteps {
    /// Sets the state that the next steps start from.
    pub(super) fn start_from(&mut self, scenario: &AnyScenario, here: &Situation) {
        if self.mapped.len().max(self.checked.len()) >= MOST_CACHED {
            self.mapped.clear();
            self.checked.clear();
        }
        self.from = self.index_of(scenario, here);
    }

    /// Returns the violations of the step to `there`, unless an equivalent step was checked.
    /// Removes the monitors whose abstract state changes from `unmoved`.
    pub(super) fn check(
        &mut self,
        scenario: &AnyScenario,
        there: &Situation,
        unmoved: &mut Vec<usize>,
    ) -> Vec<Violation> {
        let (from, to) = (self.from, self.index_of(scenario, there));
        let mut violations = Vec::new();
        if from != to && self.checked.insert((from, to)) {
            let results = self.mapped[from].check_step(&self.mapped[to]);
            unmoved.retain(|at| !results.moved.contains(at));
            for (at, broken) in results.broken {
                let invariant = scenario.histories().nth(at).expect("a monitor").to_string();
                violations.push(Violation { invariant, reason: broken.to_string() });
            }
        }
        violations
    }

    fn index_of(&mut self, scenario: &AnyScenario, here: &Situation) -> usize {
        self.mapped.insert_full(MappedStates::of(&scenario.protocol, &here.world, &here.watches)).0
    }
}
