//! The kinds of fault that the steps of a counterexample may have.
//!
//! A simulated run may exceed the numbers of a budget, so only kinds are compared.

use crate::protocol::connections::ConnectionFault;
use crate::scenario::TimerBound;
use crate::simulate::{Fault, Plan, TimedFault};
use crate::system::starts::initial_step_count;
use crate::system::untyped::{AnyAct, AnyScenario, AnyStep, Value};

/// A kind of fault that a step shows.
#[derive(Clone, Copy)]
enum Kind {
    Drop,
    Duplicate,
    Crash,
    Restart,
    Wipe,
    Reset,
    /// A send on a TCP connection fails, because its link stays cut.
    TimedOut,
    /// A forgery or a refused connection, whose bounds apply only to a search.
    Other,
}

/// The kinds of fault that a trace may have although the scenario's budget has none of them.
#[derive(Clone, Copy, Default)]
pub(crate) struct ExtraFaults {
    /// A bit for each [`Kind`].
    kinds: u16,
}

impl ExtraFaults {
    /// Adds the kinds that these steps have.
    pub(crate) fn with_steps(self, scenario: &AnyScenario, trace: &[AnyStep]) -> ExtraFaults {
        let steps = trace[initial_step_count(trace)..].iter();
        steps.filter_map(|step| outside_budget(scenario, step)).fold(self, ExtraFaults::with)
    }

    /// Adds the kinds of the scenario's simulation, and those of a run's plan.
    pub(crate) fn with_simulated(self, scenario: &AnyScenario, plan: &Plan) -> ExtraFaults {
        let sampled = scenario.simulated_faults();
        let samples_crashes = sampled.crashes || sampled.waves || sampled.power || sampled.wipes;
        let crashes = || plan.faults.iter().filter(|timed| timed.fault.is_crash());
        let restarts = samples_crashes && scenario.permanent_crashes().is_none()
            || crashes().any(|timed| !timed.is_permanent());
        // The crash of a node that may stay down is within the budget, and allows no other.
        let named = scenario.named_down();
        let crashes_any_node = samples_crashes && scenario.has_explicit_kinds();
        let is_unnamed =
            |timed: &TimedFault| timed.fault.nodes().iter().any(|it| !named.contains(*it));
        let kinds = [
            (
                Kind::Drop,
                scenario.allows_loss()
                    || (plan.has_loss() || plan.rules.loses_when_down)
                        && !scenario.has_connections(),
            ),
            (Kind::Duplicate, sampled.duplication || plan.has_duplication()),
            (Kind::Crash, crashes_any_node || crashes().any(is_unnamed)),
            (Kind::Restart, restarts),
            (Kind::Wipe, sampled.wipes || crashes().any(|it| matches!(it.fault, Fault::Wipe(_)))),
            (Kind::Reset, sampled.loss || plan.has_random_loss()),
            (Kind::TimedOut, plan.faults.iter().any(TimedFault::is_permanent)),
            (Kind::Other, true),
        ];
        let allowed = kinds.into_iter().filter_map(|(kind, is_allowed)| is_allowed.then_some(kind));
        allowed.fold(self, ExtraFaults::with)
    }

    /// Returns the first step with a fault that neither the scenario nor this set allows.
    pub(crate) fn first_forbidden<'t>(
        self,
        scenario: &AnyScenario,
        trace: &'t [AnyStep],
    ) -> Option<&'t AnyStep> {
        // The kernel of a program also drops and retransmits packets by itself.
        if scenario.runtime_kind().is_programs() {
            return None;
        }
        let prefix = scenario.prefix.as_ref().map_or(&[][..], |(_, steps)| steps);
        let allowed = self.with_steps(scenario, prefix);
        trace[initial_step_count(trace)..].iter().find(|step| {
            outside_budget(scenario, step).is_some_and(|kind| !allowed.contains(kind))
                || step.act == AnyAct::Crash
                    && !scenario.can_crash(step.node)
                    && !prefix.contains(step)
        })
    }

    fn with(self, kind: Kind) -> ExtraFaults {
        ExtraFaults { kinds: self.kinds | 1 << kind as u8 }
    }

    fn contains(self, kind: Kind) -> bool {
        self.kinds & 1 << kind as u8 != 0
    }
}

/// Returns the kind of a step's fault, if the scenario's budget has none of that kind.
fn outside_budget(scenario: &AnyScenario, step: &AnyStep) -> Option<Kind> {
    let budget = scenario.faults;
    match &step.act {
        AnyAct::Drop { .. } => (budget.drops == 0).then_some(Kind::Drop),
        AnyAct::Duplicate { .. } => (budget.duplicates == 0).then_some(Kind::Duplicate),
        AnyAct::Crash => (!scenario.has_crash_for(step.node)).then_some(Kind::Crash),
        AnyAct::Restart => (budget.restarts == 0).then_some(Kind::Restart),
        AnyAct::Wiped => (budget.wipes == 0).then_some(Kind::Wipe),
        AnyAct::Timeout(timer) if is_excluded_fault(scenario, timer) => {
            Some(match scenario.connection_fault(timer) {
                Some((ConnectionFault::Reset | ConnectionFault::ResetClosed, _)) => Kind::Reset,
                Some((ConnectionFault::TimedOut, _)) => Kind::TimedOut,
                _ => Kind::Other,
            })
        }
        AnyAct::Timeout(_) | AnyAct::Deliver { .. } | AnyAct::Input { .. } | AnyAct::Tick => None,
    }
}

/// Returns whether `timer` stands for a fault whose budget is zero.
fn is_excluded_fault(scenario: &AnyScenario, timer: &Value) -> bool {
    let mut excluding = scenario.timers.iter().filter(|rule| rule.firing == TimerBound::Times(0));
    excluding.any(|rule| rule.of.include(timer)) && scenario.is_fault_timer(timer)
}
