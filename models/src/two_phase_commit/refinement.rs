//! Transaction commit, the problem that two-phase commit solves (Gray & Lamport 2006, §2).

use splitbrain::{Enabled, Mapping, Scenario, Transitions, data};

use super::{Phase, TwoPhaseCommit};

/// The specification: participants that see each other's states, and need no messages.
#[data(Copy)]
pub struct TransactionCommit {
    /// The number of participants.
    pub participants: usize,
}

/// The actions of [`TransactionCommit`]. Each has the participant's index, from 0.
#[data(Copy)]
pub enum Decision {
    /// It votes yes.
    Prepare(usize),
    /// It commits, after all have voted yes.
    Commit(usize),
    /// It aborts, while nobody has committed.
    Abort(usize),
}

impl Transitions for TransactionCommit {
    type State = Vec<Phase>;
    type Action = Decision;

    fn first(&self) -> Vec<Vec<Phase>> {
        vec![vec![Phase::Working; self.participants]]
    }

    fn next(&self, phases: &Vec<Phase>, enabled: &mut Enabled<'_, Self>) {
        let all_voted_yes =
            phases.iter().all(|other| matches!(other, Phase::InDoubt | Phase::Committed));
        let none_committed = !phases.contains(&Phase::Committed);
        for (index, &phase) in phases.iter().enumerate() {
            if phase == Phase::Working {
                enabled.add(Decision::Prepare(index), |phases| phases[index] = Phase::InDoubt);
            }
            if phase == Phase::InDoubt && all_voted_yes {
                enabled.add(Decision::Commit(index), |phases| phases[index] = Phase::Committed);
            }
            if matches!(phase, Phase::Working | Phase::InDoubt) && none_committed {
                enabled.add(Decision::Abort(index), |phases| phases[index] = Phase::Aborted);
            }
        }
    }
}

/// Adds the invariant that the scenario refines [`TransactionCommit`]. The mapping hides the
/// coordinator and the messages.
pub fn refining_transaction_commit(scenario: Scenario<TwoPhaseCommit>) -> Scenario<TwoPhaseCommit> {
    let spec = TransactionCommit { participants: scenario.nodes - 1 };
    scenario.refines(
        spec,
        Mapping::<TwoPhaseCommit, _>::nodes(|_, nodes| {
            nodes[1..].iter().map(|participant| participant.state.phase).collect()
        }),
    )
}
