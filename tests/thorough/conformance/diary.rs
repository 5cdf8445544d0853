//! Logs of a node that has a clock, counts its restarts, and forwards the texts that it receives.

use splitbrain::conformance::{Log, LogReport};
use splitbrain::settings::Clocks;
use splitbrain::simulate::SimulationConfig;
use splitbrain::{Faults, Links, NodeId, Nothing, Outbox, Protocol, Scenario, To, Verdict, data};
use test_support::golden::pin;

#[data(Saved)]
struct Diary {
    has_clock: bool,
}

const TIMED: Diary = Diary { has_clock: true };

#[data]
struct State {
    begun: u64,
    lives: u8,
}

impl Protocol for Diary {
    type State = State;
    type Message = String;
    type Timer = Nothing;
    type Input = String;
    type Event = usize;

    fn start(&self, out: &mut Outbox<Self>) -> State {
        State { begun: if self.has_clock { out.now() } else { 0 }, lives: 1 }
    }
    fn restart(&self, crashed: &State, _: &mut Outbox<Self>) -> State {
        State { lives: crashed.lives + 1, ..*crashed }
    }
    fn on_input(&self, _: &mut State, text: String, out: &mut Outbox<Self>) {
        out.emit(text.len());
        out.broadcast(text);
    }
    fn on_message(&self, _: &mut State, _: NodeId, _: String, _: &mut Outbox<Self>) {}
}

fn validate(lines: &[&str]) -> LogReport {
    let clocks = Clocks { of: vec![NodeId(0)], ..Clocks::none() };
    let log = Log::new("log", lines.join("\n")).always("all");
    Scenario::new("diary", TIMED, 1).clocks(clocks).check_log(&log)
}

const START: &str = r#"{"life":"start","clock":0}"#;

#[test]
fn a_text_of_digits_is_a_whole_input() {
    validate(&[START, r#"{"input":"42"}"#, r#"{"event":2}"#]).assert_conforms();
    validate(&[START, r#"{"input":"42"}"#, r#"{"event":3}"#]).assert_does_not_conform();
}

#[test]
fn a_node_starts_with_the_clock_of_its_first_line() {
    let start = |started| format!(r#"{{"life":"start","clock":5,"state":{{"begun":{started}}}}}"#);
    validate(&[&start(5), r#"{"life":"restart"}"#]).assert_conforms();
    validate(&[&start(5).replace("start", "START"), r#"{"life":"Restart"}"#]).assert_conforms();
    validate(&[&start(0), r#"{"life":"restart"}"#]).assert_does_not_conform();
}

#[test]
fn a_crash_may_undo_a_restart() {
    let restart = |lives| format!(r#"{{"life":"restart","state":{{"lives":{lives}}}}}"#);
    let found = validate(&[START, &restart(2), &restart(2)]);
    found.assert_conforms();
    pin(&found.notes[0]);
    validate(&[START, &restart(2), &restart(4)]).assert_does_not_conform();
}

#[test]
fn an_apparent_duplicate_may_be_a_message_that_is_sent_later() {
    let lines = ["a", "a", "b"].map(|text| format!(r#"{{"node":0,"input":"{text}","clock":0}}"#));
    let received = ["a", "a", "b"]
        .map(|text| format!(r#"{{"node":1,"receive":"{text}","from":0,"clock":0}}"#));
    let early = [&lines[..1], &received, &lines[1..]].concat().join("\n");
    let clocks = Clocks { of: vec![NodeId(0), NodeId(1)], apart: 1, ..Clocks::none() };
    let scenario = Scenario::new("diaries", TIMED, 2).clocks(clocks).links(Links::Fifo);
    let scenario = scenario.faults(Faults { duplicates: 1, ..Faults::NONE });
    scenario.check_log(&Log::new("log", early).always("receive,timeout,input")).assert_conforms();
}

#[test]
fn a_client_may_have_asked_another_node_first() {
    let inputs =
        [(0, "a"), (1, "bb")].map(|(node, text)| (To::Node(NodeId(node)), text.to_string()));
    let scenario = Scenario::new("diaries", Diary { has_clock: false }, 2).client(inputs);
    let found = scenario
        .check_log(&Log::new("log", r#"{"node":1,"event":2}"#).always("receive").effort(500));
    assert!(!matches!(found.verdict, Verdict::Violated { .. }), "{found}");
}

#[test]
fn a_simulated_client_has_unlogged_requests_only_after_its_first_one() {
    let simulation = SimulationConfig::default().clients(1, |_, _, serial| {
        let (node, text) = *[(0, "a"), (0, "b"), (1, "cc")].get(serial as usize)?;
        Some((To::Node(NodeId(node)), text.to_string()))
    });
    let scenario = Scenario::new("diaries", Diary { has_clock: false }, 2).simulation(simulation);
    let log = Log::new("log", r#"{"node":0,"input":"a"}"#).and("log", r#"{"node":1,"event":2}"#);
    let found = scenario.check_log(&log.always("receive").sometimes("event").effort(500));
    assert!(!matches!(found.verdict, Verdict::Violated { .. }), "{found}");
}
