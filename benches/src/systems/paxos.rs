//! `SimplifiedFastPaxos/Paxos` with `N` replicas and the ballots below `B`. Its state
//! has no heap allocation. The ballot 0 and the value 0 stand for none.

use splitbrain::data;

use super::System;

#[data]
pub(crate) struct Paxos<const N: usize, const B: usize> {
    pub(crate) values: u8,
}

#[data(Compact)]
pub(crate) struct State<const N: usize, const B: usize> {
    prepared: [bool; B],
    proposed: [u8; B],
    replicas: [Replica<B>; N],
    decision: u8,
}

#[data(Copy, Compact)]
struct Replica<const B: usize> {
    ballot: usize,
    vote: (usize, u8),
    promised: [Option<(usize, u8)>; B],
    accepted: [u8; B],
}

/// A quorum is named by the one replica that is `absent` from it.
#[data(Copy)]
pub(crate) enum Action {
    Prepare { ballot: usize },
    Promise { at: usize, ballot: usize },
    Propose { absent: usize, ballot: usize, value: u8 },
    Accept { at: usize, ballot: usize },
    Decide { absent: usize, ballot: usize },
}

impl<const N: usize, const B: usize> System for Paxos<N, B> {
    type State = State<N, B>;
    type Action = Action;

    fn initial(&self) -> Vec<Self::State> {
        let replica = Replica { ballot: 0, vote: (0, 0), promised: [None; B], accepted: [0; B] };
        vec![State { prepared: [false; B], proposed: [0; B], replicas: [replica; N], decision: 0 }]
    }

    fn actions(&self, state: &Self::State, mut enable: impl FnMut(Action)) {
        for ballot in 1..B {
            enable(Action::Prepare { ballot });
            let is_proposed = state.proposed[ballot] != 0;
            for (at, replica) in state.replicas.iter().enumerate() {
                if state.prepared[ballot] && replica.ballot < ballot {
                    enable(Action::Promise { at, ballot });
                }
                if is_proposed && replica.ballot <= ballot {
                    enable(Action::Accept { at, ballot });
                }

                let quorum = || (0..N).filter(|it| *it != at).map(|it| &state.replicas[it]);
                if !is_proposed
                    && quorum().all(|it| it.promised[ballot].is_some())
                    && let Some((_, forced)) = quorum().filter_map(|it| it.promised[ballot]).max()
                {
                    for value in (1..=self.values).filter(|value| forced == 0 || *value == forced) {
                        enable(Action::Propose { absent: at, ballot, value });
                    }
                }
                if quorum().all(|it| it.accepted[ballot] != 0) {
                    enable(Action::Decide { absent: at, ballot });
                }
            }
        }
    }

    fn apply(&self, state: &mut Self::State, action: Action) {
        match action {
            Action::Prepare { ballot } => state.prepared[ballot] = true,
            Action::Promise { at, ballot } => {
                let replica = &mut state.replicas[at];
                (replica.ballot, replica.promised[ballot]) = (ballot, Some(replica.vote));
            }
            Action::Propose { ballot, value, .. } => state.proposed[ballot] = value,
            Action::Accept { at, ballot } => {
                let (replica, value) = (&mut state.replicas[at], state.proposed[ballot]);
                (replica.ballot, replica.vote) = (ballot, (ballot, value));
                replica.accepted[ballot] = value;
            }
            Action::Decide { ballot, .. } => state.decision = state.proposed[ballot],
        }
    }

    fn is_safe(&self, state: &Self::State) -> bool {
        state.proposed.contains(&state.decision)
    }
}

#[cfg(test)]
mod tests {
    use splitbrain::{Enabled, Scenario, StateKey, Transitions};

    use super::super::tests::counts;
    use super::*;

    type Paxos = super::Paxos<4, 3>;
    type State = super::State<4, 3>;

    fn renamed(state: &State, [a, b, c]: [u8; 3]) -> State {
        let rename = |value: u8| [0, a, b, c][usize::from(value)];
        let rename_vote = |(ballot, value)| (ballot, rename(value));
        let mut replicas = state.replicas.map(|replica| Replica {
            vote: rename_vote(replica.vote),
            promised: replica.promised.map(|promise| promise.map(rename_vote)),
            accepted: replica.accepted.map(rename),
            ..replica
        });
        replicas.sort();
        State {
            proposed: state.proposed.map(rename),
            replicas,
            decision: rename(state.decision),
            ..*state
        }
    }

    impl Transitions for Paxos {
        type State = State;
        type Action = Action;

        fn first(&self) -> Vec<State> {
            self.initial()
        }

        fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
            self.actions(state, |action| enabled.add(action, |state| self.apply(state, action)));
        }

        fn state_key(&self) -> Option<StateKey<'_, Self>> {
            Some(StateKey::new("replicas and values are symmetric", |state: &mut State| {
                let orders = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];
                *state = orders.iter().map(|order| renamed(state, *order)).min().expect("six");
            }))
        }
    }

    #[test]
    fn with_symmetry_it_has_the_counts_of_tlc_and_a_decision_stays() {
        let stays = |_: &Paxos, old: &State, new: &State| [0, new.decision].contains(&old.decision);
        let scenario = Scenario::of("paxos", Paxos { values: 3 }).always_step(
            "stays",
            "A decision stays.",
            stays,
        );
        assert_eq!(counts(scenario), (1_207, 22));
    }
}
