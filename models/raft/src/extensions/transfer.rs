//! Leadership transfer (dissertation §3.10).

use splitbrain::NodeId;

use super::super::election::VoteRequestFn;
use super::super::log::Index;
use super::super::replication::send_entries;
use super::super::state::{Message, Role, State, Term, Timer};
use super::super::{Bug, Out, Raft};
use super::reads::Reads;
use crate::parts::machine::StateMachine;

impl<S: StateMachine> Raft<S> {
    /// Starts a leadership transfer, which times out after an election timeout.
    pub(in super::super) fn start_transfer(
        &self,
        state: &mut State<S>,
        to: NodeId,
        out: &mut Out<S>,
    ) {
        let Role::Leader(leader) = &mut state.role else {
            unreachable!("only leaders transfer leadership");
        };
        leader.transfer = Some(to);
        let lacks_entries = leader.followers[to.index()].matched < state.log.last();
        out.set_timer(Timer::Transfer, self.options.timing.election());
        if lacks_entries {
            send_entries(state, to, out)
        } else {
            self.transfer_if_caught_up(state, out)
        }
    }

    /// Sends TimeoutNow to the transfer target, if there is one and its log is up to date.
    pub(in super::super) fn transfer_if_caught_up(&self, state: &mut State<S>, out: &mut Out<S>) {
        // The leader may have just committed its own removal.
        let Role::Leader(leader) = &mut state.role else { return };
        let Some(to) = leader.transfer else { return };
        if leader.followers[to.index()].matched < state.log.last() {
            return;
        }
        // From now on the target may become leader, whatever the others promised.
        let has_leases = matches!(self.options.reads, Reads::Lease { .. });
        if has_leases && self.bug == Some(Bug::TransferKeepsLease) {
            out.mark(Bug::TransferKeepsLease.name());
        } else {
            leader.resigned = true;
        }
        if has_leases && leader.resigned {
            // Retried reads go through the log.
            leader.reads.clear();
        }
        out.send(to, Message::TimeoutNow { term: state.term });
    }

    /// Starts an election on TimeoutNow, skipping PreVote. A server that has since been removed
    /// does not, because it would only retire again.
    pub(super) fn on_timeout_now(&self, state: &mut State<S>, out: &mut Out<S>) {
        if !self.can_campaign(state, out) {
            return;
        }
        let make_request: VoteRequestFn<S> = |term, last_index, last_term| {
            Message::RequestTransferVote { term, last_index, last_term }
        };
        self.start_election(state, make_request, out);
    }

    /// Handles a transfer target's vote request like any other, but ignores lease promises.
    /// `last_log` is the term and index of the target's last entry.
    pub(super) fn on_transfer_vote(
        &self,
        state: &mut State<S>,
        successor: NodeId,
        mut last_log: (Term, Index),
        out: &mut Out<S>,
    ) {
        let own_last_log = (state.log.last_term(), state.log.last());
        if last_log < own_last_log && out.triggers(self.bug, Bug::TransferUnchecked, Bug::name) {
            last_log = own_last_log;
        }
        self.on_request_vote(state, successor, last_log, out);
    }
}
