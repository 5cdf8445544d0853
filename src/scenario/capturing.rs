//! Lists the functions of a scenario, and detects closures that capture variables.

use crate::protocol::Protocol;
use crate::scenario::text::intern;
use crate::scenario::{ConstraintPredicate, FunctionId, InputGuard, Scenario};

/// A function with the name by which a message refers to it.
pub(crate) type NamedFunction<'a> = (&'a str, FunctionId);

impl<P: Protocol> Scenario<P> {
    /// Returns the functions that decide which steps are possible.
    pub(crate) fn rule_functions(&self) -> Vec<NamedFunction<'_>> {
        let mut all = Vec::new();
        for constraint in self.applied_constraints() {
            let id = match &constraint.predicate {
                ConstraintPredicate::World(predicate) => predicate.id,
                ConstraintPredicate::Nodes(predicate) => predicate.id,
            };
            all.push((constraint.description, id));
        }
        for guard in &self.input_guards {
            match guard {
                InputGuard::Nodes(guard) => all.push(("input_guard", guard.id)),
                InputGuard::About(subject, guard) => {
                    all.extend([subject.id, guard.id].map(|id| ("input_guard_about", id)));
                }
                InputGuard::World(guard) => all.push(("global_input_guard", guard.id)),
            }
        }
        for assumption in &self.timing_assumptions {
            let ids = [assumption.of.id, assumption.awaits.id];
            all.extend(ids.map(|id| (assumption.description, id)));
        }
        all.extend(self.timers.iter().map(|rule| (rule.name.as_str(), rule.of.id())));
        all
    }

    /// Returns the functions on which the result of a search depends. A checkpoint needs none of the
    /// outline, because it records the run that has followed that.
    pub(crate) fn searched_functions(&self) -> Vec<NamedFunction<'_>> {
        let invariants = self.invariants.iter().map(|it| (it.name, it.predicate));
        let goals = self.goals.iter().map(|goal| (goal.name, goal.predicate));
        invariants.chain(goals).chain(self.rule_functions()).collect()
    }

    /// Returns the functions on which the result of a simulation depends.
    pub(crate) fn simulated_functions(&self) -> Vec<NamedFunction<'_>> {
        let mut all = self.searched_functions();
        all.extend(self.simulation.progress.iter().map(|goal| (goal.name, goal.predicate)));
        all
    }
}

/// A function that captures a value. No file records the value, so results from another process may
/// be for a different one, and must not be used.
#[derive(Clone, Copy)]
pub(crate) struct Capture {
    name: &'static str,
}

impl Capture {
    /// Returns the first of the functions that captures a value.
    pub(crate) fn find(functions: &[NamedFunction<'_>]) -> Option<Capture> {
        let (name, _) = functions.iter().find(|(_, id)| *id == FunctionId::Capturing)?;
        Some(Capture { name: intern(name) })
    }

    /// Returns the error message for an attempt to use `feature`.
    pub(crate) fn refusal(self, feature: &str) -> String {
        format!(
            "`{}` captures a value that no file records, so the scenario cannot use {feature}: \
             read the value from the protocol's configuration instead, and record it with \
             `Scenario::parameter`",
            self.name
        )
    }
}
