//! Groups failures by kind, so that a campaign keeps distinct ones.

use std::cell::OnceCell;

use serde::{Deserialize, Serialize};
use splitbrain_invariants::interrupt::Interrupt;

use crate::scenario::Violation;
use crate::scenario::failure::Details;
use crate::scenario::failure::identity::Identity;
use crate::scenario::failure::saved::{SavedFailure, SavedNeeds};
use crate::simulate::campaign::entry::Entry;
use crate::simulate::campaign::recording::record_failure;
use crate::simulate::campaign::runner::Runner;
use crate::simulate::{Failure, Plan, Plans};
use crate::system::untyped::AnyScenario;
use crate::util::{exact, is_default};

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
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) failure: SavedFailure,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) needs: SavedNeeds,
    /// The number of failing runs of this kind, including this one.
    pub alike: u64,
    /// The run's plan. Files of format 1 lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan: Option<Plan>,
    /// The run's steps, as the text of a counterexample file, which every later release can replay.
    /// Only the campaigns of a [catalog's model](crate::catalog::AnyModel) have it, if the run repeats.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub counterexample: Option<String>,
}

impl DistinctFailure {
    /// Returns the saved form of a kept failure.
    fn of(kept: &KeptFailure) -> DistinctFailure {
        let (plan, counterexample) = (kept.plan.clone(), kept.file.get().cloned().flatten());
        let (invariant, reason) = (kept.failure.invariant.clone(), kept.failure.reason.clone());
        let ((failure, needs), run, alike) =
            (kept.failure.details().to_saved(), kept.run, kept.alike);
        DistinctFailure { run, invariant, reason, failure, needs, alike, plan, counterexample }
    }

    /// Returns the failure as it was saved, and so without the site of a panic.
    pub(crate) fn failure(&self, scenario: &AnyScenario) -> Violation {
        let details = Details::from_saved(self.failure.clone(), self.needs.clone());
        Violation::from_parts_in(scenario, &self.invariant, &self.reason, &details)
    }
}

/// Returns the text of a run's counterexample, which is the work of a later layer.
pub(crate) type WriteFile = fn(&AnyScenario, &Plans, &Failure) -> Option<String>;

/// The kinds of failure that a campaign has seen, up to a limit.
pub(in crate::simulate) struct FailureKinds<'a> {
    scenario: &'a AnyScenario,
    max: usize,
    pub(in crate::simulate) kept: Vec<KeptFailure>,
}

/// The first failure of its kind.
pub(in crate::simulate) struct KeptFailure {
    pub(in crate::simulate) run: u64,
    pub(in crate::simulate) failure: Violation,
    /// The number of failing runs of this kind, including this one.
    pub(in crate::simulate) alike: u64,
    identity: Identity,
    plan: Option<Plan>,
    /// Its counterexample, if it has one. Only a campaign that is saved makes it.
    file: OnceCell<Option<String>>,
}

impl FailureKinds<'_> {
    /// Creates an empty set that keeps at most `max` kinds.
    pub(in crate::simulate) fn new(scenario: &AnyScenario, max: usize) -> FailureKinds<'_> {
        FailureKinds { scenario, max: max.max(1), kept: Vec::new() }
    }

    /// Restores the kinds of a saved campaign.
    pub(super) fn resume(&mut self, saved: &[DistinctFailure]) {
        self.kept.extend(saved.iter().map(|saved| {
            let failure = saved.failure(self.scenario);
            KeptFailure {
                run: saved.run,
                identity: failure.identity(self.scenario),
                failure,
                alike: saved.alike,
                plan: saved.plan.clone(),
                file: saved.counterexample.clone().map_or_else(OnceCell::new, |it| Some(it).into()),
            }
        }));
    }

    /// Replaces a saved failure with that of its repeated run, which has the current wording and the
    /// site of a panic.
    pub(super) fn refresh(&mut self, index: usize, entry: Entry, failure: Violation) {
        let kept = &mut self.kept[index];
        (kept.identity, kept.failure) = (failure.identity(self.scenario), failure);
        kept.plan.get_or_insert(entry.plan);
    }

    /// Records a failing run. Returns whether it was kept as a new kind.
    pub(super) fn record(&mut self, entry: &Entry, failure: &Violation) -> bool {
        self.add(KeptFailure {
            run: entry.run,
            failure: failure.clone(),
            alike: 1,
            identity: failure.identity(self.scenario),
            plan: Some(entry.plan.clone()),
            file: OnceCell::new(),
        })
    }

    /// Adds later failures of one kind. Returns whether it was kept as a new kind.
    pub(super) fn add(&mut self, new: KeptFailure) -> bool {
        if let Some(kept) = self.kept.iter_mut().find(|kept| kept.identity.matches(&new.identity)) {
            kept.alike += new.alike;
            return false;
        }

        let has_room = self.kept.len() < self.max;
        if has_room {
            self.kept.push(new);
        }
        has_room
    }

    /// Makes the counterexamples that are still missing. A shard keeps every kind, but only its first
    /// ones can be among the first of the campaign.
    pub(super) fn write_files(&self, runner: &Runner<'_>, interrupt: &Interrupt) {
        let (Some(write), campaign) = (runner.write_file, runner.campaign) else { return };
        for kept in self.kept.iter().take(campaign.keeps).filter(|it| it.file.get().is_none()) {
            let Some(plan) = kept.plan.clone() else { continue };
            let entry = Entry { seed: campaign.seed, run: kept.run, plan };
            let file = interrupt.run(|| {
                let run = record_failure(runner, &entry, &kept.failure, &Interrupt::default());
                let is_same = run.violation.invariant == kept.failure.invariant;
                is_same.then(|| write(self.scenario, &campaign.plans, &run))?
            });
            if let Ok(file) = file {
                kept.file.get_or_init(|| file);
            }
        }
    }

    pub(super) fn to_save(&self) -> Vec<DistinctFailure> {
        self.kept.iter().map(DistinctFailure::of).collect()
    }
}
