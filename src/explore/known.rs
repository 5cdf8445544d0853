//! Lets a search continue past the violations that a check has set aside.

use std::sync::OnceLock;

use crate::explore::Limits;
use crate::scenario::audit::KnownViolation;
use crate::scenario::{NO_PANIC, Violation};
use crate::system::untyped::AnyScenario;

/// The known violations of one search.
pub(super) struct KnownFilter {
    scenario: AnyScenario,
    /// The first occurrence of each.
    met: Vec<OnceLock<Violation>>,
}

impl KnownFilter {
    /// Returns `None` if there are none.
    pub(super) fn of(scenario: &AnyScenario) -> Option<Box<KnownFilter>> {
        let met = vec![OnceLock::new(); scenario.protocol.set_aside().len()];
        (!met.is_empty()).then(|| Box::new(KnownFilter { scenario: scenario.clone(), met }))
    }

    /// Returns whether a violation is known, and records it if so.
    pub(super) fn takes(&self, found: &Violation) -> bool {
        let matches = |known| KnownViolation::find([known], &self.scenario, found).is_some();
        let index = self.scenario.protocol.set_aside().iter().position(matches);
        index.map(|index| self.met[index].get_or_init(|| found.clone())).is_some()
    }

    pub(super) fn met(&self) -> impl Iterator<Item = Violation> {
        self.met.iter().filter_map(OnceLock::get).cloned()
    }
}

/// Selects a search that sees every reason, and ends each path at a known violation.
pub(super) fn restrict(mut limits: Limits, scenario: &AnyScenario) -> Limits {
    for known in scenario.protocol.set_aside() {
        // The reasons of symmetric states name different nodes.
        limits.symmetry_from = Some(usize::MAX);
        // The fast searches end a path only at a panic.
        limits.reference |= known.invariant != NO_PANIC;
    }
    limits
}
