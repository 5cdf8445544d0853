//! The engines under comparison, and how to run one on a workload.

use serde::{Deserialize, Serialize};
use splitbrain::catalog::{Model, Request, build};
use splitbrain::engine::NoObserver;
use splitbrain::explore::oracle::Oracle;
use splitbrain::explore::{Exploration, Limits, explore, reference};
use splitbrain::report::ExploreReport;
use splitbrain::{InvariantKind, Protocol, Scenario};
use splitbrain_models::lock::LockModel;
use splitbrain_models::raft::RaftModel;

use super::baselines::{self, Order};
use super::measure::{Counts, Outcome, measure};
use super::protocols::{paxos, register, two_phase};
use super::systems::{self, Native, System, Twin};
use super::workloads::Subject;

/// A model checker and its configuration.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Engine {
    /// splitbrain's explorer, on one thread.
    Splitbrain,
    /// The explorer with symmetry reduction.
    Symmetry,
    /// The explorer on two threads.
    #[serde(rename = "splitbrain-2")]
    TwoThreads,
    /// The explorer with symmetry reduction, on two threads.
    #[serde(rename = "symmetry-2")]
    SymmetryTwoThreads,
    /// Two independent searches at once, each on one thread, with half of their time. This is the
    /// most that two threads can gain on the machine.
    TwoProcesses,
    /// The explorer on a transition system with compact states.
    Compact,
    /// The same on two threads.
    #[serde(rename = "compact-2")]
    CompactTwoThreads,
    /// The explorer on a Stateright model.
    FromStateright,
    /// The same on two threads.
    #[serde(rename = "from-stateright-2")]
    FromStaterightTwoThreads,
    /// splitbrain's reference search, against which the explorer is tested.
    Plain,
    /// Stateright on a native model, breadth first.
    StaterightBfs,
    /// Stateright on a native model, depth first.
    StaterightDfs,
    /// Stateright on a native model, breadth first, on two threads.
    #[serde(rename = "stateright-bfs-2")]
    StaterightBfsTwoThreads,
    /// Stateright on a native model, depth first, on two threads.
    #[serde(rename = "stateright-dfs-2")]
    StaterightDfsTwoThreads,
    /// Stateright on a model in the style of its book, breadth first: see [`baselines::paxos`].
    StaterightStyle,
    /// Stateright on a splitbrain scenario, through the adapter, breadth first.
    AdapterBfs,
    /// Stateright through the adapter, depth first.
    AdapterDfs,
    /// Spin on a native model: exact, depth first, without reductions.
    Spin,
}

impl Engine {
    /// All engines, in table order.
    pub const ALL: [Engine; 18] = [
        Engine::Splitbrain,
        Engine::Symmetry,
        Engine::TwoThreads,
        Engine::SymmetryTwoThreads,
        Engine::TwoProcesses,
        Engine::Compact,
        Engine::CompactTwoThreads,
        Engine::FromStateright,
        Engine::FromStaterightTwoThreads,
        Engine::Plain,
        Engine::StaterightBfs,
        Engine::StaterightDfs,
        Engine::StaterightBfsTwoThreads,
        Engine::StaterightDfsTwoThreads,
        Engine::StaterightStyle,
        Engine::AdapterBfs,
        Engine::AdapterDfs,
        Engine::Spin,
    ];

    /// Returns the name shown in the table.
    pub fn name(self) -> &'static str {
        match self {
            Engine::Splitbrain => "splitbrain",
            Engine::Symmetry => "splitbrain, symmetry",
            Engine::TwoThreads => "splitbrain, 2 threads",
            Engine::SymmetryTwoThreads => "symmetry, 2 threads",
            Engine::TwoProcesses => "splitbrain, 2 processes",
            Engine::StaterightBfsTwoThreads => "Stateright BFS, 2 threads",
            Engine::StaterightDfsTwoThreads => "Stateright DFS, 2 threads",
            Engine::Compact => "splitbrain, compact",
            Engine::CompactTwoThreads => "compact, 2 threads",
            Engine::FromStateright => "splitbrain, adapter",
            Engine::FromStaterightTwoThreads => "adapter, 2 threads",
            Engine::Plain => "splitbrain, reference search",
            Engine::StaterightBfs => "Stateright BFS",
            Engine::StaterightDfs => "Stateright DFS",
            Engine::StaterightStyle => "Stateright BFS, hashed",
            Engine::AdapterBfs => "Stateright BFS, adapter",
            Engine::AdapterDfs => "Stateright DFS, adapter",
            Engine::Spin => "Spin",
        }
    }

    /// Returns the name used in JSON and on the command line.
    pub fn id(self) -> String {
        serde_json::json!(self).as_str().expect("a unit variant").to_string()
    }

    /// Returns whether the engine is part of splitbrain.
    pub fn is_ours(self) -> bool {
        use Engine::{Compact, FromStateright, Plain, Splitbrain, Symmetry};
        matches!(self.sequential(), Splitbrain | Symmetry | Compact | FromStateright | Plain)
    }

    /// Returns the same engine with one thread and one process.
    pub fn sequential(self) -> Engine {
        match self {
            Engine::TwoThreads | Engine::TwoProcesses => Engine::Splitbrain,
            Engine::SymmetryTwoThreads => Engine::Symmetry,
            Engine::CompactTwoThreads => Engine::Compact,
            Engine::FromStaterightTwoThreads => Engine::FromStateright,
            Engine::StaterightBfsTwoThreads => Engine::StaterightBfs,
            Engine::StaterightDfsTwoThreads => Engine::StaterightDfs,
            sequential => sequential,
        }
    }

    /// Returns the number of threads that one search of the engine uses.
    pub fn threads(self) -> usize {
        if self.sequential() == self || self == Engine::TwoProcesses { 1 } else { 2 }
    }
}

/// Runs an engine on a workload in this process.
pub fn search(subject: Subject, engine: Engine) -> Outcome {
    let is_stateright =
        matches!(engine.sequential(), Engine::StaterightBfs | Engine::StaterightDfs);
    match subject {
        Subject::TwoPhase { resources } if engine == Engine::Spin => {
            baselines::spin::search(resources)
        }
        Subject::TwoPhase { resources } if is_stateright => {
            search_stateright(engine, baselines::two_phase::model(resources))
        }
        Subject::TwoPhase { resources } => search_scenario(engine, two_phase::scenario(resources)),
        Subject::Paxos { clients, .. } if is_stateright => {
            search_stateright(engine, baselines::paxos::model(clients))
        }
        Subject::Paxos { clients, .. } if engine == Engine::StaterightStyle => {
            search_stateright(engine, baselines::paxos::idiomatic_model(clients))
        }
        Subject::Paxos { clients, history } => {
            search_scenario(engine, paxos::scenario(clients, history))
        }
        Subject::Register { clients, servers, .. } if is_stateright => {
            search_stateright(engine, baselines::register::model(clients, servers))
        }
        Subject::Register { clients, servers, history } => {
            search_scenario(engine, register::scenario(clients, servers, history))
        }
        Subject::Elevator(floors) => {
            search_system(engine, systems::elevator::Building { people: 2, cars: 2, floors })
        }
        Subject::Slush(rounds) => search_system(engine, systems::slush::Slush { rounds }),
        Subject::FlatPaxos => search_system(engine, systems::paxos::Paxos::<4, 3> { values: 3 }),
        Subject::LargeFlatPaxos => {
            search_system(engine, systems::paxos::Paxos::<4, 4> { values: 2 })
        }
        Subject::Philosophers(seats) => {
            search_system(engine, systems::philosophers::Table { seats })
        }
        Subject::Gallery(model, _) => measure(|| search_gallery(engine, model)),
        Subject::Raft(scenario) => search_catalog(engine, &RaftModel, scenario, &[]),
        Subject::RaftAtMostOnce { crashes } => {
            let mut settings = vec![("set-links", 0)];
            settings.extend(crashes.map(|crashes| ("crashes", crashes)));
            search_catalog(engine, &RaftModel, "deep-crash", &settings)
        }
        Subject::Lock(scenario) => search_catalog(engine, &LockModel, scenario, &[]),
    }
}

fn search_system(engine: Engine, system: impl System) -> Outcome {
    let search = move || match engine.sequential() {
        Engine::Splitbrain => measure(|| count(engine, &Native::<_, false>(system).scenario())),
        Engine::Compact => measure(|| count(engine, &Native::<_, true>(system).scenario())),
        Engine::FromStateright => {
            measure(|| count(engine, &Scenario::from_stateright("system", Twin(system))))
        }
        Engine::StaterightBfs | Engine::StaterightDfs => search_stateright(engine, Twin(system)),
        _ => Outcome::Failed { why: no_model_error(engine) },
    };
    let phase_timer = tracing::dispatcher::get_default(Clone::clone);
    let search = move || tracing::dispatcher::with_default(&phase_timer, search);
    // Stateright never searches on the main thread, where allocation is faster.
    std::thread::spawn(search).join().expect("the search does not panic")
}

fn count<P: Protocol>(engine: Engine, scenario: &Scenario<P>) -> Result<Counts, String> {
    counts_of(&explore(scenario, &limits(engine), &mut NoObserver)?)
}

fn search_catalog<M: Model>(
    engine: Engine,
    model: &M,
    scenario: &str,
    settings: &[(&str, u64)],
) -> Outcome {
    let parameters = settings.iter().map(|(name, value)| (name.to_string(), *value)).collect();
    match build(model, scenario, None, &parameters) {
        Ok(mut scenario) => {
            // Measure only the search, without the liveness checks that follow it.
            scenario.invariants.retain(|invariant| {
                !matches!(invariant.kind(), InvariantKind::Converges | InvariantKind::Recovers)
            });
            search_scenario(engine, scenario)
        }
        Err(error) => Outcome::Failed { why: error.to_string() },
    }
}

/// Measures a search of a splitbrain scenario.
fn search_scenario<P: Protocol>(engine: Engine, scenario: Scenario<P>) -> Outcome {
    measure(|| match engine.sequential() {
        Engine::Splitbrain | Engine::Symmetry => count(engine, &scenario),
        Engine::Plain => {
            counts_of(&reference::explore(&scenario, &Limits::default(), &mut NoObserver)?)
        }
        Engine::AdapterBfs => baselines::count(Oracle::new(scenario)?, Order::BreadthFirst, 1),
        Engine::AdapterDfs => baselines::count(Oracle::new(scenario)?, Order::DepthFirst, 1),
        _ => Err(no_model_error(engine)),
    })
}

fn no_model_error(engine: Engine) -> String {
    format!("this workload has no model for {}", engine.name())
}

/// Explores the scenario `large` of a transition system in the gallery.
fn search_gallery(engine: Engine, model: &str) -> Result<Counts, String> {
    if engine.sequential() != Engine::Splitbrain {
        return Err(no_model_error(engine));
    }
    let request = Request { scenario: "large".to_string(), ..Request::default() };
    let catalog = splitbrain_gallery::catalog();
    let model = catalog.model(model).map_err(|error| error.to_string())?;
    let report = model.explore(&request, &limits(engine), &mut NoObserver);
    let ExploreReport { verdict, states, transitions, depth, .. } =
        report.map_err(|error| error.to_string())?;
    if !verdict.holds() {
        return Err(format!("the exploration's verdict is {verdict:?}"));
    }
    Ok(Counts { states: states as u64, transitions, depth: Some(depth) })
}

/// Measures a search of a native Stateright model.
fn search_stateright<M: baselines::Checkable>(engine: Engine, model: M) -> Outcome {
    let depth_first = engine.sequential() == Engine::StaterightDfs;
    let order = if depth_first { Order::DepthFirst } else { Order::BreadthFirst };
    measure(|| baselines::count(model, order, engine.threads()))
}

/// Returns the limits that give the same state space as the other checkers. Obsolete messages are
/// kept, and only [`Engine::Symmetry`] uses symmetry reduction.
fn limits(engine: Engine) -> Limits {
    let symmetry_from = (engine.sequential() != Engine::Symmetry).then_some(usize::MAX);
    Limits { keep_obsolete: true, threads: engine.threads(), symmetry_from, ..Limits::default() }
}

fn counts_of<P: Protocol>(exploration: &Exploration<P>) -> Result<Counts, String> {
    if !exploration.verdict.holds() {
        return Err(format!("the exploration's verdict is {:?}", exploration.verdict));
    }
    Ok(Counts {
        states: exploration.states as u64,
        transitions: exploration.transitions,
        depth: Some(exploration.depth()),
    })
}
