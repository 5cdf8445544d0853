//! A strategy beside the other features of a scenario.

use std::collections::BTreeSet;

use splitbrain::adapters::{Document, documents};
use splitbrain::internal::Action;
use splitbrain::play::Play;
use splitbrain::proptest::prelude::*;
use splitbrain::simulate::SimulationConfig;
use splitbrain::testing::{assert_fixed, assert_reproduces};
use splitbrain::*;
use test_support::engine::require;
use test_support::golden::{line_with, panic_message, pin, pin_panic};

use super::{brief, inputs, saved};

const SERVER: NodeId = NodeId(0);
const PROXY: NodeId = NodeId(1);

#[data(Saved, Copy)]
struct Request {
    client: u8,
    number: u32,
    amount: u16,
}

#[data(Saved, Copy, Default)]
enum Clients {
    #[default]
    Continue,
    Wait,
}

/// A proxy forwards requests to a server, which answers them.
#[data(Saved, Default)]
struct Till {
    clients: Clients,
    /// The server ignores an amount from this on, if it is not the first of its client.
    ignores_from: Option<u16>,
    /// The proxy accepts only multiples of this, if it is not 0.
    unit: u16,
}

thread_local! {
    /// Stands for an edit of the strategy's code, which no file records.
    static IS_EDITED: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}

#[data(Default)]
struct State {
    amounts: Vec<u16>,
    is_ignoring: bool,
}

impl Protocol for Till {
    type State = State;
    type Message = Request;
    type Timer = Nothing;
    type Input = Request;
    type Event = Request;

    fn random_inputs(&self) -> Option<RandomInputs<Request>> {
        let max = if IS_EDITED.get() { 10 } else { 1_000_u16 };
        let requests = move |client: ClientId, number| {
            (0..max).prop_map(move |amount| Request { client: client.0, number, amount })
        };
        Some(RandomInputs::numbered(requests).to([PROXY]).per_client(6))
    }

    fn awaited_answers(&self) -> Option<fn(&Request) -> Option<(ClientId, u32)>> {
        (self.clients == Clients::Wait).then_some(answer)
    }

    fn start(&self, _: &mut Outbox<Self>) -> State {
        State::default()
    }

    fn accepts(&self, _: NodeId, _: &State, request: &Request) -> bool {
        self.unit == 0 || request.amount.is_multiple_of(self.unit)
    }

    fn on_input(&self, _: &mut State, request: Request, out: &mut Outbox<Self>) {
        assert_eq!(out.me(), PROXY);
        out.send(SERVER, request);
    }

    fn on_message(&self, state: &mut State, _: NodeId, request: Request, out: &mut Outbox<Self>) {
        state.is_ignoring |=
            request.number > 0 && self.ignores_from.is_some_and(|min| request.amount >= min);
        if !state.is_ignoring {
            state.amounts = vec![request.amount];
            out.emit(request);
        }
    }

    fn on_disconnect(&self, _: &mut State, _: NodeId, _: &mut Outbox<Self>) {}
}

fn answer(request: &Request) -> Option<(ClientId, u32)> {
    Some((ClientId(request.client), request.number))
}

const FLAWED: Till = Till { clients: Clients::Continue, ignores_from: Some(700), unit: 0 };

fn scenario(till: Till) -> Scenario<Till> {
    let serves = Invariant::<Till>::node("serves", "", |_, _, node| {
        require(!node.state.is_ignoring, "it ignores a request")
    });
    Scenario::new("till", till, 2).invariant(serves)
}

/// Asserts that a trace has a client's first two requests, with the smallest amounts that fail.
#[track_caller]
fn assert_is_smallest(mut requests: Vec<Request>) {
    requests.dedup();
    let numbers = Vec::from_iter(requests.iter().map(|it| (it.number, it.amount)));
    assert_eq!(numbers, [(0, 0), (1, 700)]);
    assert_eq!(requests[0].client, requests[1].client);
}

#[test]
fn requests_are_renumbered_whether_clients_continue_wait_or_retry() {
    let retries = SimulationConfig::default().answered(answer);
    for seed in 1..=5 {
        let waiting = scenario(Till { clients: Clients::Wait, ..FLAWED });
        for scenario in [scenario(FLAWED), waiting, scenario(FLAWED).simulation(retries.clone())] {
            assert_is_smallest(inputs(&scenario.simulate(100, seed)));
        }
    }
}

#[test]
fn a_client_that_waits_has_one_request_open_and_one_that_retries_keeps_its_input() {
    let one_open = Invariant::<Till>::history("one-open", "", BTreeSet::new(), |open, seen| {
        match *seen {
            Observed::Input { input, .. } => return require(open.insert(input.client), "two"),
            Observed::Event { event, .. } => _ = open.remove(&event.client),
            _ => {}
        }
        Ok(())
    });
    let waiting = Till { clients: Clients::Wait, ..Till::default() };
    scenario(waiting).invariant(one_open.clone()).simulate(50, 1).assert_holds();
    scenario(Till::default()).invariant(one_open).simulate(50, 1).assert_violates("one-open");

    let same = Invariant::<Till>::history("same", "", BTreeSet::<Request>::new(), |sent, seen| {
        let Observed::Input { input, .. } = *seen else { return Ok(()) };
        sent.insert(*input);
        let copies = sent.iter().filter(|it| answer(it) == answer(input));
        require(copies.count() == 1, "a retry differs")
    });
    let lossy = scenario(Till::default()).faults(Faults { drops: 1, ..Faults::NONE });
    let retries = SimulationConfig::default().answered(answer);
    lossy.simulation(retries).invariant(same).simulate(50, 1).assert_holds();
}

#[test]
fn an_input_that_a_node_or_a_guard_refuses_is_replaced() {
    let requests = |scenario: Scenario<Till>| scenario.simulate(100, 1).covered.requests;
    let all = requests(scenario(Till::default()));
    let guarded = scenario(Till::default()).input_guard(|_, _, request| request.amount < 100);
    for selective in [scenario(Till { unit: 10, ..Till::default() }), guarded] {
        assert!(requests(selective) > all / 2);
    }

    // Nor does shrinking use a value that is refused.
    let found = inputs(&scenario(Till { unit: 7, ..FLAWED }).simulate(100, 1));
    assert!(found.iter().all(|request| request.amount % 7 == 0), "{found:?}");
    let guarded = scenario(FLAWED).input_guard(|_, _, request| request.amount >= 50);
    assert_eq!(inputs(&guarded.simulate(100, 1))[0].amount, 50);
}

#[test]
fn connections_keep_the_strategy() {
    let checked = scenario(FLAWED).with_tcp(1).check_using(&brief());
    checked.assert_violates("serves");
    assert_is_smallest(inputs(&checked));
    scenario(Till::default()).with_tcp(1).check_using(&brief()).assert_no_violation();
}

#[test]
fn a_goal_may_need_inputs_that_only_simulated_runs_have() {
    let goal =
        |name, reached| scenario(Till::default()).goal(Goal::<Till>::event(name, "", reached));
    goal("late", |request| request.number == 3).check_using(&brief()).assert_holds();
    let beyond = goal("beyond", |request| request.number == 6).check_using(&brief());
    assert!(matches!(beyond.verdict, Verdict::Vacuous { .. }), "{}", beyond.verdict);
}

#[test]
fn a_trace_replays_after_the_strategy_has_changed() {
    let folder = saved(&scenario(FLAWED).simulate(100, 1), "serves");
    IS_EDITED.set(true);
    assert_reproduces(&folder, &[scenario(FLAWED)]);
    assert!(
        panic_message(|| assert_fixed(&folder, &[scenario(FLAWED)])).contains("still violates")
    );
}

#[test]
fn a_stall_says_when_its_strategy_has_changed() {
    let with_progress = |till| {
        let served = Goal::<Till>::event("served", "A request is answered.", |_| true);
        let served = served.within(20.s());
        Scenario::new("till", till, 2).simulation(SimulationConfig::default().progress(served))
    };
    with_progress(Till::default()).simulate(20, 1).assert_holds();
    let folder = saved(&with_progress(FLAWED).simulate(20, 1), "served");
    assert_reproduces(&folder, &[with_progress(FLAWED)]);

    IS_EDITED.set(true);
    let message = panic_message(|| assert_reproduces(&folder, &[with_progress(FLAWED)]));
    pin(line_with(&message, "has changed").rsplit_once("bug.json").unwrap().1);
    // The check of a fix sends the recorded requests.
    let message = panic_message(|| assert_fixed(&folder, &[with_progress(FLAWED)]));
    pin(line_with(&message, "bug.json: ").rsplit_once("bug.json").unwrap().1);
}

#[test]
fn a_running_cluster_sends_random_inputs() {
    let scenario = scenario(Till { clients: Clients::Wait, ..Till::default() });
    let mut run = Play::new(&scenario, &[]).live("").unwrap();
    run.act(0, &Action::Clients(true)).unwrap();
    let middle = run.advance(6);
    run.act(middle, &Action::Pause(0)).unwrap();
    run.act(middle, &Action::Resume(0)).unwrap();
    let end = run.advance(200);

    let mut sent = [0; 3];
    let mut amounts = BTreeSet::new();
    for step in run.trace::<Till>(end) {
        if let Act::Input { client, input } = step.act {
            assert_eq!((input.client, input.number), (client.0, sent[usize::from(client.0)]));
            sent[usize::from(client.0)] += 1;
            amounts.insert(input.amount);
        }
    }
    assert!(sent == [6; 3] && amounts.len() > 9, "{sent:?} {amounts:?}");
}

/// A grow-only set, whose replicas ignore a received number from `LIMIT` on.
struct Numbers<const LIMIT: u16>(BTreeSet<u16>);

impl<const LIMIT: u16> Document for Numbers<LIMIT> {
    type Edit = u16;
    type Change = u16;
    type View = BTreeSet<u16>;

    const CAUSAL_DELIVERY: bool = true;

    fn random_edits() -> Option<RandomInputs<u16>> {
        Some(RandomInputs::new(0..1_000_u16))
    }
    fn open(_: NodeId) -> Self {
        Numbers(BTreeSet::new())
    }
    fn edit(&mut self, number: &u16) -> Option<u16> {
        self.0.insert(*number).then_some(*number)
    }
    fn receive(&mut self, number: &u16) {
        self.0.extend((*number < LIMIT).then_some(*number));
    }
    fn view(&self) -> BTreeSet<u16> {
        self.0.clone()
    }
}

#[test]
fn a_document_gets_random_edits_with_and_without_a_script() {
    for edits in [[&[1_u16][..], &[2]], [&[], &[]]] {
        let checked = documents::<Numbers<990>>("numbers", &edits).check_using(&brief());
        assert_eq!(inputs(&checked), [990]);
        let correct = documents::<Numbers<1_000>>("numbers", &edits);
        correct.check_using(&brief().deny_warnings()).assert_holds();
    }
}

#[test]
fn wrong_settings_are_errors() {
    pin(&Scenario::new("till", Till::default(), 1).validate().unwrap_err());
    pin_panic(|| RandomInputs::new(0..1).to([]));
    pin_panic(|| RandomInputs::new(0..1).clients(0));
    pin_panic(|| RandomInputs::new(0..1).per_client(0));
}
