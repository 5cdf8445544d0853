//! Records a run that stalls, in the form in which it is reported and saved.

use crate::simulate::run::PreparedScenario;
use crate::simulate::run::outcome::RunResult;
use crate::simulate::{Plan, RunKey};
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::{Journal, RecordLevel};

/// How the run that decides a stall differs from the one that is saved.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::simulate) struct RunRules {
    /// If not set, a clock advances only when a handler reads it.
    pub(super) ticks_when_idle: bool,
    /// If not set, a run ends at its timeout even if it has no deadline.
    pub(super) waits_until_stuck: bool,
    /// If not set, every tick of a long idle stretch is checked.
    pub(super) skips_ticks: bool,
}

impl RunRules {
    pub(in crate::simulate) const CURRENT: RunRules =
        RunRules { ticks_when_idle: true, waits_until_stuck: true, skips_ticks: true };
    pub(in crate::simulate) const UNTIL_TIMEOUT: RunRules =
        RunRules { waits_until_stuck: false, ..RunRules::CURRENT };
    /// Earlier releases also decided by these.
    pub(in crate::simulate) const SAVED: RunRules =
        RunRules { ticks_when_idle: false, waits_until_stuck: false, skips_ticks: true };

    pub(in crate::simulate) fn matter_to(scenario: &AnyScenario) -> bool {
        scenario.waits_for_slow_runs()
            || scenario.simulation.progress.is_some() && !scenario.clocks.of.is_empty()
    }
}

impl PreparedScenario<'_> {
    /// Executes a run and records it. The steps of a stall end at its timeout. They leave out the
    /// ticks that no handler reads, unless the other steps depend on them.
    pub(in crate::simulate) fn record(
        &self,
        plan: &Plan,
        key: RunKey,
        only: Option<&str>,
        level: RecordLevel,
    ) -> (RunResult, Journal) {
        if self.rules != RunRules::CURRENT || !RunRules::matter_to(self.scenario) {
            return self.execute(plan, key, only, level, None);
        }
        let repeat = |rules| {
            PreparedScenario::with_rules(self.scenario, rules).execute(plan, key, only, level, None)
        };

        // A run that waits until it is stuck may have too many steps to keep.
        let (result, last) = self.execute(plan, key, only, RecordLevel::Last, None);
        let Some(stall) = result.stall else {
            return if level == RecordLevel::All { repeat(self.rules) } else { (result, last) };
        };

        let (saved, journal) = repeat(RunRules::SAVED);
        if saved.stall.is_some_and(|saved| saved.missed == stall.missed) {
            return (result, journal);
        }
        (result, repeat(RunRules::UNTIL_TIMEOUT).1)
    }
}
