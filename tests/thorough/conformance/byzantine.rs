//! Logs of the honest nodes of a cluster with a Byzantine node.

use splitbrain::byzantine::WithByzantine;
use splitbrain::conformance::{Log, check_log, log_of};
use splitbrain::engine::walk;
use splitbrain::{NodeId, Nothing, Outbox, Protocol, Scenario, Units, data};
use test_support::golden::pin;

/// Remembers the last number received, and broadcasts it when its timer fires.
#[data(Copy, Saved)]
struct Relay;

#[data(Copy, Saved)]
enum Timer {
    Forward,
}

impl Protocol for Relay {
    type State = u8;
    type Message = u8;
    type Timer = Timer;
    type Input = Nothing;
    type Event = Nothing;

    fn start(&self, _: &mut Outbox<Self>) -> u8 {
        0
    }
    fn on_message(&self, last: &mut u8, _: NodeId, number: u8, out: &mut Outbox<Self>) {
        *last = number;
        out.set_timer(Timer::Forward, 10.ms());
    }
    fn on_timeout(&self, last: &mut u8, _: Timer, out: &mut Outbox<Self>) {
        out.broadcast(*last);
    }
}

fn relays() -> Scenario<WithByzantine<Relay>> {
    Scenario::new("relays", Relay, 3).with_byzantine([(NodeId(0), vec![1, 2])])
}

const LOG: &str = r#"{"node":1,"receive":2,"from":0,"state":2}
{"node":1,"timeout":"forward"}
{"node":1,"send":2,"to":0}
{"node":1,"send":2,"to":2}
{"node":2,"receive":2,"from":1}"#;

#[test]
fn an_honest_node_logs_a_byzantine_node_like_any_other() {
    for log in [Log::new("log", LOG), Log::new("log", LOG).always("all")] {
        let found = relays().check_log(&log);
        found.assert_conforms();
        assert_eq!((found.explained, &found.guessed), (4, &vec![]), "{found}");
    }
    // The scenario does not list 3, and n2 is honest.
    for invalid in [r#""receive":3,"from":0"#, r#""receive":2,"from":2"#] {
        let log = Log::new("log", LOG.replace(r#""receive":2,"from":0"#, invalid)).always("all");
        assert_eq!(relays().check_log(&log).assert_does_not_conform().line, 1);
    }
    let vague = Log::new("log", LOG.replace(r#","to":0"#, "")).always("all");
    pin(&check_log(&relays(), &vague, &mut |_, _| None).expect_err("it cannot be decided"));
}

#[test]
fn the_log_that_the_model_writes_conforms_too() {
    for seed in 0..5 {
        let log = log_of(&relays(), &walk(&relays(), (seed, 0), 30)).expect("a run");
        relays().check_log(&Log::new("log", log).always("all")).assert_conforms();
    }
}
