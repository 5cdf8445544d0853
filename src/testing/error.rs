//! The errors with which `check`, `explore` and `simulate` panic.

use crate::check::CheckError;
use crate::explore::paused::NoThread;
use crate::simulate::PlanError;
use crate::system::untyped::AnyScenario;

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
    #[error("the scenario `{scenario}` was not checked: {source}")]
    NoThread { scenario: String, source: NoThread },
}

impl TestError {
    pub(super) fn invalid(scenario: &AnyScenario, reason: String) -> TestError {
        TestError::InvalidScenario { scenario: scenario.name.clone(), reason }
    }

    pub(super) fn of_check(scenario: &AnyScenario, error: CheckError) -> TestError {
        match error {
            CheckError::InvalidScenario(reason) => TestError::invalid(scenario, reason),
            CheckError::NoThread(source) => {
                TestError::NoThread { scenario: scenario.name.clone(), source }
            }
        }
    }
}
