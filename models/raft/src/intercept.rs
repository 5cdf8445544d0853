//! What the extensions and the planted bugs do with a message before the rules of Figure 2 see it.

use splitbrain::NodeId;

use super::state::{Message, Role, State};
use super::{Bug, Out, Raft};
use crate::parts::machine::StateMachine;

impl<S: StateMachine> Raft<S> {
    /// Returns the message, unless an extension or a bug has dealt with it. Without those, this has
    /// no effect.
    #[inline]
    pub(super) fn intercept(
        &self,
        state: &mut State<S>,
        from: NodeId,
        message: Message<S>,
        out: &mut Out<S>,
    ) -> Option<Message<S>> {
        if self.ignores_candidate(state, &message) || self.blocked_by_promise(state, &message, out)
        {
            return None;
        }

        match (&state.role, &message) {
            (Role::Candidate { votes }, Message::Vote { term, granted: true })
                if *term < state.term && self.bug == Some(Bug::StaleVoteCount) =>
            {
                if !votes.contains(&from) {
                    out.mark(Bug::StaleVoteCount.name());
                }
                self.count_vote(state, from, out);
                None
            }
            (Role::Leader(_), Message::Appended { term, .. } | Message::Rejected { term, .. })
                if *term == state.term =>
            {
                self.record_response(state, from, out);
                Some(message)
            }
            (
                _,
                Message::RequestVote { .. }
                | Message::Vote { .. }
                | Message::Append { .. }
                | Message::Appended { .. }
                | Message::Rejected { .. },
            ) => Some(message),
            (
                _,
                Message::RequestPreVote { .. }
                | Message::PreVote { .. }
                | Message::TimeoutNow { .. }
                | Message::RequestTransferVote { .. }
                | Message::Confirm { .. }
                | Message::Confirmed { .. }
                | Message::InstallSnapshot { .. },
            ) => {
                if message.term() > state.term && !matches!(message, Message::RequestPreVote { .. })
                {
                    self.become_follower(state, message.term(), out);
                }
                self.on_extension(state, from, message, out);
                None
            }
        }
    }
}
