//! The scenarios for Flexible Paxos, with their quorums and goals.

use splitbrain::catalog::ScenarioRequest;
use splitbrain::{Goal, NodeId, Scenario, Step};

use crate::multi_paxos::scenarios::{
    self, accept_step, accepted_step, command_step, promise_steps, timeout_step,
};
use crate::multi_paxos::{MultiPaxos, Slot, Slots, invariants};
use crate::parts::ballot::Ballot;
use crate::parts::machine::Total;
use crate::parts::quorum::{Phases, QuorumSystem};

type Counter = MultiPaxos<Total>;

/// The scenarios that check recovery after faults stop, because it is cheap there.
const RECOVERY_SCENARIOS: [&str; 3] = ["alone", "half-heard", "storm-grid"];

/// Builds the requested scenario.
pub(super) fn build(request: &ScenarioRequest<'_>) -> Result<Scenario<Counter>, String> {
    let mut scenario = scenarios::base_scenario(request, phases(request)?)?;
    if let Some((name, steps)) = prefix(request.scenario) {
        scenario = scenario.after(name, steps);
    }
    if RECOVERY_SCENARIOS.contains(&request.scenario) {
        scenario = scenario.invariant(invariants::eventually_executed());
    }
    Ok(goals(request).into_iter().fold(scenario, Scenario::goal))
}

/// Returns the steps that precede a scenario, with their description: n0's command is chosen, and a
/// rival that does not know of it lacks one promise.
fn prefix(scenario: &str) -> Option<(&'static str, Vec<Step<Counter>>)> {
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
    match scenario {
        "counts" => Some((
            "n0, n1 and n2 have promised, n0 and n1 accepted a command; n3 has promised n2",
            [leader_steps(&[n1, n2]), rival_steps].concat(),
        )),
        "grid" => Some((
            "the column of n0 and n2 has promised, the row of n0 and n1 accepted a command; n3 \
             stands for election",
            [leader_steps(&[n2]), vec![timeout_step(Ballot::first_of(n3))]].concat(),
        )),
        "weights" => Some((
            "n0 and n1 have promised and accepted a command; n3 has promised n2",
            [leader_steps(&[n1]), rival_steps].concat(),
        )),
        _ => None,
    }
}

/// Returns the requested quorums, if those of the two phases intersect.
fn phases(request: &ScenarioRequest<'_>) -> Result<Phases, String> {
    let least = |phase: &str| request.count(phase);
    let system = |phase: &str| -> Result<QuorumSystem, String> {
        match request.get("system") {
            0 => {
                let (of, least) = (request.count("nodes") as u8, least(phase) as u8);
                Ok(QuorumSystem::Count { of, least })
            }
            1 => {
                let (rows, columns) = (request.count("rows") as u8, request.count("columns") as u8);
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
                let digits = request.get("weights").to_string();
                let weights = digits.bytes().map(|digit| u32::from(digit - b'0')).collect();
                Ok(QuorumSystem::Weights { weights, least: u32::from(least(phase)) })
            }
        }
    };
    Phases::checked(system("prepare")?, system("accept")?)
        .map_err(|error| format!("{error}: change `prepare` or `accept`"))
}

/// Returns the goals of each scenario.
fn goals(request: &ScenarioRequest<'_>) -> Vec<Goal<Counter>> {
    let mut goals = vec![invariants::leads(), invariants::answered(), invariants::chosen_by_few()];
    match request.scenario {
        "half-heard" | "storm" | "storm-grid" | "storm-weights" => {}
        // n1 needs every replica's promise, so n0 knows that it no longer leads.
        "alone" => goals.push(invariants::taken_over()),
        _ => goals.extend([invariants::second_leader(), invariants::taken_over()]),
    }
    goals
}
