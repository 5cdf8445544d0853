//! Finds the settings of a scenario that do not limit simulated runs.

use crate::protocol::Links;
use crate::scenario::capturing::Capture;
use crate::system::untyped::AnyScenario;

/// A kind of bound that limits only exploration.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum IgnoredBound {
    /// The fault budget.
    Faults,
    /// The bounds on timers and on ticks.
    Time,
    /// The client scripts.
    Inputs,
    /// Any other setting, or one without effect in this scenario.
    Other,
}

impl IgnoredBound {
    /// Returns the bound in which two scenarios differ, or `None` if their runs differ too.
    #[inline]
    pub fn between(one: &AnyScenario, other: &AnyScenario) -> Option<IgnoredBound> {
        let scripts = |it: &AnyScenario| format!("{:?}", it.scripts);
        let runs = |it: &AnyScenario| {
            let faults = (it.simulated_faults(), it.lasting_faults());
            let scripts = (!it.generates_all_requests()).then(|| scripts(it));
            let clocks = (it.clocks.of.clone(), it.clocks.apart, it.clocks.tick);
            let config = &it.simulation;
            let phases = (config.fault_phase, config.recovery_phase, config.steps, config.keeps);
            let latency = config.recovery_latency;
            (it.simulation_bounds(), faults, (scripts, it.repeats()), clocks, phases, latency)
        };
        if one.protocol != other.protocol {
            return None;
        }
        // Only a search delivers each message of unordered links at most once.
        if (one.links, other.links) == (Links::Unordered, Links::Set)
            && one.simulated_faults().duplication
            && one.simulated_faults() == other.simulated_faults()
        {
            return Some(IgnoredBound::Faults);
        }
        // A rule that captures a value may differ although its code is the same.
        if runs(one) != runs(other) || Capture::find(&one.rule_functions()).is_some() {
            return None;
        }

        let time = |it: &AnyScenario| {
            (it.clocks.until, Vec::from_iter(it.timers.iter().map(|rule| rule.firing.clone())))
        };
        let clients =
            |it: &AnyScenario| format!("{:?}", (&it.simulation, &it.input_guards, &it.may_crash));
        let checks = |it: &AnyScenario| format!("{:?}", (&it.invariants, &it.goals));
        // A guard may read the configuration from the nodes, but an invariant says if its
        // assumption is broken.
        let has_other_assumptions = one.invariants.iter().any(|own| {
            other.find_invariant(own.name).is_some_and(|twin| twin.sentence != own.sentence)
        });
        if one.faults != other.faults {
            Some(IgnoredBound::Faults)
        } else if time(one) != time(other) {
            Some(IgnoredBound::Time)
        } else if clients(one) != clients(other) || has_other_assumptions {
            None
        } else if scripts(one) != scripts(other) {
            Some(IgnoredBound::Inputs)
        } else {
            let may_capture = Capture::find(&one.searched_functions()).is_some();
            (!may_capture && checks(one) == checks(other)).then_some(IgnoredBound::Other)
        }
    }
}
