//! The settings of a simulation in a test.

use std::time::Duration;

use crate::scenario::audit::KnownViolation;
use crate::simulate::{Plan, Plans, Sampler};

/// The settings of [`Scenario::simulate_using`](crate::Scenario::simulate_using).
///
/// ```
/// use splitbrain::testing::SimulationOptions;
/// use splitbrain::{Saved, Scenario};
///
/// fn look_past_the_overflow<P: Saved>(scenario: &Scenario<P>) {
///     let options = SimulationOptions::new(1_000, 1).known_violation("no-panic", "overflow");
///     scenario.simulate_using(&options).assert_holds_except_known();
/// }
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct SimulationOptions {
    pub(super) runs: u64,
    pub(super) seed: u64,
    pub(super) sampler: Sampler,
    pub(super) plans: Plans,
    pub(super) time_limit: Duration,
    pub(super) threads: usize,
    pub(super) shrink_tries: Option<u64>,
    pub(super) known: Vec<KnownViolation>,
}

impl SimulationOptions {
    /// Creates the settings of [`Scenario::simulate`](crate::Scenario::simulate).
    pub fn new(runs: u64, seed: u64) -> Self {
        SimulationOptions {
            runs,
            seed,
            sampler: Sampler::Both,
            plans: Plans::default(),
            time_limit: Duration::MAX,
            threads: 0,
            shrink_tries: None,
            known: Vec::new(),
        }
    }

    /// Selects the kinds of run.
    pub fn sampler(self, sampler: Sampler) -> Self {
        SimulationOptions { sampler, ..self }
    }

    /// Uses `plan` in every run, instead of sampling faults. Runs still differ in their delays.
    #[doc(alias("script", "partition", "nemesis"))]
    pub fn plan(self, plan: Plan) -> Self {
        SimulationOptions { plans: Plans::Given(Box::new(plan)), ..self }
    }

    /// Stops after this time on the wall clock, even in the middle of a run. The verdict is then
    /// inconclusive, unless a run has failed; its counterexample is shrunk only for the time that
    /// remains. A `SPLITBRAIN_BUDGET` above 1 multiplies this time.
    pub fn time(self, time: Duration) -> Self {
        SimulationOptions { time_limit: time, ..self }
    }

    /// Sets the number of threads, which does not affect the result. The default, 0, is all cores.
    pub fn threads(self, threads: usize) -> Self {
        SimulationOptions { threads, ..self }
    }

    /// Sets the [number of attempts](crate::shrink::Effort::tries) to shrink a counterexample, and
    /// lifts the default time limit on them. With 0, it is not shrunk.
    pub fn shrink_tries(self, tries: u64) -> Self {
        SimulationOptions { shrink_tries: Some(tries), ..self }
    }

    /// Continues with the next run after a violation of `invariant` whose reason contains `text`.
    /// For a panic, `text` may also be its line, such as `"node.rs:70"`.
    ///
    /// The verdict is still *violated*. To assert that nothing else is wrong, call
    /// [`assert_holds_except_known`](super::Checked::assert_holds_except_known).
    #[doc(alias("keep_going", "expected failure"))]
    pub fn known_violation(mut self, invariant: &str, text: &str) -> Self {
        self.known.push(KnownViolation { invariant: invariant.into(), text: text.into() });
        self
    }
}
