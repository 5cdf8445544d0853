//! Decides which failures of real programs count. Maelstrom confirms its own.
//!
//! A model that does not repeat has a bug, but a program has only met a limit of the simulator. And
//! a service is not to blame if its clients cannot observe it even without faults.

use splitbrain_invariants::interrupt::Interrupt;

use crate::scenario::audit::Required;
use crate::scenario::facts::Note;
use crate::scenario::verdict::Omission;
use crate::scenario::{DETERMINISTIC, FaultKinds};
use crate::simulate::campaign::{Failure, Simulation};
use crate::simulate::run::PreparedScenario;
use crate::simulate::{Plan, Plans, RunId, RunKey};
use crate::system::untyped::AnyScenario;
use crate::util::words::to_strings;

impl Simulation {
    /// Replaces the failures that do not count with what they leave unchecked.
    pub(super) fn confirm(&mut self, prepared: &PreparedScenario<'_>, interrupt: &Interrupt) {
        let mut confirmed = Vec::new();
        for failure in self.failure.take().into_iter().chain(std::mem::take(&mut self.others)) {
            if failure.violation.invariant == DETERMINISTIC {
                self.evidence.omitted.push(Omission::Unchecked(failure.violation.reason));
            } else if let Ok(Some(goals)) = interrupt.run(|| missed_premises(prepared, &failure)) {
                self.evidence.unreached = goals;
                self.failures -= failure.alike;
            } else if let Ok(Some(why)) = interrupt.run(|| blame_wait(prepared, &failure)) {
                self.evidence.omitted.push(Omission::Unchecked(why));
                self.failures -= failure.alike;
            } else {
                confirmed.push(failure);
            }
        }
        self.failure = (!confirmed.is_empty()).then(|| confirmed.remove(0));
        self.others = confirmed;
        self.evidence.violation = self.failure.as_ref().map(|failure| failure.violation.clone());
        // Goals say more precisely what an audited run has not tested.
        if prepared.scenario.goals.iter().any(|goal| goal.required.is_some()) {
            self.notes.retain(|note| matches!(note, Note::Other(_) | Note::ShortenedRuns { .. }));
            self.untested = to_strings(&self.notes);
        }
        self.verdict = self.evidence.verdict();
    }
}

/// Returns the goals that the violated property presupposes, if a run without faults misses any.
fn missed_premises(prepared: &PreparedScenario<'_>, failure: &Failure) -> Option<Vec<String>> {
    let (goals, property) = (&prepared.scenario.goals, failure.violation.invariant.as_str());
    let is_premise = |required| matches!(required, Some(Required::For(name)) if name == property);
    goals.iter().find(|goal| is_premise(goal.required))?;
    let plan = Plan::fault_free(failure.plan.stormy);
    let control = prepared.run(&plan, RunKey::decode(failure.seed, failure.run), Some(property));
    control.violation?;
    let missed = goals.iter().zip(control.goals);
    let missed = missed.filter(|(goal, reached)| is_premise(goal.required) && !reached);
    Some(Vec::from_iter(missed.map(|(goal, _)| goal.name.to_string())))
        .filter(|all| !all.is_empty())
}

/// Describes a failure of the final check that occurs only after the extra time for long faults.
fn blame_wait(prepared: &PreparedScenario<'_>, failure: &Failure) -> Option<String> {
    let Failure { seed, run, plan, violation, trace, stalls, .. } = failure;
    let profile = prepared.scenario.profile();
    if *stalls || profile.longest_fault.is_none() || trace.last()?.node != profile.final_node? {
        return None;
    }
    let wait = prepared.passes_without_wait(
        plan,
        RunKey::decode(*seed, *run),
        Some(&violation.invariant),
    )?;
    let seconds = wait.as_micros().div_ceil(1_000_000);
    Some(format!(
        "in {}, the final check passes after `settle`, but not after twice the longest fault ({}); \
         if data may expire within {seconds}s, set longest_fault = \"{}s\" or less in [faults], and \
         otherwise settle = \"{seconds}s\" in [checks]",
        RunId::of(*run),
        violation.describe(prepared.scenario),
        // This halves the wait.
        seconds.div_ceil(4)
    ))
}

/// Returns whether a simulation with these plans is vacuous unless it reaches the goal `name`.
pub(super) fn is_required(scenario: &AnyScenario, plans: &Plans, name: &str) -> bool {
    let goal = scenario.goals.iter().find(|goal| goal.name == name);
    let (has_crashes, has_faults) = match plans {
        Plans::Drawn => (true, true),
        Plans::Preset(preset) => {
            let kinds = preset.kinds(scenario.simulated_faults());
            (kinds.crashes || kinds.power || kinds.wipes, kinds != FaultKinds::NONE)
        }
        Plans::Given(plan) => (
            plan.faults.iter().any(|timed| timed.fault.is_crash()),
            !plan.faults.is_empty() || plan.has_loss() || plan.has_duplication(),
        ),
    };
    match goal.and_then(|goal| goal.required) {
        Some(Required::WithCrashes) => has_crashes,
        Some(Required::WithFaults) => has_faults,
        Some(Required::Always | Required::For(_)) | None => true,
    }
}
