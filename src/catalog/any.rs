//! A type-erased interface to models, and the catalog that lists them by name.

use std::collections::BTreeMap;

use crate::catalog::operations::{build_requested, restore, trace_to_goal};
use crate::catalog::{
    BugInfo, Engine, Equivalent, ListParameter, Model, Parameter, RequestError, ScenarioInfo,
    ScenarioRequest, find, operations, quoted,
};
use crate::check::fix::FixEffort;
use crate::counterexample::{FileError, Header, parse};
use crate::explain::{RenderedTrace, Timeline, render};
use crate::explore::{ExploreOptions, Limits};
use crate::observer::{NoObserver, Observer};
use crate::play::Highlights;
use crate::report::{
    Assumption, ExploreReport, Facts, ReplayReport, ShrinkReport, SimulateReport, SystemReport,
};
use crate::scenario::verdict::Omission;
use crate::shrink::Effort;
use crate::simulate::plan::injectable::not_injected;
use crate::simulate::{Campaign, PacedRuns, Plan, PlanError, Plans, Sampler, plan_under};
use crate::system::untyped::{AnyScenario, Codec, TypedCodec};

/// A request for one scenario of a model. Anything that is not given has its default.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Request {
    /// The scenario's name.
    pub scenario: String,
    /// The name of the bug to enable, if any.
    pub bug: Option<String>,
    /// The parameters to override.
    pub parameters: BTreeMap<String, u64>,
    /// The depth bound for exploration. `None` keeps the scenario's.
    pub depth: Option<u32>,
}

/// An error from an operation on a model.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A name or a value does not match the catalog.
    #[error(transparent)]
    Misfit(#[from] RequestError),
    /// A file cannot be read, written or parsed.
    #[error(transparent)]
    File(#[from] FileError),
    /// The scenario is invalid.
    #[error("the scenario makes no sense: {0}")]
    Scenario(String),
    /// A fault plan cannot be parsed, or does not match the scenario.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// A trace cannot be shrunk.
    #[error("there is nothing to shrink: {0}; `splitbrain replay` says what became of the trace")]
    NothingToShrink(String),
}

impl Error {
    /// Returns the error for a scenario that an engine has refused.
    pub(super) fn refused(reason: impl Into<String>) -> Error {
        Error::Scenario(reason.into())
    }
}

/// A model with its protocol type erased. To implement it, implement [`Model`].
pub trait AnyModel: Send + Sync {
    /// Returns the model's name on the command line.
    fn name(&self) -> &'static str;
    /// Returns a one-sentence description.
    fn about(&self) -> &'static str;
    /// Returns the paper that the model follows.
    fn source(&self) -> &'static str;
    /// Returns what the model leaves out, one sentence each.
    fn not_modelled(&self) -> &'static [&'static str];
    /// Returns the source file whose module comment describes the protocol, or an empty string.
    fn prose(&self) -> &'static str;
    /// Returns the scenario and the goal for the diagram on the model's page, if it names any.
    fn picture(&self) -> Option<(&'static str, &'static str)>;
    /// Returns the fields that diagrams highlight.
    fn highlights(&self) -> Highlights;
    /// Returns the parameters from which scenarios are built.
    fn parameters(&self) -> &'static [Parameter];
    /// Returns the parameters that are lists.
    #[doc(hidden)]
    fn list_parameters(&self) -> &'static [ListParameter];
    /// Returns the scenarios.
    fn scenarios(&self) -> &'static [ScenarioInfo];
    /// Returns the names of the scenarios that get a [reduced search](crate::explore#reduced-search)
    /// by default.
    fn reduced_scenarios(&self) -> &'static [&'static str];
    /// See [`Model::played`].
    fn played(&self) -> Option<(&'static str, &'static [(&'static str, u64)])>;
    /// Returns the known bugs that can be enabled.
    fn bugs(&self) -> &'static [BugInfo];
    /// Returns the bugs that simulation does not find in reasonable time, each with the reason.
    fn only_explored(&self) -> &'static [(&'static str, &'static str)];
    /// Returns the variations that look like bugs but are equivalent to the protocol.
    fn equivalents(&self) -> &'static [Equivalent];
    /// Returns `self`, so that the provided methods can call code that is compiled only once.
    #[doc(hidden)]
    fn itself(&self) -> &dyn AnyModel;
    /// Builds the requested scenario with its types erased.
    #[doc(hidden)]
    fn system(&self, _: &ScenarioRequest<'_>) -> Result<AnyScenario, String>;
    /// Returns the serializer of the protocol's values.
    #[doc(hidden)]
    fn codec(&self) -> Box<dyn Codec>;

    /// Describes the invariants, goals and bounds of the requested scenario.
    ///
    /// # Errors
    /// The request does not match the model.
    fn describe(&self, request: &Request) -> Result<SystemReport, Error> {
        Ok(SystemReport::of(&build_requested(self.itself(), request)?))
    }

    /// Explores a scenario. Counterexamples are shortest as found, unless the search started after
    /// a prefix or an outline, or the model asks for a reduced one; then they are shrunk.
    ///
    /// # Errors
    /// The request does not match the model, or the scenario is invalid.
    fn explore(
        &self,
        request: &Request,
        limits: &Limits,
        observer: &mut dyn Observer,
    ) -> Result<ExploreReport, Error> {
        let reduce = self.reduced_scenarios().contains(&request.scenario.as_str());
        self.explore_using(request, &ExploreOptions::from(limits.clone()).reduce(reduce), observer)
    }

    /// Like [`explore`](AnyModel::explore), but the options decide whether the search is reduced.
    ///
    /// # Errors
    /// The same as [`explore`](AnyModel::explore).
    fn explore_using(
        &self,
        request: &Request,
        options: &ExploreOptions,
        observer: &mut dyn Observer,
    ) -> Result<ExploreReport, Error> {
        operations::explore(self.itself(), request, options, observer)
    }

    /// Simulates a scenario, and shrinks the first failed run if an effort is given.
    ///
    /// # Errors
    /// The request does not match the model, or the scenario is invalid.
    fn simulate(
        &self,
        request: &Request,
        campaign: &Campaign,
        effort: Option<Effort>,
        observer: &mut dyn Observer,
    ) -> Result<SimulateReport, Error> {
        Ok(self.simulate_with(request, campaign, Sampler::Both, effort, observer)?.0)
    }

    /// Like [`simulate`](AnyModel::simulate), but makes only the kinds of run that `sampler`
    /// selects, and also returns the count of paced runs and the typed facts.
    ///
    /// # Errors
    /// The same as [`simulate`](AnyModel::simulate).
    fn simulate_with(
        &self,
        request: &Request,
        campaign: &Campaign,
        sampler: Sampler,
        effort: Option<Effort>,
        observer: &mut dyn Observer,
    ) -> Result<(SimulateReport, PacedRuns, Facts), Error> {
        operations::simulate(self.itself(), request, campaign, sampler, effort, observer)
    }

    /// Returns the bounds and assumptions of a check by `engine`.
    ///
    /// # Errors
    /// The same as [`describe`](AnyModel::describe).
    fn bounds(&self, request: &Request, engine: Engine) -> Result<Vec<Assumption>, Error> {
        let scenario = build_requested(self.itself(), request)?;
        Ok(match engine {
            Engine::Explore | Engine::ExploreDeep => scenario.exploration_bounds(),
            Engine::Simulate => scenario.simulation_bounds(),
        })
    }

    /// Returns the names that the scenario gives to its first nodes.
    #[doc(hidden)]
    fn node_names(&self, request: &Request) -> Vec<&'static str> {
        build_requested(self.itself(), request).map(|scenario| scenario.names).unwrap_or_default()
    }

    /// Returns the requested scenario, with the full name of its protocol's type of timers.
    #[doc(hidden)]
    fn erased(&self, request: &Request) -> Option<(AnyScenario, &'static str)>;

    /// Returns the omission that a simulation will report if no run can inject a requested fault.
    #[doc(hidden)]
    fn omitted_fault(&self, request: &Request, plans: &Plans) -> Option<Omission> {
        let scenario = build_requested(self.itself(), request).ok()?;
        scenario.check_settings().ok()?;
        not_injected(&scenario, plans)
    }

    /// Reports the saved results of a campaign ([`Campaign::from`]) that cannot resume, for the
    /// reason `reason`. No run is made. A failure has a counterexample if its saved steps still fail,
    /// which is shrunk if there is an `effort`.
    ///
    /// # Errors
    /// The request does not match the model, or the saved results are inconsistent.
    fn report_saved(
        &self,
        request: &Request,
        campaign: &Campaign,
        reason: &str,
        effort: Option<Effort>,
        observer: &mut dyn Observer,
    ) -> Result<(SimulateReport, PacedRuns, Facts), Error> {
        operations::report_saved(self.itself(), request, campaign, reason, effort, observer)
    }

    /// Returns the fault plan of run number `run` for `seed`.
    ///
    /// # Errors
    /// The request does not match the model, or a given plan does not match the scenario.
    fn plan(&self, request: &Request, plans: &Plans, seed: u64, run: u64) -> Result<Plan, Error> {
        let scenario = build_requested(self.itself(), request)?;
        plan_under(&scenario, plans, seed, run).map_err(Error::refused)
    }

    /// Parses a fault plan in TOML.
    ///
    /// # Errors
    /// The request does not match the model, or the text is not a valid plan for the scenario.
    fn read_plan(&self, request: &Request, text: &str) -> Result<Plan, Error> {
        Ok(Plan::from_toml_for(text, &build_requested(self.itself(), request)?)?)
    }

    /// Replays a saved counterexample, optionally with its bug disabled. `file_name` names the file in
    /// errors.
    ///
    /// # Errors
    /// The text is not a valid counterexample of this model.
    fn replay(
        &self,
        text: &str,
        file_name: &str,
        without_bug: bool,
    ) -> Result<ReplayReport, Error> {
        let effort = &FixEffort::QUICK;
        Ok(self
            .itself()
            .recheck_in_detail(text, file_name, without_bug, effort, &mut NoObserver)?
            .0)
    }

    /// Shrinks a saved counterexample.
    ///
    /// # Errors
    /// The text is not a valid counterexample of this model, or its trace violates nothing.
    fn shrink(
        &self,
        text: &str,
        file_name: &str,
        effort: Effort,
        observer: &mut dyn Observer,
    ) -> Result<ShrinkReport, Error> {
        operations::shrink(self.itself(), text, file_name, effort, observer)
    }

    /// Parses a saved counterexample and serializes it again. An unedited file gives the same
    /// bytes.
    ///
    /// # Errors
    /// The text is not a valid counterexample of this model.
    fn reserialize(&self, text: &str, file_name: &str) -> Result<String, Error> {
        Ok(parse(text, file_name, &*self.itself().codec())?.text()?)
    }

    /// Renders the trace of a saved counterexample.
    ///
    /// # Errors
    /// The text is not a valid counterexample of this model.
    fn render(&self, text: &str, file_name: &str) -> Result<RenderedTrace, Error> {
        let (file, scenario) = restore(self.itself(), text, file_name)?;
        Ok(file.render(&scenario))
    }

    /// Returns the timeline of a saved counterexample, if the model runs real programs.
    ///
    /// # Errors
    /// The text is not a valid counterexample of this model.
    fn timeline(&self, text: &str, file_name: &str) -> Result<Option<Timeline>, Error> {
        let (file, scenario) = restore(self.itself(), text, file_name)?;
        Ok(file.timeline(&scenario))
    }

    /// Finds and renders a shortest trace that reaches `goal`.
    ///
    /// # Errors
    /// The request does not match the model, the scenario is invalid, or the goal is not reachable
    /// within its bounds.
    fn reach(
        &self,
        request: &Request,
        goal: &str,
        limits: &Limits,
        observer: &mut dyn Observer,
    ) -> Result<RenderedTrace, Error> {
        let (scenario, run) = trace_to_goal(self.itself(), request, goal, limits, observer)?;
        Ok(render(&scenario, &run, None))
    }

    /// Checks a scenario with Stateright, and returns its numbers of unique states and transitions,
    /// and whether every invariant holds.
    ///
    /// # Errors
    /// The request does not match the model, or the scenario is invalid.
    #[cfg(feature = "stateright")]
    fn oracle(&self, request: &Request) -> Result<(usize, usize, bool), Error> {
        operations::oracle(self.itself(), request)
    }

    /// Serves Stateright's web Explorer for a scenario, until the server stops.
    ///
    /// # Errors
    /// The request does not match the model, or the scenario is invalid.
    #[cfg(feature = "stateright")]
    fn serve(&self, request: &Request, address: std::net::SocketAddr) -> Result<(), Error> {
        operations::serve(self.itself(), request, address)
    }
}

impl<M: Model> AnyModel for M {
    fn reduced_scenarios(&self) -> &'static [&'static str] {
        Model::reduced_scenarios(self)
    }
    fn played(&self) -> Option<(&'static str, &'static [(&'static str, u64)])> {
        Model::played(self)
    }
    fn erased(&self, request: &Request) -> Option<(AnyScenario, &'static str)> {
        let timer_type = std::any::type_name::<<M::Protocol as crate::Protocol>::Timer>();
        Some((build_requested(self, request).ok()?, timer_type))
    }
    fn name(&self) -> &'static str {
        Model::name(self)
    }
    fn about(&self) -> &'static str {
        Model::about(self)
    }
    fn source(&self) -> &'static str {
        Model::source(self)
    }
    fn not_modelled(&self) -> &'static [&'static str] {
        Model::not_modelled(self)
    }
    fn prose(&self) -> &'static str {
        Model::prose(self)
    }
    fn picture(&self) -> Option<(&'static str, &'static str)> {
        Model::picture(self)
    }
    fn highlights(&self) -> Highlights {
        Model::highlights(self)
    }
    fn parameters(&self) -> &'static [Parameter] {
        Model::parameters(self)
    }
    fn list_parameters(&self) -> &'static [ListParameter] {
        Model::list_parameters(self)
    }
    fn scenarios(&self) -> &'static [ScenarioInfo] {
        Model::scenarios(self)
    }
    fn bugs(&self) -> &'static [BugInfo] {
        Model::bugs(self)
    }
    fn only_explored(&self) -> &'static [(&'static str, &'static str)] {
        Model::only_explored(self)
    }
    fn equivalents(&self) -> &'static [Equivalent] {
        Model::equivalents(self)
    }
    fn itself(&self) -> &dyn AnyModel {
        self
    }
    fn system(&self, request: &ScenarioRequest<'_>) -> Result<AnyScenario, String> {
        Ok(self.build(request)?.erased_saved_via(self.adapter()))
    }
    fn codec(&self) -> Box<dyn Codec> {
        Box::new(TypedCodec(self.adapter()))
    }
}

/// A list of models, looked up by name.
#[derive(Default)]
pub struct Catalog {
    models: Vec<Box<dyn AnyModel>>,
    /// Models that this build omits, each with the command that builds a program that has it.
    left_out: Vec<(&'static str, &'static str)>,
}

impl Catalog {
    /// Returns an empty catalog.
    pub fn new() -> Catalog {
        Catalog::default()
    }

    /// Adds a model.
    ///
    /// # Panics
    /// If the catalog already has a model of that name, or one of the model's bugs names a scenario
    /// that does not exist.
    pub fn with(mut self, model: impl AnyModel + 'static) -> Catalog {
        let name = model.name();
        assert!(self.models.iter().all(|other| other.name() != name), "two models `{name}`");
        for bug in model.bugs() {
            for (scenario, _) in [bug.explored, bug.simulated] {
                let known = model.scenarios().iter().any(|info| info.name == scenario);
                assert!(known, "bug `{}` of `{name}` names no scenario: {scenario}", bug.name);
            }
        }
        self.models.push(Box::new(model));
        self
    }

    /// Declares models that this build omits. Asking for one gives an error that suggests
    /// `command`.
    pub fn without(mut self, names: &[&'static str], command: &'static str) -> Catalog {
        self.left_out.extend(names.iter().map(|name| (*name, command)));
        self
    }

    /// Returns a message on how to get the model `name`, if this build omits it.
    pub fn left_out(&self, name: &str) -> Option<String> {
        let (_, command) = self.left_out.iter().find(|(model, _)| *model == name)?;
        Some(format!("this program was built without `{name}`; `{command}` builds one with it"))
    }

    /// Returns the models in the order in which they were added.
    pub fn models(&self) -> impl Iterator<Item = &dyn AnyModel> {
        self.models.iter().map(|model| &**model)
    }

    /// Returns the model called `name`.
    ///
    /// # Errors
    /// There is no such model. The message lists those that exist.
    pub fn model(&self, name: &str) -> Result<&dyn AnyModel, RequestError> {
        if name.ends_with(".rs") {
            return Err(RequestError(format!(
                "`{name}` is Rust source, which this program does not load. To check a model of your \
                 own, call `scenario.check().assert_holds()` in a test and run `cargo test`, or \
                 build a command line for it with `splitbrain_cli::run_scenarios`"
            )));
        }
        let found = find(&self.models, name, |model| model.name(), "model", "the catalog".into());
        found
            .map(|model| &**model)
            .map_err(|unknown| self.left_out(name).map_or(unknown, RequestError))
    }

    /// Returns the model that a counterexample file belongs to.
    ///
    /// # Errors
    /// The text is not a counterexample, or its model is not in the catalog.
    pub fn model_of(&self, text: &str, file_name: &str) -> Result<&dyn AnyModel, FileError> {
        let header = Header::parse(text, file_name)?;
        self.model(&header.model).map_err(|_| {
            let unknown = format!(
                "this program has no model `{}`; if a test has saved the file, open the .html or \
                 .txt file beside it, or build a command line for your scenarios with \
                 `splitbrain_cli::run_scenarios`",
                header.model
            );
            let reason = self.left_out(&header.model).unwrap_or(unknown);
            FileError::Unknown { place: file_name.to_string(), why: reason }
        })
    }
}

impl dyn AnyModel + '_ {
    /// Returns the bug called `name`.
    ///
    /// # Errors
    /// There is no such bug. The message lists those that exist.
    pub fn bug(&self, name: &str) -> Result<&'static BugInfo, RequestError> {
        find(self.bugs(), name, |bug| bug.name, "bug", quoted(self.name()))
    }

    /// Returns why simulation does not find `bug` in reasonable time, if that is the case.
    pub fn why_only_explored(&self, bug: &str) -> Option<&'static str> {
        self.only_explored().iter().find(|(name, _)| *name == bug).map(|(_, reason)| *reason)
    }

    /// Returns the scenario called `name`.
    ///
    /// # Errors
    /// There is no such scenario. The message lists those that exist.
    pub fn scenario(&self, name: &str) -> Result<&'static ScenarioInfo, RequestError> {
        find(self.scenarios(), name, |info| info.name, "scenario", quoted(self.name()))
    }

    /// Returns the first scenario that is meant for `engine`.
    ///
    /// # Errors
    /// There is none.
    pub fn first_for(&self, engine: Engine) -> Result<&'static ScenarioInfo, RequestError> {
        let found = self.scenarios().iter().find(|info| info.engine == engine);
        found.ok_or_else(|| {
            RequestError(format!("`{}` has no scenario for that engine: name one", self.name()))
        })
    }
}
