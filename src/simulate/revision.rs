//! Decides whether a saved campaign can continue.
//!
//! A campaign keeps the revision with which it began. It continues without the later rows of the
//! table of runs, and cannot continue if a later correction affects its scenario.

use crate::protocol::Links;
use crate::simulate::plan::table::{KINDS, SCALES};
use crate::simulate::run::recovery_check::RecoveryCheck;
use crate::simulate::{PlanStrategy, Plans};
use crate::system::untyped::AnyScenario;

/// A version of the way in which runs are sampled and executed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Revision(pub(super) u64);

impl Revision {
    /// Raise it for a new row in the table of runs or in [`CORRECTIONS`].
    pub(super) const CURRENT: Revision = Revision(4);
    /// The first with added scales and shifting partitions, and the last that a file may leave out.
    pub(super) const VARIED: Revision = Revision(2);
    /// A file from before its corrections has no number of its own, but lacks their [`salts`].
    pub(super) const FIRST: Revision = Revision(1);
}

/// A change to the results of existing runs.
struct Correction {
    since: Revision,
    affects: fn(&AnyScenario, &Plans) -> bool,
    /// Completes "an earlier release, which".
    before: &'static str,
}

const CORRECTIONS: &[Correction] = &[
    Correction {
        since: Revision(1),
        affects: |scenario, _| scenario.profile().servers.is_some(),
        before: "had another kernel, or sampled other faults and start seeds",
    },
    Correction {
        since: Revision(1),
        affects: |scenario, _| scenario.profile().has_uneven_load,
        before: "had no bursts or idle gaps",
    },
    Correction {
        since: Revision(1),
        affects: |scenario, plans| {
            !matches!(plans, Plans::Given(_)) && scenario.permanent_crashes() > Some(0)
        },
        before: "injected no crashes without restarts",
    },
    Correction {
        since: Revision(1),
        affects: crashes_without_loss,
        before: "left out crashes, or lost the messages to nodes that were down",
    },
    Correction {
        since: Revision(1),
        affects: duplicates_on_fifo_links,
        before: "duplicated no messages on FIFO links",
    },
    Correction {
        since: Revision(1),
        affects: |scenario, _| {
            scenario.has_constraint() && RecoveryCheck::new(scenario, None) == RecoveryCheck::Due
        },
        before: "did not check recovery in runs that ended at the state constraint",
    },
    Correction {
        since: Revision(3),
        affects: |scenario, _| !scenario.clocks.of.is_empty(),
        before: "advanced a clock only when a handler read it",
    },
    Correction {
        since: Revision(3),
        affects: |scenario, _| scenario.waits_for_slow_runs(),
        before: "could take a slow run for a stall",
    },
    Correction {
        since: Revision(3),
        affects: |scenario, _| scenario.has_tcp(),
        before: "had other rules for a TCP peer that has crashed or closed",
    },
    Correction {
        since: Revision(4),
        affects: |scenario, _| scenario.has_eager_requests(),
        before: "let clients stay idle after faults stopped",
    },
];

impl Revision {
    /// Returns why a campaign of this revision cannot continue, if it cannot.
    pub(super) fn refusal(self, scenario: &AnyScenario, plans: &Plans) -> Option<String> {
        if self > Revision::CURRENT {
            return Some("the file is from a later release; name another file".to_string());
        }
        let mut later = CORRECTIONS.iter().filter(|correction| correction.since > self);
        let before = later.find(|correction| (correction.affects)(scenario, plans))?.before;
        Some(format!("the file is from an earlier release, which {before}; name another file"))
    }

    /// Names the runs that a new campaign has, and one of this revision does not.
    pub(super) fn missing_runs(
        self,
        scenario: &AnyScenario,
        strategy: &PlanStrategy,
    ) -> Vec<String> {
        let can_vary = strategy.can_vary(scenario);
        let mut missing = Vec::new();
        if can_vary && self < Revision::VARIED {
            missing.push("runs with added time scales or shifting partitions".to_string());
        }

        let kinds = KINDS.iter().map(|kind| (kind.name, kind.since, kind.applies));
        let scales = if can_vary { SCALES } else { &[] };
        let scales = scales.iter().map(|row| (row.name, row.since, row.applies));
        for (name, since, applies) in kinds.chain(scales) {
            if since > self.max(Revision::VARIED) && applies(scenario, strategy) {
                missing.push(format!("`{name}` runs"));
            }
        }
        missing
    }
}

/// Returns how the releases before [`Revision::FIRST`] simulated a campaign differently, if they did.
pub(super) fn before_first(scenario: &AnyScenario, plans: &Plans) -> Option<&'static str> {
    let mut first = CORRECTIONS.iter().filter(|correction| correction.since == Revision::FIRST);
    Some(first.find(|correction| (correction.affects)(scenario, plans))?.before)
}

/// Returns what a file chains to the fingerprint of its first run, so that it differs from those of
/// such releases even if that run does not. This is part of the file format.
pub(super) fn salts(scenario: &AnyScenario, plans: &Plans) -> &'static [u64] {
    match before_first(scenario, plans) {
        None => &[],
        // Bursts came after the other corrections.
        Some(_) if scenario.profile().has_uneven_load => &[1, 3],
        Some(_) => &[1],
    }
}

fn crashes_without_loss(scenario: &AnyScenario, plans: &Plans) -> bool {
    if scenario.allows_loss() {
        return false;
    }
    match plans {
        Plans::Given(plan) => {
            plan.faults.iter().any(|timed| timed.fault.is_crash()) && !plan.has_loss()
        }
        Plans::Drawn | Plans::Preset(_) => {
            let kinds = scenario.simulated_faults();
            kinds.crashes || kinds.waves || kinds.wipes || kinds.power
        }
    }
}

fn duplicates_on_fifo_links(scenario: &AnyScenario, plans: &Plans) -> bool {
    let duplicates = match plans {
        Plans::Given(plan) => plan.has_duplication(),
        Plans::Drawn | Plans::Preset(_) => scenario.simulated_faults().duplication,
    };
    duplicates && scenario.links == Links::Fifo
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explain::toy::scenario;
    use crate::protocol::Span;
    use crate::simulate::Plan;

    #[test]
    fn every_correction_is_in_the_current_revision() {
        assert!(CORRECTIONS.iter().all(|correction| correction.since <= Revision::CURRENT));
    }

    #[test]
    fn a_campaign_is_refused_only_for_a_correction_that_affects_it_or_a_later_revision() {
        let mut scenario = scenario(1);
        // Clocks have a correction of their own.
        scenario.clocks.of.clear();
        let plan = Plan::fault_free(Span::seconds(1));
        let plans = Plans::Given(Box::new(Plan { duplication: 1, ..plan }));
        let mut is_refused = |revision: Revision, links| {
            scenario.links = links;
            revision.refusal(&scenario.erased(), &plans).is_some()
        };
        assert!(is_refused(Revision(0), Links::Fifo));
        assert!(!is_refused(Revision(0), Links::Unordered));
        assert!(!is_refused(Revision::CURRENT, Links::Fifo));
        assert!(is_refused(Revision(Revision::CURRENT.0 + 1), Links::Unordered));
    }
}
