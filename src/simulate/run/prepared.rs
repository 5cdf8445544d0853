//! The entry point of a run: a scenario that is prepared once, and then executes any number of plans.

use crate::protocol::Span;
use crate::simulate::run::Run;
use crate::simulate::run::allowance::{Allowance, RunLimits};
use crate::simulate::run::clients::healed_think;
use crate::simulate::run::clock_ticks::TICKS_PER_STEP;
use crate::simulate::run::outcome::{Outcome, RunResult};
use crate::simulate::run::recovery_check::{CheckedTick, RecoveryCheck};
use crate::simulate::run::stalls::RunRules;
use crate::simulate::{Plan, RunKey};
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::{ClusterFactory, Journal, Listener, RecordLevel};

/// A scenario with the state that all its runs share.
pub(crate) struct PreparedScenario<'a> {
    pub(crate) scenario: &'a AnyScenario,
    pub(in crate::simulate) clusters: Box<dyn ClusterFactory>,
    /// The number of steps that ends a run. Unlike the scenario's limit, it affects no deadline.
    pub(in crate::simulate) max_steps: u64,
    /// Set for the sampled runs of a check.
    pub(in crate::simulate) allowance: Option<Allowance>,
    /// Whether to abandon a run of machines with a storm of messages. A saved run is never abandoned.
    pub(in crate::simulate) ends_storms: bool,
    pub(super) rules: RunRules,
    /// The maximum mean think time after faults stop.
    pub(super) healed_think: Span,
}

impl<'a> PreparedScenario<'a> {
    pub(crate) fn new(scenario: &'a AnyScenario) -> PreparedScenario<'a> {
        PreparedScenario::with_rules(scenario, RunRules::CURRENT)
    }

    pub(in crate::simulate) fn with_rules(scenario: &'a AnyScenario, rules: RunRules) -> Self {
        let clusters = scenario.protocol.clusters(scenario);
        PreparedScenario {
            scenario,
            clusters,
            max_steps: scenario.simulation.steps,
            allowance: None,
            ends_storms: false,
            rules,
            healed_think: healed_think(scenario),
        }
    }

    /// Returns it with the clients of a scenario that has another deadline.
    pub(in crate::simulate) fn with_clients_of(self, scenario: &AnyScenario) -> Self {
        PreparedScenario { healed_think: healed_think(scenario), ..self }
    }

    /// Executes one run of `plan`. `key` has the seed and the run number. The run ends at the
    /// first violation, of the invariant `only` if that is given.
    pub(crate) fn run(&self, plan: &Plan, key: RunKey, only: Option<&str>) -> Outcome {
        self.execute(plan, key, only, RecordLevel::Nothing, None).0.outcome
    }

    /// Like `run`, but [records](Self::record) steps as `level` says.
    pub(crate) fn run_recorded(
        &self,
        plan: &Plan,
        key: RunKey,
        only: Option<&str>,
        level: RecordLevel,
    ) -> (Outcome, Journal) {
        let (result, journal) = self.record(plan, key, only, level);
        (result.outcome, journal)
    }

    /// Like `run`, but notifies `listener`, and also returns the counts and the steps as they occur.
    pub(in crate::simulate) fn execute(
        &self,
        plan: &Plan,
        key: RunKey,
        only: Option<&str>,
        level: RecordLevel,
        listener: Option<&mut dyn Listener>,
    ) -> (RunResult, Journal) {
        let listener = listener.map(|listener| listener as &mut dyn Listener);
        let mut cluster = self.clusters.create(key.streams(), only, level, listener);
        let mut run = Run::new(self, &mut *cluster, plan, key, only);
        run.execute();
        let (mut result, recovery) = run.finish();
        let shorter =
            self.check_within_constraint(&mut result.outcome, recovery, plan, key, only, level);
        let repeated = self.with_all_ticks(&mut result, plan, key, only, level);
        (result, repeated.or(shorter).unwrap_or_else(|| cluster.journal()))
    }

    /// Repeats a failing run without skipping ticks, if one of those could have ended it. Replaces
    /// `result`, and returns the steps.
    pub(super) fn with_all_ticks(
        &self,
        result: &mut RunResult,
        plan: &Plan,
        key: RunKey,
        only: Option<&str>,
        level: RecordLevel,
    ) -> Option<Journal> {
        let (scenario, skipped) = (self.scenario, result.outcome.counts.skipped_ticks);
        let may_have_progressed = result.stall.is_some() && !scenario.has_progress_event();
        let may_have_ended = scenario.has_constraint() || may_have_progressed;
        if skipped == 0 || result.outcome.violation.is_none() || !may_have_ended {
            return None;
        }
        if skipped / TICKS_PER_STEP > scenario.simulation.steps {
            (result.outcome.violation, result.stall, result.outcome.cut_short) = (None, None, true);
            return None;
        }

        let prepared = PreparedScenario {
            max_steps: self.max_steps,
            healed_think: self.healed_think,
            ..PreparedScenario::with_rules(scenario, RunRules { skips_ticks: false, ..self.rules })
        };
        let (repeated, journal) = prepared.execute(plan, key, only, level, None);
        *result = repeated;
        Some(journal)
    }

    /// Checks recovery in the last state within the constraint, if a run left it unchecked. On a
    /// violation, replaces `outcome` with that of the shorter run, and returns its steps.
    pub(super) fn check_within_constraint(
        &self,
        outcome: &mut Outcome,
        (recovery, last_tick): (RecoveryCheck, CheckedTick),
        plan: &Plan,
        key: RunKey,
        only: Option<&str>,
        level: RecordLevel,
    ) -> Option<Journal> {
        let steps_outside = match recovery {
            RecoveryCheck::Due if outcome.at_constraint => 1,
            RecoveryCheck::BeforeLastTick if outcome.at_constraint => 0,
            _ => return None,
        };

        // The run has overwritten that state, so repeat it up to there.
        let Some(steps) = outcome.tally.steps.checked_sub(steps_outside) else {
            outcome.recovery_undecided = true;
            return None;
        };
        let mut repeated = self.clusters.create(key.streams(), only, level, None);
        let mut run = Run::new(self, &mut *repeated, plan, key, only);
        let ends_with_tick = last_tick.number > 0 && last_tick.steps == steps;
        run.checks.final_tick = ends_with_tick.then_some(last_tick.number);
        run.limits = RunLimits::only_steps(steps + u64::from(ends_with_tick));
        run.checks.recovery = RecoveryCheck::AtStepLimit;
        run.execute();
        let shorter = run.finish().0.outcome;
        if shorter.violation.is_some() {
            *outcome = Outcome { counts: std::mem::take(&mut outcome.counts), ..shorter };
            return Some(repeated.journal());
        }

        outcome.recovery_undecided |= shorter.recovery_undecided;
        outcome.asked_to_settle = shorter.asked_to_settle;
        // An obligation that only the last step has opened was not checked.
        let responds = self.scenario.invariants.iter().filter(|one| one.responses.is_some());
        for index in responds.filter_map(|one| self.scenario.monitor_index(one.name)) {
            if shorter.unmoved.contains(&index)
                && let Err(position) = outcome.unmoved.binary_search(&index)
            {
                outcome.unmoved.insert(position, index);
            }
        }
        None
    }
}
