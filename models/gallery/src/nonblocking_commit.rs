//! Atomic commitment that does not block (Babaoğlu and Toueg, in Mullender's *Distributed Systems*,
//! 1993), after modules ACP_SB and ACP_NB in github.com/tlaplus/Examples at 32a32c7.
//!
//! A coordinator collects votes and sends its decision. Any process may crash, and the others can
//! detect that. In ACP_SB a participant decides as soon as it receives the decision, and may wait
//! forever. In ACP_NB it first forwards the decision to all others, so those that have received
//! nothing may abort.
//!
//! Stuttering steps are left out. Every run then terminates, and `AC5` is checked as an invariant
//! on the states in which only crashes are enabled.

use splitbrain::{Enabled, Scenario, SmallSet, StateStorage, Transitions, data};

use crate::sets::subsets;

#[data(Saved)]
pub struct AtomicCommit {
    pub participants: usize,
    /// ACP_NB, or else ACP_SB.
    pub forwards: bool,
}

#[data(Copy, Compact)]
pub enum Decision {
    Commit,
    Abort,
}

#[data(Compact)]
pub struct State {
    coordinator: Coordinator,
    participants: Vec<Participant>,
}

#[data(Default, Compact)]
pub struct Coordinator {
    dead: bool,
    /// The participants that it has asked, those that have voted, and those sent the decision.
    asked: SmallSet<usize>,
    votes: SmallSet<usize>,
    notified: SmallSet<usize>,
    decision: Option<Decision>,
}

#[data(Default, Compact)]
pub struct Participant {
    dead: bool,
    votes_yes: bool,
    vote_sent: bool,
    /// The decision that it has received, and to which others it has forwarded that.
    heard: Option<Decision>,
    forwarded: SmallSet<usize>,
    decision: Option<Decision>,
}

#[data(Saved)]
pub enum Action {
    Request(usize),
    GetVote(usize),
    DetectFault(usize),
    MakeDecision,
    CoordBroadcast(usize),
    SendVote(usize),
    AbortOnVote(usize),
    AbortOnTimeoutRequest(usize),
    PreDecide(usize),
    PreDecideOnForward { at: usize, from: usize },
    Forward { from: usize, to: usize },
    Decide(usize),
    AbortOnTimeout(usize),
    CoordDie,
    ParDie(usize),
}

impl Transitions for AtomicCommit {
    type State = State;
    type Action = Action;
    const STORAGE: StateStorage<State> = StateStorage::COMPACT;

    /// Any set of participants may vote yes.
    fn first(&self) -> Vec<State> {
        let participant = |votes_yes| Participant { votes_yes, ..Participant::default() };
        let state = |yes: &SmallSet<usize>| State {
            coordinator: Coordinator::default(),
            participants: (0..self.participants).map(|id| participant(yes.contains(&id))).collect(),
        };
        subsets(0..self.participants).iter().map(state).collect()
    }

    fn next(&self, state: &State, enabled: &mut Enabled<'_, Self>) {
        if !state.coordinator.dead {
            state.coordinate(enabled);
            enabled.add(Action::CoordDie, |state| state.coordinator.dead = true);
        }
        for (me, participant) in state.alive() {
            state.vote(me, enabled);
            if self.forwards {
                state.forward(me, enabled);
            } else if participant.decision.is_none() && state.coordinator.notified.contains(&me) {
                // In ACP_SB it decides as soon as it receives the decision.
                enabled.add(Action::Decide(me), decide(me, state.coordinator.decision));
            }
            enabled.add(Action::ParDie(me), |state| state.participants[me].dead = true);
        }
    }
}

const ABORT: Option<Decision> = Some(Decision::Abort);
const COMMIT: Option<Decision> = Some(Decision::Commit);

fn decide(me: usize, decision: Option<Decision>) -> impl FnOnce(&mut State) {
    move |state| state.participants[me].decision = decision
}

impl State {
    fn coordinate(&self, enabled: &mut Enabled<'_, AtomicCommit>) {
        let Coordinator { asked, votes, notified, decision, .. } = &self.coordinator;
        let is_collecting = decision.is_none() && asked.len() == self.participants.len();
        for (id, participant) in self.participants.iter().enumerate() {
            // It asks each participant for its vote.
            if !asked.contains(&id) {
                enabled.add(Action::Request(id), |state| _ = state.coordinator.asked.insert(id));
            }
            // When it has asked all, it takes their votes. It aborts if one has died without
            // voting.
            if is_collecting && participant.vote_sent && !votes.contains(&id) {
                enabled.add(Action::GetVote(id), |state| _ = state.coordinator.votes.insert(id));
            } else if is_collecting && !participant.vote_sent && participant.dead {
                enabled.add(Action::DetectFault(id), |state| state.coordinator.decision = ABORT);
            }
            // It sends its decision to one after the other.
            if decision.is_some() && !notified.contains(&id) {
                let send = |state: &mut State| _ = state.coordinator.notified.insert(id);
                enabled.add(Action::CoordBroadcast(id), send);
            }
        }
        // With all votes it decides.
        if is_collecting && votes.len() == self.participants.len() {
            let decision = if self.all_vote_yes() { COMMIT } else { ABORT };
            enabled.add(Action::MakeDecision, |state| state.coordinator.decision = decision);
        }
    }

    fn vote(&self, me: usize, enabled: &mut Enabled<'_, AtomicCommit>) {
        let Participant { votes_yes, vote_sent, decision, .. } = self.participants[me];
        let is_asked = self.coordinator.asked.contains(&me);
        // A participant votes when it is asked.
        if is_asked && !vote_sent {
            enabled.add(Action::SendVote(me), |state| state.participants[me].vote_sent = true);
        }
        // It aborts by itself if it has voted no, or if the coordinator died before it asked.
        if decision.is_none() && vote_sent && !votes_yes {
            enabled.add(Action::AbortOnVote(me), decide(me, ABORT));
        }
        if decision.is_none() && self.coordinator.dead && !is_asked {
            enabled.add(Action::AbortOnTimeoutRequest(me), decide(me, ABORT));
        }
    }

    /// What ACP_NB adds.
    fn forward(&self, me: usize, enabled: &mut Enabled<'_, AtomicCommit>) {
        let Participant { heard, forwarded, decision, .. } = &self.participants[me];
        let receive = |heard| move |state: &mut State| state.participants[me].heard = heard;
        // A participant hears the decision from the coordinator, or from another participant.
        if heard.is_none() && self.coordinator.notified.contains(&me) {
            enabled.add(Action::PreDecide(me), receive(self.coordinator.decision));
        }
        for (peer, other) in self.participants.iter().enumerate().filter(|(peer, _)| *peer != me) {
            if heard.is_none() && other.forwarded.contains(&me) {
                enabled
                    .add(Action::PreDecideOnForward { at: me, from: peer }, receive(other.heard));
            }
            // It forwards what it has heard to one after the other.
            if heard.is_some() && !forwarded.contains(&peer) {
                enabled.add(Action::Forward { from: me, to: peer }, |state| {
                    state.participants[me].forwarded.insert(peer);
                });
            }
        }
        // Only then does it decide.
        if heard.is_some() && heard != decision && forwarded.len() + 1 == self.participants.len() {
            enabled.add(Action::Decide(me), decide(me, *heard));
        }
        // It aborts if the coordinator has crashed, and no crashed process has sent the decision to
        // a live one.
        let dead = self.participants.iter().filter(|participant| participant.dead);
        let mut recipients =
            dead.flat_map(|peer| &peer.forwarded).chain(&self.coordinator.notified);
        if decision.is_none()
            && self.coordinator.dead
            && recipients.all(|&id| self.participants[id].dead)
        {
            enabled.add(Action::AbortOnTimeout(me), decide(me, ABORT));
        }
    }

    fn alive(&self) -> impl Iterator<Item = (usize, &Participant)> {
        self.participants.iter().enumerate().filter(|(_, participant)| !participant.dead)
    }

    fn all_vote_yes(&self) -> bool {
        self.participants.iter().all(|participant| participant.votes_yes)
    }

    fn has(&self, decision: Option<Decision>) -> bool {
        self.participants.iter().any(|participant| participant.decision == decision)
    }
}

/// Returns the scenario with the invariants that both modules satisfy.
pub fn safe(commit: AtomicCommit) -> Scenario<AtomicCommit> {
    Scenario::of("atomic-commit", commit)
        .always("ac1", "All who decide, decide the same.", |_, state| {
            !(state.has(COMMIT) && state.has(ABORT))
        })
        .always("ac2", "A commit needs all votes.", |_, state| {
            !state.has(COMMIT) || state.all_vote_yes()
        })
        .always("ac3", "An abort needs a no, or a death.", |commit, state| {
            let all_live = !state.coordinator.dead && state.alive().count() == commit.participants;
            !(state.has(ABORT) && state.all_vote_yes() && all_live)
        })
        .always("ac4", "Nobody decides twice.", |commit, state| {
            let decided = |me: usize| state.participants[me].decision.is_some();
            !commit
                .enabled(state)
                .iter()
                .any(|action| matches!(action, Action::Decide(me) if decided(*me)))
        })
        .sometimes("commits", "A participant commits.", |_, state| state.has(COMMIT))
}

/// Returns the scenario that adds `AC5`, which only ACP_NB satisfies.
pub fn scenario(commit: AtomicCommit) -> Scenario<AtomicCommit> {
    safe(commit).always("ac5", "In the end all who live have decided.", |commit, state| {
        let is_crash = |action: &Action| matches!(action, Action::CoordDie | Action::ParDie(_));
        state.alive().all(|(_, participant)| participant.decision.is_some())
            || !commit.enabled(state).iter().all(is_crash)
    })
}
