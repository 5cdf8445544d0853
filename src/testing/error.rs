//! The errors with which `check`, `explore` and `simulate` panic.

use crate::check::CheckError;
use crate::explore::paused::NoThread;
use crate::simulate::PlanError;

/// Why a test cannot run its scenario.
#[derive(Debug, thiserror::Error)]
pub(super) enum TestError {
    #[error("{variable} is `{value}`, but must be {expected}")]
    InvalidVariable { variable: &'static str, value: String, expected: &'static str },
    #[error("the scenario `{scenario}` is invalid: {reason}")]
    InvalidScenario { scenario: String, reason: String },
    #[error("the plan does not suit `{scenario}`: {reason}")]
    UnsuitablePlan { scenario: String, reason: PlanError },
    /// A known violation names no property of the scenario. The message lists those that exist.
    #[error("{0}")]
    UnknownProperty(String),
    #[error(
        "a search cannot continue past a violation of `{0}`, so it cannot be a known violation"
    )]
    CannotSetAside(String),
    #[error("the scenario `{scenario}` was not checked: {source}")]
    NoThread { scenario: String, source: NoThread },
}

impl TestError {
    fn invalid(scenario: &str, reason: String) -> TestError {
        TestError::InvalidScenario { scenario: scenario.to_string(), reason }
    }

    pub(super) fn of_check(scenario: &str, error: CheckError) -> TestError {
        match error {
            CheckError::InvalidScenario(reason) => TestError::invalid(scenario, reason),
            CheckError::NoThread(source) => {
                TestError::NoThread { scenario: scenario.to_string(), source }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_thread_is_not_blamed_on_the_scenario() {
        let refused = NoThread(std::io::Error::other("too many threads"));
        assert_eq!(
            TestError::of_check("lock", refused.into()).to_string(),
            "the scenario `lock` was not checked: no thread could be started: too many threads"
        );
    }
}
