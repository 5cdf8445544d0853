//! Detection of termination on a ring (Dijkstra, Feijen and van Gasteren, EWD 840), after module
//! EWD840 in github.com/tlaplus/Examples at 32a32c7.
//!
//! Active nodes wake others with messages that arrive instantly. Node 0 sends a token around the
//! ring, in descending order, to learn whether all have become passive.

use splitbrain::{Enabled, Fairness, Mapping, Scenario, SmallSet, StateStorage, Transitions, data};

use crate::sets::subsets;
use crate::termination::{self, Termination};

#[data(Saved)]
pub struct Ewd840 {
    pub nodes: usize,
}

#[data(Compact)]
pub struct State {
    active: SmallSet<usize>,
    black: SmallSet<usize>,
    token: Token,
}

#[data(Compact)]
pub struct Token {
    at: usize,
    black: bool,
}

#[data(Saved)]
pub enum Action {
    InitiateProbe,
    PassToken(usize),
    SendMsg { from: usize, to: usize },
    Deactivate(usize),
}

impl Transitions for Ewd840 {
    type State = State;
    type Action = Action;
    const STORAGE: StateStorage<State> = StateStorage::COMPACT;

    /// Any set of nodes may be active, any set black, and a black token may be anywhere.
    fn first(&self) -> Vec<State> {
        let mut first = Vec::new();
        for active in subsets(0..self.nodes) {
            for black in subsets(0..self.nodes) {
                for at in 0..self.nodes {
                    let token = Token { at, black: true };
                    first.push(State { active: active.clone(), black: black.clone(), token });
                }
            }
        }
        first
    }

    fn next(&self, State { active, black, token }: &State, enabled: &mut Enabled<'_, Self>) {
        let holder = token.at;
        let is_spoiled = token.black || black.contains(&holder);
        // A round that was spoiled proves nothing, so node 0 begins another one.
        if holder == 0 && is_spoiled {
            enabled.add(Action::InitiateProbe, |state| {
                state.token = Token { at: self.nodes - 1, black: false };
                state.black.remove(&0);
            });
        }
        // Any other node holds the token while it is active, unless the round is spoiled already.
        if holder > 0 && (is_spoiled || !active.contains(&holder)) {
            enabled.add(Action::PassToken(holder), |state| {
                state.token = Token { at: holder - 1, black: is_spoiled };
                state.black.remove(&holder);
            });
        }
        for &from in active {
            // A node turns black when it wakes one that the token may have passed.
            for to in (0..self.nodes).filter(|&to| to != from) {
                enabled.add(Action::SendMsg { from, to }, |state| {
                    state.active.insert(to);
                    if to > from {
                        state.black.insert(from);
                    }
                });
            }
            // An active node may finish its work at any time.
            enabled.add(Action::Deactivate(from), |state| _ = state.active.remove(&from));
        }
    }

    /// `WF_vars(System)`: the token keeps moving, but nodes need not stop working.
    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        vec![Fairness::weak("System", |_, action| {
            matches!(action, Action::InitiateProbe | Action::PassToken(_))
        })]
    }
}

impl State {
    /// Returns whether all nodes are passive.
    pub fn has_terminated(&self) -> bool {
        self.active.is_empty()
    }

    /// Returns whether node 0 concludes that all nodes have terminated.
    pub fn is_detected(&self) -> bool {
        let is_white = !self.token.black && !self.black.contains(&0);
        self.token.at == 0 && is_white && !self.active.contains(&0)
    }
}

pub fn scenario(ring: Ewd840) -> Scenario<Ewd840> {
    Scenario::of("ewd840", ring)
        .always(
            "termination-detection",
            "Node 0 detects termination only if it has happened.",
            |_, state| !state.is_detected() || state.active.is_empty(),
        )
        .always(
            "inv",
            "The token has passed no active node, or its round is spoiled.",
            |_, state| {
                state.active.iter().all(|&node| node <= state.token.at)
                    || state.black.iter().any(|&node| node <= state.token.at)
                    || state.token.black
            },
        )
        .sometimes("detected", "Termination is detected.", |_, state| state.is_detected())
}

/// Adds `Liveness`, and `TDSpec`: the refinement of `SyncTerminationDetection`.
pub fn temporal(ring: Ewd840) -> Scenario<Ewd840> {
    let spec = Termination { nodes: ring.nodes, is_synchronous: true };
    let mapping = Mapping::state(|ring: &Ewd840, state| termination::State {
        nodes: (0..ring.nodes).map(|node| (state.active.contains(&node), 0)).collect(),
        is_detected: state.is_detected(),
    });
    scenario(ring)
        .leads_to(
            "liveness",
            "Termination is eventually detected.",
            |_, state| state.has_terminated(),
            |_, state| state.is_detected(),
        )
        .refines(spec, mapping)
}
