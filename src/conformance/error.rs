//! The errors of checking logs and generating tests.

use crate::scenario::InvalidScenario;
use crate::util::errors::converts_to_string;

/// Why a log cannot be checked or written, or tests cannot be generated.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConformanceError {
    /// A scenario is invalid, has connections, or does not match the other scenarios.
    #[error(transparent)]
    InvalidScenario(#[from] InvalidScenario),
    /// A log cannot be read or parsed, or does not use the model's vocabulary. The message has the
    /// file and the line.
    #[error("{0}")]
    InvalidLog(String),
    /// A run cannot be written as a log or a test, for example because a step cannot happen.
    #[error("{0}")]
    InvalidRun(String),
}

converts_to_string!(ConformanceError);
