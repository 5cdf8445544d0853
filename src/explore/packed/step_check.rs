//! Checks refinement mappings on every step of the fast search.
//!
//! Other checks run only in new states. A mapping constrains steps, including those into known
//! states, so each expanded state is expanded once more for this check. The mapping is evaluated
//! once for each combination of the parts that it reads, and the specification once for each pair
//! of abstract states.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::explore::error::Fallback;
use crate::explore::packed::candidates::Candidates;
use crate::explore::packed::expand::{Expander, ExpansionResult};
use crate::explore::packed::key::Word;
use crate::explore::packed::level::Core;
use crate::explore::packed::sleep::SleepSet;
use crate::explore::packed::tables::{Pairs, Tables};
use crate::explore::packed::values::Values;
use crate::explore::packed::visited::Visited;
use crate::scenario::{RefinementKind, Violation};
use crate::system::MappedStates;
use crate::system::untyped::AnyScenario;

/// The number of entries at which the caches are cleared.
const MAX_CACHED: usize = 1 << 20;

/// The check of the mappings, with its caches.
#[derive(Default)]
pub(super) struct StepCheck {
    reads_messages: bool,
    expander: Expander,
    /// The parts of states that the mappings read.
    parts: Pairs,
    /// By the id of such parts: their index in `mapped`.
    mapped_to: Vec<usize>,
    mapped: IndexSet<MappedStates, FxBuildHasher>,
    /// The pairs of indices in `mapped` that were checked.
    checked: IndexSet<(usize, usize), FxBuildHasher>,
    /// The monitors whose abstract state has changed in some step.
    pub(super) changed: Vec<usize>,
}

impl StepCheck {
    /// Returns `None` if the scenario has no mapping of states.
    pub(super) fn new(scenario: &AnyScenario) -> Option<Box<StepCheck>> {
        let reads_messages = scenario.has_refinement(RefinementKind::World);
        scenario.maps_states().then(|| Box::new(StepCheck { reads_messages, ..Default::default() }))
    }

    fn limit_caches(&mut self) {
        if self.mapped_to.len().max(self.checked.len()) >= MAX_CACHED {
            let reads_messages = self.reads_messages;
            let changed = std::mem::take(&mut self.changed);
            *self = StepCheck { reads_messages, changed, ..StepCheck::default() };
        }
    }

    /// Returns the index of the abstract states of the state with these ids, or `None` after a
    /// panic.
    fn index_of(&mut self, tables: &Tables, values: &Values<'_>, ids: &[u32]) -> Option<usize> {
        let [slots @ .., usage, monitors] = ids else {
            unreachable!("a state has budget usage and monitors");
        };
        if tables.panicked[*usage as usize] {
            return None;
        }
        let reads_messages = self.reads_messages;
        let parts = slots.iter().zip(&tables.nodes).map(|(&slot, table)| {
            if reads_messages { slot } else { table.heads[slot as usize].local }
        });
        let (id, is_new) = self.parts.intern(parts.chain([*monitors]));
        if is_new {
            let state = values.unpack(ids, reads_messages);
            let mapped = MappedStates::of(&values.scenario.protocol, &state.world, &state.watches);
            self.mapped_to.resize(self.mapped_to.len().max(id as usize + 1), 0);
            self.mapped_to[id as usize] = self.mapped.insert_full(mapped).0;
        }
        Some(self.mapped_to[id as usize])
    }

    /// Returns the violations of a step between abstract states, unless it was checked before.
    fn violations(&mut self, scenario: &AnyScenario, from: usize, to: usize) -> Vec<Violation> {
        if from == to || !self.checked.insert((from, to)) {
            return Vec::new();
        }
        let results = self.mapped[from].check_step(None, &self.mapped[to]);
        for index in results.changed {
            if !self.changed.contains(&index) {
                self.changed.push(index);
            }
        }
        let mut violations = Vec::new();
        for (index, error) in results.violations {
            let invariant = scenario.history_names().nth(index).expect("a monitor");
            violations.push(Violation::because(invariant, error));
        }
        violations
    }
}

impl Core<'_> {
    /// Checks every step from the expanded state `index`.
    ///
    /// # Errors
    /// Fails if the tables lack one of its steps.
    #[cold]
    pub(super) fn check_steps<W: Word>(
        &mut self,
        visited: &Visited<W>,
        values: &Values<'_>,
        index: usize,
    ) -> Result<(), Fallback> {
        let Some(check) = &mut self.step_check else { return Ok(()) };
        check.limit_caches();
        let layout = &visited.layout;
        let state = visited.keys.get(index);
        let awake = (state, SleepSet::none());
        let mut successors = Candidates::default();
        let expanded = check.expander.expand(&self.tables, layout, awake, false, &mut successors);
        if expanded == ExpansionResult::Incomplete || !successors.holes.is_empty() {
            return Err(Fallback::unsupported(
                "a step that the refinement mapping must see was skipped",
            ));
        }
        layout.unpack(state, &mut self.ids);
        let Some(from) = check.index_of(&self.tables, values, &self.ids) else { return Ok(()) };
        let mut found = Vec::new();
        for key in successors.keys {
            layout.unpack(key, &mut self.ids);
            if let Some(to) = check.index_of(&self.tables, values, &self.ids) {
                for violation in check.violations(self.scenario, from, to) {
                    found.push((violation, key));
                }
            }
        }
        for (violation, key) in found {
            if self.findings.is_new(&violation) {
                self.record_violation(visited, violation, index, key);
            }
        }
        Ok(())
    }
}
