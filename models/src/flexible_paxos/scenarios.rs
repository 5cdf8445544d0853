//! The scenarios for Flexible Paxos, with their quorums and goals.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::internal::ListParameter;
use splitbrain::internal::tables::{model, parameters, scenarios};
use splitbrain::play::Highlights;
use splitbrain::{Goal, NodeId, Scenario, Step};

use crate::multi_paxos::bugs::FLEXIBLE_PAXOS as BUGS;
use crate::multi_paxos::invariants::{answered, chosen_by_few, leads, second_leader, taken_over};
use crate::multi_paxos::scenarios::{
    PARAMETERS as MULTI_PAXOS, accept_step, accepted_step, base_scenario, command_step,
    promise_steps, timeout_step,
};
use crate::multi_paxos::{MultiPaxos, Slot, Slots, invariants};
use crate::parts::ballot::Ballot;
use crate::parts::machine::Total;
use crate::parts::quorum::{Phases, QuorumSystem};

model! {
    /// Multi-Paxos with quorums that intersect only where they must, replicating a counter.
    pub struct FlexiblePaxosModel for MultiPaxos<Total>, with LISTS;

    name: "flexible_paxos",
    about: "Multi-Paxos in which only phase 1 and phase 2 quorums must intersect: counts, grids \
            and weights.",
    source: "Howard, Malkhi and Spiegelman, Flexible Paxos: Quorum Intersection Revisited, 2016",
    prose: include_str!("mod.rs"),
    picture: Some(("alone", "chosen-by-few")),
    highlights: Highlights { epochs: &["promised", "ballot"], ..Highlights::USUAL },
}

parameters! {
    /// The quorum system: 0 by count, 1 rows and columns of a grid, 2 by weight.
    system = 0 in 0..=2,
    /// The phase 1 quorum: a count or a weight; in a grid, 1 is a row and 2 a column.
    prepare = 3 in 1..=99,
    /// The phase 2 quorum: a count or a weight; in a grid, 1 is a row and 2 a column.
    accept = 2 in 1..=99,
    /// Replicas, for quorums by count.
    nodes = 4 in 1..=9,
    /// Rows of the grid.
    rows = 2 in 1..=3,
    /// Columns of the grid.
    columns = 2 in 1..=3,
    /// The replicas' weights, one digit each.
    weights = [2, 1, 1, 1] in [1]..=[9; 9],
    elections from MULTI_PAXOS,
    turns from MULTI_PAXOS,
    heartbeats from MULTI_PAXOS,
    commands from MULTI_PAXOS,
    at from MULTI_PAXOS,
    retries from MULTI_PAXOS,
    crashes from MULTI_PAXOS,
    drops from MULTI_PAXOS,
    duplicates from MULTI_PAXOS,
    set-links from MULTI_PAXOS,
}

const LISTS: &[ListParameter] = &[
    ListParameter::new("weights", "The weight of each replica: up to 9, and not 0 for the first.")
        .starting_at("", 1),
    ListParameter::new(
        "turns",
        "The replicas whose election timers fire, in order. If none, any may.",
    ),
    ListParameter::new(
        "at",
        "The replica that receives each command. If none, any that knows a leader does.",
    ),
];

scenarios! {
    struct Setup {
        /// Whether to check recovery after faults stop. In the larger scenarios it takes too long.
        recovery: bool = false,
        /// The steps that precede the scenario.
        prefix: Option<Prefix> = None,
        /// The goals besides those of every scenario.
        goals: &'static [fn() -> Goal<Counter>] = &[second_leader, taken_over],
    }

    // n1 needs every replica's promise, so n0 knows that it no longer leads.
    /// All three replicas must promise and one accepts, so n0's proposals are chosen at once. n0
    /// may lead, then n1.
    explore "alone" { nodes: 3, prepare: 3, accept: 1, turns: [1, 2], commands: 1, at: [1] }
        => { recovery: true, goals: &[taken_over] },
    /// Three of four replicas promise and two accept. n2 lacks one promise, and must learn what n0
    /// and n1 have accepted.
    explore "counts" { turns: [1, 3], commands: 1, at: [1] } => { prefix: Some(Prefix::Counts) },
    /// A column of a 2x2 grid promises and a row accepts. n3 learns what n0's row has accepted,
    /// whichever column promises.
    explore "grid" { system: GRID, prepare: 2, accept: 1, turns: [1, 4], commands: 1, at: [1] }
        => { prefix: Some(Prefix::Grid) },
    /// n0 has two votes of five, three others one each, and three votes decide: n2 and n3 need one
    /// more.
    explore "weights" {
        system: WEIGHTS, prepare: 3, accept: 3, turns: [1, 3], commands: 1, at: [1],
    } => { prefix: Some(Prefix::Weights) },
    /// A column of a 2x2 grid promises and a row accepts. n0 leads and proposes a command, even to
    /// replicas that have not promised.
    explore "half-heard" { system: GRID, prepare: 2, accept: 1, turns: [1], commands: 1, at: [1] }
        => { recovery: true, goals: &[] },
    /// All three replicas must promise and one accepts. Two candidates and two commands, at any
    /// replicas.
    wide "wide" { nodes: 3, prepare: 3, accept: 1, elections: 2, commands: 2 }
        => { goals: &[taken_over] },
    /// Three of four promise, two accept: n0 leads, then n2, each with a command.
    deep "deep-counts" { turns: [1, 3], commands: 2, at: [1, 3] },
    /// A column of a 2x2 grid promises, a row accepts: n0 leads, then n2, each with a command.
    deep "deep-grid" {
        system: GRID, prepare: 2, accept: 1, turns: [1, 3], commands: 2, at: [1, 3],
    },
    /// n0 has two votes of five, and three decide: n0 leads, then n2, each with a command.
    deep "deep-weights" {
        system: WEIGHTS, prepare: 3, accept: 3, turns: [1, 3], commands: 2, at: [1, 3],
    },
    /// Four of five replicas promise and two accept, under every kind of fault.
    simulate "storm" { nodes: 5, prepare: 4, accept: 2 } => { goals: &[] },
    /// A column of a 2x2 grid promises and a row accepts, under every kind of fault.
    simulate "storm-grid" { system: GRID, prepare: 2, accept: 1 } => { recovery: true, goals: &[] },
    /// Three votes of five decide, and n0 has two, under every kind of fault.
    simulate "storm-weights" { system: WEIGHTS, prepare: 3, accept: 3 } => { goals: &[] },
}

/// A scripted start of a scenario. [`prefix`] has the steps.
#[derive(Clone, Copy, PartialEq)]
enum Prefix {
    Counts,
    Grid,
    Weights,
}

const GRID: u64 = 1;
const WEIGHTS: u64 = 2;

type Counter = MultiPaxos<Total>;

/// Builds the requested scenario.
fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Counter>, String> {
    Ok(base_scenario(request, phases(request)?)?
        .with_prefix(Setup::new(request).prefix.map(prefix))
        .invariant_if(Setup::new(request).recovery, invariants::eventually_executed())
        .with_goals([leads(), answered(), chosen_by_few()])
        .with_goals(Setup::new(request).goals.iter().map(|goal| goal())))
}

/// Returns the steps that precede a scenario, with their description: n0's command is chosen, and a
/// rival that does not know of it lacks one promise.
fn prefix(prefix: Prefix) -> (&'static str, Vec<Step<Counter>>) {
    let [n0, n1, n2, n3] = [0, 1, 2, 3].map(NodeId);
    let leader_steps = |acceptors: &[NodeId]| {
        let ballot = Ballot::first_of(n0);
        let promises =
            acceptors.iter().flat_map(|&acceptor| promise_steps(ballot, acceptor, Slots::new()));
        let mut steps: Vec<Step<Counter>> =
            [timeout_step(ballot)].into_iter().chain(promises).collect();
        let slot = Slot(1);
        steps.extend([
            command_step(0, n0),
            accept_step(ballot, slot, n1, 0),
            accepted_step(ballot, slot, n1),
        ]);
        steps
    };
    let rival = Ballot::first_of(n2);
    let rival_steps = [vec![timeout_step(rival)], promise_steps(rival, n3, Slots::new())].concat();
    match prefix {
        Prefix::Counts => (
            "n0, n1 and n2 have promised, n0 and n1 accepted a command; n3 has promised n2",
            [leader_steps(&[n1, n2]), rival_steps].concat(),
        ),
        Prefix::Grid => (
            "the column of n0 and n2 has promised, the row of n0 and n1 accepted a command; n3 \
             stands for election",
            [leader_steps(&[n2]), vec![timeout_step(Ballot::first_of(n3))]].concat(),
        ),
        Prefix::Weights => (
            "n0 and n1 have promised and accepted a command; n3 has promised n2",
            [leader_steps(&[n1]), rival_steps].concat(),
        ),
    }
}

/// Returns the requested quorums, if those of the two phases intersect.
fn phases(request: &ScenarioRequest<'_>) -> Result<Phases, String> {
    let least = |phase: &str| request.count(phase);
    let system = |phase: &str| -> Result<QuorumSystem, String> {
        match request.get("system") {
            0 => {
                let of = request.count("nodes") as u8;
                let least = least(phase) as u8;
                Ok(QuorumSystem::Count { of, least })
            }
            GRID => {
                let rows = request.count("rows") as u8;
                let columns = request.count("columns") as u8;
                match least(phase) {
                    1 => Ok(QuorumSystem::Rows { rows, columns }),
                    2 => Ok(QuorumSystem::Columns { rows, columns }),
                    other => Err(format!(
                        "a quorum of a grid is a row or a column: set `{phase}` to 1 or 2, not \
                         {other}"
                    )),
                }
            }
            _ => {
                let weights = request.list("weights");
                let weights = weights.into_iter().map(u32::from).collect();
                Ok(QuorumSystem::Weights { weights, least: u32::from(least(phase)) })
            }
        }
    };
    Phases::checked(system("prepare")?, system("accept")?)
        .map_err(|error| format!("{error}: change `prepare` or `accept`"))
}
