//! The settings of a check. Tests, the command line and `check-raft` convert their options to them.

use crate::catalog::Engine;
use crate::check::WarningRequest;
use crate::check::costs::Costs;
use crate::counterexample::finish::Given;
use crate::explore::Limits;
use crate::scenario::DETERMINISTIC;
use crate::scenario::failure::needs::{CheckBudget, SimulationSetting};
use crate::simulate::Campaign;
use crate::system::untyped::AnyScenario;

/// What to check, and for how long. The default is that of [`Scenario::check`](crate::Scenario::check).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CheckRequest {
    /// The engine that a model's table names for the scenario. The verdict is then that engine's
    /// alone, and a search continues beyond the budget. With `None`, one verdict covers all engines.
    pub(crate) engine: Option<Engine>,
    /// The invariant that an enabled bug violates. No other one ends the check.
    pub(super) only: Option<String>,
    /// The number of states at which a declared search gives up, whatever the budget.
    pub(super) states: Option<usize>,
    /// Whether to add searches that only improve the suggested bounds.
    pub(super) improves_advice: bool,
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
            engine: None,
            only: None,
            states: None,
            improves_advice: true,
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
    pub(super) fn simulation_setting(&self) -> SimulationSetting {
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
