//! Paxos as in Lamport's specification, where the state includes the set of all messages ever sent:
//! module Paxos of "PaxosHowToWinATuringAward" in github.com/tlaplus/Examples.
//!
//! Run it with `cargo run --example one_value`.

use std::collections::BTreeSet;

use splitbrain::{Enabled, Scenario, Transitions, data};

const ACCEPTORS: u8 = 3;
const VALUES: u8 = 2;
/// Any two of the three acceptors form a quorum.
const QUORUMS: [[u8; 2]; 3] = [[0, 1], [0, 2], [1, 2]];

/// The specification, with its number of ballots.
#[data(Saved)]
pub struct Paxos(pub u8);

/// A ballot and the value voted for in it.
type Vote = (u8, u8);

#[data]
pub struct State {
    /// For each acceptor, the highest ballot seen and the last vote.
    acceptors: Vec<(Option<u8>, Option<Vote>)>,
    messages: BTreeSet<Message>,
}

#[data]
pub enum Message {
    Prepare { ballot: u8 },
    Promise { acceptor: u8, ballot: u8, voted: Option<Vote> },
    Propose { ballot: u8, value: u8 },
    Accept { acceptor: u8, vote: Vote },
}

#[data(Saved)]
pub enum Action {
    Prepare { ballot: u8 },
    Promise { acceptor: u8, ballot: u8 },
    Propose { ballot: u8, value: u8 },
    Accept { acceptor: u8, ballot: u8 },
}

impl Transitions for Paxos {
    type State = State;
    type Action = Action;

    fn first(&self) -> Vec<State> {
        let acceptors = vec![(None, None); usize::from(ACCEPTORS)];
        vec![State { acceptors, messages: BTreeSet::new() }]
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        for ballot in 0..self.0 {
            enabled.add(Action::Prepare { ballot }, |state| {
                state.messages.insert(Message::Prepare { ballot });
            });
            for value in (0..VALUES).filter(|&value| state.may_propose(ballot, value)) {
                enabled.add(Action::Propose { ballot, value }, |state| {
                    state.messages.insert(Message::Propose { ballot, value });
                });
            }
        }
        for (acceptor, &(highest, voted)) in (0..).zip(&state.acceptors) {
            for message in &state.messages {
                match *message {
                    Message::Prepare { ballot } if Some(ballot) > highest => {
                        enabled.add(Action::Promise { acceptor, ballot }, |state| {
                            state.acceptors[usize::from(acceptor)].0 = Some(ballot);
                            state.messages.insert(Message::Promise { acceptor, ballot, voted });
                        });
                    }
                    Message::Propose { ballot, value } if Some(ballot) >= highest => {
                        enabled.add(Action::Accept { acceptor, ballot }, |state| {
                            let vote = (ballot, value);
                            state.acceptors[usize::from(acceptor)] = (Some(ballot), Some(vote));
                            state.messages.insert(Message::Accept { acceptor, vote });
                        });
                    }
                    _ => {}
                }
            }
        }
    }
}

impl State {
    /// Returns whether `value` may be proposed in `ballot`. The ballot must have no proposal yet,
    /// and promises from a quorum whose latest vote, if any, is for `value`.
    fn may_propose(&self, ballot: u8, value: u8) -> bool {
        let proposed =
            |it: &Message| matches!(it, Message::Propose { ballot: b, .. } if *b == ballot);
        let promise = |of: u8| {
            self.messages.iter().find_map(|it| match *it {
                Message::Promise { acceptor, ballot: b, voted }
                    if (acceptor, b) == (of, ballot) =>
                {
                    Some(voted)
                }
                _ => None,
            })
        };
        let safe = |[one, other]: [u8; 2]| match (promise(one), promise(other)) {
            (Some(one), Some(other)) => one.max(other).is_none_or(|(_, voted)| voted == value),
            _ => false,
        };
        !self.messages.iter().any(proposed) && QUORUMS.into_iter().any(safe)
    }

    /// Returns the values for which a quorum voted in one ballot.
    fn chosen(&self) -> BTreeSet<u8> {
        let voted = |acceptor, vote| self.messages.contains(&Message::Accept { acceptor, vote });
        let votes = self.messages.iter().filter_map(|message| match *message {
            Message::Accept { vote, .. } => Some(vote),
            _ => None,
        });
        let by_quorum =
            |vote: &Vote| QUORUMS.iter().any(|all| all.iter().all(|&one| voted(one, *vote)));
        votes.filter(by_quorum).map(|(_, value)| value).collect()
    }
}

pub fn scenario(ballots: u8) -> Scenario<Paxos> {
    Scenario::of("paxos-by-its-specification", Paxos(ballots))
        .always("agreement", "At most one value is chosen.", |_, state| state.chosen().len() <= 1)
        .sometimes("chosen", "A value is chosen.", |_, state| !state.chosen().is_empty())
}

pub fn main() {
    println!("{}", scenario(2).explore().verdict);
}
