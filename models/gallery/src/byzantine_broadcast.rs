//! Reliable broadcast among Byzantine processes (Srikanth and Toueg, Distributed Computing 1987,
//! Figure 7), after module bcastByz in github.com/tlaplus/Examples at 32a32c7.
//!
//! A process echoes the broadcaster's message when it has that message, or when enough others have
//! echoed it. It accepts the message at a higher threshold of echoes. A faulty process takes no
//! steps: each process may or may not receive its echo, which covers all that it can do.
//!
//! Every run terminates, so `RelayLtl` is checked as an invariant on the states in which the echoes
//! of correct processes enable no step.
//!
//! Not modelled:
//! - `CorrLtl` and `UnforgLtl`: they refer to the initial state. `SpecNoBcast` has the invariant
//!   `Unforg`.

use splitbrain::{Enabled, Scenario, SmallSet, StateStorage, Transitions, data};

use crate::sets::subsets;

#[data(Saved)]
pub struct Broadcast {
    /// `N`.
    pub processes: usize,
    /// `T`: the number of faulty processes that the thresholds tolerate, less than a third of all.
    pub tolerated: usize,
    /// `F`: the number of faulty processes.
    pub faulty: usize,
    /// Whether the broadcaster may have sent its message: `Spec`, or else `SpecNoBcast`.
    pub broadcasts: bool,
}

#[data(Compact)]
pub struct State {
    faulty: SmallSet<usize>,
    /// The correct processes that have sent their echo.
    sent: SmallSet<usize>,
    processes: Vec<Process>,
}

#[data(Compact)]
pub struct Process {
    stage: Stage,
    /// The processes whose echoes it has received.
    received: SmallSet<usize>,
}

/// `V0`, `V1`, `SE` and `AC`.
#[data(Copy, Compact)]
pub enum Stage {
    Unaware,
    Informed,
    Echoed,
    Accepted,
}

/// A process receives some more echoes, and acts on all that it has.
#[data(Saved)]
pub enum Action {
    Echo { at: usize, hears: SmallSet<usize> },
    Accept { at: usize, hears: SmallSet<usize> },
}

impl Broadcast {
    /// `UponV1` and `UponNonFaulty`: it has the message, or more echoes than faulty processes can
    /// send.
    fn may_echo(&self, stage: Stage, echoes: usize) -> bool {
        let enough = self.processes - 2 * self.tolerated..self.processes - self.tolerated;
        stage == Stage::Informed || (stage == Stage::Unaware && enough.contains(&echoes))
    }

    /// `UponAcceptNotSentBefore` and `UponAcceptSentBefore`: it has all the echoes that it can wait
    /// for.
    fn may_accept(&self, stage: Stage, echoes: usize) -> bool {
        stage != Stage::Accepted && echoes >= self.processes - self.tolerated
    }

    /// Whether a correct process can go on without help from a faulty one.
    fn can_progress(&self, state: &State) -> bool {
        state.correct().any(|(_, Process { stage, received })| {
            let echoes =
                received.len() + state.sent.iter().filter(|from| !received.contains(from)).count();
            self.may_echo(*stage, echoes) || self.may_accept(*stage, echoes)
        })
    }
}

impl Transitions for Broadcast {
    type State = State;
    type Action = Action;
    const STORAGE: StateStorage<State> = StateStorage::COMPACT;

    /// Any set of processes may be faulty, and any set may have the broadcaster's message.
    fn first(&self) -> Vec<State> {
        let all = 0..self.processes;
        let mut states = Vec::new();
        for faulty in subsets(all.clone()).into_iter().filter(|set| set.len() == self.faulty) {
            for informed in subsets(all.clone().filter(|_| self.broadcasts)) {
                let process = |me| Process {
                    stage: if informed.contains(&me) { Stage::Informed } else { Stage::Unaware },
                    received: SmallSet::new(),
                };
                let processes = all.clone().map(process).collect();
                states.push(State { faulty: faulty.clone(), sent: SmallSet::new(), processes });
            }
        }
        states
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        for (at, Process { stage, received }) in state.correct() {
            // `Receive`: any of the echoes that were sent, and any from faulty processes.
            let senders = state.sent.iter().chain(&state.faulty).copied();
            for hears in subsets(senders.filter(|from| !received.contains(from))) {
                let echoes = received.len() + hears.len();
                let step = |state: &mut State, stage| {
                    state.processes[at].stage = stage;
                    state.processes[at].received.extend(&hears);
                    state.sent.insert(at);
                };
                if self.may_echo(*stage, echoes) {
                    let echo = Action::Echo { at, hears: hears.clone() };
                    enabled.add(echo, |state| step(state, Stage::Echoed));
                }
                if self.may_accept(*stage, echoes) {
                    let accept = Action::Accept { at, hears: hears.clone() };
                    enabled.add(accept, |state| step(state, Stage::Accepted));
                }
            }
        }
    }
}

impl State {
    fn correct(&self) -> impl Iterator<Item = (usize, &Process)> {
        self.processes.iter().enumerate().filter(|(id, _)| !self.faulty.contains(id))
    }

    fn accepted_count(&self) -> usize {
        self.correct().filter(|(_, process)| process.stage == Stage::Accepted).count()
    }
}

pub fn scenario(broadcast: Broadcast) -> Scenario<Broadcast> {
    if !broadcast.broadcasts {
        let description = "Nobody accepts what was not broadcast.";
        return Scenario::of("no-broadcast", broadcast).always(
            "unforgeability",
            description,
            |_, state| state.accepted_count() == 0,
        );
    }
    Scenario::of("broadcast", broadcast)
        .always("relay", "In the end all correct processes accept, or none.", |spec, state| {
            [0, spec.processes - spec.faulty].contains(&state.accepted_count())
                || spec.can_progress(state)
        })
        .sometimes("accepted", "All correct processes accept.", |spec, state| {
            state.accepted_count() == spec.processes - spec.faulty
        })
}
