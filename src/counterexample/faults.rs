//! The faults with which to look for the violation of a file again. Fewer faults are no fix, and a
//! combination that no check has had is no bug.

use super::{Counterexample, FoundBy};
use crate::protocol::{Act, Protocol, Span};
use crate::scenario::Faults;
use crate::shrink::faults::ExtraFaults;
use crate::simulate::{Fault, Plan};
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

    /// Returns the scenario with one of each kind of fault that the run has, and that neither its
    /// search nor its simulation has. Returns `None` if there is no such kind.
    #[inline]
    pub(crate) fn with_missing_kinds(&self, scenario: &AnyScenario) -> Option<AnyScenario> {
        if let Some(run) = &self.run {
            return with_kinds_of(&run.plan, scenario);
        }
        let simulated =
            ExtraFaults::default().with_simulated(scenario, &Plan::fault_free(Span::ZERO));
        simulated.first_forbidden(scenario, &self.steps)?;

        let mut wider = scenario.clone();
        for step in &self.steps {
            let Faults { crashes, restarts, wipes, drops, duplicates } = &mut wider.faults;
            let budget = match step.act {
                Act::Crash if scenario.named_down().contains(step.node) => continue,
                Act::Crash => crashes,
                Act::Restart => restarts,
                Act::Wiped => wipes,
                Act::Drop { .. } => drops,
                Act::Duplicate { .. } => duplicates,
                Act::Deliver { .. } | Act::Timeout(_) | Act::Input { .. } | Act::Tick => continue,
            };
            *budget = (*budget).max(1);
        }
        self.allow_its_crashes(&mut wider);

        let has_changed = wider.faults != scenario.faults || wider.may_crash != scenario.may_crash;
        has_changed.then_some(wider)
    }

    /// Adds the nodes that the steps crash to those that may crash.
    #[inline]
    pub(crate) fn allow_its_crashes(&self, scenario: &mut AnyScenario) {
        let Some(nodes) = &mut scenario.may_crash else { return };
        for step in self.steps.iter().filter(|step| step.act == Act::Crash) {
            if !nodes.contains(&step.node) {
                nodes.push(step.node);
            }
        }
    }

    /// Returns whether a step delivers the message of a Byzantine node.
    #[inline]
    pub(crate) fn has_forgeries(&self) -> bool {
        let Some(byzantine) = self.protocol.byzantine_nodes() else { return false };
        self.steps.iter().any(|step| {
            matches!(&step.act, Act::Timeout(timer) if byzantine.forgery_in(timer).is_some())
        })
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

/// Like [`Counterexample::with_missing_kinds`], for the plan of a stall. A scenario that lists its kinds of
/// fault has refused a plan with others.
fn with_kinds_of(plan: &Plan, scenario: &AnyScenario) -> Option<AnyScenario> {
    if scenario.has_explicit_kinds() || scenario.runtime_kind().is_programs() {
        return None;
    }
    let mut wider = scenario.clone();
    let add = |budget: &mut u16, is_needed: bool| *budget = (*budget).max(is_needed.into());

    let is_split =
        plan.faults.iter().any(|timed| timed.fault.is_partition() && !timed.is_permanent());
    let loses = plan.has_random_loss() || is_split || plan.rules.loses_when_down;
    add(&mut wider.faults.drops, loses && !scenario.allows_loss() && !scenario.has_connections());
    add(
        &mut wider.faults.duplicates,
        plan.has_duplication() && !scenario.simulated_faults().duplication,
    );
    for timed in plan.faults.iter().filter(|timed| timed.fault.is_crash()) {
        let is_named = timed.fault.nodes().iter().all(|node| scenario.named_down().contains(*node));
        add(&mut wider.faults.crashes, !is_named);
        add(&mut wider.faults.restarts, !timed.is_permanent());
        add(&mut wider.faults.wipes, matches!(timed.fault, Fault::Wipe(_)));
    }
    (wider.faults != scenario.faults).then_some(wider)
}
