//! The errors that keep a campaign from running.

use crate::scenario::InvalidScenario;
use crate::util::errors::converts_to_string;

/// Why a campaign cannot run.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SimulateError {
    /// The scenario is invalid, or its prefix cannot happen.
    #[error(transparent)]
    InvalidScenario(#[from] InvalidScenario),
    /// The campaign's plan or preset does not suit the scenario, or the kind of run.
    #[error(transparent)]
    UnsuitablePlans(#[from] UnsuitablePlans),
    /// The campaign selects a property that the scenario does not have.
    #[error("{0}")]
    UnknownProperty(String),
    /// The saved state from which the campaign continues belongs to another campaign or model.
    #[error("{0}")]
    CannotResume(String),
}

converts_to_string!(SimulateError);

/// A plan or a preset does not suit a scenario.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct UnsuitablePlans(pub(crate) String);

converts_to_string!(UnsuitablePlans);
