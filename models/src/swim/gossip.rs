//! Dissemination: which updates are piggybacked on a message, and how the receiver applies them.

use splitbrain::NodeId;
use splitbrain::play::show_lost;

use super::{Bug, Event, Member, Message, Out, Purpose, Rumor, State, Swim, view};
use crate::parts::membership::{Record, Status};

impl Swim {
    /// Sends a message, piggybacking all pending updates and any accusation against the receiver. A
    /// ping also carries the sender's record.
    pub(super) fn send(&self, state: &mut State, to: NodeId, purpose: Purpose, out: &mut Out) {
        let mut rumors = Vec::new();
        if state.tells > 0 || matches!(purpose, Purpose::Ping { .. }) {
            state.tells = state.tells.saturating_sub(1);
            rumors.push(Rumor(out.me(), state.own()));
        }
        for (node, member) in out.nodes().zip(&mut state.members) {
            let Some(member) = member else { continue };
            let accused = node == to && member.record.status != Status::Alive;
            if member.tells > 0 || accused {
                member.tells = member.tells.saturating_sub(1);
                rumors.push(Rumor(node, member.record));
            }
        }
        self.transmit(to, Message { purpose, rumors }, out);
    }

    /// Sends a message, unless its link is the broken one.
    pub(super) fn transmit(&self, to: NodeId, message: Message, out: &mut Out) {
        let is_cut = self.cut && out.me().0 <= 1 && to.0 <= 1;
        if is_cut {
            show_lost(to, || view::message(&message));
        } else {
            out.send(to, message);
        }
    }

    /// Handles a piggybacked update.
    pub(super) fn on_rumor(&self, state: &mut State, Rumor(subject, record): Rumor, out: &mut Out) {
        if subject != out.me() {
            self.apply_update(state, subject, record, out);
        } else if record.supersedes(state.own()) {
            self.refute(state, record, out);
        } else if record.status != Status::Alive {
            // The accusation is already refuted, but its sender does not know that.
            state.tells = self.tells;
        }
    }

    /// Refutes an accusation by moving to a higher incarnation.
    fn refute(&self, state: &mut State, accusation: Record, out: &mut Out) {
        if out.triggers(self.bug, Bug::NoSelfRefute, Bug::name) {
            return;
        }
        state.incarnation = accusation.incarnation.next();
        state.tells = self.tells;
        out.emit(Event::Refutes(state.incarnation));
    }

    /// Records an update about another member, if it is new, and queues it for dissemination.
    pub(super) fn apply_update(
        &self,
        state: &mut State,
        subject: NodeId,
        record: Record,
        out: &mut Out,
    ) {
        let known = state.members[subject.index()];
        if !self.is_newer(known.map(|member| member.record), record, out) {
            return;
        }
        let both_dead =
            |known: Member| known.record.status == Status::Dead && record.status == Status::Dead;
        if self.bug == Some(Bug::DeadIncarnationHole) && known.is_some_and(both_dead) {
            // The bug ignores the update, because the member is already dead.
            out.mark(Bug::DeadIncarnationHole.name());
            return out.emit(Event::News(subject, record));
        }
        let mut suspicion = if record.status == Status::Suspect { self.suspicion } else { 0 };
        let running = known.map_or(0, |member| member.suspicion);
        if self.bug == Some(Bug::TimerNotPerIncarnation) && running > 0 && !record.is_gone() {
            out.mark(Bug::TimerNotPerIncarnation.name());
            suspicion = running;
        }
        state.members[subject.index()] = Some(Member { record, suspicion, tells: self.tells });
        out.emit(Event::News(subject, record));
    }

    /// Returns whether a record is newer than what is known.
    fn is_newer(&self, known: Option<Record>, record: Record, out: &mut Out) -> bool {
        let Some(known) = known else { return true };
        let correct = record.supersedes(known);
        let accepted = match self.bug {
            // The last update to arrive wins, unless the member is gone.
            Some(Bug::NoIncarnation) if !known.is_gone() => {
                record.status != known.status || correct
            }
            Some(Bug::AliveGeSuspect) if known.status == Status::Suspect => {
                correct || record == Record::alive(known.incarnation)
            }
            Some(Bug::SuspectReadds) if known.is_gone() => {
                correct || record.status == Status::Suspect
            }
            _ => correct,
        };
        if let Some(bug) = self.bug
            && accepted != correct
        {
            out.mark(bug.name());
        }
        accepted
    }
}
