//! The errors that keep a check from running.

use crate::explore::paused::NoThread;

/// Why a check has no report.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CheckError {
    /// An engine has refused the scenario. Contains the engine's error message.
    #[error("{0}")]
    InvalidScenario(String),
    #[error(transparent)]
    NoThread(#[from] NoThread),
}

impl CheckError {
    /// Returns the error for a scenario that an engine has refused.
    pub(super) fn refused(reason: impl Into<String>) -> CheckError {
        CheckError::InvalidScenario(reason.into())
    }
}
