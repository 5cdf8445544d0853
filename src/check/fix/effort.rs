//! The settings for checking that the violation of a saved counterexample is gone.

use crate::check::costs::default_proof_states;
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
/// The least budget of the default check. With less, it would hardly finish a run.
const MIN_BUDGET: f64 = 0.01;

/// The effort of the check that a fix must pass: the flags of `replay`, or what the options of a test say.
///
/// By default, that is the default check, with the budget that has found the file if that was greater.
/// With `states` or `runs`, its budget is scaled by whichever is the smaller multiple of its default, down
/// to a hundredth. Before an accepted sample misses a goal, it grows up to the default again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FixEffort {
    /// The number of states up to which a search continues if the check lacks only a proof.
    pub(crate) states: Option<usize>,
    /// The number of simulated runs that follow the check.
    runs: Option<u64>,
    pub(crate) accepts_sample: bool,
    /// The factor by which the environment of a test multiplies the effort.
    multiple: CheckBudget,
}

impl Default for FixEffort {
    /// The default check, which must hold.
    fn default() -> FixEffort {
        FixEffort {
            states: None,
            runs: None,
            accepts_sample: false,
            multiple: CheckBudget::DEFAULT,
        }
    }
}

impl FixEffort {
    /// 20,000 states and 200 runs, which is a fiftieth of the default budget.
    pub(crate) const QUICK: FixEffort = FixEffort {
        states: Some(20_000),
        runs: Some(200),
        accepts_sample: false,
        multiple: CheckBudget::DEFAULT,
    };

    /// Returns the effort that the flags of `replay` ask for.
    pub fn new(states: Option<usize>, runs: Option<u64>, accepts_sample: bool) -> FixEffort {
        FixEffort { states, runs, accepts_sample, ..FixEffort::default() }
    }

    /// Returns these settings with `factor` times the effort.
    pub(crate) fn multiplied(self, factor: f64) -> FixEffort {
        FixEffort { multiple: CheckBudget::new(factor), ..self }
    }

    /// Returns the factor for the effort that a file or a proof needs, which is never lowered.
    fn growth(&self) -> f64 {
        self.multiple.factor().max(1.0)
    }

    /// Returns the budget of the check as a multiple of the default, if these settings choose it.
    pub(crate) fn budget(&self, scenario: &AnyScenario) -> Option<f64> {
        let states =
            self.states.map_or(1.0, |states| states as f64 / default_proof_states(scenario) as f64);
        let runs = self.runs.map_or(1.0, |runs| runs as f64 / DEFAULT_RUNS.0 as f64);
        let budget = states.min(runs).max(MIN_BUDGET) * self.multiple.factor();
        (self.states.is_some() || self.runs.is_some()).then_some(budget)
    }

    pub(crate) fn max_states(&self, scenario: &AnyScenario) -> usize {
        (self.states.unwrap_or(default_proof_states(scenario)) as f64 * self.growth()) as usize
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
        let enough = needed.saturating_mul(RUNS_FACTOR).min(FixEffort::default().sample(file));
        (runs < enough).then(|| {
            let [runs, needed] = [runs, needed].map(|count| pluralize(count, "run"));
            format!(
                "the bug took {needed} to find, so {runs} may miss it; {enough} would be enough"
            )
        })
    }
}

/// Multiplies a number of runs. Unless there are none, at least one is left.
pub(crate) fn multiply_runs(runs: u64, factor: f64) -> u64 {
    if runs == 0 || factor == 1.0 {
        return runs;
    }
    ((runs as f64 * factor).round() as u64).max(1)
}
