//! The settings for checking that the violation of a saved counterexample is gone.

use crate::counterexample::Counterexample;
use crate::scenario::failure::needs::CheckBudget;
use crate::system::untyped::AnyScenario;
use crate::util::words::pluralize;

/// A sample has this many times the runs that first found the violation, because a change to the code
/// gives other runs,
const RUNS_FACTOR: u64 = 20;
/// but by default no fewer than the first of these. It exceeds the second only to match those runs.
const DEFAULT_RUNS: (u64, u64) = (1_000, 100_000);
/// The default and the greatest number of walks along a trace, and of runs with its inputs and faults.
const RUNS_NEAR_TRACE: (u64, u64) = (100, 1_000);
/// The default number of states up to which a search continues.
const DEFAULT_STATES: usize = 1_000_000;
/// The least budget of the default check. With less, it would hardly finish a run.
const MIN_BUDGET: f64 = 0.01;

/// The effort of the check that a fix must pass, in states and runs. It converts to
/// [`CheckOptions`](crate::testing::CheckOptions), which has all other settings.
///
/// By default, that is the [default check](crate::Scenario::check), with the budget that has found
/// the file if that was greater. If you set `states` or `runs`, its budget is scaled by whichever is the
/// smaller multiple of its default, down to a hundredth. Before an accepted sample misses a goal, it grows up to the
/// default again. In a test, `SPLITBRAIN_BUDGET` multiplies the budget and the runs.
///
/// [`assert_fixed`](crate::testing::assert_fixed) says what counts as a fix.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[must_use]
pub struct Recheck {
    states: Option<usize>,
    runs: Option<u64>,
    pub(crate) accepts_sample: bool,
    /// The factor by which the environment of a test multiplies the effort.
    multiple: CheckBudget,
}

impl Default for Recheck {
    /// The default check, which must hold.
    fn default() -> Recheck {
        Recheck { states: None, runs: None, accepts_sample: false, multiple: CheckBudget::DEFAULT }
    }
}

impl Recheck {
    /// 20,000 states and 200 runs, which is a fiftieth of the default budget.
    pub const QUICK: Recheck = Recheck {
        states: Some(20_000),
        runs: Some(200),
        accepts_sample: false,
        multiple: CheckBudget::DEFAULT,
    };

    /// Sets the number of states up to which a search continues if the check lacks only a proof. The
    /// default is a million, or 20,000 for an unmodified program, whose steps cost much more.
    pub fn states(self, states: usize) -> Recheck {
        Recheck { states: Some(states), ..self }
    }

    /// Sets the number of simulated runs that follow the check, which is at least one. By default there
    /// are none, unless a simulation has found the file. There are then 20 times as many as that took,
    /// and at least 1,000. They exceed 100,000 only to match it.
    pub fn runs(self, runs: u64) -> Recheck {
        Recheck { runs: Some(runs.max(1)), ..self }
    }

    /// Counts the violation as fixed if the check lacks only a proof, as
    /// [`assert_no_violation`](crate::testing::Checked::assert_no_violation) does. A sample can miss a
    /// bug that is still there.
    pub fn accept_sample(self) -> Recheck {
        Recheck { accepts_sample: true, ..self }
    }

    /// Returns these settings with `factor` times the effort.
    pub(crate) fn multiplied(self, factor: f64) -> Recheck {
        Recheck { multiple: CheckBudget::new(factor), ..self }
    }

    /// Returns the factor for the effort that a file or a proof needs, which is never lowered.
    fn growth(&self) -> f64 {
        self.multiple.factor().max(1.0)
    }

    /// Returns the budget of the check as a multiple of the default, if these settings choose it.
    pub(crate) fn budget(&self, scenario: &AnyScenario) -> Option<f64> {
        let states =
            self.states.map_or(1.0, |states| states as f64 / default_states(scenario) as f64);
        let runs = self.runs.map_or(1.0, |runs| runs as f64 / DEFAULT_RUNS.0 as f64);
        let budget = states.min(runs).max(MIN_BUDGET) * self.multiple.factor();
        (self.states.is_some() || self.runs.is_some()).then_some(budget)
    }

    pub(crate) fn max_states(&self, scenario: &AnyScenario) -> usize {
        (self.states.unwrap_or(default_states(scenario)) as f64 * self.growth()) as usize
    }

    pub(crate) fn own_runs(&self) -> Option<u64> {
        self.runs.map(|runs| multiply_runs(runs, self.multiple.factor()))
    }

    pub(crate) fn runs_near_trace(&self) -> u64 {
        multiply_runs(self.runs.unwrap_or(RUNS_NEAR_TRACE.0).min(RUNS_NEAR_TRACE.1), self.growth())
    }

    /// Returns the number of runs that follow the check of a file.
    pub(crate) fn sample(&self, file: &Counterexample) -> u64 {
        let ((min, max), needed) = (DEFAULT_RUNS, file.runs_to_find());
        let enough = match needed {
            0 => 0,
            _ => needed.saturating_mul(RUNS_FACTOR).clamp(min, max).max(needed),
        };
        let enough = enough.max(file.check().runs.unwrap_or(0));
        self.own_runs().unwrap_or(multiply_runs(enough, self.growth()))
    }

    /// Returns a note if these settings make that sample likely to miss the same bug.
    pub(crate) fn small_sample_note(&self, file: &Counterexample) -> Option<String> {
        let (runs, needed) = (self.own_runs()?, file.runs_to_find());
        let enough = needed.saturating_mul(RUNS_FACTOR).min(Recheck::default().sample(file));
        (runs < enough).then(|| {
            let [runs, needed] = [runs, needed].map(|count| pluralize(count, "run"));
            format!(
                "the bug took {needed} to find, so {runs} may miss it; {enough} would be enough"
            )
        })
    }
}

fn default_states(scenario: &AnyScenario) -> usize {
    scenario.profile().search_states.unwrap_or(DEFAULT_STATES)
}

/// Multiplies a number of runs. Unless there are none, at least one is left.
pub(crate) fn multiply_runs(runs: u64, factor: f64) -> u64 {
    if runs == 0 || factor == 1.0 {
        return runs;
    }
    ((runs as f64 * factor).round() as u64).max(1)
}
