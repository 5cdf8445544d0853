//! Paxos exactly as in *Paxos Made Simple*, §2.2: accepting a proposal is not a promise, so an
//! acceptor may accept a lower one later, but it remembers the highest.
//!
//! The model's acceptor promises what it accepts, and so need not compare. With the bug
//! `no-bump-on-accept` it does neither. These tests separate the two halves of that bug.

use splitbrain::engine::Embeds;
use splitbrain::internal::client_scripts;
use splitbrain::settings::TimerBound;
use splitbrain::{Links, NodeId, Outbox, Protocol, Scenario, data};
use splitbrain_models::paxos::{
    Bug, Event, Message, Paxos, PaxosModel, Propose, State, Timer, Vote,
};
use test_support::catalog::typed::{self, only};
use test_support::engine::run_search;

/// Paxos whose acceptors do not promise what they accept.
#[data]
struct LiteralPaxos {
    paxos: Paxos,
    /// Whether an acceptor remembers the highest proposal that it has accepted, and not the last.
    highest: bool,
}

impl LiteralPaxos {
    fn run<T>(
        &self,
        out: &mut Outbox<Self>,
        handler: impl FnOnce(&Paxos, &mut Outbox<Paxos>) -> T,
    ) -> T {
        let (result, events) = out.embed(out.cluster(), |inner| handler(&self.paxos, inner));
        events.into_iter().for_each(|event| out.emit(event));
        result
    }
}

/// Returns the vote that an acceptor remembers.
fn accepted(state: &State) -> Option<Vote> {
    match state {
        State::Acceptor(acceptor) => acceptor.accepted,
        State::Proposer(_) => None,
    }
}

impl Protocol for LiteralPaxos {
    type State = State;
    type Message = Message;
    type Timer = Timer;
    type Input = Propose;
    type Event = Event;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        self.run(out, |paxos, inner| paxos.start(inner))
    }

    fn on_message(
        &self,
        state: &mut State,
        from: NodeId,
        message: Message,
        out: &mut Outbox<Self>,
    ) {
        let before = accepted(state);
        self.run(out, |paxos, inner| paxos.on_message(state, from, message, inner));
        if let (true, State::Acceptor(acceptor)) = (self.highest, state) {
            acceptor.accepted = acceptor.accepted.max(before);
        }
    }

    fn on_timeout(&self, state: &mut State, timer: Timer, out: &mut Outbox<Self>) {
        self.run(out, |paxos, inner| paxos.on_timeout(state, timer, inner));
    }

    fn on_input(&self, state: &mut State, input: Propose, out: &mut Outbox<Self>) {
        self.run(out, |paxos, inner| paxos.on_input(state, input, inner));
    }

    fn accepts(&self, me: NodeId, state: &State, input: &Propose) -> bool {
        self.paxos.accepts(me, state, input)
    }

    fn ignores(&self, me: NodeId, state: &State, from: NodeId, message: &Message) -> bool {
        self.paxos.ignores(me, state, from, message)
    }
}

/// It shares the messages, timers, states and events of the inner protocol.
impl Embeds<Paxos> for LiteralPaxos {
    fn inner(&self) -> &Paxos {
        &self.paxos
    }
    fn message_of(inner: Message) -> Message {
        inner
    }
    fn timer_of(inner: Timer) -> Timer {
        inner
    }
    fn state_in(outer: &State) -> Option<&State> {
        Some(outer)
    }
    fn timer_in(outer: &Timer) -> Option<Timer> {
        Some(*outer)
    }
    fn event_in(outer: &Event) -> Option<&Event> {
        Some(outer)
    }
    fn input_in(outer: &Propose) -> Option<&Propose> {
        Some(outer)
    }
}

/// Three ballots, as in the scenario `retry`: the first proposer tries again.
fn three_ballots(highest: bool) -> Scenario<LiteralPaxos> {
    let retry = typed::scenario(&PaxosModel, "retry", Some(Bug::NoBumpOnAccept.name()), &[]);
    let protocol = LiteralPaxos { paxos: retry.protocol.clone(), highest };
    let mut scenario = Scenario::new("to-the-letter", protocol, retry.nodes)
        .links(Links::Set)
        .timer("retries", |_| true, TimerBound::Turns(vec![NodeId(3)]));
    for script in client_scripts(&retry) {
        scenario = scenario.client(script);
    }
    for invariant in retry.invariants {
        scenario = scenario.invariant(invariant.seen_through());
    }
    scenario
}

#[test]
fn an_acceptor_that_remembers_the_highest_vote_need_not_promise_it() {
    let report = run_search(&three_ballots(true), &Default::default());
    assert!(report.exhausted && report.found.is_empty(), "{}", report.verdict);
    assert!(
        report.marks.contains_key(Bug::NoBumpOnAccept.name()),
        "a ballot was accepted unpromised"
    );
}

#[test]
fn an_acceptor_that_remembers_the_last_vote_must_promise_it() {
    let report = run_search(&three_ballots(false), &only("agreement", 1_000_000));
    let found: Vec<usize> = report.found.iter().map(|found| found.trace.len()).collect();
    assert_eq!(found, [20], "{}", report.verdict);
}
