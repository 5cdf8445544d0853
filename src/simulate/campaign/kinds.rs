//! Groups failures by kind, so that a campaign keeps distinct ones.

use serde::{Deserialize, Serialize};

use crate::scenario::Violation;
use crate::scenario::failure::Failure;
use crate::scenario::failure::identity::Identity;
use crate::system::untyped::AnyScenario;
use crate::util::exact;

/// The first failing run of its kind.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DistinctFailure {
    /// The run number.
    #[serde(with = "exact")]
    pub run: u64,
    /// The violated invariant.
    pub invariant: String,
    /// Why it does not hold.
    pub reason: String,
    /// The number of failing runs of this kind, including this one.
    pub alike: u64,
}

impl DistinctFailure {
    /// Returns the failure as it was saved, and so without the site of a panic.
    pub(crate) fn failure(&self, scenario: &AnyScenario) -> Failure {
        let (invariant, reason) = (self.invariant.clone(), self.reason.clone());
        Failure::from_violation(scenario, &Violation::new(invariant, reason))
    }
}

/// The kinds of failure that a campaign has seen, up to a limit.
pub(in crate::simulate) struct FailureKinds<'a> {
    scenario: &'a AnyScenario,
    max: usize,
    pub(in crate::simulate) kept: Vec<KeptFailure>,
}

/// The first failure of its kind.
pub(in crate::simulate) struct KeptFailure {
    pub(in crate::simulate) run: u64,
    pub(in crate::simulate) failure: Failure,
    /// The number of failing runs of this kind, including this one.
    pub(in crate::simulate) alike: u64,
    identity: Identity,
}

impl FailureKinds<'_> {
    /// Creates an empty set that keeps at most `max` kinds.
    pub(in crate::simulate) fn new(scenario: &AnyScenario, max: usize) -> FailureKinds<'_> {
        FailureKinds { scenario, max: max.max(1), kept: Vec::new() }
    }

    /// Restores the kinds of a saved campaign. `repeated` has the failures of those of their runs that
    /// were repeated, in order. Unlike the file, they have the current wording and the site of a panic.
    pub(in crate::simulate) fn resume(&mut self, saved: &[DistinctFailure], repeated: &[Failure]) {
        for (index, saved) in saved.iter().enumerate() {
            let failure =
                repeated.get(index).cloned().unwrap_or_else(|| saved.failure(self.scenario));
            self.keep(saved.run, failure, saved.alike);
        }
    }

    /// Records `count` failing runs of one kind, of which `run` is the first. Returns whether it
    /// was kept as a new kind.
    pub(in crate::simulate) fn record(&mut self, run: u64, failure: &Failure, count: u64) -> bool {
        let identity = failure.identity(self.scenario);
        if let Some(kept) = self.kept.iter_mut().find(|kept| kept.identity.matches(&identity)) {
            kept.alike += count;
            return false;
        }

        let has_room = self.kept.len() < self.max;
        if has_room {
            self.keep(run, failure.clone(), count);
        }
        has_room
    }

    fn keep(&mut self, run: u64, failure: Failure, alike: u64) {
        let identity = failure.identity(self.scenario);
        self.kept.push(KeptFailure { run, failure, alike, identity });
    }

    pub(in crate::simulate) fn to_save(&self) -> Vec<DistinctFailure> {
        let to_save = |KeptFailure { run, failure, alike, .. }: &KeptFailure| {
            let Violation { invariant, reason, .. } = failure.to_violation();
            DistinctFailure { run: *run, invariant, reason, alike: *alike }
        };
        self.kept.iter().map(to_save).collect()
    }
}
