//! The kind of failure that every candidate must show, so that shrinking does not drift to another
//! bug.

use crate::scenario::DETERMINISTIC;
use crate::scenario::audit::KnownViolation;
use crate::scenario::failure::Violation;
use crate::scenario::failure::identity::Identity;
use crate::system::untyped::AnyScenario;

/// The identity of a failure, and whether it is a known violation.
#[derive(Clone)]
pub(crate) struct FailureKind {
    pub(super) invariant: String,
    identity: Identity,
    /// The known violations of the scenario and of the options, and whether this is one of them.
    known: Vec<KnownViolation>,
    is_known: bool,
}

impl FailureKind {
    /// Returns the kind of `failure`. `known` adds to the scenario's known violations.
    pub(crate) fn of(
        scenario: &AnyScenario,
        failure: &Violation,
        known: &[KnownViolation],
    ) -> FailureKind {
        let known = [scenario.known_violations(), known].concat();
        FailureKind {
            invariant: failure.invariant.clone(),
            identity: failure.coarse_identity(scenario),
            is_known: KnownViolation::find(&known, scenario, failure).is_some(),
            known,
        }
    }

    pub(crate) fn includes(&self, scenario: &AnyScenario, found: &Violation) -> bool {
        // A nondeterministic handler gives a different reason each time.
        found.invariant == self.invariant
            && (self.invariant == DETERMINISTIC
                || found.coarse_identity(scenario).matches(&self.identity))
            && KnownViolation::find(&self.known, scenario, found).is_some() == self.is_known
    }
}
