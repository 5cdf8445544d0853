//! The workload [`two_phase`](crate::protocols::two_phase), as a plain Stateright 0.31 model.

use std::collections::BTreeSet;

use stateright::{Model, Property};

/// The model, with its number of resource managers.
#[derive(Clone, Debug)]
pub struct TwoPhase {
    resources: u8,
}

/// The state of a resource manager.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum RmState {
    Working,
    Prepared,
    Committed,
    Aborted,
}

/// A message. Once sent, any node can read it at any time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Message {
    Prepared(u8),
    Commit,
    Abort,
}

/// The state of all nodes, and the messages sent so far.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    resources: Vec<RmState>,
    /// Whether the transaction manager has decided.
    decided: bool,
    /// Which resource managers it knows to be prepared.
    prepared: Vec<bool>,
    messages: BTreeSet<Message>,
}

/// An action of the specification.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    /// A resource manager prepares.
    Prepare(u8),
    /// A resource manager aborts spontaneously.
    ChooseToAbort(u8),
    /// The transaction manager learns that a resource manager is prepared.
    ReceivePrepared(u8),
    /// A resource manager receives the decision to commit.
    ReceiveCommit(u8),
    /// A resource manager receives the decision to abort.
    ReceiveAbort(u8),
    /// The transaction manager commits.
    Commit,
    /// The transaction manager aborts.
    Abort,
}

impl Model for TwoPhase {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let count = usize::from(self.resources);
        vec![State {
            resources: vec![RmState::Working; count],
            decided: false,
            prepared: vec![false; count],
            messages: BTreeSet::new(),
        }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        if !state.decided {
            actions.push(Action::Abort);
            if state.prepared.iter().all(|known| *known) {
                actions.push(Action::Commit);
            }
        }
        let was_sent = |message| state.messages.contains(&message);
        let (commit, abort) = (was_sent(Message::Commit), was_sent(Message::Abort));
        for resource in 0..self.resources {
            if state.resources[usize::from(resource)] == RmState::Working {
                actions.extend([Action::Prepare(resource), Action::ChooseToAbort(resource)]);
            }
            if !state.decided && was_sent(Message::Prepared(resource)) {
                actions.push(Action::ReceivePrepared(resource));
            }
            if commit {
                actions.push(Action::ReceiveCommit(resource));
            }
            if abort {
                actions.push(Action::ReceiveAbort(resource));
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut state = state.clone();
        let mut set_state =
            |resource: u8, rm_state| state.resources[usize::from(resource)] = rm_state;
        match action {
            Action::Prepare(resource) => {
                set_state(resource, RmState::Prepared);
                state.messages.insert(Message::Prepared(resource));
            }
            Action::ChooseToAbort(resource) | Action::ReceiveAbort(resource) => {
                set_state(resource, RmState::Aborted);
            }
            Action::ReceiveCommit(resource) => set_state(resource, RmState::Committed),
            Action::ReceivePrepared(resource) => state.prepared[usize::from(resource)] = true,
            Action::Commit => {
                state.decided = true;
                state.messages.insert(Message::Commit);
            }
            Action::Abort => {
                state.decided = true;
                state.messages.insert(Message::Abort);
            }
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("consistent", |_, state: &State| {
                let has = |rm_state| state.resources.contains(&rm_state);
                !(has(RmState::Committed) && has(RmState::Aborted))
            }),
            Property::sometimes("committed", |_, state: &State| {
                state.resources.iter().all(|rm_state| *rm_state == RmState::Committed)
            }),
            Property::sometimes("aborted", |_, state: &State| {
                state.resources.iter().all(|rm_state| *rm_state == RmState::Aborted)
            }),
        ]
    }
}

/// Returns the model with `resources` resource managers and a transaction manager.
pub fn model(resources: u8) -> TwoPhase {
    TwoPhase { resources }
}
