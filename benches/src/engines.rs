//! The engines under comparison, and how to run one on a workload.

use serde::{Deserialize, Serialize};
use splitbrain::InvariantKind;
use splitbrain::catalog::{Model, build};
use splitbrain::engine::Undisturbed;
use splitbrain::explore::oracle::Oracle;
use splitbrain::explore::{Exploration, Limits};
use splitbrain::{Protocol, Scenario};
use splitbrain_models::lock::LockModel;
use splitbrain_models::raft::RaftModel;

use super::measure::{Counts, Outcome, measured};
use super::rivals::{self, Order};
use super::work::{paxos, register, two_phase};
use super::works::Subject;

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
    /// splitbrain's reference search, against which the explorer is tested.
    Plain,
    /// Stateright on a native model, breadth first.
    StaterightBfs,
    /// Stateright on a native model, depth first.
    StaterightDfs,
    /// Stateright on a model in the style of its book, breadth first: see [`rivals::paxos`].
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
    pub const ALL: [Engine; 10] = [
        Engine::Splitbrain,
        Engine::Symmetry,
        Engine::TwoThreads,
        Engine::Plain,
        Engine::StaterightBfs,
        Engine::StaterightDfs,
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
            Engine::Plain => "splitbrain, plain search",
            Engine::StaterightBfs => "Stateright BFS",
            Engine::StaterightDfs => "Stateright DFS",
            Engine::StaterightStyle => "Stateright BFS, hashed",
            Engine::AdapterBfs => "Stateright BFS, adapter",
            Engine::AdapterDfs => "Stateright DFS, adapter",
            Engine::Spin => "Spin",
        }
    }

    /// Returns the name used in JSON and on the command line.
    pub fn id(self) -> &'static str {
        match self {
            Engine::Splitbrain => "splitbrain",
            Engine::Symmetry => "symmetry",
            Engine::TwoThreads => "splitbrain-2",
            Engine::Plain => "plain",
            Engine::StaterightBfs => "stateright-bfs",
            Engine::StaterightDfs => "stateright-dfs",
            Engine::StaterightStyle => "stateright-style",
            Engine::AdapterBfs => "adapter-bfs",
            Engine::AdapterDfs => "adapter-dfs",
            Engine::Spin => "spin",
        }
    }

    /// Returns whether the engine is part of splitbrain.
    pub fn is_ours(self) -> bool {
        matches!(self, Engine::Splitbrain | Engine::Symmetry | Engine::TwoThreads | Engine::Plain)
    }

    /// Returns the number of threads that the engine uses.
    pub fn threads(self) -> usize {
        match self {
            Engine::TwoThreads => 2,
            Engine::Splitbrain
            | Engine::Symmetry
            | Engine::Plain
            | Engine::StaterightBfs
            | Engine::StaterightDfs
            | Engine::StaterightStyle
            | Engine::AdapterBfs
            | Engine::AdapterDfs
            | Engine::Spin => 1,
        }
    }
}

/// Runs an engine on a workload in this process.
pub fn search(subject: Subject, engine: Engine) -> Outcome {
    match subject {
        Subject::TwoPhase { resources } => match engine {
            Engine::Spin => rivals::spin::search(resources),
            Engine::StaterightBfs | Engine::StaterightDfs => {
                rival(engine, rivals::two_phase::model(resources))
            }
            Engine::Splitbrain
            | Engine::Symmetry
            | Engine::TwoThreads
            | Engine::Plain
            | Engine::StaterightStyle
            | Engine::AdapterBfs
            | Engine::AdapterDfs => ours(engine, two_phase::scenario(resources)),
        },
        Subject::Paxos { clients, history } => match engine {
            Engine::StaterightBfs | Engine::StaterightDfs => {
                rival(engine, rivals::paxos::model(clients))
            }
            Engine::StaterightStyle => rival(engine, rivals::paxos::in_its_own_style(clients)),
            Engine::Splitbrain
            | Engine::Symmetry
            | Engine::TwoThreads
            | Engine::Plain
            | Engine::AdapterBfs
            | Engine::AdapterDfs
            | Engine::Spin => ours(engine, paxos::scenario(clients, history)),
        },
        Subject::Register { clients, servers, history } => match engine {
            Engine::StaterightBfs | Engine::StaterightDfs => {
                rival(engine, rivals::register::model(clients, servers))
            }
            Engine::Splitbrain
            | Engine::Symmetry
            | Engine::TwoThreads
            | Engine::Plain
            | Engine::AdapterBfs
            | Engine::StaterightStyle
            | Engine::AdapterDfs
            | Engine::Spin => ours(engine, register::scenario(clients, servers, history)),
        },
        Subject::Raft(scenario) => of_catalog(engine, &RaftModel, scenario, &[]),
        Subject::RaftWith { scenario, settings } => {
            of_catalog(engine, &RaftModel, scenario, settings)
        }
        Subject::Lock(scenario) => of_catalog(engine, &LockModel, scenario, &[]),
    }
}

fn of_catalog<M: Model>(
    engine: Engine,
    model: &M,
    scenario: &str,
    settings: &[(&str, u64)],
) -> Outcome {
    let given = settings.iter().map(|(name, value)| (name.to_string(), *value)).collect();
    match build(model, scenario, None, &given) {
        Ok(mut scenario) => {
            // Measure only the search, without the liveness checks that follow it.
            scenario.invariants.retain(|invariant| {
                !matches!(invariant.kind(), InvariantKind::Converges | InvariantKind::Recovers)
            });
            ours(engine, scenario)
        }
        Err(error) => Outcome::Failed { why: error.to_string() },
    }
}

/// Measures a search of a splitbrain scenario.
fn ours<P: Protocol>(engine: Engine, scenario: Scenario<P>) -> Outcome {
    measured(|| match engine {
        Engine::Splitbrain | Engine::Symmetry | Engine::TwoThreads => {
            counts_of(&explore(&scenario, engine)?)
        }
        Engine::Plain => counts_of(&explore_reference(&scenario)?),
        Engine::AdapterBfs => rivals::count(Oracle::new(scenario)?, Order::BreadthFirst),
        Engine::AdapterDfs => rivals::count(Oracle::new(scenario)?, Order::DepthFirst),
        Engine::StaterightBfs | Engine::StaterightDfs | Engine::StaterightStyle | Engine::Spin => {
            Err(format!("this workload has no model for {}", engine.name()))
        }
    })
}

/// Measures a search of a native Stateright model.
fn rival<M: rivals::Searched>(engine: Engine, model: M) -> Outcome {
    let depth_first = engine == Engine::StaterightDfs;
    let order = if depth_first { Order::DepthFirst } else { Order::BreadthFirst };
    measured(|| rivals::count(model, order))
}

// All calls to splitbrain's searches go through the next two functions.

/// Explores the same state space as the other checkers. Obsolete messages are kept, and only
/// [`Engine::Symmetry`] uses symmetry reduction.
fn explore<P: Protocol>(scenario: &Scenario<P>, engine: Engine) -> Result<Exploration<P>, String> {
    let by_name = (engine != Engine::Symmetry).then_some(usize::MAX);
    let limits = Limits { full: true, threads: engine.threads(), by_name, ..Limits::default() };
    splitbrain::explore::explore(scenario, &limits, &mut Undisturbed)
}

fn explore_reference<P: Protocol>(scenario: &Scenario<P>) -> Result<Exploration<P>, String> {
    splitbrain::explore::reference::explore(scenario, &Limits::default(), &mut Undisturbed)
}

fn counts_of<P: Protocol>(explored: &Exploration<P>) -> Result<Counts, String> {
    if explored.verdict.exit_code() != 0 {
        return Err(format!("the exploration's verdict is {:?}", explored.verdict));
    }
    Ok(Counts {
        states: explored.states as u64,
        transitions: explored.transitions,
        depth: Some(explored.depth()),
    })
}
