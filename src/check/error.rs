//! The errors that keep a check from running.

use crate::explore::paused::NoThread;

/// Why a check has no report.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CheckError {
    /// An engine has refused the scenario. Holds the message of its public function.
    #[error("{0}")]
    InvalidScenario(String),
    #[error(transparent)]
    NoThread(#[from] NoThread),
}
