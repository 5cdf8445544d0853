//! Single-decree Paxos: competing proposers choose one value.
//!
//! Example program: `models/examples/paxos.rs`
//!
//! Lamport, *Paxos Made Simple* (2001), to which the section numbers refer, and *The Part-Time
//! Parliament* (1998), which calls numbers ballots. The first nodes are **acceptors**, the others
//! **proposers**; each proposer is also the learner of its own ballots (a distinguished learner,
//! §2.3).
//!
//! A value is **chosen** when a quorum of acceptors has accepted it in one ballot (§2.2). An
//! acceptor must be able to accept more than one proposal: if each accepted only its first, three
//! acceptors might hold three different values, and nothing would ever be chosen. So proposals are
//! numbered, by **ballots** that no two proposers share, and the rest of the protocol ensures that
//! all proposals above one that was chosen have its value.
//!
//! **Phase 1.** A proposer picks a ballot above all that it has used, and sends the acceptors a
//! *prepare* request. An acceptor that has seen no higher ballot *promises* to reject all lower
//! ones, and reports the highest proposal that it has accepted, if any.
//!
//! **Phase 2.** With promises from a quorum, the proposer issues a proposal. If any promise
//! reported an accepted proposal, it must *adopt* the value of the highest; otherwise it may
//! propose its own. An acceptor *accepts* the proposal unless it has since promised a higher
//! ballot. Here accepting also counts as promising, so the last accepted proposal is the highest.
//! In the paper an acceptor may accept a lower proposal later, but remembers the highest (§2.2).
//! Either rule is enough. An acceptor with neither forgets a value that may have been chosen.
//!
//! Why this is safe: if v was chosen in ballot b, and a proposer completes phase 1 of a later
//! ballot, then some acceptor belongs to both quorums. It accepted v in b before it promised,
//! because afterwards it would have refused. So it reports v, or a value from a ballot between the
//! two, which by induction is also v. It is enough that every phase 1 quorum intersects every phase
//! 2 quorum (Howard, Malkhi and Spiegelman, *Flexible Paxos*, 2016): see [`Phases`].
//!
//! **Progress** is not guaranteed: two proposers may preempt each other forever (§2.4). An acceptor
//! may send a nack when it refuses, which does not affect safety (§2.2). The proposer then abandons
//! its ballot and, after a random delay, tries one higher than the ballot that it lost to. A
//! proposer that times out does the same above its own ballot. After faults stop, if proposers take
//! turns, each eventually learns the chosen value.
//!
//! A client may ask again later, at any proposer: a new ballot finds out what was chosen (end of
//! §2.3). So the result need not be broadcast.
//!
//! Not modelled:
//! - More than one value (§3): see `multi_paxos`.
//! - A distinguished proposer (§2.4): any proposer may begin at any time.
//! - Notifying other learners: a learner finds out by running a ballot.
//! - Retransmission within a ballot: a proposer without a quorum starts a new ballot.
//! - Disk writes as a separate step: a handler's changes are durable when its messages are sent.

mod bugs;
mod invariants;
mod refinement;
mod scenarios;
mod state;
mod view;

use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Outbox, Protocol, Span, data};

use crate::parts::ballot::Ballot;
use crate::parts::quorum::{Phases, QuorumSystem};

pub use bugs::Bug;
pub use invariants::Votes;
pub use refinement::{Choice, Consensus, ConsensusAction, refining_consensus};
pub use scenarios::PaxosModel;
pub use state::{Acceptor, Event, Message, Phase, Propose, Proposer, State, Timer, Value, Vote};

/// The minimum timeout of a proposer's first ballot; its n-th gets n times as long.
const TIMEOUT_MIN: Span = Span::millis(50);
/// The maximum timeout of the first ballot. Randomizing makes duelling proposers fall out of step
/// (§2.4).
const TIMEOUT_MAX: Span = Span::millis(150);
/// The round at which the timeout stops growing, having become long enough for a slow network.
const MAX_BACKOFF: u32 = 10;

/// The protocol of proposers and acceptors.
#[data(Saved)]
#[serde(deny_unknown_fields)]
pub struct Paxos {
    /// The quorums of both phases. Their nodes are the acceptors, and all other nodes are
    /// proposers.
    pub phases: Phases,
    /// Whether an acceptor sends a nack when it refuses. Safety does not depend on it.
    pub nacks: bool,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

impl Protocol for Paxos {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Propose;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        if out.me().0 < self.phases.accept.size() {
            State::Acceptor(Acceptor::default())
        } else {
            State::Proposer(Proposer::default())
        }
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        match (&mut *state, message) {
            (State::Acceptor(acceptor), Message::Prepare { ballot }) => {
                self.promise(acceptor, from, ballot, out);
            }
            (State::Acceptor(acceptor), Message::Accept { ballot, value }) => {
                self.accept(acceptor, from, Vote { ballot, value }, out);
            }

            // The response is for a ballot that this proposer has since abandoned.
            (
                State::Proposer(proposer),
                Message::Promise { ballot, .. }
                | Message::Accepted { ballot }
                | Message::Nack { ballot, .. },
            ) if ballot != proposer.ballot => {}
            (State::Proposer(proposer), Message::Promise { accepted, .. }) => {
                self.count_promise(proposer, from, accepted, out);
            }
            (State::Proposer(proposer), Message::Accepted { .. }) => {
                self.count_acceptance(proposer, from, out);
            }
            (State::Proposer(proposer), Message::Nack { promised, .. }) => match proposer.phase {
                Phase::Preparing { .. } | Phase::Proposing { .. } => {
                    proposer.phase = Phase::Refused { by: promised };
                }
                // The ballot is already abandoned, or completed without this acceptor.
                Phase::Idle | Phase::Refused { .. } | Phase::Learned(_) => {}
            },

            (state, message) => unreachable!("unexpected {message:?} at {state:?}"),
        }
    }

    fn on_timeout(&self, state: &mut State, Timer::Retry: Timer, out: &mut Outbox<Self>) {
        let State::Proposer(proposer) = state else {
            unreachable!("acceptors set no timers");
        };
        let above = match proposer.phase {
            Phase::Preparing { .. } | Phase::Proposing { .. } => proposer.ballot,
            Phase::Refused { by } => {
                out.emit(Event::TriedHigher { above: by });
                by
            }
            Phase::Idle | Phase::Learned(_) => {
                unreachable!("the proposer has no ballot in progress")
            }
        };
        if out.triggers(self.bug, Bug::ValueForgotten, Bug::name) {
            proposer.own = Value::NOTHING;
        }
        self.start_ballot(proposer, above, out);
    }

    /// A proposer works for one client at a time.
    fn accepts(&self, _me: NodeId, state: &State, _input: &Propose) -> bool {
        match state {
            State::Acceptor(_) => false,
            State::Proposer(proposer) => {
                matches!(proposer.phase, Phase::Idle | Phase::Learned(_))
            }
        }
    }

    fn on_input(&self, state: &mut State, Propose(value): Propose, out: &mut Outbox<Self>) {
        let State::Proposer(proposer) = state else {
            unreachable!("only proposers accept inputs");
        };
        proposer.own = value;
        self.start_ballot(proposer, proposer.ballot, out);
    }

    /// Ignores requests that an acceptor has answered or moved past, unless it sends nacks, and
    /// responses that a proposer no longer needs or has counted.
    fn ignores(&self, _: NodeId, state: &State, from: NodeId, message: &Message) -> bool {
        match state {
            State::Acceptor(_) if self.nacks || self.acceptors_can_regress() => false,
            State::Acceptor(acceptor) => match *message {
                Message::Prepare { ballot } => ballot <= acceptor.promised,
                Message::Accept { ballot, value } => {
                    let is_done = acceptor.accepted == Some(Vote { ballot, value });
                    is_done || ballot < acceptor.promised
                }
                Message::Promise { .. } | Message::Accepted { .. } | Message::Nack { .. } => false,
            },

            State::Proposer(_) if self.proposers_can_regress() => false,
            State::Proposer(proposer) => is_spent(proposer, from, message),
        }
    }

    /// An acceptor's promise and vote are in stable storage. So is a proposer's ballot, so that it
    /// never reuses one (§2.5). The proposer's client must retry.
    fn restart(&self, crashed: &State, out: &mut Outbox<Self>) -> State {
        match crashed {
            State::Acceptor(acceptor) => {
                let mut kept = *acceptor;
                if kept != Acceptor::default() && out.triggers(self.bug, Bug::Amnesia, Bug::name) {
                    kept = Acceptor::default();
                }
                State::Acceptor(kept)
            }
            State::Proposer(proposer) => {
                let mut ballot = proposer.ballot;
                if self.bug == Some(Bug::BallotForgotten) && ballot != Ballot::NONE {
                    out.mark(Bug::BallotForgotten.name());
                    ballot = Ballot::NONE;
                }
                State::Proposer(Proposer { ballot, own: Value::NOTHING, phase: Phase::Idle })
            }
        }
    }

    fn describe_state(&self, state: &State, view: &mut StateView) {
        view::state(self, state, view);
    }

    fn describe_message(&self, message: &Message) -> Option<Label> {
        view::message(message)
    }

    /// The state shows what each event says.
    fn describe_event(&self, _: &Event) -> Option<Label> {
        Some(Label::hidden())
    }
}

/// The acceptor.
impl Paxos {
    /// Phase 1b: promises to reject lower ballots, unless a higher one was promised.
    fn promise(
        &self,
        acceptor: &mut Acceptor,
        proposer: NodeId,
        ballot: Ballot,
        out: &mut Outbox<Self>,
    ) {
        if ballot < acceptor.promised {
            return self.send_nack(acceptor, proposer, ballot, out);
        }
        if ballot == acceptor.promised {
            // The acceptor has already promised this ballot, or even accepted its proposal.
            return;
        }
        if !out.triggers(self.bug, Bug::PromiseNotStored, Bug::name) {
            acceptor.promised = ballot;
        }
        let mut accepted = acceptor.accepted;
        if self.bug == Some(Bug::PromiseHidesAccepted) && accepted.take().is_some() {
            out.mark(Bug::PromiseHidesAccepted.name());
        }
        out.send(proposer, Message::Promise { ballot, accepted });
    }

    /// Phase 2b: accepts the proposal unless a higher ballot was promised. Accepting also promises
    /// this ballot; otherwise the acceptor would have to compare proposals and keep the higher.
    fn accept(
        &self,
        acceptor: &mut Acceptor,
        proposer: NodeId,
        proposal: Vote,
        out: &mut Outbox<Self>,
    ) {
        let ballot = proposal.ballot;
        if ballot < acceptor.promised && !out.triggers(self.bug, Bug::AcceptBelowPromise, Bug::name)
        {
            return self.send_nack(acceptor, proposer, ballot, out);
        }
        if acceptor.accepted == Some(proposal) {
            return;
        }
        if self.bug != Some(Bug::NoBumpOnAccept) {
            acceptor.promised = acceptor.promised.max(ballot);
        } else if acceptor.promised < ballot {
            out.mark(Bug::NoBumpOnAccept.name());
        }
        acceptor.accepted = Some(proposal);
        out.emit(Event::Accepted(proposal));
        out.send(proposer, Message::Accepted { ballot });
    }

    /// Sends a nack, which only helps the proposer's progress (§2.2).
    fn send_nack(
        &self,
        acceptor: &Acceptor,
        proposer: NodeId,
        ballot: Ballot,
        out: &mut Outbox<Self>,
    ) {
        if self.nacks {
            out.send(proposer, Message::Nack { ballot, promised: acceptor.promised });
        }
    }

    /// Returns whether a bug lets an acceptor go back to an earlier request. If so, no message to
    /// an acceptor is ever obsolete.
    fn acceptors_can_regress(&self) -> bool {
        matches!(
            self.bug,
            Some(
                Bug::AcceptBelowPromise
                    | Bug::Amnesia
                    | Bug::BallotCollision
                    | Bug::BallotForgotten
                    | Bug::NoBumpOnAccept
                    | Bug::Rephase2
                    | Bug::SameBallotAgain
            )
        )
    }
}

/// The proposer.
impl Paxos {
    /// Phase 1a: starts the proposer's smallest ballot above `above`.
    fn start_ballot(&self, proposer: &mut Proposer, above: Ballot, out: &mut Outbox<Self>) {
        let mut ballot = above.next_for(out.me());
        if self.bug == Some(Bug::BallotCollision) {
            // All proposers number their ballots as if they were the first one.
            let buggy = above.next_for(NodeId(self.phases.prepare.size()));
            if buggy != ballot {
                out.mark(Bug::BallotCollision.name());
            }
            ballot = buggy;
        }
        let is_retry = matches!(proposer.phase, Phase::Preparing { .. } | Phase::Proposing { .. });
        if is_retry && out.triggers(self.bug, Bug::SameBallotAgain, Bug::name) {
            ballot = proposer.ballot;
        }
        proposer.ballot = ballot;
        proposer.phase = Phase::Preparing { promised: Vec::new(), highest: None };
        let backoff = u64::from(ballot.round.min(MAX_BACKOFF));
        out.set_timer(Timer::Retry, TIMEOUT_MIN * backoff..TIMEOUT_MAX * backoff);
        self.send_to_acceptors(Message::Prepare { ballot }, out);
    }

    /// Records a promise and its reported proposal. With a quorum, starts phase 2.
    fn count_promise(
        &self,
        proposer: &mut Proposer,
        from: NodeId,
        reported: Option<Vote>,
        out: &mut Outbox<Self>,
    ) {
        match &mut proposer.phase {
            Phase::Preparing { promised, highest } => {
                let Err(index) = promised.binary_search(&from) else { return };
                promised.insert(index, from);

                let mut top = (*highest).max(reported);
                if self.bug == Some(Bug::AnyAccepted) && top != reported.or(*highest) {
                    out.mark(Bug::AnyAccepted.name());
                    top = reported.or(*highest);
                }
                *highest = top;

                if self.is_quorum(&self.phases.prepare, promised, out) {
                    let value = self.value_for(proposer.own, top, out);
                    self.propose(proposer, value, top.is_some(), out);
                }
            }

            Phase::Proposing { value, .. } if self.bug == Some(Bug::Rephase2) => {
                if let Some(Vote { value: newer, .. }) = reported
                    && newer != *value
                {
                    out.mark(Bug::Rephase2.name());
                    self.propose(proposer, newer, true, out);
                }
            }

            // Promises beyond the quorum have no effect.
            Phase::Proposing { .. } | Phase::Idle | Phase::Refused { .. } | Phase::Learned(_) => {}
        }
    }

    /// Returns the value to propose: that of the highest reported proposal, or else its own (§2.2,
    /// P2c).
    fn value_for(&self, own: Value, highest: Option<Vote>, out: &mut Outbox<Self>) -> Value {
        let adopted = highest.map_or(own, |vote| vote.value);
        if adopted != own && out.triggers(self.bug, Bug::IgnoreAccepted, Bug::name) {
            return own;
        }
        adopted
    }

    /// Phase 2a: issues the proposal, once per ballot.
    fn propose(
        &self,
        proposer: &mut Proposer,
        value: Value,
        adopted: bool,
        out: &mut Outbox<Self>,
    ) {
        let ballot = proposer.ballot;
        proposer.phase = Phase::Proposing { value, accepted: Vec::new() };
        out.emit(Event::Proposed { proposal: Vote { ballot, value }, adopted });
        self.send_to_acceptors(Message::Accept { ballot, value }, out);
    }

    /// Records an acceptance. With a quorum, the value is chosen.
    fn count_acceptance(&self, proposer: &mut Proposer, from: NodeId, out: &mut Outbox<Self>) {
        match &mut proposer.phase {
            Phase::Proposing { value, accepted } => {
                let Err(index) = accepted.binary_search(&from) else { return };
                accepted.insert(index, from);
                if self.is_quorum(&self.phases.accept, accepted, out) {
                    let value = *value;
                    proposer.own = Value::NOTHING;
                    proposer.phase = Phase::Learned(value);
                    out.cancel_timer(Timer::Retry);
                    out.emit(Event::Learned(value));
                }
            }
            // The proposer has already learned the value, or abandoned this ballot.
            Phase::Idle | Phase::Refused { .. } | Phase::Learned(_) => {}
            // This happens only if a bug makes a proposer reuse a ballot.
            Phase::Preparing { .. } => {}
        }
    }

    /// Returns whether these acceptors are enough for a phase.
    fn is_quorum(&self, system: &QuorumSystem, nodes: &[NodeId], out: &mut Outbox<Self>) -> bool {
        let is_quorum = system.is_quorum(nodes);
        if self.bug == Some(Bug::QuorumTooSmall) && !is_quorum {
            // One acceptor too few.
            let is_quorum_with = |extra| system.is_quorum(&[nodes, &[NodeId(extra)]].concat());
            if (0..system.size()).any(is_quorum_with) {
                out.mark(Bug::QuorumTooSmall.name());
                return true;
            }
        }
        is_quorum
    }

    /// Returns whether a bug lets a proposer use a response that it was done with.
    fn proposers_can_regress(&self) -> bool {
        matches!(self.bug, Some(Bug::BallotForgotten | Bug::Rephase2 | Bug::SameBallotAgain))
    }

    fn send_to_acceptors(&self, message: Message, out: &mut Outbox<Self>) {
        for acceptor in (0..self.phases.accept.size()).map(NodeId) {
            out.send(acceptor, message);
        }
    }
}

/// Returns whether `message` is a response that `proposer` no longer needs, or has counted.
fn is_spent(proposer: &Proposer, from: NodeId, message: &Message) -> bool {
    let ballot = match *message {
        Message::Promise { ballot, .. }
        | Message::Accepted { ballot }
        | Message::Nack { ballot, .. } => ballot,
        Message::Prepare { .. } | Message::Accept { .. } => return false,
    };
    if ballot != proposer.ballot {
        return ballot < proposer.ballot;
    }

    match (&proposer.phase, message) {
        (Phase::Preparing { promised, .. }, Message::Promise { .. }) => promised.contains(&from),
        (Phase::Proposing { accepted, .. }, Message::Accepted { .. }) => accepted.contains(&from),
        // Phase 1 already has its quorum.
        (Phase::Proposing { .. }, Message::Promise { .. }) => true,
        // A nack still ends the ballot, and an early acceptance counts in phase 2.
        (Phase::Preparing { .. } | Phase::Proposing { .. }, _) => false,
        (Phase::Idle | Phase::Refused { .. } | Phase::Learned(_), _) => true,
    }
}
