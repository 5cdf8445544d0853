//! The settings for checking that the violation of a saved counterexample is gone.

use crate::counterexample::{Counterexample, FoundBy};
use crate::simulate::RunId;
use crate::system::untyped::AnyScenario;
use crate::util::words::pluralize;

/// A sample has this many times the runs that first found the violation,
const RUNS_FACTOR: u64 = 20;
/// but by default no fewer than the first of these. It exceeds the second only to match those runs.
const DEFAULT_RUNS: (u64, u64) = (1_000, 100_000);
/// The default state limit of a search.
const DEFAULT_STATES: usize = 1_000_000;
/// The least budget of the default check. With less, it would hardly finish a run.
const MIN_BUDGET: f64 = 0.01;

/// How hard to look for a violation that its saved counterexample no longer shows.
///
/// Any violation of the same invariant counts. It is fixed if these searches end without one, and the
/// scenario reaches its goals:
///
/// - the whole scenario, also with the cuts, losses or restarts that the file needs after its last step;
/// - if the trace lies outside that, every schedule with the file's nodes and scheduler, and with no
///   more requests, timeouts and faults than the trace;
/// - for a lasso, the scenario without its depth limit, state constraint or prefix, because they may
///   merely hide the loop.
///
/// If a simulation found the violation, the scenario is also simulated with the same seed, and clients
/// send their inputs as often as they did then. An async service is then also searched with one
/// reordering and one preemption.
///
/// If [`Scenario::check`](crate::Scenario::check) found it, the scenario must then pass that check, with
/// the invariants of its files, seed 1 and the same budget, up to the default. A file from another search gets a
/// tenth of the default budget, and a violation in that check is a warning.
///
/// There is no proof if a search does not end, if the trace depends on a
/// [sample](crate::Outbox::sample) that no search takes, or if the file is a stalled run. Walks near the
/// trace, or 100 runs of the stalled plan, are then sampled, and the result is inconclusive unless you
/// [accept](Recheck::accept_sample) that. For a lasso, the first search must end in any case.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[must_use]
pub struct Recheck {
    pub(crate) states: Option<usize>,
    runs: Option<u64>,
    pub(crate) accepts_sample: bool,
}

impl Default for Recheck {
    /// Searches of up to a million states, or 20,000 for an unmodified program, whose steps cost
    /// much more. A sample is not accepted.
    fn default() -> Recheck {
        Recheck { states: None, runs: None, accepts_sample: false }
    }
}

impl Recheck {
    /// Searches of up to 20,000 states, and samples of 200 runs.
    pub const QUICK: Recheck =
        Recheck { states: Some(20_000), runs: Some(200), accepts_sample: false };

    /// Sets the number of states at which a search gives up.
    pub fn states(self, states: usize) -> Recheck {
        Recheck { states: Some(states), ..self }
    }

    /// Sets the number of runs in a sample, which is at least one. The default is 20 times the runs
    /// that it took to find the violation, and at least 1,000. It exceeds 100,000 only to match
    /// those runs.
    pub fn runs(self, runs: u64) -> Recheck {
        Recheck { runs: Some(runs.max(1)), ..self }
    }

    /// Counts the violation as fixed if a search does not end and no sampled run shows it. A sample can
    /// miss a bug that is still there.
    ///
    /// Each scenario must then also pass the [default check](crate::Scenario::check) as in
    /// [`assert_no_violation`](crate::testing::Checked::assert_no_violation), with its goals and the
    /// invariants of its files. The budget is scaled by `states` or `runs`, whichever is the smaller
    /// multiple of its default. Before a missed goal is reported, it grows up to the default.
    pub fn accept_sample(self) -> Recheck {
        Recheck { accepts_sample: true, ..self }
    }

    /// Returns the budget of the default check, as a multiple of its own.
    pub(crate) fn budget(&self, scenario: &AnyScenario) -> f64 {
        let states =
            self.max_states(scenario) as f64 / Recheck::default().max_states(scenario) as f64;
        let runs = self.runs.map_or(1.0, |runs| runs as f64 / DEFAULT_RUNS.0 as f64);
        states.min(runs).max(MIN_BUDGET)
    }

    pub(crate) fn max_states(&self, scenario: &AnyScenario) -> usize {
        self.states.or(scenario.profile().search_states).unwrap_or(DEFAULT_STATES)
    }

    /// Returns the number of runs in the sample of a file.
    pub(crate) fn sample(&self, file: &Counterexample) -> u64 {
        let ((min, max), needed) = (DEFAULT_RUNS, runs_to_find(file));
        self.runs.unwrap_or(needed.saturating_mul(RUNS_FACTOR).clamp(min, max).max(needed))
    }

    /// Returns a note if these settings make that sample likely to miss the same bug.
    pub(crate) fn small_sample_note(&self, file: &Counterexample) -> Option<String> {
        let (runs, needed) = (self.runs?, runs_to_find(file));
        let enough = needed.saturating_mul(RUNS_FACTOR).min(Recheck::default().sample(file));
        (runs < enough).then(|| {
            let [runs, needed] = [runs, needed].map(|count| pluralize(count, "run"));
            format!(
                "the bug took {needed} to find, so {runs} may miss it; {enough} would be enough"
            )
        })
    }
}

fn runs_to_find(file: &Counterexample) -> u64 {
    match file.found_by {
        FoundBy::Simulate { run, .. } => {
            let own = RunId::of(run).timed().saturating_add(1);
            own.max(file.check().effort_to_find.unwrap_or(0))
        }
        FoundBy::Explore | FoundBy::Hand => 0,
    }
}
