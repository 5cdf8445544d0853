//! Shorthands for running the engines on valid scenarios.

use std::fmt::Display;

use splitbrain::catalog::{AnyModel, Engine, Request, ScenarioInfo};
use splitbrain::engine::{NoObserver, Observer, Progress};
use splitbrain::explore::{Exploration, Found, Limits, explore};
use splitbrain::report::ExploreReport;
use splitbrain::simulate::{
    Campaign, CampaignState, FaultKinds, Simulation, SimulationConfig, simulate,
};
use splitbrain::{InvariantResult, Protocol, Scenario, Span, Verdict, violated};

/// Explores a scenario within `limits`.
pub fn run_search<P: Protocol>(scenario: &Scenario<P>, limits: &Limits) -> Exploration<P> {
    explore(scenario, limits, &mut NoObserver).expect("a valid scenario")
}

/// Explores a scenario, and continues after the first violation.
pub fn explore_all<P: Protocol>(scenario: &Scenario<P>) -> Exploration<P> {
    run_search(scenario, &Limits { all_invariants: true, ..Limits::default() })
}

/// Returns the results of the reference search and of the packed search, whose verdicts must agree.
pub fn explore_both<P: Protocol>(
    scenario: &Scenario<P>,
    limits: &Limits,
) -> (Exploration<P>, Exploration<P>) {
    let plain = run_search(scenario, &Limits { reference: true, ..limits.clone() });
    let packed = run_search(scenario, limits);
    assert!(packed.searched.packed, "{:?}", packed.searched);
    assert_eq!(packed.verdict, plain.verdict);
    (plain, packed)
}

/// Returns the invariant and the length of each violation.
pub fn violations<P: Protocol>(found: &[Found<P>]) -> Vec<(&str, usize)> {
    found.iter().map(|found| (&*found.invariant, found.trace.len())).collect()
}

/// Simulates the runs of `campaign`.
pub fn run_campaign<P: Protocol>(scenario: &Scenario<P>, campaign: &Campaign) -> Simulation<P> {
    simulate(scenario, campaign, &mut NoObserver).expect("a valid scenario")
}

/// Simulates the first `runs` runs of seed 1.
pub fn simulate_runs<P: Protocol>(scenario: &Scenario<P>, runs: u64) -> Simulation<P> {
    run_campaign(scenario, &Campaign::new(runs, 1))
}

/// Configures runs with phases of the given lengths, no faults, and each input at most once.
pub fn without_faults<P: Protocol>(first_phase: Span, second_phase: Span) -> SimulationConfig<P> {
    let config = SimulationConfig::default().fault_kinds(FaultKinds::NONE);
    config.repeats(false).lasts(first_phase, second_phase)
}

/// Asserts that a verdict has the JSON tag `kind`, and pins its text.
#[track_caller]
pub fn assert_verdict(verdict: &Verdict, kind: &str) {
    assert_eq!(serde_json::json!(verdict)["verdict"], kind, "{verdict}");
    crate::golden::pin(verdict);
}

/// Requests a scenario of a model, with its default parameters.
pub fn request(scenario: &str, bug: Option<&str>) -> Request {
    Request { scenario: scenario.to_string(), bug: bug.map(str::to_string), ..Request::default() }
}

/// Returns whether a scenario is a wide one. These take seconds, so `thorough/models/wide.rs` explores
/// them once, and the tests that compare searches leave them out.
pub fn is_wide(model: &dyn AnyModel, info: &ScenarioInfo) -> bool {
    info.name.starts_with("wide")
        || info.engine == Engine::Explore && model.reduced_scenarios().contains(&info.name)
}

/// Returns a model's scenarios for `engine`, except the wide ones.
pub fn narrow_scenarios(
    model: &dyn AnyModel,
    engine: Engine,
) -> impl Iterator<Item = &'static ScenarioInfo> {
    model.scenarios().iter().filter(move |info| info.engine == engine && !is_wide(model, info))
}

/// Explores a scenario of a model.
pub fn explore_model(model: &dyn AnyModel, request: &Request, limits: &Limits) -> ExploreReport {
    model.explore(request, limits, &mut NoObserver).expect("it is listed")
}

/// Returns a violation with `reason` unless `holds` is true.
pub fn require(holds: bool, reason: impl Display) -> InvariantResult {
    if holds { Ok(()) } else { violated(reason.to_string()) }
}

/// An observer that keeps the latest state of a campaign.
#[derive(Default)]
pub struct Saver(Option<CampaignState>);

impl Saver {
    /// Returns the state, which must have been saved.
    pub fn state(&self) -> CampaignState {
        self.0.clone().expect("the campaign was saved")
    }
}

impl Observer for Saver {
    fn look(&mut self, _: &Progress<'_>) -> Option<String> {
        None
    }

    fn keep(&mut self, state: &dyn Fn() -> CampaignState, _: bool) {
        self.0 = Some(state());
    }
}

/// An observer that stops a search once it has this many states.
pub struct StateLimit(pub usize);

impl Observer for StateLimit {
    fn look(&mut self, progress: &Progress<'_>) -> Option<String> {
        let is_full = matches!(progress, Progress::Exploring { states, .. } if *states >= self.0);
        is_full.then(|| "out of memory".to_string())
    }
}

/// Returns the scenario with a change to its public fields.
pub fn edited<P: Protocol>(
    mut scenario: Scenario<P>,
    edit: impl FnOnce(&mut Scenario<P>),
) -> Scenario<P> {
    edit(&mut scenario);
    scenario
}

/// Returns the scenario with a change to the scripts of its clients.
pub fn with_scripts<P: Protocol>(
    scenario: Scenario<P>,
    edit: impl FnOnce(&mut Vec<Vec<(splitbrain::To, P::Input)>>),
) -> Scenario<P> {
    let mut scripts = splitbrain::internal::client_scripts(&scenario);
    edit(&mut scripts);
    scripts.into_iter().fold(scenario.without_clients(), Scenario::client)
}
