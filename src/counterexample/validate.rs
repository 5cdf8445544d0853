//! Checks that the steps of a counterexample are possible in its cluster and scenario.

use super::{Counterexample, FileError};
use crate::protocol::{Act, Links, NodeId, Protocol, Step};
use crate::scenario::Scenario;
use crate::util::words::pluralize;

impl<P: Protocol> Counterexample<P> {
    /// Checks that the scenario permits every step or, for a run, its plan.
    ///
    /// # Errors
    ///
    /// A node without a clock ticks, a node crashes that may not, or the plan is invalid.
    pub(crate) fn validate(
        &self,
        scenario: &Scenario<P>,
        file_name: &str,
    ) -> Result<(), FileError> {
        let invalid = |why: String| FileError::Unknown { place: file_name.to_string(), why };
        let is_progress = scenario.progress_named(&self.invariant).is_some();
        if let Some(run) = &self.run {
            let Counterexample { invariant, scenario: name, .. } = self;
            if !is_progress {
                return Err(invalid(format!(
                    "it has a `run`, but `{invariant}` is not the progress goal of `{name}`; \
                     expected steps: save the counterexample again"
                )));
            }
            return run.plan.validate_for(scenario).map_err(|error| {
                invalid(format!("its plan does not match the scenario: {error}"))
            });
        }
        if is_progress {
            return Err(invalid(format!(
                "`{}` is a progress goal, which steps alone cannot violate; expected a field \
                 `run`: save the counterexample again",
                self.invariant
            )));
        }
        self.check_steps(file_name, |step| match step.act {
            Act::Tick if scenario.initial_clock(step.node).is_none() => {
                Err(format!("the scenario gives {} no clock", step.node))
            }
            Act::Crash if !scenario.can_crash(step.node) => {
                Err(format!("{} may not crash in this scenario", step.node))
            }
            _ => Ok(()),
        })
    }

    pub(super) fn check_steps(
        &self,
        file_name: &str,
        check: impl Fn(&Step<P>) -> Result<(), String>,
    ) -> Result<(), FileError> {
        for (index, step) in self.steps.iter().enumerate() {
            check(step).map_err(|why| FileError::ImpossibleStep {
                place: file_name.to_string(),
                step: index + 1,
                text: step.to_string(),
                why,
            })?;
        }
        Ok(())
    }

    pub(super) fn check_step(&self, step: &Step<P>) -> Result<(), String> {
        let exists = |node: NodeId| {
            if node.index() < self.nodes {
                Ok(())
            } else {
                Err(format!("the cluster has no {node}: it has {}", pluralize(self.nodes, "node")))
            }
        };
        exists(step.node)?;
        match &step.act {
            Act::Deliver { from, .. } => exists(*from),
            Act::Drop { from, .. } | Act::Duplicate { from, .. } => match self.links {
                Links::Unordered | Links::Fifo => exists(*from),
                Links::Set => Err("on set links nothing is dropped or duplicated".to_string()),
            },
            Act::Timeout(_)
            | Act::Input { .. }
            | Act::Tick
            | Act::Crash
            | Act::Restart
            | Act::Wiped => Ok(()),
        }
    }
}
