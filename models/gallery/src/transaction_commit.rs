//! The transaction commit problem (Gray and Lamport, "Consensus on Transaction Commit", 2006),
//! after module TCommit in github.com/tlaplus/Examples at 32a32c7.
//!
//! This is the specification that Paxos Commit refines. It has only the resource managers.

use splitbrain::{Enabled, Transitions, data};

use super::paxos_commit::Manager::{self, Aborted, Committed, Prepared, Working};

#[data(Saved)]
pub struct TransactionCommit {
    pub managers: u8,
}

#[data(Saved)]
pub enum Action {
    Prepare(usize),
    Commit(usize),
    Abort(usize),
}

impl Transitions for TransactionCommit {
    type State = Vec<Manager>;
    type Action = Action;

    fn first(&self) -> Vec<Vec<Manager>> {
        vec![vec![Working; usize::from(self.managers)]]
    }

    fn next(&self, managers: &Vec<Manager>, enabled: &mut Enabled<'_, Self>) {
        let can_commit = managers.iter().all(|manager| matches!(manager, Prepared | Committed));
        for (me, manager) in managers.iter().enumerate() {
            if *manager == Working {
                enabled.add(Action::Prepare(me), |managers| managers[me] = Prepared);
            }
            if *manager == Prepared && can_commit {
                enabled.add(Action::Commit(me), |managers| managers[me] = Committed);
            }
            if matches!(manager, Working | Prepared) && !managers.contains(&Committed) {
                enabled.add(Action::Abort(me), |managers| managers[me] = Aborted);
            }
        }
    }
}
