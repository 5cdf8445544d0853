//! The errors that keep shrinking from starting.

use crate::util::errors::converts_to_string;

/// Why there is no failure to shrink. Each variant contains the message.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ShrinkError {
    /// The trace or the run does not violate the property, or a step of the trace cannot happen.
    #[error("{0}")]
    NotReproduced(String),
    /// The observer has interrupted the first replay.
    #[error("{0}")]
    Interrupted(String),
}

converts_to_string!(ShrinkError);
