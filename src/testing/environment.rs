//! The environment variables with which a job makes every test do more work, or sample other runs.

use std::str::FromStr;
use std::time::Duration;

use crate::check::CheckReport;
use crate::check::fix::effort::multiply_runs;
use crate::scenario::facts::Note;
use crate::testing::error::TestError;

pub(super) const SEED_ENV_VAR: &str = "SPLITBRAIN_SEED";
pub(super) const BUDGET_ENV_VAR: &str = "SPLITBRAIN_BUDGET";

/// The values of the variables. Each is 1 unless it is set, and then changes nothing.
#[derive(Clone, Copy)]
pub(super) struct Environment {
    pub(super) budget: f64,
    pub(super) seed: u64,
}

impl Environment {
    pub(super) const UNSET: Environment = Environment { budget: 1.0, seed: 1 };

    pub(super) fn read() -> Result<Environment, TestError> {
        let seed = parse(SEED_ENV_VAR, "an integer from 0 to 2^64 - 1", |_| true)?;
        let budget = parse(BUDGET_ENV_VAR, "a positive number, such as 10", is_budget)?;
        Ok(Environment { budget: budget.unwrap_or(1.0), seed: seed.unwrap_or(1) })
    }

    /// Returns the seed that replaces the one of a test.
    pub(super) fn seed(self, own: u64) -> u64 {
        own.wrapping_add(self.seed).wrapping_sub(1)
    }

    /// Returns the number of runs that replaces the one of a test.
    pub(super) fn runs(self, own: u64) -> u64 {
        multiply_runs(own, self.budget)
    }

    /// Returns the limit that replaces the one of a test. It never falls, because some work does not
    /// shrink with the budget.
    pub(super) fn time(self, own: Duration) -> Duration {
        if self.budget <= 1.0 {
            return own;
        }
        Duration::try_from_secs_f64(own.as_secs_f64() * self.budget).unwrap_or(Duration::MAX)
    }

    /// Says how to repeat a check, if a variable has changed it.
    pub(super) fn how_to_repeat(self) -> Option<String> {
        let mut variables = Vec::new();
        if self.seed != 1 {
            variables.push(format!("{SEED_ENV_VAR}={}", self.seed));
        }
        if self.budget != 1.0 {
            variables.push(format!("{BUDGET_ENV_VAR}={}", self.budget));
        }
        (!variables.is_empty())
            .then(|| format!("to repeat this check, set {}", variables.join(" ")))
    }

    /// Adds that to a report. A pass has it among its details.
    pub(super) fn add_note(self, report: &mut CheckReport) {
        let note = if report.passes() { Note::Detail } else { Note::Other };
        report.facts.notes.extend(self.how_to_repeat().map(note));
    }
}

pub(super) fn is_budget(factor: &f64) -> bool {
    *factor > 0.0 && factor.is_finite()
}

/// Returns the value of a variable that is not empty.
fn parse<T: FromStr>(
    variable: &'static str,
    expected: &'static str,
    is_valid: fn(&T) -> bool,
) -> Result<Option<T>, TestError> {
    let text = std::env::var_os(variable).unwrap_or_default();
    let text = text.to_string_lossy();
    if text.trim().is_empty() {
        return Ok(None);
    }
    match text.trim().parse().ok().filter(is_valid) {
        Some(value) => Ok(Some(value)),
        None => Err(TestError::InvalidVariable { variable, value: text.into_owned(), expected }),
    }
}
