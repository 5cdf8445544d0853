//! Shorthands with which the bundled models build their scenarios. They are not stable API.

use crate::catalog::{ScenarioRequest, digits};
use crate::protocol::{NodeId, Protocol, Step};
use crate::scenario::invariant::Goal;
use crate::scenario::text::intern;
use crate::scenario::{Faults, Invariant, Scenario, TimerBound, To};

#[doc(hidden)]
impl ScenarioRequest<'_> {
    /// Returns the items of a list parameter.
    pub fn list(&self, parameter: &str) -> Vec<u8> {
        digits::decode(self.get(parameter))
    }

    /// Returns a bound that lets timers fire as often as `parameter` says.
    pub fn times(&self, parameter: &str) -> TimerBound {
        TimerBound::Times(self.count(parameter))
    }

    /// Like [`times`](Self::times), unless `turns` lists the nodes whose timers fire.
    pub fn times_or_turns(&self, parameter: &str, turns: Vec<NodeId>) -> TimerBound {
        if turns.is_empty() { self.times(parameter) } else { TimerBound::Turns(turns) }
    }

    /// Returns whether every crashed node is up again after faults stop. That takes as many restarts
    /// as crashes.
    pub fn crashed_nodes_restart(&self) -> bool {
        let Faults { crashes, restarts, .. } = self.faults();
        restarts >= crashes
    }

    /// Returns the fault budget from `crashes` and, if the model declares them, `restarts`, `drops`
    /// and `duplicates`. Without `restarts` or crashes, there are as many restarts as crashes.
    pub fn faults(&self) -> Faults {
        let declared = |name: &str| self.settings.contains_key(name).then(|| self.count(name));
        let crashes = self.count("crashes");
        Faults {
            crashes,
            restarts: declared("restarts").filter(|_| crashes > 0).unwrap_or(crashes),
            drops: declared("drops").unwrap_or(0),
            duplicates: declared("duplicates").unwrap_or(0),
            ..Faults::NONE
        }
    }
}

#[doc(hidden)]
impl<P: Protocol> Scenario<P> {
    /// Adds a client for each script.
    pub fn with_clients(self, scripts: Vec<Vec<(To, P::Input)>>) -> Self {
        scripts.into_iter().fold(self, Scenario::client)
    }

    /// Adds an invariant if it `applies`.
    pub fn invariant_if(self, applies: bool, invariant: Invariant<P>) -> Self {
        if applies { self.invariant(invariant) } else { self }
    }

    /// Declares that the named invariants rest on `assumption`. Unless it `holds`, their descriptions
    /// say so, and with them the report of a violation.
    pub fn assuming(mut self, holds: bool, invariants: &[&str], assumption: &str) -> Self {
        for invariant in &mut self.invariants {
            if !holds && invariants.contains(&invariant.name) {
                invariant.sentence = intern(&format!(
                    "{} These parameters break the assumption that {assumption}.",
                    invariant.sentence
                ));
            }
        }
        self
    }

    /// Adds several goals.
    pub fn with_goals(self, goals: impl IntoIterator<Item = Goal<P>>) -> Self {
        goals.into_iter().fold(self, Scenario::goal)
    }

    /// Starts [`after`](Self::after) the named steps, if there are any.
    pub fn with_prefix(self, prefix: Option<(&str, Vec<Step<P>>)>) -> Self {
        let Some((name, steps)) = prefix else { return self };
        self.after(name, steps)
    }
}

/// Returns the items whose condition is true.
pub fn applicable<T>(rows: impl IntoIterator<Item = (bool, T)>) -> Vec<T> {
    rows.into_iter().filter_map(|(applies, item)| applies.then_some(item)).collect()
}
