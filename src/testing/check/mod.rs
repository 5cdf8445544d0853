//! [`Scenario::check`]: the engines take turns until one has the answer.
//!
//! - `searches` and `sampling` run the engines, and `turn` stops them.
//! - `drivers` finds what keeps a search from ending, and `advice` tries bounds on that.
//! - `summary` says what was proved and what was sampled.

mod advice;
mod drivers;
mod options;
mod sampling;
mod searches;
mod summary;
mod turn;

use std::any::type_name;
use std::time::Duration;

use crate::observer::Observer;
use crate::protocol::{Protocol, Saved};
use crate::scenario::Scenario;
use crate::system::untyped::AnyScenario;
use crate::testing::Checked;
use crate::testing::checked::use_this_machine;
use crate::testing::progress::TestObserver;

use advice::Trials;
use drivers::{Diagnosis, diagnose};
pub use options::CheckOptions;
use sampling::Sampling;
use searches::Search;

/// What runs in a turn.
#[derive(Clone, Copy)]
enum Engine {
    Searches,
    Simulation,
}

// Shares of the budget are in thousandths.

/// The shares of the shallow search and the short simulation with which every check begins.
const OPENING: (u64, u64) = (4, 10);
/// The turns after that.
const TURNS: [(Engine, u64); 6] = [
    (Engine::Searches, 6),
    (Engine::Simulation, 50),
    (Engine::Searches, 24),
    (Engine::Simulation, 80),
    (Engine::Searches, 80),
    (Engine::Simulation, 150),
];
/// The share of the last turn. It is the largest, because a search repeats its earlier turns.
const LAST_TURN: u64 = 500;
/// The share of one trial of bounds.
const TRIAL: u64 = 70;

/// The most seeds that a turn simulates.
const MAX_SEEDS: u64 = 1_000;

/// How much more a step costs if it runs a program.
const PROGRAM_COST: u64 = 100;

/// # The default check
impl<P: Saved> Scenario<P> {
    /// Checks the scenario with searches and simulations, which take turns. Start here: it needs no
    /// bounds, and its budget takes about half a minute.
    ///
    /// - It stops at the first **violation**. A simulated run may have more faults and timeouts than
    ///   the scenario's bounds allow a search, and the report then says so.
    /// - It **holds** only if every property was searched to the end, every requested fault could be
    ///   injected, and no simulated run was left undecided.
    /// - Otherwise it is **inconclusive**. It then says what was proved and what was only sampled,
    ///   what keeps growing, and which bounds let a trial search end.
    ///
    /// Clients send each scripted input once, unless the [simulation settings](Scenario::simulation)
    /// have retries, a progress goal, or `repeats(true)` without `fault_kinds`. A scenario with a
    /// [prefix](Scenario::after) is only searched.
    ///
    /// # Panics
    /// If the scenario is [invalid](Scenario::validate).
    #[track_caller]
    pub fn check(&self) -> Checked<P> {
        self.check_using(&CheckOptions::new())
    }

    /// Like [`check`](Scenario::check), with settings such as a larger budget.
    ///
    /// # Panics
    /// If the scenario is invalid.
    #[track_caller]
    pub fn check_using(&self, options: &CheckOptions) -> Checked<P> {
        let scenario = self.erased_saved();
        match Check::new(&scenario, options.clone()).run(type_name::<P::Timer>()) {
            Ok(checked) => checked.typed(self),
            Err(why) => panic!("{}", scenario.invalid(&why)),
        }
    }
}

/// A check in progress.
struct Check<'a> {
    scenario: &'a AnyScenario,
    options: CheckOptions,
    observer: TestObserver,
    searches: Vec<Search>,
    sampling: Sampling,
}

impl<'a> Check<'a> {
    fn new(scenario: &'a AnyScenario, mut options: CheckOptions) -> Check<'a> {
        use_this_machine(&mut options.limits);
        // A simulated run starts in the initial state, which the properties need not allow for.
        options.simulates &= scenario.prefix.is_none();
        Check {
            scenario,
            observer: TestObserver::with_time_limit(&scenario.name, options.time_limit()),
            searches: Search::all(scenario, &options.limits),
            sampling: Sampling::new(scenario, options.seed),
            options,
        }
    }

    fn run(mut self, timer_type: &str) -> Result<Checked, String> {
        if let Some(violated) = self.take_turns()? {
            return Ok(violated);
        }
        let Check { scenario, .. } = self;
        let mut diagnosis = Diagnosis::default();
        if self.needs_advice() {
            let interrupt = self.observer.interrupt(Duration::ZERO);
            diagnosis = interrupt.run(|| diagnose(scenario)).unwrap_or_default();
        }
        // No search of an infinite state space ends, and a simulation gets much deeper into it.
        // The walks are too short to meet a wide bound.
        let has_bounds =
            scenario.depth.is_some() || scenario.boundary.is_some() || !scenario.timers.is_empty();
        let is_infinite = diagnosis.has_growing_value && !has_bounds;
        let engine = if is_infinite && self.options.simulates {
            Engine::Simulation
        } else {
            Engine::Searches
        };
        if let Some(violated) = self.take_turn(engine, LAST_TURN)? {
            return Ok(violated);
        }
        if !self.needs_advice() {
            return Ok(self.summarize(&Diagnosis::default(), None));
        }
        self.observer.rename(&format!("{}, trying bounds", scenario.name));
        let work = self.work(TRIAL);
        let (limits, observer) = (&self.options.limits, &mut self.observer);
        Ok(match (Trials { scenario, timer_type, limits, observer, work }).best(&diagnosis) {
            // A run within narrower bounds is a run of the scenario.
            Some(trial) if trial.search.has_violation() => {
                trial.search.violation(&trial.scenario, observer)
            }
            trial => self.summarize(&diagnosis, trial),
        })
    }

    /// Takes all turns but the last, and returns the result if one finds a violation.
    fn take_turns(&mut self) -> Result<Option<Checked>, String> {
        let work = self.work(OPENING.0);
        let main = self.searches.last_mut().expect("a search");
        main.run_shallow(&mut self.observer, work)?;
        if main.has_violation() {
            return Ok(Some(main.violation(self.scenario, &mut self.observer)));
        }
        // Even after a proof, this looks beyond the bounds.
        let mut violated = self.simulate(self.work(OPENING.1), 1)?;
        // With Byzantine nodes, a reduced search takes seconds to start, so the simulation goes first.
        let first = usize::from(self.scenario.protocol.byzantine_nodes().is_some());
        for &(engine, share) in &TURNS[first..] {
            if violated.is_none() {
                violated = self.take_turn(engine, share)?;
            }
        }
        Ok(violated)
    }

    /// Runs an engine, unless every property is proved or the time is up.
    fn take_turn(&mut self, engine: Engine, share: u64) -> Result<Option<Checked>, String> {
        let is_proved = self.main_search().result().evidence.omitted.is_empty()
            && self.unsearchable().is_empty();
        match engine {
            _ if is_proved || self.observer.limits.reached().is_some() => Ok(None),
            Engine::Searches => self.search(self.work(share)),
            Engine::Simulation => self.simulate(self.work(share), MAX_SEEDS),
        }
    }

    /// Returns whether the search is too large, and there is time to find out why.
    fn needs_advice(&self) -> bool {
        self.main_search().is_too_large()
            && !self.has_costly_steps()
            && self.observer.limits.reached().is_none()
    }

    fn simulate(&mut self, work: u64, seeds: u64) -> Result<Option<Checked>, String> {
        if !self.options.simulates {
            return Ok(None);
        }
        self.sampling.run(&mut self.observer, work, seeds)
    }

    /// Divides `work` among the searches that have not ended.
    fn search(&mut self, mut work: u64) -> Result<Option<Checked>, String> {
        if !self.main_search().is_too_large() {
            return Ok(None);
        }
        let mut open = Vec::from_iter(self.searches.iter_mut().filter(|search| !search.has_ended));
        while !open.is_empty() {
            let share = work / open.len() as u64;
            let search = open.remove(0);
            work -= share - search.run(&mut self.observer, share)?;
            if search.has_violation() {
                return Ok(Some(search.violation(self.scenario, &mut self.observer)));
            }
        }
        Ok(None)
    }

    /// Returns the search of all properties.
    fn main_search(&self) -> &Search {
        self.searches.last().expect("a search")
    }

    fn has_costly_steps(&self) -> bool {
        self.scenario.protocol.runtime().affordable_states().is_some()
    }

    /// Returns the work of a share of the budget.
    fn work(&self, thousandths: u64) -> u64 {
        let cost = if self.has_costly_steps() { PROGRAM_COST } else { 1 };
        self.options.work() / 1_000 * thousandths / cost
    }
}
