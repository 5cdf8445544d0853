//! Makes a model from a list of scenarios.

use crate::catalog::{BugInfo, Engine, Model, Parameter, ScenarioInfo, ScenarioRequest};
use crate::protocol::{Protocol, Saved};
use crate::scenario::{InvariantKind, Scenario};

/// A model that consists of ready-made scenarios, without parameters or named bugs. Each scenario
/// is selected by its own name.
///
/// ```
/// # use splitbrain::{Saved, Scenario};
/// use splitbrain::catalog::{Catalog, Scenarios};
///
/// fn catalog<P: Saved>(small: Scenario<P>, large: Scenario<P>) -> Catalog {
///     Catalog::new().with(Scenarios::new("counter").explore(small).simulate(large))
/// }
/// ```
///
/// Build it once per program: [`Model`] needs static names, so their memory is never freed.
#[derive(Clone, Debug)]
pub struct Scenarios<P: Protocol> {
    name: &'static str,
    about: &'static str,
    entries: &'static [ScenarioInfo],
    reduced: &'static [&'static str],
    scenarios: Vec<Scenario<P>>,
}

impl<P: Protocol> Scenarios<P> {
    /// Returns a model without scenarios. `name` is its name on the command line.
    pub fn new(name: &'static str) -> Self {
        Scenarios { name, about: "", entries: &[], reduced: &[], scenarios: Vec::new() }
    }

    /// Sets the one-sentence description that `list` and `show` print.
    pub fn about(self, about: &'static str) -> Self {
        Scenarios { about, ..self }
    }

    /// Adds a scenario that `check` both explores and simulates. One with a temporal property is
    /// only explored, because no simulation of it can pass.
    ///
    /// # Panics
    /// If the model already has a scenario of that name. The same goes for the methods below.
    #[track_caller]
    pub fn check(self, scenario: Scenario<P>) -> Self {
        if scenario.has_invariant(InvariantKind::Temporal) {
            self.explore(scenario)
        } else {
            self.with(scenario, &[Engine::Explore, Engine::Simulate])
        }
    }

    /// Adds a scenario that `check` explores.
    #[track_caller]
    pub fn explore(self, scenario: Scenario<P>) -> Self {
        self.with(scenario, &[Engine::Explore])
    }

    /// Adds a scenario that `check` explores with a [reduced search](crate::explore#reduced-search).
    #[track_caller]
    pub fn explore_reduced(mut self, scenario: Scenario<P>) -> Self {
        let name: &'static str = scenario.name.clone().leak();
        self.reduced = [self.reduced, &[name]].concat().leak();
        self.explore(scenario)
    }

    /// Adds a scenario that only `check --deep` explores.
    #[track_caller]
    pub fn explore_deep(self, scenario: Scenario<P>) -> Self {
        self.with(scenario, &[Engine::ExploreDeep])
    }

    /// Adds a scenario that `check` simulates.
    #[track_caller]
    pub fn simulate(self, scenario: Scenario<P>) -> Self {
        self.with(scenario, &[Engine::Simulate])
    }

    #[track_caller]
    fn with(mut self, scenario: Scenario<P>, engines: &[Engine]) -> Self {
        let name: &'static str = scenario.name.clone().leak();
        assert!(
            self.entries.iter().all(|entry| entry.name != name),
            "`{}` has two scenarios called `{name}`; give each its own name",
            self.name
        );
        let entry = |&engine| ScenarioInfo { name, about: "", engine, settings: &[] };
        let entries = self.entries.iter().cloned().chain(engines.iter().map(entry));
        self.entries = Vec::leak(entries.collect());
        self.scenarios.push(scenario);
        self
    }
}

impl<P: Saved> Model for Scenarios<P> {
    type Protocol = P;

    fn name(&self) -> &'static str {
        self.name
    }
    fn about(&self) -> &'static str {
        self.about
    }
    fn source(&self) -> &'static str {
        ""
    }
    fn not_modelled(&self) -> &'static [&'static str] {
        &[]
    }
    fn parameters(&self) -> &'static [Parameter] {
        &[]
    }
    fn scenarios(&self) -> &'static [ScenarioInfo] {
        self.entries
    }
    fn reduced_scenarios(&self) -> &'static [&'static str] {
        self.reduced
    }
    fn bugs(&self) -> &'static [BugInfo] {
        &[]
    }
    fn build(&self, request: &ScenarioRequest<'_>) -> Result<Scenario<P>, String> {
        let scenario = self.scenarios.iter().find(|scenario| scenario.name == request.scenario);
        scenario.cloned().ok_or_else(|| format!("there is no scenario `{}`", request.scenario))
    }
}
