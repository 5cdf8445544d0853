//! Safra's detection of termination on a ring (EWD 998), after module EWD998 in
//! github.com/tlaplus/Examples at 32a32c7.
//!
//! This extends EWD 840 to asynchronous messages. The token sums what the machines have sent and
//! received, so machine 0 learns whether any message is still in flight.
//!
//! Not modelled:
//! - `Inv`, Safra's inductive invariant.

use splitbrain::{Enabled, Fairness, Mapping, Scenario, StateStorage, Transitions, data};

use super::termination::{self, Termination};

/// A ring with the given number of machines.
#[data(Saved)]
pub struct Ring(pub usize);

#[data(Compact)]
pub struct State {
    machines: Vec<Machine>,
    token: Token,
}

#[data(Compact)]
pub struct Machine {
    active: bool,
    black: bool,
    /// The number of messages sent minus the number received.
    counter: i8,
    /// The number of messages in flight to it.
    pending: i8,
}

#[data(Compact)]
pub struct Token {
    at: usize,
    sum: i8,
    black: bool,
}

#[data(Saved)]
pub enum Action {
    InitiateProbe,
    PassToken(usize),
    Send { from: usize, to: usize },
    Receive(usize),
    Deactivate(usize),
}

impl Transitions for Ring {
    type State = State;
    type Action = Action;
    const STORAGE: StateStorage<State> = StateStorage::COMPACT;

    /// Any set of machines may be active, any set black, and the token may be anywhere.
    fn first(&self) -> Vec<State> {
        let machine = |bits: usize, at: usize| {
            let active = bits >> (2 * at) & 1 == 1;
            let black = bits >> (2 * at + 1) & 1 == 1;
            Machine { active, black, counter: 0, pending: 0 }
        };
        let ring = |bits| (0..self.0).map(|at| machine(bits, at)).collect();
        let token = |at| Token { at, sum: 0, black: true };
        let choices = (0..1 << (2 * self.0)).flat_map(|bits| (0..self.0).map(move |at| (bits, at)));
        choices.map(|(bits, at)| State { machines: ring(bits), token: token(at) }).collect()
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        let State { machines, token } = state;
        let first = &machines[0];
        // Machine 0 starts another round if the last one was spoiled or left messages in flight.
        if token.at == 0 && (token.black || first.black || first.counter + token.sum > 0) {
            enabled.add(Action::InitiateProbe, |state| {
                state.token = Token { at: self.0 - 1, sum: 0, black: false };
                state.machines[0].black = false;
            });
        }
        for (me, machine) in machines.iter().enumerate() {
            // A passive machine adds its counter and its colour to the token, and passes it down.
            if token.at == me && me > 0 && !machine.active {
                enabled.add(Action::PassToken(me), |State { machines, token }| {
                    token.at -= 1;
                    token.sum += machine.counter;
                    token.black |= machine.black;
                    machines[me].black = false;
                });
            }
            // An active machine sends and counts messages, until it finishes its work.
            if machine.active {
                for to in (0..self.0).filter(|&to| to != me) {
                    enabled.add(Action::Send { from: me, to }, |state| {
                        state.machines[me].counter += 1;
                        state.machines[to].pending += 1;
                    });
                }
                enabled.add(Action::Deactivate(me), |state| state.machines[me].active = false);
            }
            // A message wakes a machine, and turns it black.
            if machine.pending > 0 {
                enabled.add(Action::Receive(me), |state| {
                    let Machine { counter, pending, .. } = *machine;
                    let counter = counter - 1;
                    let pending = pending - 1;
                    state.machines[me] = Machine { active: true, black: true, counter, pending };
                });
            }
        }
    }

    /// `WF_vars(System)`: the token keeps moving, but machines need not stop working.
    fn fairness(&self) -> Vec<Fairness<'_, Self>> {
        vec![Fairness::weak("System", |_, action| {
            matches!(action, Action::InitiateProbe | Action::PassToken(_))
        })]
    }
}

impl State {
    fn has_terminated(&self) -> bool {
        self.machines.iter().all(|machine| !machine.active && machine.pending == 0)
    }

    /// Returns whether machine 0 concludes that the computation has terminated.
    fn is_detected(&self) -> bool {
        let State { machines, token } = self;
        let first = &machines[0];
        let white = !token.black && !first.black;
        token.at == 0 && white && token.sum + first.counter == 0 && !first.active
    }

    /// The state constraint of the published model.
    fn is_within_bounds(&self) -> bool {
        self.token.sum <= 9
            && self.machines.iter().all(|machine| machine.counter <= 3 && machine.pending <= 3)
    }
}

pub fn scenario(machines: usize) -> Scenario<Ring> {
    Scenario::of("ewd998", Ring(machines))
        .node_constraint("counters and messages ≤ 3, token ≤ 9", |_, _, node| {
            node.state.is_within_bounds()
        })
        .always("no-false-alarm", "Termination is detected only if it has happened.", |_, state| {
            !state.is_detected() || state.has_terminated()
        })
        .sometimes("detected", "Termination is detected.", |_, state| state.is_detected())
}

/// Adds `Liveness`.
pub fn liveness(machines: usize) -> Scenario<Ring> {
    scenario(machines).leads_to(
        "liveness",
        "Termination is eventually detected.",
        |_, state| state.has_terminated(),
        |_, state| state.is_detected(),
    )
}

/// Adds `Liveness`, and `TDSpec`: the refinement of `AsyncTerminationDetection`.
pub fn temporal(machines: usize) -> Scenario<Ring> {
    let mapping = Mapping::state(|_, state: &State| termination::State {
        nodes: state.machines.iter().map(|machine| (machine.active, machine.pending)).collect(),
        is_detected: state.is_detected(),
    });
    liveness(machines).refines(Termination { nodes: machines, is_synchronous: false }, mapping)
}
