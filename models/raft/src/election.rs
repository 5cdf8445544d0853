//! Leader election (§5.2) and the election restriction (§5.4.1).

use splitbrain::NodeId;
use splitbrain::play::remark;

use super::log::{Index, Payload};
use super::replication::send_heartbeats;
use super::state::{Event, Leader, Message, Role, State, Term, Timer};
use super::{Bug, Out, Raft};
use crate::parts::machine::StateMachine;

/// Builds a vote request from the candidate's term, last log index and last log term.
pub(super) type VoteRequestFn<S> = fn(Term, Index, Term) -> Message<S>;

/// Builds a RequestVote RPC (§5.2).
pub(super) fn request_vote<S: StateMachine>(
    term: Term,
    last_index: Index,
    last_term: Term,
) -> Message<S> {
    Message::RequestVote { term, last_index, last_term }
}

impl<S: StateMachine> Raft<S> {
    /// Resets the election timer, or cancels it if this server may not be a candidate.
    pub(super) fn reset_election_timer(&self, state: &State<S>, out: &mut Out<S>) {
        if self.can_campaign(state, out) {
            out.set_timer(Timer::Election, self.options.timing.election());
        } else {
            out.cancel_timer(Timer::Election);
        }
    }

    /// Adopts a greater term and becomes a follower (§5.1). A leader starts its election timer; any
    /// other server's timer keeps running.
    pub(super) fn become_follower(&self, state: &mut State<S>, term: Term, out: &mut Out<S>) {
        self.step_down(state, out);
        state.term = term;
        state.voted_for = None;
        state.role = Role::Follower;
        self.forget_leader(state, out);
    }

    /// Steps down and starts the election timer, if this server is the leader.
    pub(super) fn step_down(&self, state: &mut State<S>, out: &mut Out<S>) {
        let Role::Leader(leader) = &state.role else { return };
        out.cancel_timer(Timer::Heartbeat);
        if leader.transfer.is_some() {
            out.cancel_timer(Timer::Transfer);
        }
        state.role = Role::Follower;
        self.reset_election_timer(state, out);
    }

    /// Becomes a follower of the current term's leader and resets the election timer.
    pub(super) fn on_leader_contact(&self, state: &mut State<S>, out: &mut Out<S>) {
        state.role = Role::Follower;
        state.hears_leader = self.options.loyal || self.options.pre_vote;
        if self.options.loyal {
            out.set_timer(Timer::Hearing, self.options.timing.election_least);
        }
        self.reset_election_timer(state, out);
    }

    /// Records that this server knows of no current leader.
    pub(super) fn forget_leader(&self, state: &mut State<S>, out: &mut Out<S>) {
        state.hears_leader = false;
        if self.options.loyal {
            out.cancel_timer(Timer::Hearing);
        }
    }

    /// Sends `message` to all other voters.
    pub(super) fn send_to_voters(&self, state: &State<S>, message: &Message<S>, out: &mut Out<S>) {
        for voter in out.peers().filter(|peer| state.members.votes(*peer)) {
            out.send(voter, message.clone());
        }
    }

    /// Starts a new term as a candidate and votes for itself (§5.2).
    pub(super) fn start_election(
        &self,
        state: &mut State<S>,
        make_request: VoteRequestFn<S>,
        out: &mut Out<S>,
    ) {
        state.term = state.term.next();
        state.voted_for = Some(out.me());
        state.role = Role::Candidate { votes: Vec::new() };
        self.reset_election_timer(state, out);
        if out.triggers(self.bug, Bug::CandidateNeverRetries, Bug::name) {
            out.cancel_timer(Timer::Election);
        }
        self.forget_leader(state, out);
        let message = make_request(state.term, state.log.last(), state.log.last_term());
        self.send_to_voters(state, &message, out);
        self.count_vote(state, out.me(), out);
    }

    /// Grants the vote if this server has not voted for another candidate in this term and the
    /// candidate's log is up-to-date (§5.2, §5.4.1). `last_log` is the term and index of the
    /// candidate's last entry.
    pub(super) fn on_request_vote(
        &self,
        state: &mut State<S>,
        candidate: NodeId,
        last_log: (Term, Index),
        out: &mut Out<S>,
    ) {
        let can_vote = state.voted_for.is_none_or(|other| other == candidate)
            || out.triggers(self.bug, Bug::DoubleVote, Bug::name);
        if can_vote && self.is_up_to_date(state, last_log, out) {
            state.voted_for = Some(candidate);
            self.reset_election_timer(state, out);
            out.send(candidate, Message::Vote { term: state.term, granted: true });
        }
    }

    /// Returns whether a log that ends at `last_log` is at least as up-to-date as this server's:
    /// its last term is later, or equal with at least the same index (§5.4.1).
    pub(super) fn is_up_to_date(
        &self,
        state: &State<S>,
        last_log: (Term, Index),
        out: &mut Out<S>,
    ) -> bool {
        let (_, last_index) = last_log;
        let is_up_to_date = last_log >= (state.log.last_term(), state.log.last());
        let (bug, buggy) = match self.bug {
            Some(bug @ Bug::NoElectionRestriction) => (bug, true),
            Some(bug @ Bug::LengthOnly) => (bug, last_index >= state.log.last()),
            _ => return is_up_to_date,
        };
        if buggy != is_up_to_date {
            out.mark(bug.name());
        }
        buggy
    }

    /// Counts a vote. With a majority, the candidate becomes leader and announces it (§5.2).
    pub(super) fn count_vote(&self, state: &mut State<S>, voter: NodeId, out: &mut Out<S>) {
        let Role::Candidate { votes } = &mut state.role else {
            unreachable!("only candidates count votes");
        };
        if let Err(index) = votes.binary_search(&voter) {
            votes.insert(index, voter);
        }
        let members = &state.members;
        let mut elected = self.wins_election(members, votes, out);
        if self.bug == Some(Bug::MinorityQuorum) && !elected {
            elected = members.count(votes) >= members.voters.len() / 2;
            if elected {
                out.mark(Bug::MinorityQuorum.name());
            }
        }
        if elected {
            if self.options.members.is_some() || state.log.last_change().is_some() {
                remark(|| format!("{} is elected by {votes:?}, among {members}", out.me()));
            }
            state.role = Role::Leader(Leader::new(out.cluster(), state.log.last()));
            self.reset_quorum_timer(out);
            out.set_timer(Timer::Heartbeat, self.options.timing.heartbeat);
            out.emit(Event::Elected { term: state.term });
            if self.options.noop {
                self.append(state, Payload::Noop, out);
            } else {
                send_heartbeats(state, out);
            }
        }
    }
}
