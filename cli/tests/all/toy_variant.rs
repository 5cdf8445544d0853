//! Variants of the toy model.

use splitbrain::Scenario;
use splitbrain::catalog::{BugInfo, Model, Parameter, ScenarioInfo, ScenarioRequest};

use super::model::{Lock, LockModel};

/// A model with the toy's list of scenarios and no known bugs.
pub struct ToyVariant {
    pub name: &'static str,
    pub parameters: &'static [Parameter],
    pub build: fn(&ScenarioRequest<'_>) -> Result<Scenario<Lock>, String>,
}

impl Model for ToyVariant {
    type Protocol = Lock;

    fn name(&self) -> &'static str {
        self.name
    }
    fn about(&self) -> &'static str {
        LockModel.about()
    }
    fn source(&self) -> &'static str {
        LockModel.source()
    }
    fn not_modelled(&self) -> &'static [&'static str] {
        &[]
    }
    fn parameters(&self) -> &'static [Parameter] {
        self.parameters
    }
    fn scenarios(&self) -> &'static [ScenarioInfo] {
        LockModel.scenarios()
    }
    fn bugs(&self) -> &'static [BugInfo] {
        &[]
    }
    fn build(&self, request: &ScenarioRequest<'_>) -> Result<Scenario<Lock>, String> {
        (self.build)(request)
    }
}
