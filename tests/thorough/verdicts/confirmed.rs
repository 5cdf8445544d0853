//! A confirmed trace within the scenario is a violation.

use super::*;

/// Picks a random port, which can be 0.
#[data(Saved)]
struct Port;

impl Protocol for Port {
    type State = u32;
    type Message = Nothing;
    type Timer = Nothing;
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) -> u32 {
        1
    }
    fn on_message(&self, _: &mut u32, _: NodeId, _: Nothing, _: &mut Outbox<Self>) {}
    fn on_input(&self, port: &mut u32, request: u32, out: &mut Outbox<Self>) {
        *port = 65_535 - out.sample(65_536);
        out.emit(request)
    }
}

#[test]
fn a_missed_violation_is_a_violation() {
    let valid = Invariant::<Port>::node("valid", "", |_, _, node| {
        require(node.state != 0, "the port is 0")
    });
    assert_no_pass(check(
        &Scenario::new("port", Port, 1)
            .client([(at(0), 1)])
            .goal(any_event())
            .invariant(answered())
            .invariant(valid),
    ))
}

/// Answers, and refuses requests until the store has confirmed. It never retries.
#[data(Saved)]
struct WriteBehind;

impl Protocol for WriteBehind {
    type State = bool;
    type Message = ();
    type Timer = Nothing;
    type Input = u32;
    type Event = u32;
    fn start(&self, _: &mut Outbox<Self>) -> bool {
        false
    }
    fn accepts(&self, _: NodeId, busy: &bool, _: &u32) -> bool {
        !busy
    }
    fn on_input(&self, busy: &mut bool, request: u32, out: &mut Outbox<Self>) {
        *busy = true;
        out.emit(request);
        out.send(NodeId(1), ())
    }
    fn on_message(&self, busy: &mut bool, from: NodeId, _: (), out: &mut Outbox<Self>) {
        if out.me() == NodeId(1) { out.send(from, ()) } else { *busy = false }
    }
}

#[test]
fn a_request_that_is_refused_forever_is_not_answered() {
    assert_no_pass(check(
        &Scenario::new("behind", WriteBehind, 2)
            .client([(at(0), 1), (at(0), 2)])
            .faults(DROP)
            .goal(any_event())
            .invariant(answered()),
    ))
}
