//! Detects invariants and goals whose closures capture variables.

use crate::protocol::Protocol;
use crate::scenario::goal::Goal;
use crate::scenario::{FunctionId, Invariant};

/// An invariant or a goal that captures a value. No file records the value, so results from another
/// process may be for a different one, and must not be used.
#[derive(Clone, Copy)]
pub(crate) struct Capture {
    name: &'static str,
}

impl Capture {
    /// Returns the first of the invariants and goals that captures a value.
    pub(crate) fn find<P: Protocol>(
        invariants: &[Invariant<P>],
        goals: &[Goal<P>],
    ) -> Option<Capture> {
        let invariants = invariants.iter().map(|invariant| (invariant.name, invariant.predicate));
        let mut predicates = invariants.chain(goals.iter().map(|goal| (goal.name, goal.predicate)));
        predicates.find(|(_, id)| *id == FunctionId::Capturing).map(|(name, _)| Capture { name })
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
