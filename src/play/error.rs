//! The errors of searching for a path and of saving a page.

use crate::counterexample::FileError;
use crate::simulate::PlanError;
use crate::util::errors::converts_to_string;

/// [`Play::find`](super::Play::find) has found no path. The message says why, such as the bounds
/// within which it has searched.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct NoPath(pub(crate) String);

converts_to_string!(NoPath);

/// Why the page of a simulated run was not saved.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SaveError {
    /// The plan does not suit the scenario.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// The run cannot be shown, for example because its nodes are not those of a model.
    #[error("{0}")]
    NotPlayable(String),
    /// The file cannot be written.
    #[error(transparent)]
    File(#[from] FileError),
}

converts_to_string!(SaveError);
