//! The errors of searching for a path and of saving a page.

use serde::Serialize;

use crate::counterexample::FileError;
use crate::simulate::PlanError;
use crate::util::errors::converts_to_string;

/// [`Play::find`](super::Play::find) has found no path. The message says why, such as the bounds
/// within which it has searched.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, thiserror::Error)]
#[error("{sentence}{}", listed(bounds))]
pub struct NoPath {
    pub(super) sentence: String,
    /// The bounds of the search.
    pub(super) bounds: Vec<String>,
    pub(super) obstacle: Option<Obstacle>,
}

/// Another failure, which has ended a search.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub(super) struct Obstacle {
    pub(super) name: String,
    /// The codes of its path.
    pub(super) way: Vec<String>,
}

impl NoPath {
    /// Returns the error of a search that could not start.
    pub(super) fn because(reason: String) -> NoPath {
        let sentence = format!("The search cannot start: {reason}.");
        NoPath { sentence, bounds: Vec::new(), obstacle: None }
    }
}

fn listed(bounds: &[String]) -> String {
    if bounds.is_empty() { String::new() } else { format!("\nBounds: {}", bounds.join(" · ")) }
}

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
