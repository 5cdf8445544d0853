//! A saved run, for failures that no single step causes: progress is not made in time.

use serde::{Deserialize, Serialize};

use crate::protocol::Span;
use crate::scenario::Violation;
use crate::simulate::plan::strategy::shortest_fault_phase;
use crate::simulate::plan::traits::RunTraits;
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::clients::GeneratedRequests;
use crate::simulate::run::deadline::{Stall, TIMEOUT_FACTOR};
use crate::simulate::run::outcome::Outcome;
use crate::simulate::run::stalls::RunRules;
use crate::simulate::{Latency, Plan, PlanRules, RunKey};
use crate::system::Replay;
use crate::system::replay::ReplayDivergence;
use crate::system::untyped::AnyScenario;
use crate::system::untyped::numbered_cluster::{Journal, RecordLevel};
use crate::util::exact;
use crate::util::words::pluralize;

/// The inputs that, with a scenario, reproduce a run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rerun {
    /// The random seed.
    #[serde(with = "exact")]
    pub seed: u64,
    /// The run number.
    #[serde(with = "exact")]
    pub run: u64,
    /// Its network, clocks, workload and faults.
    pub plan: Plan,
    /// The number of steps.
    pub steps: u64,
    /// The outcome with a longer timeout.
    pub later: StallKind,
}

/// The outcome of a run that missed its progress goal, when it is given ten times the timeout.
/// After [`Goal::within`](crate::Goal::within), it also gets the time that it has without a deadline.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[doc(alias("stuck", "slow"))]
pub enum StallKind {
    /// It still makes no progress.
    Stuck,
    /// It makes progress, so it was only slow.
    Slow,
    /// It ends for another reason, such as a panic, the step limit or an interrupt.
    Unknown,
}

impl StallKind {
    /// Classifies a run that has had more time.
    fn of(outcome: Outcome, goal: &str) -> StallKind {
        match outcome.violation {
            Some(found) if found.invariant == goal => StallKind::Stuck,
            None if outcome.counts.changing_runs > 0 => StallKind::Stuck,
            None if has_progressed(&outcome) => StallKind::Slow,
            Some(_) | None => StallKind::Unknown,
        }
    }

    /// Returns a description, such as `stuck: no progress, even with ten times the timeout`.
    pub fn in_words(self) -> &'static str {
        match self {
            StallKind::Stuck => "stuck: no progress, even with ten times the timeout",
            StallKind::Slow => "slow: it makes progress with more time",
            StallKind::Unknown => {
                "unknown: with ten times the timeout, the run was interrupted or hit a limit or a panic"
            }
        }
    }
}

fn has_progressed(outcome: &Outcome) -> bool {
    outcome.violation.is_none()
        && !outcome.cut_short
        && !outcome.at_constraint
        && !outcome.counts.has_undecided_progress()
}

impl Rerun {
    /// How many random streams [`Rerun::still_failing`] tries.
    pub(crate) const REPETITIONS: u64 = 100;

    /// Executes `plan` and returns the run if it misses `goal`. `later` is unknown, unless the run has
    /// had to show that it is stuck.
    pub(crate) fn failing(
        scenario: &AnyScenario,
        plan: &Plan,
        key: RunKey,
        goal: &str,
    ) -> Option<(Rerun, Violation)> {
        let (result, journal) =
            PreparedScenario::new(scenario).record(plan, key, Some(goal), RecordLevel::Last);
        let violation = result.outcome.violation.filter(|found| found.invariant == goal)?;
        let is_stuck = result.stall.is_some_and(Stall::is_stuck);
        let later = if is_stuck { StallKind::Stuck } else { StallKind::Unknown };
        let (seed, run) = key.streams();
        Some((Rerun { seed, run, plan: plan.clone(), steps: journal.count, later }, violation))
    }

    /// Returns the outcome with ten times the timeout.
    pub(crate) fn later(&self, scenario: &AnyScenario, goal: &str) -> StallKind {
        if self.later == StallKind::Stuck && scenario.waits_for_slow_runs() {
            return StallKind::Stuck;
        }
        let later = self.later_under(RunRules::CURRENT, scenario, goal);

        // Even ten times a short deadline may end before the protocol's timer.
        let mut patient = scenario.clone();
        let deadline = patient.simulation.progress.as_mut().and_then(|goal| goal.deadline.take());
        if later == StallKind::Stuck && deadline.is_some() && patient.waits_for_slow_runs() {
            let prepared = PreparedScenario::new(&patient).with_clients_of(scenario);
            return StallKind::of(prepared.run(&self.plan, self.key(), Some(goal)), goal);
        }
        later
    }

    fn later_under(&self, rules: RunRules, scenario: &AnyScenario, goal: &str) -> StallKind {
        let run = |variant| {
            let prepared = PreparedScenario::with_rules(variant, rules).with_clients_of(scenario);
            prepared.execute(&self.plan, self.key(), Some(goal), RecordLevel::Nothing, None).0
        };
        let stall = if scenario.waits_for_slow_runs() { run(scenario).stall } else { None };
        let timeout = match stall {
            Some(stall) if stall.is_stuck() => return StallKind::Stuck,
            Some(stall) => stall.missed.timeout,
            None => scenario.simulation.progress_timeout(),
        };

        let mut extended = scenario.clone();
        extended.simulation.progress =
            extended.simulation.progress.map(|goal| goal.within(timeout * TIMEOUT_FACTOR));
        StallKind::of(run(&extended).outcome, goal)
    }

    /// Repeats the run, and reports whether it misses `goal`, reaches it, or ends for another
    /// reason.
    pub(crate) fn replay(&self, scenario: &AnyScenario, goal: &str) -> Replay {
        let (outcome, journal) = self.count(scenario, goal);
        let steps = journal.count as usize;
        let undecided = match self.plan.rules.strict_deadline && journal.count != self.steps {
            // With other steps, the run may have used up its requests before faults stop.
            true => {
                let plan = self.plan_with_todays_deadline();
                let today = PreparedScenario::new(scenario).run(&plan, self.key(), Some(goal));
                today.counts.undecided_progress().filter(|_| today.counts.exhausted_runs > 0)
            }
            false => outcome.counts.undecided_progress(),
        };
        let why = match outcome.violation {
            _ if undecided.is_some() => {
                format!("`{goal}` is undecided: {}", undecided.unwrap_or_default())
            }
            Some(violation) if violation.invariant == goal => {
                return Replay::Breaks { steps, violation };
            }
            Some(other) => other.reason.clone(),
            None if outcome.cut_short => {
                format!(
                    "the run is truncated after {}",
                    pluralize(scenario.simulation.steps, "step")
                )
            }
            None if outcome.at_constraint => {
                "the run ends at the scenario's state constraint".to_string()
            }
            None if self.needs_forbidden_loss(scenario, goal) => {
                "it stalled only because an earlier release lost a message to a node that was \
                 down, which the scenario does not allow: remove the file, or allow drops"
                    .to_string()
            }
            None => return Replay::RanToEnd,
        };
        match journal.steps.into_iter().next_back() {
            Some(step) => {
                let at = steps.saturating_sub(1);
                let enabled = Vec::new();
                Replay::WentAnotherWay(Box::new(ReplayDivergence { at, step, why, enabled }))
            }
            None => Replay::RanToEnd,
        }
    }

    /// Returns whether the run stalls exactly as saved if messages to nodes that are down are lost,
    /// although the scenario does not allow that.
    fn needs_forbidden_loss(&self, scenario: &AnyScenario, goal: &str) -> bool {
        if scenario.allows_loss() || self.plan.has_loss() {
            return false;
        }
        let mut lossy = scenario.clone();
        lossy.faults.drops = 1;
        self.is_as_saved(&self.count(&lossy, goal), goal)
    }

    fn plan_with_todays_deadline(&self) -> Plan {
        let rules = PlanRules { strict_deadline: false, ..self.plan.rules };
        Plan { rules, ..self.plan.clone() }
    }

    /// Returns the run with the loss that only `scenario` has allowed as a rule of its plan.
    pub(crate) fn stating_rules_of(mut self, scenario: &AnyScenario) -> Rerun {
        self.plan.rules.loses_when_down |= scenario.allows_loss()
            && !scenario.runtime_kind().is_programs()
            && !self.plan.has_loss()
            && self.plan.faults.iter().any(|timed| timed.fault.is_crash() && !timed.is_permanent());
        self
    }

    /// Repeats the run up to its timeout, and returns the requests of the clients that have no script.
    pub(crate) fn generated_requests(
        &self,
        scenario: &AnyScenario,
        goal: &str,
    ) -> GeneratedRequests {
        PreparedScenario::with_rules(scenario, RunRules::UNTIL_TIMEOUT).generated_requests(
            &self.plan,
            self.key(),
            goal,
        )
    }

    pub(crate) fn key(&self) -> RunKey {
        RunKey::decode(self.seed, self.run)
    }

    /// Returns `count` runs of the same kind, for other random streams.
    pub(crate) fn similar_runs(&self, count: u64) -> impl Iterator<Item = RunKey> + use<> {
        let own = self.key();
        (0..count).map(move |timed| RunKey { id: own.id.with_timed(timed), ..own })
    }

    /// Returns whether a correct protocol could miss `goal` under a simpler plan: its scripts run out
    /// of requests, or it leaves less time to start than a sampled plan does, and that may be too
    /// little.
    pub(crate) fn is_unfair(&self, scenario: &AnyScenario, simpler: &Plan, goal: &str) -> bool {
        if self.plan.workload.repeats && !simpler.workload.repeats && !scenario.scripts.is_empty() {
            return true;
        }
        // These runs wait for that time in any case.
        let run = self.key().id;
        let waits = |plan| RunTraits::of(scenario, run, plan).warm_up.is_some();
        let is_no_shorter = simpler.stormy >= self.plan.stormy && !waits(&self.plan);
        if waits(simpler)
            || is_no_shorter
            || simpler.stormy >= shortest_fault_phase(scenario.simulation.max_fault_phase())
        {
            return false;
        }
        let latency = Latency::Constant(Span::millis(1));
        let workload = simpler.workload.clone();
        let fault_free =
            Plan { latency, workload, rules: simpler.rules, ..Plan::fault_free(simpler.stormy) };
        Rerun::failing(scenario, &fault_free, self.key(), goal).is_some()
    }

    /// Returns whether a run that was stuck now reaches `goal` in a simulation, whatever the rules
    /// with which it was saved.
    pub(crate) fn is_no_longer_stuck(&self, scenario: &AnyScenario, goal: &str) -> bool {
        if self.later != StallKind::Stuck || !RunRules::matter_to(scenario) {
            return false;
        }
        has_progressed(&PreparedScenario::new(scenario).run(&self.plan, self.key(), Some(goal)))
    }

    /// Tries the plan with other random streams, and returns the first run that misses `goal`.
    pub(crate) fn still_failing(
        &self,
        scenario: &AnyScenario,
        goal: &str,
    ) -> Option<(Rerun, Violation)> {
        let plan = self.plan_with_todays_deadline();
        self.similar_runs(Rerun::REPETITIONS)
            .find_map(|run| Rerun::failing(scenario, &plan, run, goal))
    }

    /// Repeats the run, recording only the number of steps and the last one.
    pub(crate) fn count(&self, scenario: &AnyScenario, goal: &str) -> (Outcome, Journal) {
        self.repeat(scenario, goal, RecordLevel::Last)
    }

    /// Repeats the run and records every step.
    pub(crate) fn record(&self, scenario: &AnyScenario, goal: &str) -> (Outcome, Journal) {
        self.repeat(scenario, goal, RecordLevel::All)
    }

    /// Repeats the run. An earlier release may have saved it, so it keeps the rules of that time if
    /// only those give the saved stall.
    fn repeat(&self, scenario: &AnyScenario, goal: &str, level: RecordLevel) -> (Outcome, Journal) {
        let run = |rules| {
            let prepared = PreparedScenario::with_rules(scenario, rules);
            prepared.run_recorded(&self.plan, self.key(), Some(goal), level)
        };
        let current = run(RunRules::CURRENT);
        let is_of_format_1 = self.plan.rules.strict_deadline;
        if !is_of_format_1 || self.is_as_saved(&current, goal) || !RunRules::matter_to(scenario) {
            return current;
        }

        let former = run(RunRules::SAVED);
        // A run that was stuck is repaired if it is now only slow, unless it has a deadline.
        let is_repaired = || {
            self.later == StallKind::Stuck
                && scenario.waits_for_slow_runs()
                && self.later_under(RunRules::SAVED, scenario, goal) == StallKind::Slow
        };
        if self.is_as_saved(&former, goal) && !is_repaired() { former } else { current }
    }

    fn is_as_saved(&self, (outcome, journal): &(Outcome, Journal), goal: &str) -> bool {
        journal.count == self.steps
            && outcome.violation.as_ref().is_some_and(|violation| violation.invariant == goal)
    }
}
