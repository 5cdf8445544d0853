//! A run that can be made again, for itself: what is kept of one that fails at no step, but fails to
//! make progress in its time.

use serde::{Deserialize, Serialize};

use crate::exact;
use crate::scenario::invariant::Violation;
use crate::simulate::campaign::record;
use crate::simulate::plan::Plan;
use crate::simulate::run::PreparedScenario;
use crate::simulate::run::outcome::Outcome;
use crate::system::replay::{Detour, Replay};
use crate::system::untyped::numbered_cluster::{Journal, RecordLevel};
use crate::system::untyped::{AnyScenario, AnyStep};
use crate::words::many;

/// Everything that a run is made of but its scenario.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rerun {
    /// The seed of all that its plan leaves open,
    #[serde(with = "exact")]
    pub seed: u64,
    /// and the number with it.
    #[serde(with = "exact")]
    pub run: u64,
    /// Its network, clocks, workload and faults.
    pub plan: Plan,
    /// How many steps it takes.
    pub steps: u64,
    /// What becomes of it if it is waited for longer.
    pub later: Later,
}

/// What becomes of a run that makes no progress in its time, in ten times as long.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Later {
    /// It makes none in that time either.
    Stuck,
    /// It makes progress: it was but slow.
    Slow,
    /// It ends otherwise: a handler panics, it takes too many steps, or it is interrupted.
    Unknown,
}

impl Later {
    /// In a sentence: `stuck: in ten times as long it does not come about either`.
    pub fn in_words(self) -> &'static str {
        match self {
            Later::Stuck => "stuck: in ten times as long it does not come about either",
            Later::Slow => "slow: in ten times as long it comes about",
            Later::Unknown => "unknown: in ten times as long the run ends in another way",
        }
    }
}

/// How many times as long a run is waited for, to see what becomes of it.
const PATIENCE: u64 = 10;

impl Rerun {
    /// How many random streams [`Rerun::still_failing`] tries.
    pub(crate) const REPETITIONS: u64 = 100;

    /// The run with that plan, if it fails to make that progress. What would become of it later is
    /// left open.
    pub(crate) fn failing(
        scenario: &AnyScenario,
        plan: &Plan,
        (seed, run): (u64, u64),
        goal: &str,
    ) -> Option<(Rerun, Violation)> {
        let (plan, later) = (plan.clone(), Later::Unknown);
        let mut rerun = Rerun { seed, run, plan, steps: 0, later };
        let (outcome, journal) = rerun.count(scenario, goal);
        rerun.steps = journal.many;
        let violation = outcome.violation.filter(|found| found.invariant == goal)?;
        Some((rerun, violation))
    }

    /// What becomes of it in ten times as long.
    pub(crate) fn later(&self, scenario: &AnyScenario, goal: &str) -> Later {
        let mut patient = scenario.clone();
        patient.storm.healed = scenario.storm.healed * PATIENCE;
        let streams = (self.seed, self.run);
        let outcome = PreparedScenario::of(&patient).run(&self.plan, streams, Some(goal));
        match outcome.violation {
            Some(found) if found.invariant == goal => Later::Stuck,
            None if !outcome.cut_short && !outcome.at_boundary => Later::Slow,
            Some(_) | None => Later::Unknown,
        }
    }

    /// Makes it again: it fails to make that progress, or it makes it, or it ends in another way.
    pub(crate) fn replay(&self, scenario: &AnyScenario, goal: &str) -> Replay {
        let (outcome, journal) = self.count(scenario, goal);
        let steps = journal.many as usize;
        let why = match outcome.violation {
            Some(violation) if violation.invariant == goal => {
                return Replay::Breaks { steps, violation };
            }
            Some(other) => other.reason,
            None if outcome.cut_short => {
                format!("the run is ended after {}", many(scenario.storm.steps, "step"))
            }
            None if outcome.at_boundary => "the run ends at the scenario's boundary".to_string(),
            None => return Replay::RanToEnd,
        };
        match journal.steps.into_iter().next_back() {
            Some(step) => {
                let (at, enabled) = (steps.saturating_sub(1), Vec::new());
                Replay::WentAnotherWay(Box::new(Detour { at, step, why, enabled }))
            }
            None => Replay::RanToEnd,
        }
    }

    /// The first of a hundred runs with its plan that fails to make that progress, if one does.
    pub(crate) fn still_failing(
        &self,
        scenario: &AnyScenario,
        goal: &str,
    ) -> Option<(Rerun, Violation)> {
        (0..Rerun::REPETITIONS)
            .find_map(|run| Rerun::failing(scenario, &self.plan, (self.seed, run), goal))
    }

    /// Makes it again, and notes how many steps it takes, and the last.
    fn count(&self, scenario: &AnyScenario, goal: &str) -> (Outcome, Journal) {
        let (streams, only) = ((self.seed, self.run), Some(goal));
        PreparedScenario::of(scenario).recorded(&self.plan, streams, only, RecordLevel::Last, None)
    }

    /// Makes it again, with every step it takes, until that goal is not met in its time.
    pub(crate) fn record(&self, scenario: &AnyScenario, goal: &str) -> (Outcome, Vec<AnyStep>) {
        record(scenario, &self.plan, (self.seed, self.run), Some(goal))
    }
}
