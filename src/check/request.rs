//! The settings of a check. Tests, the command line and `check-raft` convert their options to them.
//! `explore` and `simulate` are presets.

use crate::check::WarningRequest;
use crate::check::costs::Costs;
use crate::counterexample::finish::Given;
use crate::explore::{ExploreOptions, Limits};
use crate::scenario::DETERMINISTIC;
use crate::scenario::audit::KnownViolation;
use crate::scenario::failure::needs::{CheckBudget, SimulationSetting};
use crate::shrink::Effort;
use crate::simulate::campaign::Extras;
use crate::simulate::{Campaign, Sampler};
use crate::system::untyped::AnyScenario;

/// How `check` checks a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Engine {
    /// By exploration, which takes seconds.
    Explore,
    /// By exploration, which takes minutes, and only with `check --deep`.
    ExploreDeep,
    /// By simulation.
    Simulate,
}

/// One engine with settings of its own. It runs to its end, without a budget.
#[derive(Clone, Debug)]
pub(super) enum Preset {
    Search(ExploreOptions),
    Simulation { campaign: Campaign, sampler: Sampler, extras: Extras<'static> },
}

/// What to check, and for how long. The default is that of [`Scenario::check`](crate::Scenario::check).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CheckRequest {
    /// The engine of `explore` or `simulate`. With `None`, the engines take turns within the budget.
    pub(super) preset: Option<Preset>,
    /// The engine that a model's table names for the scenario. The verdict is then that engine's
    /// alone, and a search continues beyond the budget. With `None`, one verdict covers all engines.
    pub(crate) engine: Option<Engine>,
    /// The invariant that an enabled bug violates. No other one ends the check.
    pub(crate) only: Option<String>,
    /// The number of states at which a declared search gives up, whatever the budget.
    pub(super) states: Option<usize>,
    /// Whether to add searches that only improve the suggested bounds.
    pub(super) improves_advice: bool,
    /// Whether the scenario is a variant that a short check or the check of a fix has made.
    pub(super) is_variant: bool,
    /// Whether a search that nears its end may exceed its budget.
    pub(super) finishes_searches: bool,
    /// The violations that a simulation continues past. In a default check, the protocol has them too.
    pub(crate) known: Vec<KnownViolation>,
    /// The effort of shrinking a failed run. With `None`, it is reported as it was found.
    pub(crate) shrinking: Option<Effort>,
    /// Whether to finish and render every violation, as the plain data of a command needs.
    pub(super) renders_all: bool,
    /// The budget, as a multiple of the default.
    pub budget: f64,
    /// The number of threads. A test replaces 0 with all cores.
    pub threads: usize,
    /// The memory limit of a search, in bytes.
    pub memory: Option<usize>,
    /// Whether a search frees its memory while other scenarios have their turns. It then starts again.
    pub saves_memory: bool,
    /// Whether to reduce every search that qualifies, or only those that the model asks for.
    pub reduce: bool,
    /// Whether to simulate.
    pub simulates: bool,
    /// The seed of the simulation.
    pub seed: u64,
    /// The number of runs of a simulation that must hold by itself. With `None`, runs are sampled
    /// within the budget.
    pub runs: Option<u64>,
    /// Whether simulated clients repeat their scripts. With `None`, the scenario decides.
    pub repeats: Option<bool>,
    /// Whether to include a model's large scenarios.
    pub deep: bool,
    /// Whether to finish a model's other scenarios after a violation.
    pub keep_going: bool,
    /// Which warnings to look for after a pass.
    pub warnings: WarningRequest,
}

impl Default for CheckRequest {
    fn default() -> Self {
        CheckRequest {
            preset: None,
            engine: None,
            only: None,
            states: None,
            improves_advice: true,
            is_variant: false,
            finishes_searches: true,
            known: Vec::new(),
            shrinking: Some(Effort::default()),
            renders_all: false,
            budget: 1.0,
            threads: 0,
            memory: None,
            saves_memory: false,
            reduce: true,
            simulates: true,
            seed: 1,
            runs: None,
            repeats: None,
            deep: false,
            keep_going: false,
            warnings: WarningRequest::default(),
        }
    }
}

impl CheckRequest {
    /// Returns the request of `explore`.
    pub(crate) fn search(options: ExploreOptions) -> CheckRequest {
        let only = options.limits().only.clone();
        CheckRequest { preset: Some(Preset::Search(options)), only, ..CheckRequest::default() }
    }

    /// Returns the request of `simulate`.
    pub(crate) fn simulation(
        campaign: Campaign,
        sampler: Sampler,
        extras: Extras<'static>,
    ) -> CheckRequest {
        let preset = Some(Preset::Simulation { campaign, sampler, extras });
        CheckRequest { preset, ..CheckRequest::default() }
    }

    /// Returns the request of a command, which shrinks failed runs if there is an `effort`.
    pub(crate) fn rendering_all(self, effort: Option<Effort>) -> CheckRequest {
        CheckRequest { renders_all: true, shrinking: effort, ..self }
    }

    pub(super) fn limits(&self) -> Limits {
        let CheckRequest { threads, memory: bytes, states, .. } = *self;
        Limits { threads, bytes, states, only: self.only.clone(), ..Limits::default() }
    }

    /// Returns the value of `SimulationConfig::repeats` with which a scenario is simulated.
    pub(super) fn repeats_in(&self, scenario: &AnyScenario) -> Option<bool> {
        let config = &scenario.simulation;
        let is_once =
            Costs::of(scenario).limits_repeats && self.runs.is_none() && config.progress.is_none();
        self.repeats.or(config.repeats).or(is_once.then_some(false))
    }

    /// Returns what the request says about simulation, for the counterexample of a search.
    pub(crate) fn simulation_setting(&self) -> SimulationSetting {
        match self.repeats {
            _ if !self.simulates => SimulationSetting::Off,
            Some(true) => SimulationSetting::InputsRepeat,
            Some(false) => SimulationSetting::InputsOnce,
            None => SimulationSetting::AsDeclared,
        }
    }

    /// Returns a scenario with what the files of its violations record of this request.
    pub(crate) fn given<'a>(&self, scenario: &'a AnyScenario) -> Given<'a> {
        let mut given = Given {
            simulation: self.simulation_setting(),
            known: scenario.protocol.set_aside(),
            ..Given::new(scenario)
        };
        if self.engine.is_none() {
            given.budget = (self.budget > 1.0).then(|| CheckBudget::new(self.budget));
            given.runs = self.campaign().map(|campaign| campaign.runs);
        }
        given
    }

    /// Returns the simulation that must hold by itself, if there is one.
    pub fn campaign(&self) -> Option<Campaign> {
        let campaign = Campaign::new(self.runs.filter(|_| self.simulates)?, self.seed);
        let twice = self.only.as_deref() == Some(DETERMINISTIC);
        Some(Campaign { threads: self.threads, twice, only: self.only.clone(), ..campaign })
    }
}
