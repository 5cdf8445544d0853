//! Mutants of Raft and Multi-Paxos that always elect a leader, but never keep one.

use splitbrain::catalog::Model;
use splitbrain::counterexample::ViolationKind;
use splitbrain::engine::{Data, Embeds};
use splitbrain::settings::TimerBound;
use splitbrain::{NodeId, Nothing, Outbox, Protocol, Saved, Scenario, Terms, data};
use splitbrain_models::multi_paxos::{self, MultiPaxosModel};
use splitbrain_models::raft::{self, RaftModel};
use test_support::catalog::typed::scenario;
use test_support::golden::pin;

type Raft = <RaftModel as Model>::Protocol;
type MultiPaxos = <MultiPaxosModel as Model>::Protocol;

/// A change to the handlers of `P`.
trait Mutation<P: Protocol>: Data {
    fn on_message(
        inner: &P,
        state: &mut P::State,
        from: NodeId,
        message: P::Message,
        out: &mut Outbox<P>,
    ) {
        inner.on_message(state, from, message, out);
    }

    fn on_timeout(inner: &P, state: &mut P::State, timer: P::Timer, out: &mut Outbox<P>) {
        inner.on_timeout(state, timer, out);
    }
}

#[data(Saved)]
struct Unchanged;

impl<P: Protocol> Mutation<P> for Unchanged {}

#[data(Saved)]
struct SendsNoHeartbeats;

impl Mutation<Raft> for SendsNoHeartbeats {
    fn on_timeout(
        raft: &Raft,
        state: &mut <Raft as Protocol>::State,
        timer: raft::Timer,
        out: &mut Outbox<Raft>,
    ) {
        match timer {
            raft::Timer::Heartbeat => out.set_timer(timer, raft.options.timing.heartbeat),
            _ => raft.on_timeout(state, timer, out),
        }
    }
}

#[data(Saved)]
struct SetsNoHeartbeatTimer;

impl Mutation<Raft> for SetsNoHeartbeatTimer {
    fn on_message(
        raft: &Raft,
        state: &mut <Raft as Protocol>::State,
        from: NodeId,
        message: <Raft as Protocol>::Message,
        out: &mut Outbox<Raft>,
    ) {
        raft.on_message(state, from, message, out);
        out.cancel_timer(raft::Timer::Heartbeat);
    }
}

#[data(Saved)]
struct KeepsElectionTimer;

impl Mutation<MultiPaxos> for KeepsElectionTimer {
    fn on_message(
        paxos: &MultiPaxos,
        state: &mut <MultiPaxos as Protocol>::State,
        from: NodeId,
        message: <MultiPaxos as Protocol>::Message,
        out: &mut Outbox<MultiPaxos>,
    ) {
        match message {
            // Without commands, such a heartbeat would only reset the timer.
            multi_paxos::Message::Heartbeat { ballot, .. } if ballot == state.promised => {}
            _ => paxos.on_message(state, from, message, out),
        }
    }
}

/// `P` with the mutation `M`, and without clients or faults.
#[data(Saved)]
struct Mutant<P, M>(P, M);

impl<P: Protocol, M: Mutation<P>> Protocol for Mutant<P, M> {
    type State = P::State;
    type Message = P::Message;
    type Timer = P::Timer;
    type Input = Nothing;
    type Event = P::Event;

    fn start(&self, out: &mut Outbox<Self>) -> P::State {
        out.embed(out.cluster(), |out| self.0.start(out)).0
    }

    fn on_message(
        &self,
        state: &mut P::State,
        from: NodeId,
        message: P::Message,
        out: &mut Outbox<Self>,
    ) {
        let ((), events) =
            out.embed(out.cluster(), |out| M::on_message(&self.0, state, from, message, out));
        events.into_iter().for_each(|event| out.emit(event));
    }

    fn on_timeout(&self, state: &mut P::State, timer: P::Timer, out: &mut Outbox<Self>) {
        let ((), events) =
            out.embed(out.cluster(), |out| M::on_timeout(&self.0, state, timer, out));
        events.into_iter().for_each(|event| out.emit(event));
    }

    fn ignores(&self, me: NodeId, state: &P::State, from: NodeId, message: &P::Message) -> bool {
        self.0.ignores(me, state, from, message)
    }

    fn terms_in_state(&self, state: &mut P::State, terms: &mut Terms<'_>) {
        self.0.terms_in_state(state, terms);
    }

    fn terms_in_message(&self, message: &mut P::Message, terms: &mut Terms<'_>) {
        self.0.terms_in_message(message, terms);
    }
}

impl<P: Protocol, M: Mutation<P>> Embeds<P> for Mutant<P, M> {
    fn inner(&self) -> &P {
        &self.0
    }

    fn message_of(inner: P::Message) -> P::Message {
        inner
    }

    fn timer_of(inner: P::Timer) -> P::Timer {
        inner
    }

    fn state_in(outer: &P::State) -> Option<&P::State> {
        Some(outer)
    }

    fn timer_in(outer: &P::Timer) -> Option<P::Timer> {
        Some(outer.clone())
    }

    fn event_in(outer: &P::Event) -> Option<&P::Event> {
        Some(outer)
    }
}

/// Returns a scenario with three nodes, one election, and the invariants of the model's `stable`.
fn mutant<B: Model, M: Mutation<B::Protocol>>(
    model: &B,
    mutation: M,
) -> Scenario<Mutant<B::Protocol, M>> {
    let original = scenario(model, "stable", None, &[("nodes", 3)]);
    Scenario::new(&original.model, Mutant(original.protocol, mutation), original.nodes)
        .links(original.links)
        .timer("elections", |_| true, TimerBound::Times(1))
        .with_invariants(original.invariants.into_iter().map(|inner| inner.seen_through()))
}

#[track_caller]
fn assert_unstable<P: Saved>(scenario: &Scenario<P>) {
    let checked = scenario.explore();
    checked.assert_violates("stable-leader");
    let diagram = checked.diagram().expect("a violation");
    let text = diagram.heading() + &diagram.to_text();
    assert!(text.lines().count() <= 60, "{text}");
    pin(&text);
}

#[test]
fn raft_needs_heartbeats() {
    mutant(&RaftModel, Unchanged).explore().assert_holds();
    assert_unstable(&mutant(&RaftModel, SendsNoHeartbeats));
    assert_unstable(&mutant(&RaftModel, SetsNoHeartbeatTimer));
}

#[test]
fn raft_needs_pre_vote_if_a_link_stays_cut() {
    let explore = |extensions| {
        let settings = [("pre-vote", extensions), ("check-quorum", extensions)];
        scenario(&raft::RaftExtensionsModel, "deep-cut", None, &settings).explore()
    };
    explore(1).assert_holds();
    let checked = explore(0);
    let kind = checked.assert_violates("stable-leader").kind();
    assert!(matches!(kind, Some(ViolationKind::RecoveryDespiteCuts { .. })), "{kind:?}");
}

#[test]
fn a_follower_of_multi_paxos_must_reset_its_timer_when_it_hears_the_leader() {
    mutant(&MultiPaxosModel, Unchanged).explore().assert_holds();
    assert_unstable(&mutant(&MultiPaxosModel, KeepsElectionTimer));
}
