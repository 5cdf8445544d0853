//! Phase 1 at a candidate, and phase 2 at a leader.

use splitbrain::NodeId;
use splitbrain::play::remark;

use super::state::{Event, Message, Pending, Proposal, Role, Slot, Slots, State, Timer, Value};
use super::{Bug, HEARTBEAT, MultiPaxos, Out, reset_election_timer};
use crate::parts::machine::{Request, Seen, StateMachine};
use crate::parts::quorum::QuorumSystem;

impl<S: StateMachine> MultiPaxos<S> {
    /// Starts phase 1 with a ballot above all those seen, and promises it.
    pub(super) fn start_election(&self, state: &mut State<S>, out: &mut Out<S>) {
        let is_own = |proposal: &Proposal<_>| proposal.ballot.proposer == out.me();
        let has_led = state.accepted.iter().any(|(_, proposal)| is_own(proposal));
        let first = state.executed.next();
        state.promised = state.promised.next_for(out.me());
        state.role = Role::Candidate { promises: Vec::new(), reported: Slots::new() };
        if has_led && out.triggers(self.bug, Bug::StaleLeaderBallot, Bug::name) {
            return self.become_leader(state, state.accepted.from(first), out);
        }
        reset_election_timer(out);
        out.broadcast(Message::Prepare { ballot: state.promised, first });
        self.on_promise(state, out.me(), state.accepted.from(first), out);
    }

    /// Records a promise and its accepted values. With a quorum, the candidate becomes leader.
    pub(super) fn on_promise(
        &self,
        state: &mut State<S>,
        from: NodeId,
        accepted: Slots<Proposal<S::Operation>>,
        out: &mut Out<S>,
    ) {
        let Role::Candidate { promises, reported } = &mut state.role else {
            unreachable!("only candidates wait for promises");
        };
        let Err(index) = promises.binary_search(&from) else {
            return; // A duplicate promise.
        };
        promises.insert(index, from);
        for (slot, proposal) in accepted {
            if reported.get(slot).is_some_and(|known| known.ballot >= proposal.ballot) {
                continue;
            }
            if from != out.me() && out.triggers(self.bug, Bug::IgnorePromisedLog, Bug::name) {
                continue;
            }
            reported.set(slot, proposal);
        }
        let promises = promises.clone();
        let reported = reported.clone();
        if self.is_prepared(&promises, out) {
            let (me, ballot) = (out.me(), state.promised);
            remark(|| format!("{me} leads ballot {ballot}, counting the promises of {promises:?}"));
            self.become_leader(state, reported, out);
        }
    }

    /// Becomes leader and completes earlier leaders' work: proposes the highest-ballot value
    /// reported for each slot, and no-ops for the gaps (PMS §3).
    fn become_leader(
        &self,
        state: &mut State<S>,
        reported: Slots<Proposal<S::Operation>>,
        out: &mut Out<S>,
    ) {
        state.role = Role::Leader { pending: Slots::new() };
        out.cancel_timer(Timer::Election);
        out.set_timer(Timer::Heartbeat, HEARTBEAT);
        out.emit(Event::Leads { ballot: state.promised });
        let last = reported.last().max(state.chosen.last());
        let own = state.accepted.clone();
        for slot in (state.executed.next().0..=last.0).map(Slot) {
            if state.chosen.has(slot) {
                continue;
            }
            let mut known = reported.get(slot);
            if self.bug == Some(Bug::NoopOverwrites) && known.is_some() && !own.has(slot) {
                out.mark(Bug::NoopOverwrites.name());
                known = None;
            }
            if known.is_some() {
                out.emit(Event::TookOver { slot });
            }
            let value = known.map_or(Value::NoOp, |proposal| proposal.value.clone());
            self.propose(state, slot, value, out);
        }
    }

    /// Gives a client's command the next free slot, unless it was executed before.
    pub(super) fn serve(
        &self,
        state: &mut State<S>,
        request: Request<S::Operation>,
        out: &mut Out<S>,
    ) {
        let client = request.client;
        let serial = request.serial;
        match state.applied.seen(client, serial) {
            // The first answer was lost, so repeat it.
            Seen::Again(output) => out.emit(Event::Replied { client, serial, output }),
            // The client has sent a later command, so it no longer waits for this one.
            Seen::Old => {}
            // The command is already proposed, so a duplicate takes no further slot.
            Seen::New if state.proposes(&request) => {}
            // An earlier leader may have proposed it in another slot; sessions deduplicate it.
            Seen::New => {
                let last = state.accepted.last().max(state.chosen.last());
                self.propose(state, last.next(), Value::Command(request), out);
            }
        }
    }

    /// Starts phase 2 for a slot, and accepts the value locally.
    fn propose(
        &self,
        state: &mut State<S>,
        slot: Slot,
        value: Value<S::Operation>,
        out: &mut Out<S>,
    ) {
        let Role::Leader { pending } = &mut state.role else {
            unreachable!("only leaders propose");
        };
        pending.set(slot, Pending { value: value.clone(), accepted_by: Vec::new() });
        out.broadcast(Message::Accept { ballot: state.promised, slot, value: value.clone() });
        self.accept(state, slot, value, out);
        self.on_accepted(state, out.me(), slot, out);
    }

    /// Records an acceptor's acknowledgement. With a quorum, the value is chosen.
    pub(super) fn on_accepted(
        &self,
        state: &mut State<S>,
        from: NodeId,
        slot: Slot,
        out: &mut Out<S>,
    ) {
        let Role::Leader { pending } = &mut state.role else {
            unreachable!("only leaders wait for acceptors");
        };
        let Some(Pending { value, accepted_by }) = pending.get_mut(slot) else {
            return; // The slot is already chosen.
        };
        if let Err(index) = accepted_by.binary_search(&from) {
            accepted_by.insert(index, from);
        }
        if self.phases.accept.is_quorum(accepted_by) {
            let value = value.clone();
            out.broadcast(Message::Chosen { slot, value: value.clone() });
            self.learn(state, slot, value, out);
        }
    }

    /// Returns whether these promises let a candidate lead.
    fn is_prepared(&self, promises: &[NodeId], out: &mut Out<S>) -> bool {
        let is_prepared = self.phases.prepare.is_quorum(promises);
        let size = self.phases.prepare.size();
        let (bug, buggy) = match self.bug {
            Some(bug @ Bug::CountsTooSmall) => (bug, promises.len() >= usize::from(size / 2)),
            Some(bug @ Bug::MajorityRecovery) => {
                (bug, QuorumSystem::majority(size).is_quorum(promises))
            }
            Some(bug @ Bug::GridRowRow) => (bug, self.phases.accept.is_quorum(promises)),
            _ => return is_prepared,
        };
        if buggy && !is_prepared {
            out.mark(bug.name());
        }
        buggy
    }
}
