//! Multi-Paxos: a replicated state machine with a stable leader.
//!
//! Lamport, *Paxos Made Simple* (2001), §3 (PMS), which outlines it in two pages; van Renesse and
//! Altinbuken, *Paxos Made Moderately Complex* (2015), which fills in the details (PMMC); Chandra,
//! Griesemer and Redstone, *Paxos Made Live: An Engineering Perspective* (2007). Here every node is
//! a replica, an acceptor and at times a leader. PMMC separates these roles: its scout corresponds
//! to a candidate here, and its commanders to a leader's work on each slot.
//!
//! **Slots.** Commands are executed in the order of *slots* 1, 2, 3 and so on. Each slot's value is
//! chosen by its own instance of Paxos: a leader proposes a value under its ballot, and a value
//! that a quorum of acceptors accepts in one ballot is chosen. Slots are chosen independently, so 2
//! may be chosen before 1, but they are *executed* in order and without gaps.
//!
//! **A stable leader (PMS §3).** Phase 1 does not mention values, so it runs for all slots at once:
//! a candidate asks every acceptor to *promise* to reject lower ballots and to report what it has
//! accepted. With a quorum of promises it becomes leader, and needs only phase 2 for each command
//! until a higher ballot preempts it.
//!
//! **Taking over.** A new leader does not know what was chosen. But every chosen value was accepted
//! by a quorum, so some promise reports it. For each slot, the leader proposes the value with the
//! highest ballot among the promises. An earlier slot for which no promise reports a value is a
//! *gap*. Nothing was chosen there, so the leader proposes a *no-op*, which lets later slots
//! execute.
//!
//! **Why it is safe.** For each slot, as for single-decree Paxos (PMS §2.2): once a value is chosen
//! in a ballot, the quorum of promises of any later ballot intersects the quorum that accepted it,
//! so the later leader hears of it and proposes the same. This requires only that phase 1 quorums
//! intersect phase 2 quorums, which is what [`flexible_paxos`](crate::flexible_paxos) exploits.
//!
//! **Clients.** A replica that does not lead forwards commands to the leader it knows of:
//! the proposer of the ballot it has promised. The leader answers when it executes the command. A
//! client that hears nothing asks again; each replica keeps the last answer for each client, so
//! that a command that is chosen in two slots is executed once.
//!
//! **Liveness.** After faults stop, a leader eventually emerges and all running replicas execute
//! every command that it knows of. This needs retransmission: with each heartbeat, the leader
//! resends to acceptors that have not accepted, and replicas that lag behind ask for the rest.
//!
//! Not modelled:
//! - Reconfiguration (PMS §3, a window of α slots): the cluster is fixed.
//! - Compaction: there are few slots, and all are kept.
//! - Leases and reads that bypass the slots: every request is decided in a slot.
//! - Batching, and disks that fail (Paxos Made Live §5.1): a handler's change is durable when its
//!   messages are sent.
//! - Replaying chosen commands after a restart: that would rebuild the same state machine, so it is
//!   kept.
//! - Connections: the leader that executes a command answers its client, whichever replica received
//!   it.
//! - Leaders that step down when no quorum responds: a leader that can send but not receive stays
//!   leader, and its clients wait.

pub(crate) mod bugs;
pub(crate) mod invariants;
mod leader;
pub(crate) mod scenarios;
mod state;
mod view;

use splitbrain::play::{Label, StateView};
use splitbrain::{NodeId, Outbox, Protocol, Span, Terms, data};

use crate::parts::ballot::Ballot;
use crate::parts::machine::{Applied, Request, Seen, StateMachine};
use crate::parts::quorum::Phases;

pub use bugs::Bug;
pub use invariants::{
    Executions, Votes, agreement, durability, is_led_by, linearizability, one_leader_per_ballot,
    prefix_order,
};
pub use scenarios::MultiPaxosModel;
pub use state::{Event, Message, Pending, Proposal, Role, Slot, Slots, State, Timer, Value};

/// The minimum election timeout: several round trips to all replicas on a slow network.
const ELECTION_MIN: Span = Span::millis(600);
/// The maximum election timeout. Randomizing keeps candidates from preempting each other.
const ELECTION_MAX: Span = Span::millis(1_200);
/// The heartbeat interval, well below the minimum election timeout.
const HEARTBEAT: Span = Span::millis(150);

/// The Multi-Paxos protocol, replicating the state machine `S`.
#[data(Saved)]
pub struct MultiPaxos<S> {
    /// The initial state machine of every replica.
    pub machine: S,
    /// The quorums of the two phases.
    pub phases: Phases,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// The outbox for a replica's messages, timers and events.
type Out<S> = Outbox<MultiPaxos<S>>;

impl<S: StateMachine> Protocol for MultiPaxos<S> {
    type State = State<S>;
    type Message = Message<S::Operation>;
    type Timer = Timer;
    type Input = Request<S::Operation>;
    type Event = Event<S>;

    fn start(&self, out: &mut Out<S>) -> State<S> {
        reset_election_timer(out);
        State {
            promised: Ballot::NONE,
            accepted: Slots::new(),
            chosen: Slots::new(),
            executed: Slot(0),
            applied: Applied::new(self.machine.clone()),
            role: Role::Follower,
        }
    }

    /// The transition table: how each role handles each message.
    fn on_message(
        &self,
        state: &mut State<S>,
        from: NodeId,
        message: Self::Message,
        out: &mut Out<S>,
    ) {
        match message.request_ballot() {
            // The ballot is below the promised one, so notify the sender that it was preempted.
            Some(ballot) if ballot < state.promised => {
                return out.send(from, Message::Preempted { by: state.promised });
            }
            Some(ballot) if ballot > state.promised => {
                let is_prepare = matches!(message, Message::Prepare { .. });
                if !is_prepare && out.triggers(self.bug, Bug::OnlyAsPromised, Bug::name) {
                    return on_leader_contact(state, out);
                }
                become_follower(state, ballot, out);
            }
            Some(_) | None => {}
        }
        match (&mut state.role, message) {
            (_, Message::Prepare { ballot, first }) => {
                let accepted = state.accepted.from(first);
                out.send(from, Message::Promise { ballot, accepted });
            }
            // Promises to this replica are for its own ballots, so the round identifies the ballot.
            (Role::Candidate { .. }, Message::Promise { ballot, accepted })
                if ballot.round == state.promised.round =>
            {
                self.on_promise(state, from, accepted, out);
            }
            // The candidate already has a quorum, or has abandoned that ballot.
            (_, Message::Promise { .. }) => {}

            (_, Message::Accept { slot, value, .. }) => {
                on_leader_contact(state, out);
                self.accept(state, slot, value, out);
                self.acknowledge(state, from, slot, out);
            }
            (Role::Leader { .. }, Message::Accepted { ballot, slot })
                if ballot == state.promised =>
            {
                self.on_accepted(state, from, slot, out);
            }
            // Another replica leads now, and collects its own acknowledgements.
            (_, Message::Accepted { .. }) => {}

            (role, Message::Preempted { by }) => {
                if by <= state.promised {
                    // This responds to a ballot that the replica has already abandoned.
                } else if matches!(role, Role::Candidate { .. })
                    && out.triggers(self.bug, Bug::AdoptsForeignBallot, Bug::name)
                {
                    state.promised = by;
                } else {
                    // Promising a ballot unasked is harmless, and makes the next own ballot higher.
                    become_follower(state, by, out);
                }
            }

            (_, Message::Chosen { slot, value }) => self.learn(state, slot, value, out),
            (_, Message::Heartbeat { executed, .. }) => {
                on_leader_contact(state, out);
                if state.executed < executed {
                    out.send(from, Message::Learn { first: state.executed.next() });
                }
            }
            (_, Message::Learn { first }) => {
                let values = state.chosen.from(first);
                out.send(from, Message::Learned { values });
            }
            (_, Message::Learned { values }) => {
                let executed = state.executed;
                for (slot, value) in values {
                    self.learn(state, slot, value, out);
                }
                if state.executed > executed {
                    out.emit(Event::CaughtUp { executed: state.executed });
                }
            }

            (Role::Leader { .. }, Message::Forward(request)) => self.serve(state, request, out),
            // Forwarding again could loop, so drop the command. Its client will retry.
            (Role::Follower | Role::Candidate { .. }, Message::Forward(_)) => {}
        }
    }

    fn on_timeout(&self, state: &mut State<S>, timer: Timer, out: &mut Out<S>) {
        match (&state.role, timer) {
            (Role::Follower | Role::Candidate { .. }, Timer::Election) => {
                self.start_election(state, out);
            }
            (Role::Leader { pending }, Timer::Heartbeat) => {
                let ballot = state.promised;
                let executed = state.executed;
                out.broadcast(Message::Heartbeat { ballot, executed });
                for (slot, Pending { value, accepted_by }) in pending.iter() {
                    if out.triggers(self.bug, Bug::AcceptSentOnce, Bug::name) {
                        continue;
                    }
                    for peer in out.peers().filter(|peer| !accepted_by.contains(peer)) {
                        out.send(peer, Message::Accept { ballot, slot, value: value.clone() });
                    }
                }
                out.set_timer(Timer::Heartbeat, HEARTBEAT);
            }
            (Role::Leader { .. }, Timer::Election) => {
                unreachable!("a leader has no election timer")
            }
            (Role::Follower | Role::Candidate { .. }, Timer::Heartbeat) => {
                unreachable!("only leaders send heartbeats")
            }
        }
    }

    /// A replica accepts commands if it leads or knows the leader.
    fn accepts(&self, me: NodeId, state: &State<S>, _: &Self::Input) -> bool {
        state.leads() || state.knows_leader(me).is_some()
    }

    fn on_input(&self, state: &mut State<S>, request: Self::Input, out: &mut Out<S>) {
        match (&state.role, state.knows_leader(out.me())) {
            (Role::Leader { .. }, _) => self.serve(state, request, out),
            (Role::Follower | Role::Candidate { .. }, Some(leader)) => {
                out.send(leader, Message::Forward(request));
            }
            (Role::Follower | Role::Candidate { .. }, None) => {
                unreachable!("a replica without a leader accepts no command")
            }
        }
    }

    /// Ignores responses to outdated requests, and what is already known: a proposer uses a ballot
    /// once, and promises and chosen values survive crashes.
    fn ignores(&self, _: NodeId, state: &State<S>, from: NodeId, message: &Self::Message) -> bool {
        let promised = state.promised;
        match (&state.role, message) {
            (Role::Candidate { promises, .. }, Message::Promise { ballot, .. }) => {
                ballot.round < promised.round
                    || ballot.round == promised.round && promises.contains(&from)
            }
            (_, Message::Promise { ballot, .. }) => *ballot <= promised,
            (Role::Leader { pending }, Message::Accepted { ballot, slot })
                if *ballot == promised =>
            {
                let waiting = pending.get(*slot);
                state.chosen.has(*slot)
                    || waiting.is_some_and(|value| value.accepted_by.contains(&from))
            }
            (Role::Follower, Message::Accepted { ballot, .. }) => *ballot <= promised,
            (_, Message::Accepted { ballot, .. }) => *ballot < promised,
            (_, Message::Preempted { by }) => *by <= promised,
            (_, Message::Chosen { slot, .. }) => state.chosen.has(*slot),
            (_, Message::Learned { values }) => {
                values.iter().all(|(slot, _)| state.chosen.has(slot))
            }
            (
                _,
                Message::Prepare { .. }
                | Message::Accept { .. }
                | Message::Heartbeat { .. }
                | Message::Learn { .. }
                | Message::Forward(_),
            ) => false,
        }
    }

    fn terms_in_state(&self, state: &mut State<S>, terms: &mut Terms<'_>) {
        terms.current(&mut state.promised.round);
        state.accepted.visit_rounds(terms);
        if let Role::Candidate { reported, .. } = &mut state.role {
            reported.visit_rounds(terms);
        }
    }

    fn terms_in_message(&self, message: &mut Self::Message, terms: &mut Terms<'_>) {
        match message {
            Message::Promise { ballot, accepted } => {
                terms.current(&mut ballot.round);
                accepted.visit_rounds(terms);
            }
            Message::Prepare { ballot, .. }
            | Message::Accept { ballot, .. }
            | Message::Accepted { ballot, .. }
            | Message::Preempted { by: ballot }
            | Message::Heartbeat { ballot, .. } => terms.current(&mut ballot.round),
            Message::Chosen { .. }
            | Message::Learn { .. }
            | Message::Learned { .. }
            | Message::Forward(_) => {}
        }
    }

    /// Everything but the role is durable. If this replica was the leader, a new one is elected.
    fn restart(&self, crashed: &State<S>, out: &mut Out<S>) -> State<S> {
        reset_election_timer(out);
        State { role: Role::Follower, ..crashed.clone() }
    }

    fn describe_input(&self, request: &Self::Input) -> Option<Label> {
        Some(Label::new("Command").value(request.brief()))
    }

    fn describe_message(&self, message: &Self::Message) -> Option<Label> {
        view::message(message)
    }

    fn describe_event(&self, event: &Event<S>) -> Option<Label> {
        view::event(event)
    }

    fn describe_state(&self, state: &State<S>, view: &mut StateView) {
        view::state(&self.phases, state, view);
    }
}

/// Resets the election timer.
fn reset_election_timer<S: StateMachine>(out: &mut Out<S>) {
    out.set_timer(Timer::Election, ELECTION_MIN..ELECTION_MAX);
}

/// Handles contact from the leader.
fn on_leader_contact<S: StateMachine>(state: &State<S>, out: &mut Out<S>) {
    if !state.leads() {
        reset_election_timer(out);
    }
}

/// Promises a higher ballot, and abandons its own if it has one.
fn become_follower<S: StateMachine>(state: &mut State<S>, ballot: Ballot, out: &mut Out<S>) {
    if state.leads() {
        out.cancel_timer(Timer::Heartbeat);
    }
    state.promised = ballot;
    state.role = Role::Follower;
    reset_election_timer(out);
}

/// The acceptor.
impl<S: StateMachine> MultiPaxos<S> {
    /// Accepts a value in the ballot that it has promised.
    fn accept(
        &self,
        state: &mut State<S>,
        slot: Slot,
        value: Value<S::Operation>,
        out: &mut Out<S>,
    ) {
        let mut slot = slot;
        let end = state.accepted.last().next();
        if slot > end && out.triggers(self.bug, Bug::AppendAtLast, Bug::name) {
            slot = end;
        }
        let proposal = Proposal { ballot: state.promised, value };
        if state.accepted.get(slot) != Some(&proposal) {
            state.accepted.set(slot, proposal.clone());
            out.emit(Event::Accepted { slot, proposal });
        }
    }

    /// Acknowledges to the leader. Slots are acknowledged individually, because there may be gaps.
    fn acknowledge(&self, state: &State<S>, leader: NodeId, slot: Slot, out: &mut Out<S>) {
        let ballot = state.promised;
        out.send(leader, Message::Accepted { ballot, slot });
        if self.bug == Some(Bug::GappedCumulativeAck) {
            for hole in (1..slot.0).map(Slot).filter(|slot| !state.accepted.has(*slot)) {
                out.mark(Bug::GappedCumulativeAck.name());
                out.send(leader, Message::Accepted { ballot, slot: hole });
            }
        }
    }
}

/// The learner.
impl<S: StateMachine> MultiPaxos<S> {
    /// Learns a slot's chosen value, and executes all slots that are ready.
    fn learn(
        &self,
        state: &mut State<S>,
        slot: Slot,
        value: Value<S::Operation>,
        out: &mut Out<S>,
    ) {
        if state.chosen.has(slot) {
            return;
        }
        state.chosen.set(slot, value);
        if let Role::Leader { pending } = &mut state.role {
            pending.take(slot);
        }
        while let Some(slot) = self.next_to_execute(state, out) {
            self.execute(state, slot, out);
        }
    }

    /// Returns the next slot to execute, if its value is known.
    fn next_to_execute(&self, state: &State<S>, out: &mut Out<S>) -> Option<Slot> {
        let next = state.executed.next();
        if state.chosen.has(next) {
            return Some(next);
        }
        let last_chosen = state.chosen.last();
        if last_chosen > next && out.triggers(self.bug, Bug::ExecuteGap, Bug::name) {
            return Some(last_chosen);
        }
        None
    }

    /// Executes a slot. A command that is chosen in several slots is applied only once.
    fn execute(&self, state: &mut State<S>, slot: Slot, out: &mut Out<S>) {
        state.executed = slot;
        let value = state.chosen.get(slot).expect("a slot whose value is known").clone();
        out.emit(Event::Executed { slot, value: value.clone() });
        let Value::Command(request) = value else { return };
        let output = match state.applied.seen(request.client, request.serial) {
            Seen::New => Some(state.applied.apply(&request)),
            Seen::Again(output) => Some(output),
            Seen::Old => None,
        };
        if let Some(output) = output.filter(|_| state.leads()) {
            let Request { client, serial, .. } = request;
            out.emit(Event::Replied { client, serial, output });
        }
    }
}
