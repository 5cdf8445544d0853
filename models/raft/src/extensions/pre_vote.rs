//! PreVote (dissertation §9.6): a server raises its term only if a majority would elect it.

use splitbrain::NodeId;

use super::super::election::request_vote;
use super::super::log::Index;
use super::super::state::{Message, Role, State, Term};
use super::super::{Bug, Out, Raft};
use crate::parts::machine::StateMachine;

impl<S: StateMachine> Raft<S> {
    /// Handles an election timeout at a server that is not the leader.
    pub(in super::super) fn on_election_timeout(&self, state: &mut State<S>, out: &mut Out<S>) {
        if self.bug == Some(Bug::LeaderHeardForever) && state.hears_leader {
            out.mark(Bug::LeaderHeardForever.name());
        } else {
            self.forget_leader(state, out);
        }
        if self.has_active_promise(state, out) {
            self.reset_election_timer(state, out);
        } else if self.options.pre_vote {
            self.start_pre_vote(state, out);
        } else {
            self.start_election(state, request_vote, out);
        }
    }

    /// Requests pre-votes without changing the term or the vote.
    fn start_pre_vote(&self, state: &mut State<S>, out: &mut Out<S>) {
        if self.bug == Some(Bug::PreVoteClearsVote) && state.voted_for.take().is_some() {
            out.mark(Bug::PreVoteClearsVote.name());
        }
        state.role = Role::PreCandidate { votes: Vec::new() };
        self.reset_election_timer(state, out);
        let last_index = state.log.last();
        let last_term = state.log.last_term();
        let request = Message::RequestPreVote { term: state.term, last_index, last_term };
        self.send_to_voters(state, &request, out);
        self.count_pre_vote(state, out.me(), out);
    }

    /// Responds to a pre-vote request. `last_log` is the term and index of the sender's last entry.
    pub(super) fn on_request_pre_vote(
        &self,
        state: &State<S>,
        from: NodeId,
        term: Term,
        last_log: (Term, Index),
        out: &mut Out<S>,
    ) {
        if term < state.term {
            if out.triggers(self.bug, Bug::PreVoteMutualBlock, Bug::name) {
                return;
            }
            // The sender may have the only up-to-date log, so it must learn the term.
            return out.send(from, Message::PreVote { term: state.term, granted: false });
        }
        // Any other rejection would carry no information.
        let leaderless = !state.leads() && !state.hears_leader;
        if leaderless && self.is_up_to_date(state, last_log, out) {
            out.send(from, Message::PreVote { term, granted: true });
        }
    }

    /// Counts a pre-vote, and starts an election with a majority.
    pub(super) fn count_pre_vote(&self, state: &mut State<S>, voter: NodeId, out: &mut Out<S>) {
        let Role::PreCandidate { votes } = &mut state.role else {
            unreachable!("only pre-candidates count pre-votes");
        };
        if let Err(index) = votes.binary_search(&voter) {
            votes.insert(index, voter);
        }
        if state.members.decided_by(votes) {
            self.start_election(state, request_vote, out);
        }
    }
}
