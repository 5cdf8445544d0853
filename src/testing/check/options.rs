//! The settings of a check.

use std::time::Duration;

use crate::explore::Limits;

/// The default budget, in the units of [`Observer::worked`](crate::observer::Observer::worked).
const DEFAULT_WORK: f64 = 100e6;
/// The time after which the default budget counts as spent, however slow the handlers are.
const DEFAULT_TIME: Duration = Duration::from_secs(300);

/// The settings of [`Scenario::check_using`](crate::Scenario::check_using).
///
/// ```
/// # use splitbrain::{Saved, Scenario};
/// use splitbrain::testing::CheckOptions;
///
/// fn check_for_longer<P: Saved>(scenario: &Scenario<P>) {
///     scenario.check_using(&CheckOptions::new().budget(10.0)).assert_holds();
/// }
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct CheckOptions {
    budget: f64,
    time: Option<Duration>,
    pub(super) seed: u64,
    pub(super) simulates: bool,
    pub(super) limits: Limits,
}

impl Default for CheckOptions {
    fn default() -> Self {
        CheckOptions::new()
    }
}

impl CheckOptions {
    /// Creates the settings of [`Scenario::check`](crate::Scenario::check).
    pub fn new() -> Self {
        CheckOptions {
            budget: 1.0,
            time: None,
            seed: 1,
            simulates: true,
            limits: Limits::default(),
        }
    }

    /// Sets the budget as a multiple of the default, which takes about half a minute of CPU time.
    /// It is counted in steps and states, so the result does not depend on the machine's speed.
    ///
    /// # Panics
    /// Unless `factor` is positive and finite.
    #[track_caller]
    pub fn budget(self, factor: f64) -> Self {
        assert!(
            factor > 0.0 && factor.is_finite(),
            "a budget is positive and finite, not {factor}"
        );
        CheckOptions { budget: factor, ..self }
    }

    /// Stops after this time on the wall clock, even if some budget is left. The default is five
    /// minutes, and grows with the budget.
    pub fn time(self, time: Duration) -> Self {
        CheckOptions { time: Some(time), ..self }
    }

    /// Sets the first seed of the simulated runs. The default is 1.
    pub fn seed(self, seed: u64) -> Self {
        CheckOptions { seed, ..self }
    }

    /// Only searches, so that every counterexample is within the scenario's bounds. Use it if they
    /// are assumptions of the protocol, such as "at most one disk is ever lost".
    pub fn no_simulation(self) -> Self {
        CheckOptions { simulates: false, ..self }
    }

    /// Sets the number of threads of the searches. The default is all cores.
    pub fn threads(mut self, threads: usize) -> Self {
        self.limits.threads = threads;
        self
    }

    /// Limits the memory for the states and tables of a search.
    pub fn memory(mut self, bytes: usize) -> Self {
        self.limits.bytes = Some(bytes);
        self
    }

    pub(super) fn work(&self) -> u64 {
        (DEFAULT_WORK * self.budget) as u64
    }

    pub(super) fn time_limit(&self) -> Duration {
        self.time.unwrap_or(DEFAULT_TIME.saturating_mul(self.budget.ceil() as u32))
    }
}
