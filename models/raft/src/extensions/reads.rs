//! Reads that bypass the log (§8; dissertation §6.4): ReadIndex and leases.

use splitbrain::{NodeId, data};

use super::super::members::Configuration;
use super::super::state::{Event, Leader, Message, Role, State, Wait};
use super::super::{Bug, Out, Raft};
use crate::parts::machine::{Request, StateMachine};

/// How reads are answered.
#[data(Copy, Default, Saved)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Reads {
    /// Through the log, like any command.
    #[default]
    Log,
    /// From the leader's state, once a majority has confirmed its leadership after the read arrived
    /// (ReadIndex).
    Index,
    /// From the leader's state, while its lease is valid (§6.4.1).
    Lease {
        /// The length of a lease, in ticks of real time.
        lease: u64,
        /// The assumed maximum clock drift during a lease, in ticks; less than `lease`.
        skew: u64,
    },
}

/// A round of heartbeats that confirms leadership. Rounds are numbered sequentially or, with
/// leases, by the leader's tick at their start.
#[data(Copy, Default, Saved)]
#[serde(transparent)]
pub struct Round(pub u64);

/// A leader's record of its heartbeat rounds.
#[data(Default, Saved)]
pub struct Rounds {
    /// The last round started.
    pub begun: Option<Round>,
    /// The last round that a majority answered.
    pub confirmed: Option<Round>,
    /// The last round confirmed by an earlier configuration. It grants no lease.
    outlived: Option<Round>,
    /// The servers that answered later rounds, sorted, each with its latest round.
    pub answers: Vec<(NodeId, Round)>,
}

impl Rounds {
    /// Returns whether a response to `round` is obsolete.
    pub(super) fn is_obsolete(&self, round: Round) -> bool {
        Some(round) <= self.confirmed
    }

    /// Begins a round. A leader that is a majority by itself has confirmed it.
    fn begin(&mut self, round: Round, members: &Configuration, me: NodeId) {
        self.begun = Some(round);
        if members.decided_by(&[me]) {
            self.confirmed = Some(round);
        }
    }

    /// Records a response and updates the confirmed round. `me` counts without responding.
    pub fn note(&mut self, from: NodeId, round: Round, members: &Configuration, me: NodeId) {
        if self.is_obsolete(round) {
            return;
        }
        match self.answers.binary_search_by_key(&from, |(node, _)| *node) {
            Ok(index) => self.answers[index].1 = self.answers[index].1.max(round),
            Err(index) => self.answers.insert(index, (from, round)),
        }
        let has_quorum = |round: &Round| {
            let acks = self.answers.iter().filter(|(_, answered)| answered >= round);
            let nodes: Vec<NodeId> = acks.map(|(node, _)| *node).chain([me]).collect();
            members.decided_by(&nodes)
        };
        let answered = self.answers.iter().map(|(_, answered)| *answered);
        if let Some(confirmed) = answered.filter(has_quorum).max() {
            self.confirmed = Some(confirmed);
            self.answers.retain(|(_, answered)| *answered > confirmed);
        }
    }
}

/// A read that waits for its answer.
#[data(Saved)]
pub struct Pending<C> {
    /// The client's request.
    pub request: Request<C>,
    /// The round that must be confirmed, which started after the read arrived.
    pub round: Option<Round>,
}

impl<S: StateMachine> Raft<S> {
    /// Returns whether this leader answers reads through the log.
    pub(in super::super) fn reads_by_log(&self, leader: &Leader<S::Operation>) -> bool {
        match self.options.reads {
            Reads::Log => true,
            Reads::Index => false,
            // The lease is void once the leader has sent TimeoutNow.
            Reads::Lease { .. } => leader.resigned,
        }
    }

    /// Handles a client's read, which may be a retry.
    pub(in super::super) fn on_read(
        &self,
        state: &mut State<S>,
        request: Request<S::Operation>,
        out: &mut Out<S>,
    ) {
        let Role::Leader(leader) = &state.role else {
            unreachable!("only leaders accept reads");
        };
        if self.reads_by_log(leader) {
            return self.on_command(state, request, out);
        }
        let is_same = |pending: &Pending<_>| pending.request == request;
        if leader.reads.iter().any(is_same) {
            return;
        }
        if !self.has_lease(leader, out) {
            self.begin_round(state, out);
        }
        let Role::Leader(leader) = &mut state.role else {
            unreachable!("the server is still the leader");
        };
        let round = match self.options.reads {
            Reads::Index => leader.rounds.begun,
            // Any round that renews the lease is enough.
            Reads::Log | Reads::Lease { .. } => None,
        };
        leader.reads.push(Pending { request, round });
        self.answer_reads(state, Wait::Nothing, out);
    }

    /// Starts a round of heartbeats to confirm leadership.
    fn begin_round(&self, state: &mut State<S>, out: &mut Out<S>) {
        let Role::Leader(leader) = &mut state.role else {
            unreachable!("only leaders start rounds");
        };
        let round = match self.options.reads {
            Reads::Lease { .. } => Round(out.now()),
            Reads::Log | Reads::Index => Round(leader.rounds.begun.map_or(1, |last| last.0 + 1)),
        };
        if leader.rounds.begun == Some(round) {
            return;
        }
        leader.rounds.begin(round, &state.members, out.me());
        self.send_to_voters(state, &Message::Confirm { term: state.term, round }, out);
    }

    /// Ends the lease on a configuration change. The lease depends on promises from a majority of
    /// the old configuration, and two changes later there may be a majority that promised nothing.
    /// (A ReadIndex round stays valid: it shows who was leader when the read arrived.)
    pub(in super::super) fn end_lease(&self, leader: &mut Leader<S::Operation>) {
        if let Reads::Lease { .. } = self.options.reads {
            leader.rounds.outlived = leader.rounds.confirmed;
        }
    }

    /// On a heartbeat timeout, renews the lease or repeats a request that may have been lost.
    pub(in super::super) fn resend_confirm(&self, state: &mut State<S>, out: &mut Out<S>) {
        let Role::Leader(leader) = &state.role else {
            unreachable!("only leaders send heartbeats");
        };
        match self.options.reads {
            Reads::Log => {}
            Reads::Index => {
                if let Some(round) = leader.rounds.begun.filter(|_| !leader.reads.is_empty()) {
                    let message = Message::Confirm { term: state.term, round };
                    self.send_to_voters(state, &message, out);
                }
            }
            Reads::Lease { .. } if leader.resigned => {}
            Reads::Lease { .. } => self.begin_round(state, out),
        }
    }

    /// Confirms the sender's leadership. With leases this is also a promise.
    pub(super) fn on_confirm(
        &self,
        state: &mut State<S>,
        leader: NodeId,
        round: Round,
        out: &mut Out<S>,
    ) {
        self.on_leader_contact(state, out);
        if let Reads::Lease { lease, skew } = self.options.reads {
            state.promise = out.now() + lease + skew;
        }
        out.send(leader, Message::Confirmed { term: state.term, round });
    }

    /// Records that a follower has confirmed a round.
    pub(super) fn on_confirmed(
        &self,
        state: &mut State<S>,
        from: NodeId,
        round: Round,
        out: &mut Out<S>,
    ) {
        let Role::Leader(leader) = &mut state.role else {
            unreachable!("only leaders receive confirmations");
        };
        leader.rounds.note(from, round, &state.members, out.me());
        self.answer_reads(state, Wait::Confirmation, out);
    }

    /// Answers the reads that are ready. `after` is what has just happened.
    pub(in super::super) fn answer_reads(
        &self,
        state: &mut State<S>,
        after: Wait,
        out: &mut Out<S>,
    ) {
        let Role::Leader(leader) = &state.role else { return };
        if leader.reads.is_empty() || !self.committed_in_term(state, out) {
            return;
        }
        let has_lease = self.has_lease(leader, out);
        let mut confirmed = leader.reads.iter().take_while(|read| match self.options.reads {
            Reads::Index => read.round <= leader.rounds.confirmed,
            Reads::Log | Reads::Lease { .. } => has_lease,
        });
        let mut count = confirmed.by_ref().count();
        if self.bug == Some(Bug::ReadNoQuorum) && count < leader.reads.len() {
            out.mark(Bug::ReadNoQuorum.name());
            count = leader.reads.len();
        }
        let Role::Leader(leader) = &mut state.role else {
            unreachable!("the server is still the leader");
        };
        for Pending { request, .. } in leader.reads.drain(..count) {
            let client = request.client;
            let serial = request.serial;
            let output = state.applied.machine.clone().apply(&request.command);
            out.emit(Event::Read { client, serial, output, after });
        }
    }

    /// Returns whether the leader has committed an entry of its own term, and so knows everything
    /// committed before (§8).
    fn committed_in_term(&self, state: &State<S>, out: &mut Out<S>) -> bool {
        state.log.term_at(state.commit) == Some(state.term)
            || out.triggers(self.bug, Bug::ReadindexNoNoop, Bug::name)
    }

    /// Returns whether the lease is valid by the leader's clock. The servers that confirmed a round
    /// elect nobody for `lease` ticks after its start, and the leader's clock may have lost `skew`
    /// of those.
    fn has_lease(&self, leader: &Leader<S::Operation>, out: &mut Out<S>) -> bool {
        let Reads::Lease { lease, skew } = self.options.reads else { return false };
        let Some(Round(start)) = leader.rounds.confirmed else { return false };
        if leader.resigned || leader.rounds.confirmed == leader.rounds.outlived {
            return false;
        }
        let now = out.now();
        let valid = now + skew < start + lease;
        if self.bug == Some(Bug::LeaseDrift) && !valid && now < start + lease + skew {
            out.mark(Bug::LeaseDrift.name());
            return true;
        }
        valid
    }

    /// Returns whether this server's promise to elect nobody, including itself, is still in effect.
    pub(super) fn has_active_promise(&self, state: &State<S>, out: &mut Out<S>) -> bool {
        state.promise > 0 && out.now() < state.promise
    }

    /// Returns whether a promise makes this server ignore the message, including its term. Vote
    /// requests of a leadership transfer are exempt.
    pub(in super::super) fn blocked_by_promise(
        &self,
        state: &State<S>,
        message: &Message<S>,
        out: &mut Out<S>,
    ) -> bool {
        matches!(message, Message::RequestVote { .. }) && self.has_active_promise(state, out)
    }

    /// Returns the promise that a restarted server assumes: the longest that it could have made
    /// just before the crash.
    pub(in super::super) fn promise_after_restart(&self, out: &mut Out<S>) -> u64 {
        match self.options.reads {
            Reads::Log | Reads::Index => 0,
            Reads::Lease { .. } if self.bug == Some(Bug::LeaseForgotten) => {
                out.mark(Bug::LeaseForgotten.name());
                0
            }
            Reads::Lease { lease, skew } => out.now() + lease + skew,
        }
    }
}
