//! The faults with which to look for the violation of a file again. Fewer faults are no fix, and a
//! combination that no check has had is no bug.

use super::{Counterexample, FoundBy};
use crate::protocol::Act;
use crate::scenario::Faults;
use crate::system::replay::down_after;
use crate::system::untyped::{AnyAct, AnyScenario};

impl Counterexample {
    /// Returns the scenario with the cuts, losses and restarts that the file needs, or `None` if it
    /// rules none of them out.
    #[inline]
    pub(crate) fn with_missing_faults(&self, declared: &AnyScenario) -> Option<AnyScenario> {
        let own = self.with_own_faults(declared.clone(), declared);
        let lifts_assumption = own.lost_only_when_down != declared.lost_only_when_down;
        self.failure(declared).with_missing_faults(&own).or(lifts_assumption.then_some(own))
    }

    /// Adapts a `copy` of the `declared` scenario to the faults of the file's steps.
    #[inline]
    pub(crate) fn with_own_faults(
        &self,
        mut copy: AnyScenario,
        declared: &AnyScenario,
    ) -> AnyScenario {
        copy.lost_only_when_down = copy.lost_only_when_down && !self.drops_at_a_live_node();

        // The cut may be that of a written plan, which replaces the scenario's faults.
        if self.found_by != FoundBy::Explore && self.failure(declared).lacks_cuts(declared) {
            let if_any = |max, is_fault: fn(&AnyAct) -> bool| {
                if self.steps.iter().any(|step| is_fault(&step.act)) { max } else { 0 }
            };
            let Faults { crashes, drops, duplicates, .. } = &mut copy.faults;
            *crashes = if_any(*crashes, |act| *act == Act::Crash);
            *drops = if_any(*drops, |act| matches!(act, Act::Drop { .. }));
            *duplicates = if_any(*duplicates, |act| matches!(act, Act::Duplicate { .. }));
        }
        copy
    }

    #[inline]
    fn drops_at_a_live_node(&self) -> bool {
        self.steps.iter().enumerate().any(|(index, step)| {
            matches!(step.act, Act::Drop { .. })
                && !down_after(&self.steps[..index]).contains(&step.node)
        })
    }
}
