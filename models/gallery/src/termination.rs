//! What a termination detector may do, after the modules SyncTerminationDetection and
//! AsyncTerminationDetection in github.com/tlaplus/Examples at 32a32c7.
//!
//! This is the specification that EWD 840 and EWD 998 refine. Active nodes wake others. Once all
//! are passive and no message is in flight, termination must be detected, and not before.

use splitbrain::{Enabled, Fairness, Transitions, data};

use super::sets::subsets;

#[data(Saved)]
pub struct Termination {
    pub nodes: usize,
    /// Whether messages arrive instantly.
    pub is_synchronous: bool,
}

#[data]
pub struct State {
    /// For each node: whether it is active, and the number of messages in flight to it.
    pub nodes: Vec<(bool, i8)>,
    pub is_detected: bool,
}

#[data(Saved)]
pub enum Action {
    Terminate(usize),
    Send { to: usize },
    Receive(usize),
    DetectTermination,
}

impl State {
    fn has_terminated(&self) -> bool {
        self.nodes.iter().all(|node| *node == (false, 0))
    }
}

impl Transitions for Termination {
    type State = State;
    type Action = Action;

    /// Any set of nodes may be active. If none is, that may be known from the start.
    fn first(&self) -> Vec<State> {
        let mut first = vec![State { nodes: vec![(false, 0); self.nodes], is_detected: true }];
        for active in subsets(0..self.nodes) {
            let nodes = (0..self.nodes).map(|node| (active.contains(&node), 0)).collect();
            first.push(State { nodes, is_detected: false });
        }
        first
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        let is_any_active = state.nodes.iter().any(|(active, _)| *active);
        for (me, &(active, pending)) in state.nodes.iter().enumerate() {
            // A node finishes its work. If it is the last, the same step may detect that.
            if active {
                enabled.add(Action::Terminate(me), |state| state.nodes[me].0 = false);
                enabled.add(Action::Terminate(me), |state| {
                    state.nodes[me].0 = false;
                    state.is_detected = state.has_terminated();
                });
            }
            if is_any_active {
                enabled.add(Action::Send { to: me }, |state| {
                    if self.is_synchronous {
                        state.nodes[me].0 = true;
                    } else {
                        state.nodes[me].1 += 1;
                    }
                });
            }
            if pending > 0 {
                enabled.add(Action::Receive(me), |state| state.nodes[me] = (true, pending - 1));
            }
        }
        if state.has_terminated() {
            enabled.add(Action::DetectTermination, |state| state.is_detected = true);
        }
    }

    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        vec![Fairness::weak("DetectTermination", |_, action| *action == Action::DetectTermination)]
    }
}
