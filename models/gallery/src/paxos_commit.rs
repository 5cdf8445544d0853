//! Paxos Commit (Gray and Lamport, "Consensus on Transaction Commit", 2006), after module
//! PaxosCommit in github.com/tlaplus/Examples at 32a32c7.
//!
//! Each resource manager has an instance of Paxos, which chooses whether it is prepared. The
//! instances share three acceptors. Messages are never removed.

use splitbrain::{Enabled, Mapping, Scenario, SmallSet, StateStorage, Transitions, data};

use super::transaction_commit::TransactionCommit;

const ACCEPTORS: u8 = 3;
/// Any two of the three are a majority.
const MAJORITIES: [[u8; 2]; 3] = [[0, 1], [0, 2], [1, 2]];

#[data(Saved)]
pub struct PaxosCommit {
    pub managers: u8,
    pub ballots: u8,
}

#[data(Copy, Compact)]
pub enum Manager {
    Working,
    Prepared,
    Committed,
    Aborted,
}

/// What one instance of Paxos agrees on: whether its resource manager is prepared.
type Prepared = bool;
/// A ballot, and what was voted for in it.
type Vote = (u8, Prepared);

#[data(Compact)]
pub struct State {
    managers: Vec<Manager>,
    /// By manager and acceptor: the highest ballot it heard of, and its last vote.
    acceptors: Vec<[(u8, Option<Vote>); ACCEPTORS as usize]>,
    messages: SmallSet<Message>,
}

/// `of` is the resource manager whose instance of Paxos a message belongs to.
#[data(Copy, Compact)]
pub enum Message {
    Phase1a { of: u8, ballot: u8 },
    Phase1b { of: u8, acceptor: u8, ballot: u8, voted: Option<Vote> },
    Phase2a { of: u8, vote: Vote },
    Phase2b { of: u8, acceptor: u8, vote: Vote },
    Commit,
    Abort,
}

#[data(Saved)]
pub enum Action {
    Prepare(u8),
    ChooseToAbort(u8),
    LearnCommit(u8),
    LearnAbort(u8),
    Phase1a { of: u8, ballot: u8 },
    Phase1b { of: u8, acceptor: u8, ballot: u8 },
    Phase2a { of: u8, ballot: u8 },
    Phase2b { of: u8, acceptor: u8, ballot: u8 },
    DecideToCommit,
    DecideToAbort,
}

impl Transitions for PaxosCommit {
    type State = State;
    type Action = Action;
    const STORAGE: StateStorage<State> = StateStorage::COMPACT;

    fn first(&self) -> Vec<State> {
        let managers = usize::from(self.managers);
        vec![State {
            managers: vec![Manager::Working; managers],
            acceptors: vec![[(0, None); ACCEPTORS as usize]; managers],
            messages: SmallSet::new(),
        }]
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        for of in 0..self.managers {
            self.manage(of, state, enabled);
            self.lead(of, state, enabled);
        }
        for message in &state.messages {
            for acceptor in 0..ACCEPTORS {
                state.accept(acceptor, message, enabled);
            }
        }
        let decided = |prepared| {
            (0..self.managers).map(move |of| state.is_chosen(of, prepared, self.ballots))
        };
        // A leader announces a commit when every instance has chosen "prepared", and an abort when
        // one has chosen "aborted".
        if decided(true).all(|chosen| chosen) {
            enabled.add(Action::DecideToCommit, |state| state.send(Message::Commit));
        }
        if decided(false).any(|chosen| chosen) {
            enabled.add(Action::DecideToAbort, |state| state.send(Message::Abort));
        }
    }
}

impl PaxosCommit {
    /// What a resource manager does.
    fn manage(&self, of: u8, state: &State, enabled: &mut Enabled<'_, Self>) {
        let me = usize::from(of);
        // It prepares or aborts, and proposes that in ballot 0 of its own instance.
        if state.managers[me] == Manager::Working {
            enabled.add(Action::Prepare(of), |state| {
                state.managers[me] = Manager::Prepared;
                state.send(Message::Phase2a { of, vote: (0, true) });
            });
            enabled.add(Action::ChooseToAbort(of), |state| {
                state.managers[me] = Manager::Aborted;
                state.send(Message::Phase2a { of, vote: (0, false) });
            });
        }
        // It learns the outcome from a leader.
        if state.messages.contains(&Message::Commit) {
            enabled.add(Action::LearnCommit(of), |next| next.managers[me] = Manager::Committed);
        }
        if state.messages.contains(&Message::Abort) {
            enabled.add(Action::LearnAbort(of), |next| next.managers[me] = Manager::Aborted);
        }
    }

    /// Adds the actions of a leader in one instance, for the ballots after the first.
    fn lead(&self, of: u8, state: &State, enabled: &mut Enabled<'_, Self>) {
        for ballot in 1..self.ballots {
            // It may begin any ballot at any time.
            enabled.add(Action::Phase1a { of, ballot }, |state| {
                state.send(Message::Phase1a { of, ballot });
            });
            let is_proposed = [true, false]
                .map(|prepared| Message::Phase2a { of, vote: (ballot, prepared) })
                .iter()
                .any(|message| state.messages.contains(message));
            if is_proposed {
                continue;
            }
            // With the promises of a majority it proposes their latest vote, or else "aborted".
            for [first, second] in MAJORITIES {
                let promised = |acceptor| state.promise(of, acceptor, ballot);
                if let (Some(first), Some(second)) = (promised(first), promised(second)) {
                    let prepared = first.max(second).is_some_and(|(_, prepared)| prepared);
                    enabled.add(Action::Phase2a { of, ballot }, |state| {
                        state.send(Message::Phase2a { of, vote: (ballot, prepared) });
                    });
                }
            }
        }
    }
}

impl State {
    fn send(&mut self, message: Message) {
        self.messages.insert(message);
    }

    /// What an acceptor does about a message.
    fn accept(&self, acceptor: u8, message: &Message, enabled: &mut Enabled<'_, PaxosCommit>) {
        let index = usize::from(acceptor);
        match *message {
            // It promises a higher ballot, and reports its last vote.
            Message::Phase1a { of, ballot } => {
                let (highest, voted) = self.acceptors[usize::from(of)][index];
                if highest < ballot {
                    enabled.add(Action::Phase1b { of, acceptor, ballot }, |state| {
                        state.acceptors[usize::from(of)][index].0 = ballot;
                        state.send(Message::Phase1b { of, acceptor, ballot, voted });
                    });
                }
            }
            // It votes for a proposal, unless it has promised otherwise.
            Message::Phase2a { of, vote } if self.acceptors[usize::from(of)][index].0 <= vote.0 => {
                enabled.add(Action::Phase2b { of, acceptor, ballot: vote.0 }, |state| {
                    state.acceptors[usize::from(of)][index] = (vote.0, Some(vote));
                    state.send(Message::Phase2b { of, acceptor, vote });
                });
            }
            _ => {}
        }
    }

    /// Returns the last vote of an acceptor, if it has promised `ballot`.
    fn promise(&self, of: u8, acceptor: u8, ballot: u8) -> Option<Option<Vote>> {
        self.messages.iter().find_map(|message| match message {
            Message::Phase1b { of: o, acceptor: a, ballot: b, voted }
                if (*o, *a, *b) == (of, acceptor, ballot) =>
            {
                Some(*voted)
            }
            _ => None,
        })
    }

    /// Whether a majority voted for it in one ballot.
    fn is_chosen(&self, of: u8, prepared: Prepared, ballots: u8) -> bool {
        let voted = |acceptor, ballot| {
            let vote = (ballot, prepared);
            self.messages.contains(&Message::Phase2b { of, acceptor, vote })
        };
        (0..ballots).any(|ballot| {
            MAJORITIES.iter().any(|all| all.iter().all(|&acceptor| voted(acceptor, ballot)))
        })
    }

    fn has(&self, manager: Manager) -> bool {
        self.managers.contains(&manager)
    }
}

pub fn scenario(commit: PaxosCommit) -> Scenario<PaxosCommit> {
    Scenario::of("paxos-commit", commit)
        .always("consistent", "None commits where another aborts.", |_, state| {
            !(state.has(Manager::Committed) && state.has(Manager::Aborted))
        })
        .sometimes("commits", "One commits.", |_, state| state.has(Manager::Committed))
        .sometimes("aborts", "One aborts.", |_, state| state.has(Manager::Aborted))
}

/// Adds `TC!TCSpec`: the resource managers behave as transaction commit allows.
pub fn refinement(commit: PaxosCommit) -> Scenario<PaxosCommit> {
    let spec = TransactionCommit { managers: commit.managers };
    scenario(commit).refines(spec, Mapping::state(|_, state: &State| state.managers.clone()))
}
