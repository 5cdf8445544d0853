//! A client with `awaited_answers` waits in every engine, until a fault can have lost its request.

use splitbrain::counterexample::Counterexample;
use splitbrain::engine::Replay;
use splitbrain::explore::{Exploration, ExploreOptions, Limits, Symmetry};

use super::*;

const SERVER: NodeId = NodeId(0);

/// A node passes each request to the server, which answers after a while. As it starts, it greets the server.
#[data(Saved, Copy)]
struct Relay {
    /// The number of requests that each client gets an answer to.
    answers: u32,
    has_waiting_clients: bool,
}

const RELAY: Relay = Relay { answers: u32::MAX, has_waiting_clients: true };

type Request = (ClientId, u32);

#[data(Saved)]
enum Message {
    Hello,
    Ask(Request),
    Answer(Request),
    Late(Request),
}

impl Protocol for Relay {
    type State = ();
    type Message = Message;
    /// The server works on a request of its own client.
    type Timer = Request;
    type Input = Request;
    type Event = Request;

    fn start(&self, out: &mut Outbox<Self>) {
        if out.me() != SERVER {
            out.send(SERVER, Message::Hello);
        }
    }

    fn on_input(&self, (): &mut (), request: Request, out: &mut Outbox<Self>) {
        match out.me() {
            SERVER => out.set_timer(request, 8.s()),
            _ => out.send(SERVER, Message::Ask(request)),
        }
    }

    fn on_timeout(&self, (): &mut (), request: Request, out: &mut Outbox<Self>) {
        out.emit(request);
    }

    fn on_message(&self, (): &mut (), from: NodeId, message: Message, out: &mut Outbox<Self>) {
        match message {
            Message::Hello => {}
            Message::Ask(request) => out.send(from, Message::Answer(request)),
            // The choice gives the step several outcomes, of which only one answers.
            Message::Answer(request) if request.1 < self.answers => match out.choose(2) {
                0 => out.emit(request),
                _ => out.send(out.me(), Message::Late(request)),
            },
            Message::Answer(_) => {}
            Message::Late(request) => out.emit(request),
        }
    }

    fn on_disconnect(&self, (): &mut (), _: NodeId, _: &mut Outbox<Self>) {}

    fn ignores(&self, _: NodeId, (): &(), _: NodeId, message: &Message) -> bool {
        *message == Message::Hello
    }

    fn awaited_answers(&self) -> Option<fn(&Request) -> Option<Request>> {
        self.has_waiting_clients.then_some(|request| Some(*request))
    }
}

/// Three nodes, and a client with three requests at each of `nodes`.
fn relay(relay: Relay, nodes: &[u8]) -> Scenario<Relay> {
    (0..).zip(nodes).fold(
        Scenario::new("relay", relay, 3).goal(any_event()),
        |scenario, (client, node)| {
            scenario.client((0..3).map(|number| (at(*node), (ClientId(client), number))))
        },
    )
}

/// Violated as soon as the only client gives up.
fn patient(node: u8) -> Scenario<Relay> {
    let observe = |open: &mut Option<Request>, observed: &Observed<'_, Relay>| match *observed {
        Observed::Input { input, .. } => require(open.replace(*input).is_none(), "it gave up"),
        Observed::Event { event, .. } => {
            open.take_if(|open| open == event);
            Ok(())
        }
        _ => Ok(()),
    };
    relay(RELAY, &[node]).invariant(Invariant::history("patient", "It waits.", None, observe))
}

fn searches() -> [ExploreOptions; 5] {
    [
        ExploreOptions::new().reference(),
        ExploreOptions::new(),
        ExploreOptions::new().reduce(true),
        Limits { symmetry_from: Some(0), ..Limits::default() }.into(),
        Limits { threads: 2, force_parallel: true, ..Limits::default() }.into(),
    ]
}

fn search<P: Protocol>(scenario: &Scenario<P>, options: &ExploreOptions) -> Exploration<P> {
    options.explore(scenario, &mut engine::NoObserver).unwrap()
}

#[track_caller]
fn assert_waits<P: Saved>(scenario: Scenario<P>) {
    searches().iter().for_each(|options| scenario.explore_using(options).assert_holds());
    assert_not_accused(sample(&scenario, 30));
}

/// Asserts that in every search, the client gives up in the last of `steps` steps.
#[track_caller]
fn assert_gives_up<P: Saved>(scenario: Scenario<P>, steps: usize) {
    for options in searches() {
        assert_eq!(scenario.explore_using(&options).assert_violates("patient").steps.len(), steps);
    }
}

#[test]
fn a_waiting_client_waits_in_a_search() {
    check(&worker(100, 2)).assert_holds();
    assert_waits(patient(0));
    assert_waits(patient(1).faults(Faults { duplicates: 1, ..Faults::NONE }));
    assert_waits(patient(1).with_tcp(0));
    assert_waits(patient(1).with_byzantine([(NodeId(2), vec![Message::Hello])]));

    let protocol = Relay { has_waiting_clients: false, ..RELAY };
    let mut eager = patient(1);
    eager.protocol = protocol;
    assert_gives_up(eager, 2);
}

#[test]
fn a_fault_that_cannot_have_lost_the_request_does_not_end_the_wait() {
    assert_waits(patient(0).faults(DROP));
    assert_waits(patient(0).faults(CRASH).may_crash([NodeId(1)]));
    assert_waits(patient(1).faults(CRASH).may_crash([NodeId(2)]));
    // A crash before a request does not excuse the next one.
    for options in searches() {
        worker(100, 3).faults(CRASH).explore_using(&options).assert_holds();
    }
}

#[test]
fn a_client_gives_up_after_a_fault_that_can_have_lost_its_request() {
    assert_gives_up(patient(1).faults(DROP), 3);
    assert_gives_up(patient(1).links(Links::Set), 2);
    assert_gives_up(patient(1).faults(CRASH).may_crash([SERVER]), 3);
    assert_gives_up(patient(0).faults(CRASH).may_crash([SERVER]), 4);
    assert_gives_up(patient(1).with_tcp(1), 3);

    let crash = vec![Step::new(SERVER, Act::Crash)];
    let stays_down = Faults { crashes: 1, ..Faults::NONE };
    assert_gives_up(patient(1).faults(stays_down).after("the server is down", crash), 3);
}

#[test]
fn a_simulated_client_gives_up_and_its_shrunk_trace_keeps_the_fault() {
    // The goal keeps a run going until the client has given up.
    let last = Goal::event("last", "The last is answered.", |request: &Request| request.1 == 2);
    let lossy = patient(1).faults(DROP).simulation(progress(last));
    let checked = sample(&lossy, 300);
    let steps = &checked.assert_violates("patient").steps;
    assert!(steps.len() == 3 && matches!(steps[1].act, Act::Drop { .. }), "{steps:?}");
}

#[test]
fn a_slow_request_is_not_given_up_after_an_earlier_crash_of_its_node() {
    let endless = progress(any_event()).clients(1, |_, _, number| Some((at(0), number)));
    let slow = worker(150_000, 0).without_clients().faults(CRASH).simulation(endless);
    assert_not_accused(sample(&slow, 30));
}

#[test]
fn all_searches_find_the_same_states() {
    let any_drops = Faults { drops: Faults::ANY, ..Faults::NONE };
    for faults in [Faults::NONE, DROP, CRASH, any_drops] {
        for (nodes, links) in [([1, 2], Links::Unordered), ([1, 1], Links::Fifo)] {
            let mut scenario = relay(RELAY, &[]).faults(faults).links(links);
            for (client, node) in (0..).zip(nodes) {
                scenario = scenario.client([0, 1].map(|n| (at(node), (ClientId(client), n))));
            }
            let counts = searches().map(|options| {
                let explored = search(&scenario, &options.keep_obsolete());
                assert!(explored.verdict.holds(), "{}", explored.verdict);
                ((explored.states, explored.transitions), explored.searched.symmetry)
            });
            assert!(counts.iter().all(|it| it.0 == counts[0].0), "{faults}: {counts:?}");
            assert!(matches!(counts[3].1, Symmetry::Found { .. }), "{faults}: {counts:?}");
        }
    }
}

#[test]
fn a_script_that_waiting_keeps_from_its_end_makes_the_check_vacuous() {
    let silent = relay(Relay { answers: 1, ..RELAY }, &[1]);
    let searched = searches().map(|options| silent.explore_using(&options));
    for checked in searched.into_iter().chain([check(&silent), sample(&silent, 20)]) {
        let Verdict::Vacuous { missing } = &checked.verdict else { panic!("{}", checked.verdict) };
        assert!(missing[0].starts_with("the answer to request 2 of c0"), "{missing:?}");
    }

    // The last request needs no answer, and a refused one is not the fault of waiting.
    let answered = relay(Relay { answers: 2, ..RELAY }, &[1]);
    let refused = relay(RELAY, &[1]).input_guard(|_, _, request| request.1 < 2);
    for scenario in [answered, refused] {
        searches().iter().for_each(|options| scenario.explore_using(options).assert_holds());
        sample(&scenario, 20).assert_holds();
    }
}

#[test]
fn a_file_whose_client_did_not_wait_replays_but_is_fixed_by_waiting() {
    let mut eager = patient(1);
    eager.protocol.has_waiting_clients = false;
    let mut file: Counterexample<Relay> = eager.explore().assert_violates("patient").clone();
    file.protocol = RELAY;
    assert!(matches!(file.replay(&patient(1)), Replay::Breaks { steps: 2, .. }));

    let folder = tempfile::tempdir().unwrap();
    file.save(&folder.path().join("bug.json")).unwrap();
    assert_fixed(folder.path(), &[patient(1)]);

    // A client that has had a reason to give up still has it.
    let lossy = patient(1).faults(DROP);
    assert_rejected(&keep("gives-up", lossy.explore(), "patient"), lossy);
}
